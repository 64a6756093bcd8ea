// SPDX-License-Identifier: Apache-2.0
//
// Tells quickly that a key has none of some prefixes. Each prefix has a bit. A table has, for each
// position and byte, the bits of the prefixes with that byte there. So the time depends on how many
// bytes the key shares with a prefix, and not on the number of prefixes.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace kvorum::store {

class PrefixFilter {
 public:
  void Add(std::string_view prefix) {
    prefix = prefix.substr(0, kMostPositions);
    const uint64_t bit = uint64_t{1} << (count_++ % 64);
    positions_.resize(std::max(positions_.size(), prefix.size() + 1));
    for (size_t i = 0; i < prefix.size(); ++i)
      positions_[i].with_byte[static_cast<uint8_t>(prefix[i])] |= bit;
    positions_[prefix.size()].ending |= bit;
  }

  // True may be wrong if a prefix is longer than kMostPositions, or if there are more than 64.
  [[nodiscard]] bool MayMatch(std::string_view key) const {
    uint64_t candidates = positions_.empty() ? 0 : ~uint64_t{0};
    // The last position has no bytes, so it ends the loop.
    for (size_t i = 0; candidates != 0; ++i) {
      if ((candidates & positions_[i].ending) != 0) return true;
      if (i == key.size()) break;
      candidates &= positions_[i].with_byte[static_cast<uint8_t>(key[i])];
    }
    return false;
  }

 private:
  static constexpr size_t kMostPositions = 48;

  struct Position {
    uint64_t ending = 0;  // the prefixes of this length
    std::array<uint64_t, 256> with_byte{};
  };

  std::vector<Position> positions_;
  size_t count_ = 0;
};

}  // namespace kvorum::store
