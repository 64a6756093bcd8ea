// SPDX-License-Identifier: Apache-2.0
//
// The numbered databases, the log's clock, the feature level, and what all databases share: the
// hash, the running snapshot, and the dropped databases that wait to be freed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "store/keyspace/compactor.h"
#include "store/keyspace/database.h"
#include "store/keyspace/digest.h"
#include "store/keyspace/edit_history.h"
#include "store/keyspace/expiry_hold.h"
#include "store/keyspace/feature.h"
#include "store/keyspace/function_libraries.h"
#include "store/keyspace/group_state.h"
#include "store/keyspace/import_state.h"
#include "store/keyspace/index_definitions.h"
#include "store/keyspace/index_feed.h"
#include "store/keyspace/migration_state.h"
#include "store/keyspace/recent_changes.h"
#include "store/keyspace/replication_stream.h"
#include "store/keyspace/script_cache.h"
#include "store/keyspace/settings.h"
#include "store/keyspace/slot.h"
#include "store/keyspace/snapshot_writer.h"
#include "store/keyspace/stamped_items.h"
#include "store/keyspace/subscriber_counts.h"
#include "store/keyspace/timeline.h"
#include "store/keyspace/user_table.h"
#include "store/keyspace/uses.h"

namespace kvorum::store {

class Keyspace {
 public:
  // `feed` must outlive it.
  Keyspace(const KeyHash& key_hash, ChangeFeed& feed);
  Keyspace(const Keyspace&) = delete;
  Keyspace& operator=(const Keyspace&) = delete;
  ~Keyspace();

  [[nodiscard]] int databases() const { return static_cast<int>(visible().size()); }
  // Null: the database never had a key, or was dropped.
  [[nodiscard]] const Database* Get(size_t number) const { return databases_[number].get(); }
  [[nodiscard]] const Record* Find(KeyPlace place) const {
    return Get(place.database()) == nullptr ? nullptr : Get(place.database())->Find(place);
  }
  // By the log's time.
  [[nodiscard]] const Record* FindUnexpired(size_t number, std::string_view key) const {
    const Record* const record = Get(number) == nullptr ? nullptr : Get(number)->Find(key);
    return record == nullptr || record->ExpiredAt(expiry_time()) ? nullptr : record;
  }
  // Creates the database if necessary.
  Database& Open(size_t number);

  [[nodiscard]] LocatedKey Locate(std::string_view key) const { return {key, shared_.key_hash}; }
  // MachineOptions::hash_seed.
  [[nodiscard]] uint64_t cluster_id() const { return shared_.key_hash.seed(); }
  [[nodiscard]] uint64_t HashOf(std::string_view key) const { return shared_.key_hash(key); }
  // For KeysAhead. Returns the one before.
  KeysAhead* ExchangeKeysAhead(KeysAhead* keys) { return std::exchange(keys_ahead_, keys); }

  // FLUSHDB. A large database is freed in slices.
  void Drop(size_t number);
  void Swap(size_t a, size_t b);

  [[nodiscard]] UnixMs log_time() const { return log_time_; }
  // A deadline up to this time has passed. During an import none has.
  [[nodiscard]] UnixMs expiry_time() const {
    if (import_.active()) return 0;
    return hold_.active() ? hold_.at : log_time_;
  }
  [[nodiscard]] bool expires() const { return !import_.active() && !hold_.active(); }
  // The time always goes forward. It goes back only when no expired key is left over. A key is gone
  // because it was removed, not because the clock never goes back. So no key returns that was seen
  // as gone.
  void AdvanceTime(UnixMs time);
  [[nodiscard]] FeatureLevel feature_level() const { return feature_level_; }
  void RaiseFeatureLevel(FeatureLevel level) {
    if (level > feature_level_) feature_level_ = level;
  }
  [[nodiscard]] const Settings& settings() const { return settings_; }
  [[nodiscard]] Settings& settings() { return settings_; }
  // The leader's word. Scripts must not run commands that need more memory then.
  [[nodiscard]] bool short_of_memory() const { return short_of_memory_; }
  void SetShortOfMemory(bool is_short) { short_of_memory_ = is_short; }
  [[nodiscard]] std::optional<UnixMs> next_deadline() const;
  // Removes keys and fields whose deadline has come, at most `limit`, in the order of (deadline,
  // database, key, field). Returns how many.
  Expired RemoveExpired(size_t limit);
  // Removes keys of other groups, slot by slot, until `limit` are gone.
  void Sweep(size_t limit);

