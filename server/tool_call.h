// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool call: sends one command to a node, with or without TLS, where there is no redis-cli.
#pragma once

#include <ostream>
#include <span>
#include <string>

namespace kvorum::server {

// `arguments`: those behind "call". `password`: for AUTH, or null. Returns the exit code.
int RunCall(std::span<const std::string> arguments, const char* password, std::ostream& out,
            std::ostream& errors);

}  // namespace kvorum::server
