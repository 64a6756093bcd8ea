// SPDX-License-Identifier: Apache-2.0
#include "store/zsets/zset_range.h"

#include <algorithm>

namespace kvorum::store {

ZsetRange::Bound ZsetRange::ParseBound(By by, std::string_view text, bool is_max,
                                       Options& options) {
  Bound bound;
  if (by == By::kRank) {
    bound.rank = options.ToInteger(text);
    return bound;
  }
  const bool exclusive = text.starts_with('(');
  bound.behind_equal = exclusive != is_max;
  if (by == By::kScore) {
    const auto score = resp::ParseDouble(text.substr(exclusive ? 1 : 0));
    if (!score.has_value()) options.Fail("ERR min or max is not a float");
    bound.score = score.value_or(0);
  } else if (text == "-" || text == "+") {
    bound.place = text == "-" ? Bound::Place::kBegin : Bound::Place::kEnd;
  } else if (exclusive || text.starts_with('[')) {
    bound.member = text.substr(1);
  } else {
    options.Fail("ERR min or max not valid string range item");
  }
  return bound;
}

ZsetRange ZsetRange::Parse(By by, std::string_view min, std::string_view max, Options& options) {
  ZsetRange range;
  range.by_ = by;
  range.min_ = ParseBound(by, min, false, options);
  range.max_ = ParseBound(by, max, true, options);
  return range;
}

size_t ZsetRange::CountBefore(const Bound& bound, const ZsetValue& zset) const {
  if (by_ == By::kScore) return zset.CountBelow(bound.score, bound.behind_equal);
  if (bound.place == Bound::Place::kBegin) return 0;
  if (bound.place == Bound::Place::kEnd) return zset.size();
  return zset.CountBefore(bound.member, bound.behind_equal);
}

Ranks ZsetRange::In(const ZsetValue& zset) const {
  Ranks ranks;
  if (by_ == By::kRank) {
    // Negative ranks count from the end.
    const auto size = static_cast<int64_t>(zset.size());
    const int64_t first = std::max<int64_t>(min_.rank < 0 ? min_.rank + size : min_.rank, 0);
    const int64_t last = std::min(max_.rank < 0 ? max_.rank + size : max_.rank, size - 1);
    if (first <= last) ranks = {static_cast<size_t>(first), static_cast<size_t>(last) + 1};
  } else {
    ranks = {CountBefore(min_, zset), CountBefore(max_, zset)};
  }
  return ranks.first < ranks.end ? ranks : Ranks{};
}

KeyEffect ZsetRange::EffectOfRemoval(const ZsetValue* zset) const {
  if (by_ == By::kRank) {
    const int64_t kept = std::max({int64_t{0}, min_.rank, -1 - max_.rank});
    return {KeyEffect::Kind::kTrims, static_cast<size_t>(kept)};
  }
  KeyEffect removal{KeyEffect::Kind::kRemoves};
  if (zset != nullptr && In(*zset).size() > 0) removal.spared = 0;
  if (by_ == By::kScore) {
    removal.AddRange(kUnknownOrder);
    removal.ranges.emplace_back(OrderMark(OrderOf(min_.score) + (min_.behind_equal ? 1 : 0)),
                                OrderMark(OrderOf(max_.score) - (max_.behind_equal ? 0 : 1)));
  } else {
    auto& [first, last] = removal.ranges.emplace_back(
        NameMark(min_.member),
        max_.place == Bound::Place::kEnd ? OrderMark(0) : NameMark(max_.member));
    // The last part of a name's mark is a hash.
    first.back() = 0;
    last.back() = UINT64_MAX;
  }
  return removal;
}

}  // namespace kvorum::store
