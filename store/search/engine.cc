// SPDX-License-Identifier: Apache-2.0
#include "store/search/engine.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/deduct.h"
#include "store/keyspace/slot.h"

namespace kvorum::store::search {
namespace {

constexpr uint64_t kReserveBytes = uint64_t{8} << 20;
constexpr size_t kLargeDocumentBytes = size_t{64} << 10;
constexpr uint64_t kNotableShare = 16;
constexpr Micros kSweepEveryUs = 1'000'000;

uint64_t SaturatedSum(uint64_t a, uint64_t b) { return a + std::min(b, UINT64_MAX - a); }

bool LiesAhead(const LocalIndex& local, const Keyspace& keyspace, std::string_view key) {
  if (!local.backfill) return false;
  const LocatedKey located = keyspace.Locate(key);
  const Database::Position& next = local.backfill->next;
  // A backfill finds no deleted key, so a row must follow its key at once.
  return std::tuple(uint32_t{located.slot}, located.hash) >= std::tie(next.slot, next.hash) &&
         located.slot <= local.backfill->last_slot && !local.index->FindRow(key);
}

bool DifferOnlyInSynonyms(std::span<const std::string> a, std::span<const std::string> b) {
  return !std::ranges::equal(a, b) &&
         std::ranges::equal(DefinitionParts::Of(a).schema, DefinitionParts::Of(b).schema);
}

}  // namespace

double LocalIndex::Progress() const {
  if (is_complete()) return 1;
  if (!backfill || backfill->total == 0) return 0;
  // Keys may come and go meanwhile.
  return std::min(static_cast<double>(backfill->visited) / static_cast<double>(backfill->total),
                  0.99);
}

// In a node that fills up, writes are refused when the headroom is 0. Those that were admitted
// before may use a reserve, so that a full node keeps its indexes. A backfill may use a part of it,
// so that such a node has them again after a restart.
void Engine::SetHeadroom(uint64_t headroom) {
  headroom_ = headroom;
  const uint64_t limit = SaturatedSum(bytes_, std::max(headroom, 3 * kReserveBytes));
  limit_ = headroom >= kReserveBytes ? limit : std::min(limit_, limit);
}

void Engine::TakeNews(Keyspace& keyspace) {
  const IndexFeed::News news = keyspace.index_feed().Take();
  if (news.definitions) FollowDefinitions(keyspace);
  if (news.all_keys) RebuildAll();
  Work work = 0;
  for (auto& [name, local] : indexes_) {
    if (local.index != nullptr && !news.slots.empty()) FollowSlots(local, news.slots);
    for (const std::string& key : news.keys) {
      if (local.index == nullptr) {
        if (local.awaited.key == key) local.awaited = {};
      } else if (local.schema->Covers(key) && !LiesAhead(local, keyspace, key)) {
        Update(local, keyspace, key, limit_, work);
      }
    }
  }
}

void Engine::FollowDefinitions(Keyspace& keyspace) {
  const IndexDefinitions::ByName& definitions = keyspace.indexes().all();
  for (auto at = indexes_.begin(); at != indexes_.end();) {
    const auto definition = definitions.find(at->first);
    const bool stays = definition != definitions.end() &&
                       (definition->second == at->second.words ||
                        DifferOnlyInSynonyms(*definition->second, *at->second.words));
    if (!stays) Drop(at->second);
    at = stays ? std::next(at) : indexes_.erase(at);
  }
  PrefixFilter prefixes;
  for (const auto& [name, words] : definitions) {
    LocalIndex& local = indexes_[name];
    if (local.words != words) {
      const bool is_new = std::exchange(local.words, words) == nullptr;
      if (Parsed<Schema> schema = ParseSchema(*words))
        local.schema = std::make_shared<Schema>(*std::move(schema));
      local.serial = ++serials_;
      if (is_new) Rebuild(local);
    }
    if (local.schema == nullptr) continue;
    for (const std::string& prefix : local.schema->prefixes) prefixes.Add(prefix);
  }
  keyspace.index_feed().Listen(std::move(prefixes));
  KV_CHECK(!indexes_.empty() || bytes_ == 0);
  keyspace.index_feed().SetTaker([this, &keyspace] { TakeNews(keyspace); });
}

void Engine::FollowSlots(LocalIndex& local, const SlotSet& changed) {
  const Database::Position first{changed.ranges.front().first};
  if (!local.backfill) local.backfill = {.next = first, .last_slot = first.slot, .keys = {}};
  LocalIndex::Backfill& backfill = *local.backfill;
  if (first.slot <= backfill.next.slot) backfill.next = first;
  backfill.last_slot = std::max<uint32_t>(backfill.last_slot, changed.ranges.back().last);
  backfill.follows_slots = true;
  has_work_ = true;
}

void Engine::RebuildAll() {
  for (auto& [name, local] : indexes_) Rebuild(local);
}

void Engine::Rebuild(LocalIndex& local) {
  Drop(local);
  if (local.schema == nullptr) return;
  local.index = std::make_unique<Index>(local.schema);
  local.backfill = LocalIndex::Backfill{};
  has_work_ = true;
}

void Engine::Drop(LocalIndex& local) {
  local.serial = ++serials_;
  local.backfill.reset();
  if (local.index == nullptr) return;
  const size_t bytes = local.index->bytes() + local.index->garbage_bytes();
  Deduct(bytes_, local.index->bytes());
  local.index->EndWatchers();
  if (local.index->end_of_rows() > 0) dropped_.push_back({std::move(local.index), bytes});
  local.index.reset();
}

void Engine::Update(LocalIndex& local, const Keyspace& keyspace, std::string_view key,
                    uint64_t limit, Work& work) {
  const Database* const database = keyspace.Get(0);
  const bool is_own = database != nullptr && keyspace.group().own.slots.Has(SlotOf(key));
  const Record* const record = is_own ? database->Find(key) : nullptr;
  const size_t before = local.index->bytes();
  const size_t most_bytes = before + (limit - std::min<uint64_t>(limit, bytes_));
  const bool fits = local.index->Update(key, record, keyspace.expiry_time(), most_bytes, work);
  bytes_ += local.index->bytes() - before;
  has_work_ |= local.index->has_garbage();
  if (fits) return;
  // The headroom is half of the free memory. Each failed attempt in a row raises the demand.
  const uint64_t headroom =
      std::max(SaturatedSum(headroom_, local.index->bytes() / 2), local.awaited.headroom);
  const uint64_t data_bytes = keyspace.DataBytes();
  local.awaited = {std::nullopt, data_bytes - data_bytes / kNotableShare,
                   SaturatedSum(headroom, headroom / kNotableShare + kReserveBytes)};
  if (record != nullptr && !record->is_string() &&
      record->collection()->DataBytes() > kLargeDocumentBytes)
    local.awaited.key = key;
  Drop(local);
}

void Engine::StepBackfill(LocalIndex& local, const Keyspace& keyspace, Work& work) {
  LocalIndex::Backfill& backfill = *local.backfill;
  const Database* const database = keyspace.Get(0);
  if (!backfill.keys.empty()) {
    const std::string key = std::move(backfill.keys.back());
    backfill.keys.pop_back();
    return Update(local, keyspace, key, limit_ - kReserveBytes / 2, work);
  }
  if (database == nullptr || backfill.next.slot > backfill.last_slot) {
    local.awaited = {};
    return local.backfill.reset();
  }
  backfill.total = database->size();
  work += kMissWork;
  database->VisitPage(backfill.next, [&](const Record* record) {
    ++backfill.visited;
    work += kMissWork + 4 * std::ssize(local.schema->prefixes);
    if (!record->is_string() && local.schema->Covers(record->key()))
      backfill.keys.emplace_back(record->key());
  });
}

void Engine::Collect(LocalIndex& local, Work& work, Work most_work) {
  const size_t before = local.index->bytes();
  while (local.index->has_garbage() && work < most_work) local.index->CollectOneRow(work);
  Deduct(bytes_, before - local.index->bytes());
}

void Engine::FreeDropped(Work& work, Work most_work) {
  while (!dropped_.empty() && work < most_work) {
    if (!dropped_.back().index->DestroySome(work)) dropped_.pop_back();
  }
}

bool Engine::CatchUp(LocalIndex& local, const Keyspace& keyspace, bool collects, Work& work,
                     Work most_work) {
  // Otherwise a rebuild would need the memory twice.
  if (local.backfill) FreeDropped(work, most_work);
  while (local.backfill && work < most_work) StepBackfill(local, keyspace, work);
  while (local.is_complete()) {
    const Row* const first = local.index->FirstToExpire();
    if (first == nullptr || *first->deadline > keyspace.expiry_time()) {
      if (collects) Collect(local, work, most_work);
      return !collects || !local.index->has_garbage();
    }
    if (work >= most_work) break;
    Update(local, keyspace, std::string(first->key), limit_, work);
  }
  return false;
}

bool Engine::Tend(Keyspace& keyspace, Micros now, bool may_build) {
  now_ = now;
  Follow(keyspace);
  if (now >= sweep_at_) {
    sweep_at_ = now + kSweepEveryUs;
    std::erase_if(cursors_, [now](const auto& cursor) { return cursor.second->expires_at <= now; });
    for (auto& [name, local] : indexes_) {
      if (local.index != nullptr || frees()) continue;
      if (headroom_ >= local.awaited.headroom || keyspace.DataBytes() <= local.awaited.data_bytes)
        Rebuild(local);
    }
  }
  Work work = 0;
  FreeDropped(work, slice_work);
  if (!has_work_) return frees();
  bool builds = false;
  bool collects = false;
  for (auto& [name, local] : indexes_) {
    if (local.index != nullptr) Collect(local, work, slice_work);
    while (may_build && local.backfill && work < slice_work) StepBackfill(local, keyspace, work);
    collects |= local.index != nullptr && local.index->has_garbage();
    builds |= local.backfill.has_value();
  }
  has_work_ = collects || builds;
  is_starting_ = builds && (is_starting_ || !may_build);
  return collects || (builds && may_build) || frees();
}

size_t Engine::GarbageBytes() const {
  size_t bytes = 0;
  for (const Dropped& dropped : dropped_) bytes += dropped.bytes;
  if (!has_work_) return bytes;
  for (const auto& [name, local] : indexes_)
    bytes += local.index == nullptr ? 0 : local.index->garbage_bytes();
  return bytes;
}

}  // namespace kvorum::store::search
