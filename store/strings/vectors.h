// SPDX-License-Identifier: Apache-2.0
//
// Loops over many bytes, 32 at a time. Each loop is written once, with the compiler's vector types.
// All copies that WithWidestVectors makes compute with integers, so they give the same result.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/prefetch.h"
#include "base/widest_vectors.h"

namespace kvorum::store {

// Vectors are passed by reference, because the two copies would pass values differently.
using WordVector = uint64_t __attribute__((vector_size(32)));
inline constexpr size_t kVectorBytes = sizeof(WordVector);

// Adds 2^kLevel vectors to 256 binary counters, one for each bit of a vector. digits[i] has digit i
// of all counters. `carry` gets what overflows from digit kLevel - 1.
template <size_t kLevel>
[[gnu::always_inline]] inline void AddVectors(const char* bytes, WordVector* digits,
                                              WordVector& carry) {
  if constexpr (kLevel == 0) {
    std::memcpy(&carry, bytes, kVectorBytes);
  } else {
    WordVector a;
    WordVector b;
    AddVectors<kLevel - 1>(bytes, digits, a);
    AddVectors<kLevel - 1>(bytes + (kVectorBytes << (kLevel - 1)), digits, b);
    carry = (a & b) | ((a ^ b) & digits[kLevel - 1]);
    digits[kLevel - 1] ^= a ^ b;
  }
}

// How many bits are set. Only one vector in 16 is counted word by word (Harley and Seal's method).
[[gnu::always_inline]] inline uint64_t CountOnes(std::string_view bytes) {
  constexpr size_t kLevels = 4;
  constexpr size_t kStride = kVectorBytes << kLevels;
  const auto ones = [](const WordVector& v) -> uint64_t {
    return std::popcount(v[0]) + std::popcount(v[1]) + std::popcount(v[2]) + std::popcount(v[3]);
  };
  uint64_t count = 0;
  WordVector digits[kLevels] = {};
  for (; bytes.size() >= kStride; bytes.remove_prefix(kStride)) {
    // The processor fetches ahead by itself, but not into the next page.
    constexpr size_t kPageBytes = 4096;
    if (bytes.size() > kPageBytes) PrefetchLine(bytes.data() + kPageBytes);
    WordVector carry;
    AddVectors<kLevels>(bytes.data(), digits, carry);
    count += ones(carry) << kLevels;
  }
  for (size_t level = 0; level < kLevels; ++level) count += ones(digits[level]) << level;
  for (; bytes.size() >= sizeof(uint64_t); bytes.remove_prefix(sizeof(uint64_t))) {
    uint64_t word = 0;
    std::memcpy(&word, bytes.data(), sizeof(word));
    count += std::popcount(word);
  }
  for (const char byte : bytes) count += std::popcount(static_cast<uint8_t>(byte));
  return count;
}

// How many bytes at the front are `byte`.
[[gnu::always_inline]] inline size_t CountLeading(std::string_view bytes, char byte) {
  constexpr size_t kStride = 4 * kVectorBytes;
  const uint64_t word = 0x0101010101010101ULL * static_cast<uint8_t>(byte);
  size_t at = 0;
  for (; at + kStride <= bytes.size(); at += kStride) {
    WordVector differs = {};
    for (size_t i = 0; i < kStride; i += kVectorBytes) {
      WordVector next;
      std::memcpy(&next, bytes.data() + at + i, kVectorBytes);
      differs |= next ^ word;
    }
    if ((differs[0] | differs[1] | differs[2] | differs[3]) != 0) break;
  }
  while (at < bytes.size() && bytes[at] == byte) ++at;
  return at;
}

}  // namespace kvorum::store
