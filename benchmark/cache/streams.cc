// SPDX-License-Identifier: Apache-2.0
#include "benchmark/cache/streams.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

namespace kvorum::load {
namespace {

constexpr uint64_t kScanEvery = 5;
constexpr uint64_t kResultEvery = 4;
constexpr uint64_t kNewEvery = 10;
constexpr uint64_t kChangeEvery = 20;

// Maps a key to a number that looks random and is always the same.
uint64_t Mix(uint64_t key) {
  key = (key ^ (key >> 30)) * 0xBF58476D1CE4E5B9ULL;
  key = (key ^ (key >> 27)) * 0x94D049BB133111EBULL;
  return key ^ (key >> 31);
}

}  // namespace

Ranks::Ranks(uint64_t n, double theta) {
  up_to_.reserve(n);
  double sum = 0;
  for (uint64_t i = 1; i <= n; ++i) {
    sum += std::pow(static_cast<double>(i), -theta);
    up_to_.push_back(sum);
  }
}

uint64_t Ranks::Next(Rng& rng) const {
  const double drawn = static_cast<double>(rng.Next() >> 11) * 0x1p-53 * up_to_.back();
  const auto at = std::upper_bound(up_to_.begin(), up_to_.end() - 1, drawn);
  return static_cast<uint64_t>(at - up_to_.begin());
}

std::optional<StreamKind> ParseStream(std::string_view name) {
  constexpr std::string_view kNames[] = {"zipf", "scan", "moving", "recent", "sizes", "later"};
  const auto* const at = std::find(std::begin(kNames), std::end(kNames), name);
  if (at == std::end(kNames)) return std::nullopt;
  return static_cast<StreamKind>(at - std::begin(kNames));
}

Stream::Stream(StreamKind kind, uint64_t keys, double theta, uint64_t delay, uint64_t seed)
    : kind_(kind),
      ranks_(keys, theta),
      rng_(seed),
      delay_(delay),
      first_new_(keys),
      next_new_(keys) {
  if (kind != StreamKind::kMoving && kind != StreamKind::kRecent) return;
  keys_.resize(keys);
  std::iota(keys_.begin(), keys_.end(), 0);
}

uint64_t Stream::Next() {
  ++requests_;
  if (kind_ == StreamKind::kRecent) return NextRecent();
  if (kind_ == StreamKind::kScan && requests_ % kScanEvery == 0) return next_new_++;
  if (kind_ == StreamKind::kLater) {
    if (requests_ % kResultEvery == 0) return next_new_++;
    if (requests_ % kResultEvery == 1 && next_new_ > first_new_ + delay_)
      return next_new_ - delay_ - 1;
  }
  const uint64_t rank = ranks_.Next(rng_);
  if (kind_ != StreamKind::kMoving) return rank;
  if (requests_ % kChangeEvery == 0) {
    std::swap(keys_[ranks_.Next(rng_)], keys_[rng_.Below(keys_.size())]);
  }
  return keys_[rank];
}

uint64_t Stream::NextRecent() {
  const uint64_t back = ranks_.Next(rng_);
  const uint64_t key = requests_ % kNewEvery == 0
                           ? next_new_++
                           : keys_[(newest_ + keys_.size() - back) % keys_.size()];
  newest_ = (newest_ + 1) % keys_.size();
  keys_[newest_] = key;
  return key;
}

size_t Stream::BytesOf(uint64_t key, size_t usual) const {
  if (kind_ != StreamKind::kSizes) return usual;
  const double drawn = static_cast<double>(Mix(key) >> 11) * 0x1p-53;
  return static_cast<size_t>(16 * std::pow(128.0, drawn));
}

}  // namespace kvorum::load
