// SPDX-License-Identifier: Apache-2.0
//
// "-" as a file name. Sources are read more than once, and output counts only when it is complete,
// so both pass through a file in $TMPDIR. It has no name, and goes when the process ends.
#pragma once

#include <string>

#include "base/status.h"

namespace kvorum::server {

// Both return a path under which this process can open the file.
Result<std::string> NewSpoolFile();
Result<std::string> SpoolStandardInput();

Status CopyToStandardOutput(const std::string& path);

}  // namespace kvorum::server
