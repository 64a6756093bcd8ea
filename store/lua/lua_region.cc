// SPDX-License-Identifier: Apache-2.0
#include "store/lua/lua_region.h"

#include <sys/mman.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "store/lua/lua_meter.h"

namespace kvorum::store {

namespace {

// Size classes of blocks: multiples of sixteen up to kSmallBytes, then four for each power of two.
constexpr size_t kStep = 16;
constexpr size_t kSmallBytes = 1024;
constexpr size_t kSmallSizes = kSmallBytes / kStep + 1;
constexpr size_t kSizes = kSmallSizes + 4 * 17;
// When the next script starts, memory beyond this goes back to the system.
constexpr size_t kKeptBytes = size_t{4} << 20;

size_t SizeClass(size_t bytes) {
  if (bytes <= kSmallBytes) return (bytes + kStep - 1) / kStep;
  const size_t power = std::bit_width(bytes - 1) - 1;  // 2^power < bytes
  const size_t quarter = ((bytes - 1) >> (power - 2)) & 3;
  return kSmallSizes + (power - 10) * 4 + quarter;
}

size_t ClassBytes(size_t size) {
  if (size < kSmallSizes) return size * kStep;
  const size_t power = (size - kSmallSizes) / 4 + 10;
  const size_t quarter = (size - kSmallSizes) % 4;
  return (4 + quarter + 1) << (power - 2);
}

const char* WhyNotMapped(int error) {
  // The stack is at the top of the address space.
  if (reinterpret_cast<uintptr_t>(__builtin_frame_address(0)) < LuaRegion::kAddress / 2) {
    return "this kernel gives a process fewer than 47 address bits. On arm64, use a kernel that "
           "was built with CONFIG_ARM64_VA_BITS=48.";
  }
  if (error == EEXIST) {
    return "address randomization has put something else there. Start it again. With the sysctl "
           "vm.mmap_rnd_bits=28 this does not happen.";
  }
  return "the kernel refuses the memory. Check ulimit -v and the sysctl vm.overcommit_memory.";
}

}  // namespace

// The region begins with this head.
struct LuaRegion::Head {
  uint64_t top;  // bytes of the region that were ever used
  uint64_t live;
  uint64_t allocated;
  void* freed[kSizes];  // each block links to the one that was freed before it
};

LuaRegion::Head& LuaRegion::head() { return *reinterpret_cast<Head*>(kAddress); }

LuaRegion& LuaRegion::Get() {
  static LuaRegion region;
  return region;
}

LuaRegion::LuaRegion() {
  void* const place = reinterpret_cast<void*>(kAddress);
  const void* const mapped =
      mmap(place, kBytes, PROT_READ | PROT_WRITE,
           MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED_NOREPLACE, -1, 0);
  if (mapped != place) {
    // An old kernel ignores the flag, and maps another address.
    std::fprintf(stderr, "Kvorum cannot run here: scripts need 64 MiB at the address %p, but %s\n",
                 place, WhyNotMapped(mapped == MAP_FAILED ? errno : EEXIST));
    std::_Exit(1);
  }
  Clear();
}

void LuaRegion::Clear() {
  std::memset(static_cast<void*>(&head()), 0, sizeof(Head));
  head().top = (sizeof(Head) + kStep - 1) / kStep * kStep;
}

std::string LuaRegion::Image() const {
  return {reinterpret_cast<const char*>(kAddress), head().top};
}

void LuaRegion::Restore(const std::string& image) {
  if (head().top > kKeptBytes) {
    (void)madvise(reinterpret_cast<void*>(kAddress + kKeptBytes), kBytes - kKeptBytes,
                  MADV_DONTNEED);
  }
  std::memcpy(reinterpret_cast<void*>(kAddress), image.data(), image.size());
}

size_t LuaRegion::used_bytes() const { return head().top; }
size_t LuaRegion::live_bytes() const { return head().live; }
uint64_t LuaRegion::allocated_bytes() const { return head().allocated; }

void* LuaRegion::Allocate(void* /*unused*/, void* block, size_t old_bytes, size_t bytes) {
  // There are no larger size classes. Lua keeps the old block when it gets no new one.
  if (bytes >= kBytes) return nullptr;
  Head& head = LuaRegion::head();
  const size_t old_size = block == nullptr ? 0 : SizeClass(old_bytes);
  const size_t size = SizeClass(bytes);
  if (block != nullptr && bytes > 0 && size == old_size) return block;
  void* fresh = nullptr;
  if (bytes > 0) {
    const size_t room = ClassBytes(size);
    if (head.freed[size] != nullptr) {
      fresh = head.freed[size];
      std::memcpy(static_cast<void*>(&head.freed[size]), fresh, sizeof(void*));
    } else if (room <= kBytes - head.top) {
      fresh = reinterpret_cast<void*>(kAddress + head.top);
      head.top += room;
    } else {
      return nullptr;
    }
    head.live += room;
    head.allocated += bytes;
    // Lua fills the block, and collects it later.
    LuaMeter::AddWork(8 + bytes / 24);
  }
  if (block == nullptr) return fresh;
  if (fresh != nullptr) std::memcpy(fresh, block, std::min(old_bytes, bytes));
  std::memcpy(block, static_cast<const void*>(&head.freed[old_size]), sizeof(void*));
  head.freed[old_size] = block;
  head.live -= ClassBytes(old_size);
  return fresh;
}

}  // namespace kvorum::store
