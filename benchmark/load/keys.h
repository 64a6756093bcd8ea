// SPDX-License-Identifier: Apache-2.0
//
// Chooses the next key and writes its name.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"

namespace kvorum::load {

// Zipfian ranks 0..n-1: rank r has a share proportional to 1/(r+1)^theta. From "Quickly Generating
// Billion-Record Synthetic Databases", Gray et al., SIGMOD 1994; YCSB uses the same. The
// constructor takes n steps, Next constant time. 0 < theta < 1.
class Zipfian {
 public:
  Zipfian(uint64_t n, double theta);
  uint64_t Next(Rng& rng) const;

 private:
  double n_;
  double theta_;
  double zeta_n_;
  double alpha_;
  double eta_;
};

// Key numbers 0..n-1. A fixed permutation spreads the popular keys, so that they are not
// neighbours.
class KeyChooser {
 public:
  // theta 0: uniform.
  KeyChooser(uint64_t n, double theta);
  // From now on, the n keys are the first ones that lie in these slots.
  void KeepTo(uint64_t first_slot, uint64_t slots);
  [[nodiscard]] uint64_t KeyAt(uint64_t number) const {
    return kept_.empty() ? number : kept_[number];
  }
  uint64_t Next(Rng& rng) const;
  [[nodiscard]] uint64_t Spread(uint64_t rank) const;

 private:
  uint64_t n_;
  bool uniform_;
  uint64_t factor_ = 1;
  Zipfian zipfian_;
  std::vector<uint64_t> kept_;
};

// "key:000000000042", the spelling of redis-benchmark -r, so that both write the same keys.
void AppendKey(std::string& out, uint64_t key);
inline constexpr size_t kKeyBytes = 16;

// A value of `bytes` bytes: first the key's number (cut if too long), then filling.
void AppendValue(std::string& out, uint64_t key, size_t bytes);

// Redis Cluster's slot of a key without braces: CRC16/XMODEM modulo 16384.
uint16_t SlotOf(std::string_view key);
inline constexpr size_t kSlots = 16384;

}  // namespace kvorum::load