  [[nodiscard]] RecentChanges& recent() { return recent_; }
  [[nodiscard]] CaptureRules& captures() { return captures_; }
  [[nodiscard]] const CaptureRules& captures() const { return captures_; }
  [[nodiscard]] Uses& uses() { return uses_; }
  // A client of this node has read the key.
  void NoteRead(uint8_t database, const Record& record) {
    if (!uses_.HasRoomFor(uses_.Used(record)) || settings_.Get(Setting::kMaxmemory) == 0) return;
    uses_.Report({database, SlotOf(record.key()), shared_.key_hash(record.key())});
  }
  // In bytes, as this node has it; 0: no limit.
  void SetMaxmemory(uint64_t bytes) { maxmemory_ = bytes; }
  [[nodiscard]] ScriptCache& scripts() { return scripts_; }
  [[nodiscard]] FunctionLibraries& functions() { return functions_; }
  [[nodiscard]] UserTable& users() { return users_; }
  [[nodiscard]] const UserTable& users() const { return users_; }
  [[nodiscard]] GroupState& group() { return group_; }
  [[nodiscard]] const GroupState& group() const { return group_; }
  [[nodiscard]] ImportState& import() { return import_; }
  [[nodiscard]] ReplicationStream& replication() { return replication_; }
  [[nodiscard]] ExpiryHold& hold() { return hold_; }
  [[nodiscard]] Timeline& timeline() { return timeline_; }
  [[nodiscard]] SharedChanges& shared_changes() { return shared_changes_; }
  [[nodiscard]] EditHistory& edit_history() { return edit_history_; }
  [[nodiscard]] SubscriberCounts& subscribers() { return subscribers_; }
  [[nodiscard]] MigrationState& migration() { return migration_; }
  [[nodiscard]] const IndexDefinitions& indexes() const { return indexes_; }
  [[nodiscard]] IndexDefinitions& EditIndexes() {
    index_feed_.NoteDefinitions();
    return indexes_;
  }
  [[nodiscard]] IndexFeed& index_feed() { return index_feed_; }
  // The stamp for a change now. Nothing: this shard keeps no stamps.
  [[nodiscard]] std::optional<Stamp> NextStamp(SharedKind kind) const;
  // Records the setting's present value as a change, if this shard keeps stamps.
  void StampSetting(Setting setting);
  // --- Slot migration (store/migration).
  [[nodiscard]] KeyObserver* observer() const { return observer_; }
  void SetObserver(KeyObserver* observer);
  // Over all visible databases.
  [[nodiscard]] uint64_t CountIn(SlotRange range) const;
  // While it lives, the staged databases and the source's settings and time replace this shard's.
  // No listener or replica hears of changes.
  class Staging {
   public:
    explicit Staging(Keyspace& keyspace) : keyspace_(keyspace) { Exchange(); }
    Staging(const Staging&) = delete;
    Staging& operator=(const Staging&) = delete;
    ~Staging() { Exchange(); }
    void SetTime(UnixMs time) { keyspace_.log_time_ = time; }

   private:
    void Exchange();

    Keyspace& keyspace_;
    UnixMs time_ = 0;
    ReplicationStream replication_;
    KeyObserver* observer_ = nullptr;
  };
  [[nodiscard]] size_t StagedBytes() const;
  // Both end the arrival.
  void AdoptStaged();
  void DropStaged();
  // Call it now and then. True: there is more to do.
  bool MergeDeadlines(size_t budget);

  SnapshotWriter& snapshot() { return snapshot_; }
  [[nodiscard]] const SnapshotWriter& snapshot() const { return snapshot_; }
  void BeginSnapshot();

