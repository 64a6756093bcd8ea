// SPDX-License-Identifier: Apache-2.0
//
// Which keys are old enough for the LRU policies. In each round, the hand of
// store/keyspace/evictor.h evicts the keys that were last used up to a cutoff, and draws a sample
// of the others. The oldest tenth of that sample sets the next cutoff. The first round only draws.
// A large keyspace skips that round, and draws its first sample from random places.
//
// The oldest of a few neighbours would not do: hash tags and the index of deadlines put keys of the
// same age side by side.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/rng.h"

namespace kvorum::store {

class AgeCutoff {
 public:
  // The tenth of such a sample lies beyond the eighth of all keys in one round of ten million.
  static constexpr size_t kSampleSize = 4096;

  // The tick of the youngest keys that may go. 0: there is none yet.
  [[nodiscard]] uint64_t tick() const { return tick_; }

  // The hand has passed a key that stays. This is reservoir sampling (Vitter, 1985).
  void Spared(uint64_t last_use, Rng& rng) {
    const uint64_t place = rng.Below(++spared_);
    if (sample_.size() < kSampleSize) {
      sample_.push_back(last_use);
    } else if (place < kSampleSize) {
      sample_[place] = last_use;
    }
  }
  [[nodiscard]] bool HasFullSample() const { return sample_.size() == kSampleSize; }
  void EndRound() {
    if (sample_.empty()) return;
    const auto tenth = sample_.begin() + static_cast<ptrdiff_t>((sample_.size() - 1) / 10);
    std::ranges::nth_element(sample_, tenth);
    tick_ = *tenth;
    sample_.clear();
    spared_ = 0;
  }

 private:
  uint64_t tick_ = 0;
  uint64_t spared_ = 0;
  std::vector<uint64_t> sample_;
};

}  // namespace kvorum::store
