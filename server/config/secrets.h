// SPDX-License-Identifier: Apache-2.0
//
// Passwords and secrets: read from files, and out of sight of other users of the machine.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/config/config.h"

namespace kvorum::server {

// The functions of requirepass-file and cluster-secret-file (server/config/directives.h).
std::string SetRequirepassFile(Config& config, std::span<const std::string_view> words);
std::string SetClusterSecretFile(Config& config, std::span<const std::string_view> words);

// Reads both files again, and returns the directives whose secrets have changed. After an error,
// discard `config`.
Result<std::vector<std::string>> ReloadSecretFiles(Config& config);

// Likely mistakes in the password file and the ACL file. They change nothing, because clients may
// rely on such a password. `config.users` must be loaded.
std::vector<std::string> CredentialWarnings(const Config& config);

// Writes stars over the values of secret directives in the process's own arguments, which `ps`
// shows to everybody. The other arguments stay.
void HideSecrets(std::span<char*> arguments);

// Whether `argument` is the value of `option`, a password that may begin with dashes. Another
// option is not: an unset shell variable must not become the password "--port".
bool IsPasswordAfter(std::string_view option, std::string_view argument);

}  // namespace kvorum::server
