// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace kvorum::server {

inline constexpr std::string_view kVersion = "0.9.0";
// The Redis release whose commands are offered. Clients choose by it which commands to use.
inline constexpr std::string_view kRedisVersion = "7.4.0";

// "0.9.0+c9944c7a01b2", for --version and the log of a start. Replies and metrics have the number
// alone.
std::string_view VersionWithCommit();

}  // namespace kvorum::server
