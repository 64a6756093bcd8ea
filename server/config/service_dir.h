// SPDX-License-Identifier: Apache-2.0
//
// The data directory of the systemd service (docs/reference/packages.md).
//
// The unit of releases up to 0.5.0 overrides `dir`, so such a node may be in service-dir although
// its file names another directory. To tell that from an edit, a node in service-dir notes its
// configuration file and that file's `dir`. The note also leads kvorum-tool to the node.
#pragma once

#include <string>

#include "base/status.h"
#include "server/config/config.h"

namespace kvorum::server {

// Sets config.dir for a process with service-dir. An error: the node would leave its data behind.
Status ChooseDirOfService(Config& config);

inline constexpr const char* kServiceDir = "/var/lib/kvorum";

// Sets config.dir for any other process, if the service runs with the same configuration.
void FollowService(Config& config, const std::string& service_dir = kServiceDir);

// For any other process: the directory in which the service would start with this configuration, or
// why it would not. Empty: it is config.dir, or the service has another file.
[[nodiscard]] Result<std::string> OtherDirOfService(const Config& config,
                                                    const std::string& service_dir = kServiceDir);

// Call it when the server starts. Without the note, the node only stays where it is.
void NoteDirOfService(const Config& config);

// Returns "" if `dir` is in effect.
[[nodiscard]] std::string IgnoredDirWarning(const Config& config);

}  // namespace kvorum::server
