// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

namespace kvorum::server {

// The most memory that this process may use: the machine's, or the limit of its control group
// (containers, systemd) or of ulimit if that is lower. 0: unknown. `root`: the folder with /proc
// and /sys. Files on a tmpfs of `tmpfs_bytes` take their share first.
uint64_t MachineMemory(const std::string& root = "", uint64_t tmpfs_bytes = 0);

// The size of the tmpfs that holds `dir`, or will hold it. 0: it is another file system.
uint64_t TmpfsBytes(const std::string& dir);
// The most that a node's files may take on such a tmpfs. The kernel charges them to the node's
// control group, and cannot drop them.
uint64_t MemoryForFiles(uint64_t tmpfs_bytes, const std::string& root = "");

// A directive's value in bytes. A negative one is minus a percentage of `whole`.
inline uint64_t BytesOrPercentOf(int64_t value, uint64_t whole) {
  return value >= 0 ? static_cast<uint64_t>(value) : whole / 100 * static_cast<uint64_t>(-value);
}

// How far the load of a snapshot has come.
struct LoadProgress {
  uint64_t memory_bytes = 0;  // of the keys so far
  double share = 0;           // of the file
};

// A line for the log if the whole snapshot will probably not fit into `limit`, or else "". It comes
// while there is still memory, because the kernel kills a process without a word.
std::string LoadWarning(const LoadProgress& progress, uint64_t limit);

}  // namespace kvorum::server
