// SPDX-License-Identifier: Apache-2.0
//
// Streams of requests for a cache, by name:
//
//   zipf     popular keys stay popular: rank r has a share proportional to 1/(r+1)^theta
//   scan     as zipf, but every fifth request belongs to a scan: its key never comes again
//   moving   as zipf, but popularity changes: every twentieth request, a popular key and another
//            change places
//   recent   a key comes again soon or never: its chance falls with each request since its last;
//            every tenth request is for a new key
//   sizes    as zipf, with values of 16 to 2,048 bytes, small ones as often as large ones
//   later    as zipf, but every fourth request writes a result, and the next one fetches a result
//            for the only time, which was written `delay` results earlier
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/rng.h"

namespace kvorum::load {

// Ranks 0..n-1 by Zipf's law, for any theta >= 0. Takes 8 bytes for each rank.
class Ranks {
 public:
  Ranks(uint64_t n, double theta);
  uint64_t Next(Rng& rng) const;

 private:
  std::vector<double> up_to_;  // the share of all ranks up to this one
};

enum class StreamKind : uint8_t { kZipf, kScan, kMoving, kRecent, kSizes, kLater };
std::optional<StreamKind> ParseStream(std::string_view name);

class Stream {
 public:
  // `keys`: the number of keys, without those of scans.
  Stream(StreamKind kind, uint64_t keys, double theta, uint64_t delay, uint64_t seed);

  uint64_t Next();
  // The size of the key's value, always the same.
  [[nodiscard]] size_t BytesOf(uint64_t key, size_t usual) const;

 private:
  uint64_t NextRecent();

  StreamKind kind_;
  Ranks ranks_;
  Rng rng_;
  uint64_t requests_ = 0;
  uint64_t delay_;
  uint64_t first_new_;
  uint64_t next_new_;           // the number of the next new key
  std::vector<uint64_t> keys_;  // kMoving: by rank; kRecent: a ring of the newest requests
  size_t newest_ = 0;           // the newest position in that ring
};

}  // namespace kvorum::load
