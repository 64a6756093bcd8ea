// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace kvorum::server {

class Node;

// After a command that makes Redis write its RDB file, a backup script copies that file. Kvorum
// writes none, so an old one must not keep its name. False: it could not be renamed.
[[nodiscard]] bool LeavesNoStaleRdb(Node& node);

inline constexpr std::string_view kErrStaleRdb =
    "ERR the RDB file in dir is stale, and cannot be renamed: move it away";

}  // namespace kvorum::server
