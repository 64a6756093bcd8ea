// SPDX-License-Identifier: Apache-2.0
//
// The part of a sorted set that a command means: by rank, by score or by member. Each is a range of
// ranks in a given sorted set, so all commands on ranges share this class.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "store/command/key_effects.h"
#include "store/command/options.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

// From `first` to before `end`.
struct Ranks {
  size_t first = 0;
  size_t end = 0;
  [[nodiscard]] size_t size() const { return end - first; }
};

class ZsetRange {
 public:
  enum class By : uint8_t { kRank, kScore, kMember };

  // Parses "0 -1", "(1 +inf" or "[a +". Mistakes fail `options`.
  static ZsetRange Parse(By by, std::string_view min, std::string_view max, Options& options);
  [[nodiscard]] Ranks In(const ZsetValue& zset) const;
  // `zset` is the present value, or null.
  [[nodiscard]] KeyEffect EffectOfRemoval(const ZsetValue* zset) const;

 private:
  // One end of the range: it tells how many elements stand before it.
  struct Bound {
    int64_t rank = 0;
    double score = 0;
    std::string_view member;
    enum class Place : uint8_t { kBegin, kHere, kEnd } place = Place::kHere;  // '-', a member, '+'
    bool behind_equal = false;  // equal elements stand before the bound
  };
  static Bound ParseBound(By by, std::string_view text, bool is_max, Options& options);
  [[nodiscard]] size_t CountBefore(const Bound& bound, const ZsetValue& zset) const;

  By by_ = By::kRank;
  Bound min_;
  Bound max_;
};

}  // namespace kvorum::store
