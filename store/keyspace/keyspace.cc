// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/keyspace.h"

#include <algorithm>
#include <utility>

#include "store/keyspace/sections.h"
#include "store/tree/packed_tree.h"

namespace kvorum::store {

namespace {
// A smaller database is freed at once, because even an empty one takes memory.
constexpr size_t kFreeAtOnceKeys = 1000;
}  // namespace

Keyspace::Keyspace(const KeyHash& key_hash, ChangeFeed& feed)
    : recent_(feed, captures_),
      shared_{key_hash,
              &snapshot_,
              &recent_,
              &uses_,
              &index_feed_,
              &data_bytes_,
              &keys_ahead_,
              std::make_shared<RecordHeap>(),
              std::make_shared<DeadlineLeaves>()},
      databases_(kDatabasesWithHidden) {}

Keyspace::~Keyspace() {
  snapshot_.Abort();
  snapshot_.FreeAborted(SIZE_MAX);
  databases_.clear();
  dropped_.clear();
  // A keyspace that was loaded in place of this one has taken its databases and will free them.
  if (shared_.heap.use_count() == 1) PackedTree::FreeSome(*shared_.heap, SIZE_MAX);
}

Database& Keyspace::Open(size_t number) {
  auto& database = databases_[number];
  if (database == nullptr) {
    database = std::make_unique<Database>(shared_, static_cast<uint8_t>(number));
    database->SetObserver(observer_);
  }
  return *database;
}

void Keyspace::Drop(size_t number) {
  std::unique_ptr<Database> database = std::move(databases_[number]);
  if (database == nullptr) return;
  data_bytes_ -= database->data_bytes();
  if (number == 0) index_feed_.NoteAllKeys();
  // An empty database is no part of the state. A replica that has loaded a snapshot does not have
  // it, and notes no change, so this one must not either.
  if (database->size() > 0 && number < kFirstStagedDatabase) {
    recent_.DatabaseChanged(static_cast<uint8_t>(number));
    if (observer_ != nullptr) observer_->DatabaseDropped(static_cast<uint8_t>(number));
  }
  if (database->size() > kFreeAtOnceKeys || snapshot_.Holds(*database)) {
    dropped_.push_back(std::move(database));
  }
}

void Keyspace::Swap(size_t a, size_t b) {
  databases_[a].swap(databases_[b]);
  if (a != b && (a == 0 || b == 0)) index_feed_.NoteAllKeys();
  uses_.newcomers().Swap(static_cast<uint8_t>(a), static_cast<uint8_t>(b));
  for (const size_t number : {a, b}) {
    if (databases_[number] != nullptr) databases_[number]->SetNumber(static_cast<uint8_t>(number));
    recent_.DatabaseChanged(static_cast<uint8_t>(number));
  }
}

Database* Keyspace::EarliestDeadline() const {
  if (!expires()) return nullptr;
  Database* first = nullptr;
  for (const auto& database : visible()) {
    if (database == nullptr || !database->next_deadline().has_value()) continue;
    if (first == nullptr || *database->next_deadline() < *first->next_deadline()) {
      first = database.get();
    }
  }
  return first;
}

std::optional<UnixMs> Keyspace::next_deadline() const {
  const Database* const first = EarliestDeadline();
  return first == nullptr ? std::nullopt : first->next_deadline();
}

void Keyspace::AdvanceTime(UnixMs time) {
  if (time < log_time_) {
    const std::optional<UnixMs> deadline = next_deadline();
    if (deadline && *deadline <= log_time_) return;
  }
  log_time_ = time;
}

// A replica removes nothing by itself. It is told what Database::RemoveFirstExpired will remove.
void Keyspace::ReplicateExpiry(const Database& database, size_t limit) {
  const Record& record = database.FirstToExpire();
  const bool whole = record.deadline() == database.next_deadline();
  std::vector<std::string_view> argv{whole ? "DEL" : "HDEL", record.key()};
  if (!whole) record.collection()->ListFirstExpired(limit, argv);
  replication_.Add(database.number(), argv);
  replication_.EndCommand();
}

Expired Keyspace::RemoveExpired(size_t limit) {
  Expired removed;
  while (removed.keys + removed.fields < limit) {
    Database* const first = EarliestDeadline();
    if (first == nullptr || *first->next_deadline() > log_time_) break;
    if (replication_.on()) ReplicateExpiry(*first, limit - removed.keys - removed.fields);
    const Expired one = first->RemoveFirstExpired(limit - removed.keys - removed.fields);
    removed.keys += one.keys;
    removed.fields += one.fields;
  }
  return removed;
}

void Keyspace::Sweep(size_t limit) {
  for (size_t removed = 0; group_.sweeps() && removed < limit; ++group_.sweep) {
    if (group_.own.slots.Has(group_.sweep)) continue;
    for (const auto& database : visible()) {
      if (database == nullptr) continue;
      if (feature_level_ >= kSlicedSweepLevel && database->CountInSlot(group_.sweep) > limit)
        return database->RemoveFirstOfSlot(group_.sweep, limit);
      removed += database->RemoveSlot(group_.sweep);
    }
  }
}

void Keyspace::SetObserver(KeyObserver* observer) {
  observer_ = observer;
  for (const auto& database : visible()) {
    if (database != nullptr) database->SetObserver(observer);
  }
}

uint64_t Keyspace::CountIn(SlotRange range) const {
  uint64_t keys = 0;
  for (const auto& database : visible()) {
    if (database != nullptr) keys += database->CountIn(range);
  }
  return keys;
}

void Keyspace::Staging::Exchange() {
  for (size_t number = 0; number < kDatabases; ++number)
    keyspace_.databases_[number].swap(keyspace_.databases_[kFirstStagedDatabase + number]);
  std::swap(keyspace_.settings_, keyspace_.migration_.arrival->settings);
  std::swap(keyspace_.log_time_, time_);
  std::swap(keyspace_.replication_, replication_);
  std::swap(keyspace_.observer_, observer_);
  keyspace_.recent_.Mute(!keyspace_.recent_.muted());
}

// Without the arrays of slot tables, which end with the arrival. No key is evicted for them.
size_t Keyspace::StagedBytes() const {
  size_t bytes = 0;
  for (const auto& database : Databases(databases_).subspan(kFirstStagedDatabase)) {
    if (database != nullptr && database->size() > 0)
      bytes += database->MemoryBytes() - kSlots * sizeof(SlotTable);
  }
  return bytes;
}

void Keyspace::AdoptStaged() {
  for (uint8_t number = 0; number < kDatabases; ++number) {
    // A watched key may have changed, or vanished, while another shard had its slot.
    recent_.DatabaseChanged(number);
    std::unique_ptr<Database>& staged = databases_[kFirstStagedDatabase + number];
    if (staged == nullptr) continue;
    Open(number).Absorb(*staged, migration_.arrival->range());
    dropped_.push_back(std::move(staged));
  }
  merges_deadlines_ = true;
  captures_.AdoptStaged();
  DropStaged();
}

void Keyspace::DropStaged() {
  for (size_t number = kFirstStagedDatabase; number < kDatabasesWithHidden; ++number) Drop(number);
  captures_.DropStaged();
  migration_.arrival.reset();
}

bool Keyspace::MergeDeadlines(size_t budget) {
  merges_deadlines_ =
      merges_deadlines_ && std::ranges::any_of(visible(), [budget](const auto& database) {
        return database != nullptr && database->MergeDeadlines(budget);
      });
  return merges_deadlines_;
}

void Keyspace::BeginSnapshot() {
  heap_bytes_at_snapshot_ = shared_.heap->bytes();
  snapshot_.Begin(migration_.arrival ? Databases(databases_) : visible(), log_time_, feature_level_,
                  settings_, recent_, scripts_, functions_);
  for (const Section& section : Sections()) {
    if (!section.exists(*this)) continue;
    std::string body;
    section.save(*this, body);
    snapshot_.Add(section.kind, body);
  }
}

void Keyspace::Inherit(Keyspace& old) {
  old.snapshot_.Abort();
  for (auto* from : {&old.databases_, &old.dropped_}) {
    for (auto& database : *from) {
      if (database != nullptr) dropped_.push_back(std::move(database));
    }
    from->clear();
  }
}

bool Keyspace::FreeSome(size_t budget) {
  if (snapshot_.FreeAborted(budget)) return true;
  for (auto& database : dropped_) {
    if (snapshot_.Holds(*database)) continue;
    if (database->FreeSome(budget)) {
      // The order of dropped databases does not matter.
      std::swap(database, dropped_.back());
      dropped_.pop_back();
    }
    return !dropped_.empty();
  }
  return PackedTree::FreeSome(*shared_.heap, budget);
}

// The budget ends the loop if the garbage is in the heap of a keyspace that a load has replaced.
void Keyspace::FreeDownTo(size_t heap_bytes) {
  constexpr size_t kSlice = 8;
  constexpr size_t kLeastBlockBytes = 16;
  size_t slices = (heap_bytes_ - heap_bytes) / (kSlice * kLeastBlockBytes) + 1;
  while (slices-- > 0 && shared_.heap->bytes() > heap_bytes && FreeSome(kSlice)) {
  }
  heap_bytes_ = shared_.heap->bytes();
}

size_t Keyspace::MemoryBytes() const {
  size_t bytes = migration_.arrival ? StagedBytes() : 0;
  for (const Databases all : {visible(), Databases(dropped_)}) {
    for (const auto& database : all) {
      if (database != nullptr) bytes += database->MemoryBytes();
    }
  }
  return bytes;
}

// The blocks beyond those of the databases wait to be freed, or are held by a snapshot.
size_t Keyspace::ReclaimableBytes() const {
  const size_t blocks = shared_.heap->bytes();
  return compactor_.WasteBytes() + blocks - std::min(blocks, MemoryBytes());
}

size_t Keyspace::PendingFrees() const {
  size_t count = shared_.heap->waiting().size();
  for (const auto& database : dropped_) count += database->size();
  return count;
}

// Only growth counts, so that neither a mass delete nor a lowered maxmemory waits for the disk.
bool Keyspace::OutrunsSnapshot() const {
  if (maxmemory_ == 0 || !snapshot_.holds_removed_data()) return false;
  constexpr uint64_t kAlwaysAllowedBytes = uint64_t{16} << 20;
  const uint64_t allowed = std::max(maxmemory_ / 8, kAlwaysAllowedBytes);
  const uint64_t bytes = shared_.heap->bytes();
  return bytes > std::max<uint64_t>(maxmemory_, heap_bytes_at_snapshot_) + allowed &&
         bytes > MemoryBytes() + allowed;
}

std::optional<Stamp> Keyspace::NextStamp(SharedKind kind) const {
  if (!shared_changes_.exists()) return std::nullopt;
  return shared_changes_.of(kind).Next(log_time_, group_.own.branch);
}

void Keyspace::StampSetting(Setting setting) {
  const std::optional<Stamp> stamp = NextStamp(SharedKind::kSettings);
  if (!stamp) return;
  const SettingRow& row = RowOf(setting);
  shared_changes_.of(SharedKind::kSettings)
      .Add(std::string(row.name), {*stamp, true, {SettingText(row, settings_.Get(setting))}});
}

}  // namespace kvorum::store
