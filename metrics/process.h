// SPDX-License-Identifier: Apache-2.0
//
// The kernel's figures for this process (proc(5)), and its allocator. Any thread.
#pragma once

#include <cstdint>

namespace kvorum::metrics {

struct Process {
  double cpu_seconds = 0;
  double resident_bytes = 0;
  double virtual_bytes = 0;
  double open_fds = 0;
  double max_fds = 0;
  double start_time_seconds = 0;  // since 1970
};

Process ReadProcess();

// The resident memory that no file backs. It takes one system call. 0: not known.
uint64_t AnonymousBytes();

// The allocator's memory beyond the blocks in use.
struct AllocatorWaste {
  const char* name = "libc";
  uint64_t in_used_pages = 0;
  uint64_t in_freed_pages = 0;  // that are still resident
};
AllocatorWaste ReadAllocatorWaste();

// Returns freed memory to the kernel now. jemalloc otherwise keeps it for some seconds. Allocates
// nothing. False: that has failed.
bool ReleaseFreedMemory();

}  // namespace kvorum::metrics
