// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

namespace kvorum::server {

// The most memory that this process may use: the machine's, or the limit of its control group
// (containers, systemd) or of ulimit if that is lower. 0: unknown. `root`: the folder with /proc
// and /sys.
uint64_t MachineMemory(const std::string& root = "");

}  // namespace kvorum::server
