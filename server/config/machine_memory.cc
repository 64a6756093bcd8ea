// SPDX-License-Identifier: Apache-2.0
#include "server/config/machine_memory.h"

#include <linux/magic.h>
#include <sys/vfs.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <limits>
#include <sstream>
#include <string_view>

namespace kvorum::server {
namespace {

constexpr uint64_t kUnlimited = std::numeric_limits<uint64_t>::max();

// "max" or a missing file means no limit.
uint64_t LimitIn(const std::string& path) {
  std::ifstream file(path);
  uint64_t bytes = 0;
  return file >> bytes && bytes > 0 ? bytes : kUnlimited;
}

// From a file whose lines are a name and a number of such units.
uint64_t FieldIn(const std::string& path, std::string_view name, uint64_t unit = 1) {
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    if (!line.starts_with(name)) continue;
    uint64_t number = 0;
    std::istringstream(line.substr(name.size())) >> number;
    return number == 0 ? kUnlimited : number * unit;
  }
  return kUnlimited;
}

// The lower of RLIMIT_DATA and RLIMIT_AS. A line is "Max data size  SOFT  HARD  bytes".
uint64_t ResourceLimitIn(const std::string& path) {
  // These limits also count what is mapped and never touched. Half of it is stacks and Lua's
  // region. The other half is the spare capacity of large buffers, while several large replies are
  // built.
  constexpr uint64_t kUntouchedBytes = uint64_t{256} << 20;
  uint64_t least = kUnlimited;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    for (const std::string_view name : {"Max data size", "Max address space"}) {
      uint64_t bytes = 0;  // stays 0 for "unlimited"
      if (line.starts_with(name)) std::istringstream(line.substr(name.size())) >> bytes;
      if (bytes != 0) least = std::min(least, bytes - std::min(kUntouchedBytes, bytes / 2));
    }
  }
  return least;
}

// Above memory.high, the kernel throttles a process that it cannot swap.
uint64_t LimitOfVersion2(const std::string& folder) {
  return std::min(LimitIn(folder + "/memory.max"), LimitIn(folder + "/memory.high"));
}

// A container sees only its own group. The kernel shows the limit of its task or pod there.
uint64_t LimitOfVersion1(const std::string& folder) {
  return std::min(LimitIn(folder + "/memory.limit_in_bytes"),
                  FieldIn(folder + "/memory.stat", "hierarchical_memory_limit "));
}

// The limits of a control group also apply to all groups inside it. `group`: "/system.slice/x".
uint64_t LimitOf(const std::string& mount, std::string group,
                 uint64_t (*limit_in)(const std::string& folder)) {
  uint64_t least = kUnlimited;
  while (true) {
    least = std::min(least, limit_in(mount + group));
    const size_t slash = group.rfind('/');
    if (group.empty() || slash == std::string::npos) return least;
    group.resize(slash);
  }
}

// cgroups(7): a line is "0::/group" in version 2, "5:memory:/group" in version 1.
uint64_t PhysicalLimit(const std::string& root) {
  uint64_t least = FieldIn(root + "/proc/meminfo", "MemTotal:", 1024);
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = line.substr(first + 1, second - first - 1);
    const std::string mount = root + "/sys/fs/cgroup";
    const std::string group = line.substr(second + 1);
    if (controllers.empty()) least = std::min(least, LimitOf(mount, group, LimitOfVersion2));
    if (controllers == "memory")
      least = std::min(least, LimitOf(mount + "/memory", group, LimitOfVersion1));
  }
  return least;
}

// Two snapshots and the log take a little more than twice the data.
uint64_t ShareOfFiles(uint64_t physical, uint64_t tmpfs_bytes) {
  return std::min(tmpfs_bytes, physical / 3 * 2);
}

}  // namespace

uint64_t MachineMemory(const std::string& root, uint64_t tmpfs_bytes) {
  uint64_t least = PhysicalLimit(root);
  if (least != kUnlimited) least -= ShareOfFiles(least, tmpfs_bytes);
  least = std::min(least, ResourceLimitIn(root + "/proc/self/limits"));
  return least == kUnlimited ? 0 : least;
}

uint64_t MemoryForFiles(uint64_t tmpfs_bytes, const std::string& root) {
  return ShareOfFiles(PhysicalLimit(root), tmpfs_bytes);
}

uint64_t TmpfsBytes(const std::string& dir) {
  std::error_code ignored;
  std::filesystem::path path = std::filesystem::absolute(dir, ignored);
  struct statfs info = {};
  while (::statfs(path.c_str(), &info) != 0 && path.has_relative_path()) path = path.parent_path();
  if (info.f_type != TMPFS_MAGIC) return 0;
  return info.f_blocks == 0 ? kUnlimited : info.f_blocks * static_cast<uint64_t>(info.f_bsize);
}

// The advice is that of docs/reference/disk-and-memory.md.
std::string LoadWarning(const LoadProgress& progress, uint64_t limit) {
  if (limit == 0 || progress.memory_bytes < limit / 3 || progress.share <= 0) return "";
  const auto whole =
      static_cast<uint64_t>(static_cast<double>(progress.memory_bytes) / progress.share);
  if (whole < limit / 10 * 9) return "";
  return "the snapshot that is being loaded has about " + std::to_string(whole >> 20) +
         " MiB of data, but this process may use only " + std::to_string(limit >> 20) +
         " MiB and will probably be killed: give it " +
         std::to_string((whole >> 20) * 3 / 2 + 200) + " MiB";
}

}  // namespace kvorum::server
