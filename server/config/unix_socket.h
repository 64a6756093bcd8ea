// SPDX-License-Identifier: Apache-2.0
//
// The functions of the directives about the Unix socket (server/config/directives.h).
#pragma once

#include <string>

#include "server/config/directives.h"

namespace kvorum::server {

std::string SetUnixSocket(Config& config, Words words);
std::string SetUnixSocketRights(Config& config, Words words);
std::string GetUnixSocketRights(const Config& config);
std::string SetUnixSocketGroup(Config& config, Words words);

}  // namespace kvorum::server
