// SPDX-License-Identifier: Apache-2.0
//
// The `user` lines of a configuration file, for CONFIG REWRITE. A stale line is a hazard: when it
// is edited, it replaces the whole user, and so brings back revoked passwords.
#pragma once

#include <string>
#include <string_view>

#include "store/users/user_changes.h"

namespace kvorum::server {

// Returns `text` with lines for the users in `wanted`. `named` is what the node's whole
// configuration says, and is updated. Lines that are up to date stay as they are. Users of an
// included file or an option are left alone, since a second line would be an error. `default` gets
// no new line, which would conflict with requirepass.
[[nodiscard]] std::string WithUserLines(std::string_view text, const store::UserFile& wanted,
                                        store::UserFile& named);

}  // namespace kvorum::server
