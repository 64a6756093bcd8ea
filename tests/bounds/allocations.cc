// SPDX-License-Identifier: Apache-2.0
#include "tests/bounds/allocations.h"

#include <malloc.h>

#include <algorithm>
#include <cstdlib>
#include <new>

namespace {

int64_t live_bytes = 0;
int64_t peak_bytes = 0;

void* Counted(void* block) {
  live_bytes += static_cast<int64_t>(malloc_usable_size(block));
  peak_bytes = std::max(peak_bytes, live_bytes);
  return block;
}

void* Uncounted(void* block) {
  live_bytes -= static_cast<int64_t>(malloc_usable_size(block));
  return block;
}

}  // namespace

// NOLINTBEGIN(misc-use-internal-linkage): the linker needs them
void* RealMalloc(size_t bytes) __asm__("__real_malloc");
void* RealCalloc(size_t count, size_t bytes) __asm__("__real_calloc");
void* RealRealloc(void* block, size_t bytes) __asm__("__real_realloc");
void* RealAlignedAlloc(size_t alignment, size_t bytes) __asm__("__real_aligned_alloc");
void RealFree(void* block) __asm__("__real_free");

void* WrapMalloc(size_t bytes) __asm__("__wrap_malloc");
void* WrapCalloc(size_t count, size_t bytes) __asm__("__wrap_calloc");
void* WrapRealloc(void* block, size_t bytes) __asm__("__wrap_realloc");
void* WrapAlignedAlloc(size_t alignment, size_t bytes) __asm__("__wrap_aligned_alloc");
void WrapFree(void* block) __asm__("__wrap_free");

void* WrapMalloc(size_t bytes) { return Counted(RealMalloc(bytes)); }
void* WrapCalloc(size_t count, size_t bytes) { return Counted(RealCalloc(count, bytes)); }
// As if the block always moved.
void* WrapRealloc(void* block, size_t bytes) {
  peak_bytes = std::max(peak_bytes, live_bytes + static_cast<int64_t>(bytes));
  return Counted(RealRealloc(Uncounted(block), bytes));
}
void* WrapAlignedAlloc(size_t alignment, size_t bytes) {
  return Counted(RealAlignedAlloc(alignment, bytes));
}
void WrapFree(void* block) { RealFree(Uncounted(block)); }
// NOLINTEND(misc-use-internal-linkage)

void* operator new(size_t bytes) {
  void* const block = WrapMalloc(bytes);
  if (block == nullptr) std::abort();
  return block;
}
void* operator new(size_t bytes, const std::nothrow_t& /*unused*/) noexcept {
  return WrapMalloc(bytes);
}
void operator delete(void* block) noexcept { WrapFree(block); }
void operator delete(void* block, size_t /*bytes*/) noexcept { WrapFree(block); }

namespace kvorum::store {

AllocationPeak::AllocationPeak() : before_(live_bytes) { peak_bytes = live_bytes; }

int64_t AllocationPeak::bytes() const { return peak_bytes - before_; }

}  // namespace kvorum::store