  // Takes over all databases of `old`, to free them in slices.
  void Inherit(Keyspace& old);
  // Frees about `budget` records of dropped databases and nodes of removed collections. True: there
  // is more to free.
  bool FreeSome(size_t budget);
  // Call it after each write. Frees as much garbage as the heap has grown since the last call, so
  // that a loop of overwrites needs no more memory than one of them.
  void FreeForGrowth() {
    const size_t before = std::exchange(heap_bytes_, shared_.heap->bytes());
    if (heap_bytes_ <= before) return;
    uses_.Grew(heap_bytes_ - before, maxmemory_);
    if (frees() || !shared_.heap->waiting().empty()) FreeDownTo(before);
  }

  // See Compactor::Step.
  bool Compact(Micros now, bool is_tight) {
    return compactor_.Step(databases_, now, is_tight, /*may_begin=*/!frees());
  }
  [[nodiscard]] Compactor& compactor() { return compactor_; }

  // Call it when loading is over.
  void WantHugePages() { shared_.heap->pool().WantHugePages(); }

  [[nodiscard]] size_t MemoryBytes() const;
  [[nodiscard]] size_t RoundingBytes() const { return shared_.heap->rounding_bytes(); }
  // The heap's memory beyond MemoryBytes and RoundingBytes that it could give back.
  [[nodiscard]] size_t ReclaimableBytes() const;
  [[nodiscard]] size_t PendingFrees() const;
  // A full cache evicts faster than the running snapshot writes what is evicted, and so it grows.
  [[nodiscard]] bool OutrunsSnapshot() const;
  [[nodiscard]] size_t HeapBytes() const { return shared_.heap->bytes() + compactor_.WasteBytes(); }
  // The sum of Record::DataBytes, without a collection that is being edited.
  [[nodiscard]] uint64_t DataBytes() const { return data_bytes_; }
  // Whether dropped databases still use memory.
  [[nodiscard]] bool frees() const { return !dropped_.empty(); }
  [[nodiscard]] uint64_t Digest() const;
  [[nodiscard]] uint64_t DigestOfSlots(uint32_t first, uint32_t count) const;
  [[nodiscard]] PartDigest DigestOfPart(uint64_t turn) const;

 private:
  using Databases = std::span<const std::unique_ptr<Database>>;
  [[nodiscard]] Databases visible() const { return Databases(databases_).first(kDatabases); }
  // The database with the earliest deadline. Among equal ones, the one with the lowest number.
  [[nodiscard]] Database* EarliestDeadline() const;
  void ReplicateExpiry(const Database& database, size_t limit);
  void FreeDownTo(size_t heap_bytes);
  [[nodiscard]] uint64_t DigestWithoutKeys() const;
  [[nodiscard]] PartDigest DigestOfRanks(size_t keys, uint64_t turn) const;

  // These members stand before the databases, which refer to them.
  CaptureRules captures_;
  RecentChanges recent_;
  Settings settings_;
  Uses uses_{settings_};
  IndexFeed index_feed_;
  ScriptCache scripts_;
  FunctionLibraries functions_;
  SnapshotWriter snapshot_;
  uint64_t data_bytes_ = 0;
  size_t heap_bytes_ = 0;  // at the last FreeForGrowth
  size_t heap_bytes_at_snapshot_ = 0;
  KeysAhead* keys_ahead_ = nullptr;
  Database::Shared shared_;
  Compactor compactor_{*shared_.heap, *shared_.leaves};
  std::vector<std::unique_ptr<Database>> databases_;
  std::vector<std::unique_ptr<Database>> dropped_;
  UnixMs log_time_ = 0;
  FeatureLevel feature_level_ = kFirstFeatureLevel;
  uint64_t maxmemory_ = 0;
  UserTable users_;
  GroupState group_;
  ImportState import_;
  ExpiryHold hold_;
  Timeline timeline_;
  SharedChanges shared_changes_;
  EditHistory edit_history_;
  SubscriberCounts subscribers_;
  ReplicationStream replication_;
  bool short_of_memory_ = false;
  bool merges_deadlines_ = false;
  KeyObserver* observer_ = nullptr;
  MigrationState migration_;
  IndexDefinitions indexes_;
};

}  // namespace kvorum::store
