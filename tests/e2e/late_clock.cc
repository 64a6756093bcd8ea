// SPDX-License-Identifier: Apache-2.0
//
// Preloaded into a node. Its wall clock is behind by as many seconds as the file named by
// LATE_CLOCK_FILE has bytes. libfaketime hangs with jemalloc.
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's names are reserved.
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const auto result = static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  const char* const path = clock == CLOCK_REALTIME ? secure_getenv("LATE_CLOCK_FILE") : nullptr;
  struct stat file = {};
  if (result == 0 && path != nullptr && stat(path, &file) == 0) time->tv_sec -= file.st_size;
  return result;
}
