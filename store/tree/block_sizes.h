// SPDX-License-Identifier: Apache-2.0
//
// The size classes of a RecordHeap. Up to 512 bytes they differ by eight bytes. Above that, each is
// at most an eighth larger than the one before, and as large as its number of blocks in a slab
// allows. The last one has seven blocks in a slab, and holds a value of 32 KiB with its key.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

namespace kvorum::store::block_sizes {

inline constexpr size_t kSlabBytes = size_t{256} << 10;
// A whole cache line, so that blocks of 64 or 256 bytes do not straddle lines.
inline constexpr size_t kSlabHeaderBytes = 64;
inline constexpr size_t kSlabRoom = kSlabBytes - kSlabHeaderBytes;
inline constexpr size_t kFineStep = 8;
inline constexpr size_t kMostFineBytes = 512;
inline constexpr size_t kCoarseStep = 64;
inline constexpr size_t kMostBytes = kSlabRoom / 7 / kCoarseStep * kCoarseStep;

constexpr size_t SizeAfter(size_t bytes) {
  if (bytes < kMostFineBytes) return bytes + kFineStep;
  const size_t wanted = bytes + bytes / 8;
  const size_t blocks = std::min((kSlabRoom + wanted - 1) / wanted, kSlabRoom / bytes - 1);
  return std::max(kSlabRoom / blocks / kCoarseStep * kCoarseStep, bytes + kCoarseStep);
}

inline constexpr size_t kClasses = [] {
  size_t count = 1;
  for (size_t bytes = kFineStep; bytes < kMostBytes; bytes = SizeAfter(bytes)) ++count;
  return count;
}();

// By class.
inline constexpr auto kBytes = [] {
  std::array<uint32_t, kClasses> sizes{kFineStep};
  for (size_t i = 1; i < kClasses; ++i) sizes[i] = static_cast<uint32_t>(SizeAfter(sizes[i - 1]));
  return sizes;
}();
static_assert(kBytes.back() == kMostBytes);

// By the number of coarse steps.
inline constexpr auto kCoarseClasses = [] {
  std::array<uint8_t, kMostBytes / kCoarseStep + 1> classes{};
  uint8_t number = 0;
  for (size_t steps = 0; steps < classes.size(); ++steps) {
    while (kBytes[number] < steps * kCoarseStep) ++number;
    classes[steps] = number;
  }
  return classes;
}();

// For at most kMostBytes. An empty block takes a step, because it needs an address of its own.
constexpr size_t ClassOf(size_t bytes) {
  if (bytes <= kMostFineBytes) return (std::max<size_t>(bytes, 1) - 1) / kFineStep;
  return kCoarseClasses[(bytes + kCoarseStep - 1) / kCoarseStep];
}

}  // namespace kvorum::store::block_sizes
