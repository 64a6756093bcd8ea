// SPDX-License-Identifier: Apache-2.0
//
// Sorts things into the order of a tree: by a 64-bit key, and equal keys by a comparison. It is a
// radix sort from the highest digit, because a processor cannot predict comparisons of hashes. The
// digits divide the range that the keys really have, so scores that lie close need no more passes.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>
#include <vector>

namespace kvorum::store {

struct Keyed {
  uint64_t key;
  size_t number;  // of the thing, in the caller's list
};

// before(number, number) orders things with equal keys. `spare` is at least as long as `items`.
template <class Before>
void SortByKey(std::span<Keyed> items, std::span<Keyed> spare, const Before& before) {
  constexpr size_t kFewItems = 24;
  constexpr size_t kMostDigits = 2048;
  const auto less = [&](const Keyed& a, const Keyed& b) {
    return a.key != b.key ? a.key < b.key : before(a.number, b.number);
  };
  if (items.size() <= kFewItems) return std::sort(items.begin(), items.end(), less);
  if (std::is_sorted(items.begin(), items.end(), less)) return;
  uint64_t least = UINT64_MAX;
  uint64_t most = 0;
  for (const Keyed& item : items) {
    least = std::min(least, item.key);
    most = std::max(most, item.key);
  }
  if (least == most) return std::sort(items.begin(), items.end(), less);

  const size_t digits = std::min(std::bit_ceil(items.size()), kMostDigits);
  const auto shift = std::bit_width((most - least) / digits);
  const auto digit_of = [&](const Keyed& item) { return (item.key - least) >> shift; };
  std::vector<size_t> places(digits);
  for (const Keyed& item : items) ++places[digit_of(item)];
  std::exclusive_scan(places.begin(), places.end(), places.begin(), size_t{0});
  for (const Keyed& item : items) spare[places[digit_of(item)]++] = item;
  std::copy_n(spare.begin(), items.size(), items.begin());
  size_t first = 0;
  for (const size_t end : places) {
    if (end - first > kFewItems) SortByKey(items.subspan(first, end - first), spare, before);
    first = end;
  }
  // Each item is now near its place, so one insertion sort finishes all small groups.
  for (size_t i = 1; i < items.size(); ++i) {
    const Keyed item = items[i];
    size_t at = i;
    for (; at > 0 && less(item, items[at - 1]); --at) items[at] = items[at - 1];
    items[at] = item;
  }
}

// The numbers below `count`, ordered by key_of(number).
template <class KeyOf, class Before>
std::vector<Keyed> OrderByKey(size_t count, const KeyOf& key_of, const Before& before) {
  std::vector<Keyed> items(count);
  for (size_t i = 0; i < count; ++i) items[i] = {key_of(i), i};
  std::vector<Keyed> spare(count);
  SortByKey(items, spare, before);
  return items;
}

}  // namespace kvorum::store
