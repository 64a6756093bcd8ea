// SPDX-License-Identifier: Apache-2.0
//
// For a jemalloc that replaces free() but not aligned_alloc(), as conda-forge's does. It would get
// glibc's blocks, also from Asio and other libraries.
#include <malloc.h>

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" void* aligned_alloc(size_t alignment, size_t size) noexcept {
  return memalign(alignment, size);
}
