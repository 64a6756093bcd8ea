// SPDX-License-Identifier: Apache-2.0
//
// The beginnings of error replies by which other nodes and kvorum-tool, also of other releases,
// know that they can try again. They must not change.
#pragma once

#include <string_view>

namespace kvorum::server {

inline constexpr std::string_view kErrChangeNotMade = "ERR the change was not made";
inline constexpr std::string_view kErrOnlyTheLeader = "ERR only the leader";
inline constexpr std::string_view kErrNotDivided = "ERR the group has not divided";
// This one follows the id of a new node, in the refusal of a split.
inline constexpr std::string_view kDoesNotKeepUp = "does not keep up";

}  // namespace kvorum::server
