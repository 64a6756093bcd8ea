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
// A process has one region. Scripts run one after another, on the thread that owns the machines.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace kvorum::store {

class LuaRegion {
 public:
  // This address is free in ordinary programs and in those with sanitizers. If it cannot be mapped,
  // the process says why and ends.
  static constexpr uintptr_t kAddress = 0x7E90'0000'0000;
  static constexpr size_t kBytes = size_t{64} << 20;

  static LuaRegion& Get();
  LuaRegion(const LuaRegion&) = delete;
  LuaRegion& operator=(const LuaRegion&) = delete;

  // Forgets all content.
  void Clear();
  [[nodiscard]] std::string Image() const;
  void Restore(const std::string& image);

  // A lua_Alloc. Null when the region is full.
  static void* Allocate(void* unused, void* block, size_t old_bytes, size_t bytes);
  // The bytes up to the last one that was ever used: the size of an image.
  [[nodiscard]] size_t used_bytes() const;
  // The bytes of all blocks in use.
  [[nodiscard]] size_t live_bytes() const;
  // The bytes of all blocks that were allocated since the image was restored.
  [[nodiscard]] uint64_t allocated_bytes() const;

 private:
  struct Head;

  LuaRegion();
  [[nodiscard]] static Head& head();
};

}  // namespace kvorum::store
