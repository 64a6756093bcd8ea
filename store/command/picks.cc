// SPDX-License-Identifier: Apache-2.0
#include "store/command/picks.h"

#include <algorithm>
#include <numeric>

#include "absl/container/flat_hash_set.h"
#include "store/command/call.h"

namespace kvorum::store {

bool ReservePicks(Call& call, uint64_t size, int64_t count) {
  const uint64_t picks =
      count < 0 ? static_cast<uint64_t>(-count) : std::min<uint64_t>(count, size);
  if (!call.ReserveItems(picks)) return false;
  call.Charge(price::Lookups(2 * picks));
  return true;
}

std::vector<uint64_t> Picks(Rng& rng, uint64_t size, int64_t count) {
  std::vector<uint64_t> picks;
  if (count < 0) {
    for (; count < 0; ++count) picks.push_back(rng.Below(size));
    return picks;
  }
  const auto wanted = static_cast<uint64_t>(count);
  if (wanted >= size) {
    picks.resize(size);
    std::iota(picks.begin(), picks.end(), uint64_t{0});
    return picks;
  }
  // Floyd's algorithm (Bentley, "Programming Pearls: a sample of brilliance", 1987): uniform, and
  // never more than `wanted` steps. The order of the hash table does not matter, because it is
  // never iterated.
  absl::flat_hash_set<uint64_t> taken;
  for (uint64_t last = size - wanted; last < size; ++last) {
    const uint64_t pick = rng.Below(last + 1);
    picks.push_back(taken.insert(pick).second ? pick : last);
    taken.insert(picks.back());
  }
  std::sort(picks.begin(), picks.end());
  return picks;
}

}  // namespace kvorum::store
