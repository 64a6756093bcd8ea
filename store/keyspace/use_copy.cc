// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/use_copy.h"

#include <algorithm>

namespace kvorum::store {
namespace {

constexpr size_t kKeysInUsePage = 2048;
constexpr size_t kFingerprintsInUsePage = 16'384;

void AddKeysOfDatabase(Keyspace& keyspace, UsePage& page) {
  constexpr size_t kPrefetchedPages = 8;
  const uint8_t number = page.next.part;
  const Database* const database = keyspace.Get(number);
  Database::Position at{database == nullptr ? kSlots : page.next.slot, page.next.offset};
  for (size_t pages = 0; !at.AtEnd() && page.keys.size() < kKeysInUsePage; ++pages) {
    if (pages % kPrefetchedPages == 0) database->PrefetchPages(at, kPrefetchedPages);
    database->VisitPage(at, [&](const Record* record) {
      const KeyPlace place(number, at.slot, keyspace.HashOf(record->key()));
      page.keys.push_back({place.bits(), record->use().bits()});
    });
  }
  page.next = at.AtEnd() ? UseCursor{static_cast<uint8_t>(number + 1)}
                         : UseCursor{number, at.slot, at.hash};
}

// The queue of newcomers exists only once a cache has been full.
void FollowSendersNewcomers(Keyspace& keyspace, uint64_t fingerprints) {
  size_t keys = 0;
  for (size_t number = 0; number < kDatabases; ++number)
    keys += keyspace.Get(number) == nullptr ? 0 : keyspace.Get(number)->size();
  if (fingerprints == 0 || fingerprints / 4 > keys) return;
  keyspace.uses().newcomers().Follow(fingerprints);
  keyspace.uses().newcomers().ResizeFingerprints(fingerprints);
}

}  // namespace

UsePage ReadUsePage(Keyspace& keyspace, UseCursor from) {
  Uses& uses = keyspace.uses();
  const std::span<const uint16_t> table = uses.newcomers().fingerprints();
  UsePage page{from, from, uses.ticks().now(), table.size()};
  if (from == UseCursor()) page.history = uses.ticks().History();
  while (page.next.part < UseCursor::kFingerprints && page.keys.size() < kKeysInUsePage)
    AddKeysOfDatabase(keyspace, page);
  if (from.part != UseCursor::kFingerprints) return page;
  const auto rest = table.subspan(std::min<size_t>(from.offset, table.size()));
  const auto taken = rest.first(std::min(rest.size(), kFingerprintsInUsePage));
  page.fingerprints.assign(taken.begin(), taken.end());
  page.next.offset += taken.size();
  if (taken.size() == rest.size()) ++page.next.part;
  return page;
}

void AdoptUsePage(Keyspace& keyspace, const UsePage& page) {
  Uses& uses = keyspace.uses();
  if (page.from == UseCursor()) {
    uses.ticks().AdoptHistory(page.history);
    FollowSendersNewcomers(keyspace, page.all_fingerprints);
  }
  for (const UsePage::Key& key : page.keys) {
    const KeyPlace place(key.place);
    const Record* const record = keyspace.Find(place);
    if (record != nullptr) uses.Adopt(*record, place, Use(key.use), page.tick);
  }
  const std::span<uint16_t> table = uses.newcomers().fingerprints();
  if (table.size() == page.all_fingerprints && page.from.offset <= table.size() &&
      page.fingerprints.size() <= table.size() - page.from.offset)
    std::ranges::copy(page.fingerprints, table.subspan(page.from.offset).begin());
}

}  // namespace kvorum::store
