// SPDX-License-Identifier: Apache-2.0
//
// The help texts of kvorum-tool.
#pragma once

#include <string>
#include <string_view>

namespace kvorum::server {

// Of one command, such as "backup". For any other word, the overview of all commands.
std::string ToolUsage(std::string_view command);

}  // namespace kvorum::server
