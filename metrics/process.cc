// SPDX-License-Identifier: Apache-2.0
#include "metrics/process.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <system_error>

// A function of jemalloc, if the process runs with it.
extern "C" __attribute__((weak)) int mallctl(const char* name, void* old, size_t* old_size,
                                             void* value, size_t value_size);

namespace kvorum::metrics {
namespace {

// Field `number` (from 1) of /proc/self/stat. It counts from behind the command name, which may
// have blanks and parentheses.
double StatField(const std::string& stat, int number) {
  const size_t end = stat.rfind(')');
  if (end == std::string::npos) return 0;
  std::istringstream rest(stat.substr(end + 1));
  std::string field;
  for (int i = 3; i <= number && (rest >> field); ++i) {
  }
  std::istringstream text(field);
  double value = 0;
  text >> value;
  return value;
}

double BootTime() {
  std::ifstream stat("/proc/stat");
  std::string word;
  while (stat >> word) {
    double value = 0;
    if (word == "btime" && stat >> value) return value;
  }
  return 0;
}

}  // namespace

Process ReadProcess() {
  Process process;
  std::ifstream file("/proc/self/stat");
  std::string stat;
  std::getline(file, stat);
  const auto ticks = static_cast<double>(sysconf(_SC_CLK_TCK));
  process.cpu_seconds = (StatField(stat, 14) + StatField(stat, 15)) / ticks;
  process.start_time_seconds = BootTime() + StatField(stat, 22) / ticks;
  process.virtual_bytes = StatField(stat, 23);
  process.resident_bytes = StatField(stat, 24) * static_cast<double>(sysconf(_SC_PAGESIZE));
  std::error_code error;
  for (std::filesystem::directory_iterator it("/proc/self/fd", error), end; it != end && !error;
       it.increment(error)) {
    ++process.open_fds;
  }
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0) process.max_fds = static_cast<double>(limit.rlim_cur);
  return process;
}

// The file stays open, because a process may run out of descriptors. It has pages: all, resident
// ones, and those of these that belong to files.
uint64_t AnonymousBytes() {
  static const int statm = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  std::array<char, 128> text{};
  if (pread(statm, text.data(), text.size() - 1, 0) <= 0) return 0;
  std::array<uint64_t, 3> pages{};
  char* rest = text.data();
  for (uint64_t& field : pages) field = std::strtoull(rest, &rest, 10);
  return (pages[1] - std::min(pages[1], pages[2])) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

AllocatorWaste ReadAllocatorWaste() {
  if (mallctl == nullptr) return {};
  uint64_t epoch = 1;
  mallctl("epoch", nullptr, nullptr, &epoch, sizeof(epoch));  // renews the statistics
  const auto read = [](const char* name) {
    size_t value = 0;
    size_t size = sizeof(value);
    return mallctl(name, &value, &size, nullptr, 0) == 0 ? value : 0;
  };
  const size_t active = read("stats.active");
  return {"jemalloc", active - std::min(active, read("stats.allocated")),
          read("stats.arenas.4096.pdirty") * read("arenas.page")};
}

// 4096 means all arenas (MALLCTL_ARENAS_ALL).
bool ReleaseFreedMemory() {
  return mallctl == nullptr || mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0) == 0;
}

}  // namespace kvorum::metrics
