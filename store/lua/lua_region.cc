// SPDX-License-Identifier: Apache-2.0
#include "store/lua/lua_region.h"

#include <absl/base/config.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "store/lua/lua_libraries.h"
#include "store/lua/lua_meter.h"

namespace kvorum::store {

namespace {

// Size classes of blocks: multiples of sixteen up to kSmallBytes, then four for each power of two.
constexpr size_t kStep = FreeSpans::kUnit;
constexpr size_t kSmallBytes = 1024;
constexpr size_t kSmallSizes = kSmallBytes / kStep + 1;
constexpr size_t kSizes = kSmallSizes + 4 * 17;
// After a script, memory beyond this goes back to the system.
constexpr size_t kKeptBytes = size_t{4} << 20;

constexpr int kMapFlags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;

void* BlockAt(size_t offset) { return reinterpret_cast<void*>(LuaRegion::kAddress + offset); }
size_t OffsetOf(const void* block) {
  return reinterpret_cast<uintptr_t>(block) - LuaRegion::kAddress;
}

void* PopBlock(void*& list) {
  void* const block = list;
  std::memcpy(static_cast<void*>(&list), block, sizeof(void*));
  return block;
}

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

// A reservation takes no memory, but would count for ulimit -v.
LuaRegion::LuaRegion() {
  rlimit addresses{};
  reserved_ = getrlimit(RLIMIT_AS, &addresses) == 0 && addresses.rlim_cur == RLIM_INFINITY &&
              mmap(BlockAt(0), kMostLuaBytes, PROT_NONE, kMapFlags | MAP_FIXED_NOREPLACE, -1, 0) ==
                  BlockAt(0);
  MapUpTo(kBytes);
  Clear();
}

// A script must not fail on one replica alone, so a refusal ends the process.
void LuaRegion::MapUpTo(size_t bytes) {
  for (; mapped_ < bytes; mapped_ += kBytes) {
    void* const place = BlockAt(mapped_);
    const void* const mapped =
        mmap(place, kBytes, PROT_READ | PROT_WRITE,
             kMapFlags | (reserved_ ? MAP_FIXED : MAP_FIXED_NOREPLACE), -1, 0);
    if (mapped == place) continue;
    // An old kernel ignores the flag, and maps another address.
    std::fprintf(stderr, "Kvorum cannot run here: scripts need 64 MiB at the address %p, but %s\n",
                 place, WhyNotMapped(mapped == MAP_FAILED ? errno : EEXIST));
    std::_Exit(1);
  }
}

void LuaRegion::Clear() {
  std::memset(static_cast<void*>(&head()), 0, sizeof(Head));
  head().top = (sizeof(Head) + kStep - 1) / kStep * kStep;
}

std::string LuaRegion::Image() const {
  return {reinterpret_cast<const char*>(kAddress), head().top};
}

void LuaRegion::Extend(size_t bytes) {
  limit = bytes;
  freed_since_merge = 0;
  collect_above = std::min(limit / 2, kBytes);
}

bool LuaRegion::CollectIfDue(lua_State* lua) {
  if (!is_extended() || head().live <= collect_above) return false;
  LuaMeter::AddSteps(head().live / 64);
  lua_gc(lua, LUA_GCCOLLECT, 0);
  const size_t live = head().live;
  collect_above = live + std::min(std::max(live, kBytes), std::max((limit - live) / 2, limit / 32));
  return true;
}

void LuaRegion::Release() {
  limit = 0;
  last_used = std::min(used_bytes(), kKeptBytes);
  if (!has_overflowed_ && head().top <= kKeptBytes) return;
  (void)madvise(BlockAt(kKeptBytes), mapped_ - kKeptBytes, MADV_DONTNEED);
  // Writable addresses count for ulimit, even without pages.
  if (const size_t beyond = std::exchange(mapped_, kBytes) - kBytes; beyond != 0)
    (void)(reserved_ ? mprotect(BlockAt(kBytes), beyond, PROT_NONE)
                     : munmap(BlockAt(kBytes), beyond));
  spans_ = {};
  has_overflowed_ = false;
  Clear();
}

void LuaRegion::Restore(const std::string& image) {
  Release();
  std::memcpy(reinterpret_cast<void*>(kAddress), image.data(), image.size());
}

size_t LuaRegion::used_bytes() const { return head().top; }
size_t LuaRegion::live_bytes() const { return head().live; }
uint64_t LuaRegion::allocated_bytes() const { return head().allocated; }

void LuaRegion::Free(void* block, size_t size_class) {
  if (size_class >= kSizes) return Get().spans_.Add(OffsetOf(block), ClassBytes(size_class));
  std::memcpy(block, static_cast<const void*>(&head().freed[size_class]), sizeof(void*));
  head().freed[size_class] = block;
}

void LuaRegion::MergeFreeBlocks() {
  SpanMerger merger(head().top);
  const auto add = [&merger](size_t offset, size_t bytes) {
    LuaMeter::AddWork(price::Lookups(1));
    merger.Add(offset, bytes);
  };
  LuaMeter::AddWork(head().top / 2048);
  spans_.Drain(add);
  for (size_t size = 0; size < kSizes; ++size) {
    while (head().freed[size] != nullptr)
      add(OffsetOf(PopBlock(head().freed[size])), ClassBytes(size));
  }
  merger.ForEachJoined([this](size_t offset, size_t bytes) {
    if (offset + bytes == head().top) {
      head().top = offset;
    } else if (bytes <= kSmallBytes) {
      Free(BlockAt(offset), SizeClass(bytes));
    } else {
      spans_.Add(offset, bytes);
    }
  });
  freed_since_merge = 0;
}

void* LuaRegion::TakeExtended(size_t bytes) {
  has_overflowed_ = true;
  std::optional<size_t> offset = spans_.Take(bytes);
  const bool is_full = bytes > limit - head().top;
  if (!offset && freed_since_merge > (is_full ? 0 : head().top / 8)) {
    MergeFreeBlocks();
    offset = spans_.Take(bytes);
  }
  if (offset) return BlockAt(*offset);
  if (bytes > limit - head().top) return nullptr;
  head().top += bytes;
  MapUpTo(head().top);
  return BlockAt(head().top - bytes);
}

void* LuaRegion::Allocate(void* /*unused*/, void* block, size_t old_bytes, size_t bytes) {
  // Commands take no longer arguments. Lua keeps the old block when it gets no new one.
  if (bytes >= (is_extended() ? kMaxStringBytes : kBytes)) return nullptr;
  Head& head = LuaRegion::head();
  const size_t old_size = block == nullptr ? 0 : SizeClass(old_bytes);
  const size_t size = SizeClass(bytes);
  if (block != nullptr && bytes > 0 && size == old_size) return block;
  void* fresh = nullptr;
  if (bytes > 0) {
    const size_t room = ClassBytes(size);
    if (size < kSizes && head.freed[size] != nullptr) {
      fresh = PopBlock(head.freed[size]);
    } else if (head.top + room <= kBytes) {
      fresh = BlockAt(head.top);
      head.top += room;
    } else if (is_extended()) {
      fresh = Get().TakeExtended(room);
    }
    if (fresh == nullptr) return nullptr;
    head.live += room;
    head.allocated += bytes;
    // Lua fills the block, and collects it later.
    LuaMeter::AddWork(8 + bytes / 24);
  }
  if (block == nullptr) return fresh;
  if (fresh != nullptr) std::memcpy(fresh, block, std::min(old_bytes, bytes));
  Free(block, old_size);
  freed_since_merge += ClassBytes(old_size);
  head.live -= ClassBytes(old_size);
  return fresh;
}

}  // namespace kvorum::store

#ifdef ABSL_HAVE_ADDRESS_SANITIZER
// ASan calls this before it reserves 4 TiB for its heap in the highest gap, which would cover the
// region. With this page below the region, that gap is too small. ASan's mmap is not ready yet.
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" [[gnu::no_sanitize_address]] const char* __asan_default_options() {
  constexpr size_t kLargestPage = 64 << 10;
  syscall(SYS_mmap, kvorum::store::LuaRegion::kAddress - kLargestPage, kLargestPage, PROT_NONE,
          kvorum::store::kMapFlags | MAP_FIXED_NOREPLACE, -1, 0L);
  return "";
}
#endif
