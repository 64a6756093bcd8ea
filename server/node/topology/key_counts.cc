// SPDX-License-Identifier: Apache-2.0
#include "server/node/topology/key_counts.h"

#include <algorithm>
#include <cmath>

namespace kvorum::server {
namespace {

void AddKeyCounts(KeyCounts& sum, const KeyCounts& shard) {
  for (const KeyCounts::Database& part : shard.databases) {
    auto all =
        std::ranges::lower_bound(sum.databases, part.number, {}, &KeyCounts::Database::number);
    if (all == sum.databases.end() || all->number != part.number)
      all = sum.databases.insert(all, {part.number});
    all->keys += part.keys;
    all->with_field_ttls += part.with_field_ttls;
    all->with_ttl += part.with_ttl;
    if (part.with_ttl == 0) continue;
    const double share = static_cast<double>(part.with_ttl) / static_cast<double>(all->with_ttl);
    all->average_ttl_ms = static_cast<uint64_t>(std::lerp(
        static_cast<double>(all->average_ttl_ms), static_cast<double>(part.average_ttl_ms), share));
  }
}

}  // namespace

KeyCounts OwnKeyCounts(const store::Machine& machine) {
  KeyCounts counts;
  for (uint8_t number = 0; number < store::kDatabases; ++number) {
    const size_t keys = machine.OwnKeyCount(number);
    if (keys == 0) continue;
    // The others include keys of slots that have left, until those are removed.
    counts.databases.push_back({number, keys, std::min(keys, machine.ExpiryCount(number)),
                                static_cast<uint64_t>(machine.AverageTtl(number)),
                                std::min(keys, machine.FieldExpiryCount(number))});
  }
  return counts;
}

std::expected<KeyCounts, SlotSet> KeyCountsOfCluster(const store::Machine& machine,
                                                     const ShardMapCache& map) {
  KeyCounts sum = OwnKeyCounts(machine);
  SlotSet missing = SlotSet().Minus(machine.group().own.slots);
  for (const auto& [branch, record] : map.records()) {
    const std::optional<KeyCounts>& keys = map.LeadershipOf(branch).keys;
    if (branch == map.branch() || !keys || record.slots.empty()) continue;
    AddKeyCounts(sum, *keys);
    missing = missing.Minus(record.slots);
  }
  if (!missing.empty()) return std::unexpected(missing);
  return sum;
}

}  // namespace kvorum::server
