// SPDX-License-Identifier: Apache-2.0
//
// Passwords and secrets: read from files, and out of sight of other users of the machine.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/config/config.h"

namespace kvorum::server {

// The functions of requirepass-file and cluster-secret-file (server/config/directives.h).
std::string SetRequirepassFile(Config& config, std::span<const std::string_view> words);
std::string SetClusterSecretFile(Config& config, std::span<const std::string_view> words);

// Writes stars over the values of secret directives in the process's own arguments, which `ps`
// shows to everybody. The other arguments stay.
void HideSecrets(std::span<char*> arguments);

// Whether `argument` is the value of `option`, a password that may begin with dashes. Another
// option is not: an unset shell variable must not become the password "--port".
bool IsPasswordAfter(std::string_view option, std::string_view argument);

}  // namespace kvorum::server
