// SPDX-License-Identifier: Apache-2.0
//
// Preloaded into a node. Each fdatasync first waits for as many milliseconds as the file named by
// SLOW_DISK_FILE says, in four bytes. A smaller value ends a wait that has begun. Unlike
// tests/chaos/disk_shim.cc it really syncs and costs nothing otherwise, so benchmarks can use it.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <thread>

namespace {

const std::atomic<uint32_t>& MapDelay() {
  const char* const path = secure_getenv("SLOW_DISK_FILE");
  if (path == nullptr) std::abort();
  const int fd = open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) std::abort();
  void* const page = mmap(nullptr, sizeof(uint32_t), PROT_READ, MAP_SHARED, fd, 0);
  if (page == MAP_FAILED) std::abort();
  close(fd);
  return *static_cast<const std::atomic<uint32_t>*>(page);
}

}  // namespace

extern "C" int fdatasync(int fildes) {
  constexpr uint32_t kStepMs = 10;
  static const std::atomic<uint32_t>& delay_ms = MapDelay();
  for (uint32_t waited = 0; waited < delay_ms; waited += kStepMs)
    std::this_thread::sleep_for(std::chrono::milliseconds(kStepMs));
  return static_cast<int>(syscall(SYS_fdatasync, fildes));
}
