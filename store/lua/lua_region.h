// SPDX-License-Identifier: Apache-2.0
//
// Lua's memory: one region at a fixed address. The state of its allocator is in the region, too. So
// a copy of the used part is an image of the whole interpreter, and restoring it takes a
// microsecond.
//
// Every script starts from an image. So it sees the same bytes at the same addresses on every
// replica, whatever ran before it. The order of pairs(), tostring({}) and the moment at which
// memory runs out are the same everywhere. A reused interpreter would differ, because Lua's garbage
// and the strings that it keeps depend on its past.
//
// Within the first kBytes, a freed block is reused only for its own size class. Scripts of all
// feature levels see these addresses. A script that needs more gets merged blocks, and then more
// memory.
//
// A process has one region. Scripts run one after another, on the thread that owns the machines.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "store/keyspace/limits.h"
#include "store/lua/free_spans.h"

struct lua_State;

namespace kvorum::store {

class LuaRegion {
 public:
  // This address is free in ordinary programs and under TSan, and is kept free under ASan. If it
  // cannot be mapped, the process says why and ends.
  static constexpr uintptr_t kAddress = 0x7E90'0000'0000;
  static constexpr size_t kBytes = kLeastLuaBytes;

  static LuaRegion& Get();
  LuaRegion(const LuaRegion&) = delete;
  LuaRegion& operator=(const LuaRegion&) = delete;

  // Forgets all content.
  void Clear();
  [[nodiscard]] std::string Image() const;
  void Restore(const std::string& image);
  // Sets EntryLimits::lua_bytes for one script. No image may be taken until Release.
  static void Extend(size_t bytes);
  // Returns most pages to the system. The next use must restore an image.
  void Release();
  [[nodiscard]] static bool is_extended() { return limit != 0; }
  // Lua's collector knows no limit, and falls behind when blocks are large. So call this where Lua
  // may collect. True: it has collected all garbage.
  static bool CollectIfDue(lua_State* lua);
  // For a text that a library function builds outside of the region.
  [[nodiscard]] static size_t most_text_bytes() {
    return std::clamp(limit / 4, kBytes, kMaxStringBytes);
  }

  // A lua_Alloc. Null when the region is full.
  static void* Allocate(void* unused, void* block, size_t old_bytes, size_t bytes);
  // The bytes up to the last one that was ever used: the size of an image.
  [[nodiscard]] size_t used_bytes() const;
  // Those of them that have stayed resident after the last script. 0: none has run.
  [[nodiscard]] static size_t last_used_bytes() { return last_used; }
  // The bytes of all blocks in use.
  [[nodiscard]] size_t live_bytes() const;
  // The bytes of all blocks that were allocated since the image was restored.
  [[nodiscard]] uint64_t allocated_bytes() const;

 private:
  struct Head;

  LuaRegion();
  [[nodiscard]] static Head& head();
  static void Free(void* block, size_t size_class);
  void* TakeExtended(size_t bytes);
  void MergeFreeBlocks();
  void MapUpTo(size_t bytes);

  static inline size_t limit = 0;
  static inline size_t last_used = 0;
  static inline size_t freed_since_merge = 0;
  static inline size_t collect_above = 0;
  FreeSpans spans_;
  size_t mapped_ = 0;
  bool has_overflowed_ = false;  // the first kBytes were not enough for this script
  bool reserved_ = false;        // no other mapping can take the addresses up to kMostLuaBytes
};

}  // namespace kvorum::store
