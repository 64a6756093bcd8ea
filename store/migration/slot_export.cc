// SPDX-License-Identifier: Apache-2.0
#include "store/migration/slot_export.h"

#include <algorithm>
#include <utility>

#include "store/command/keys.h"
#include "store/command/type_row.h"

namespace kvorum::store {
namespace {

constexpr size_t kStaleKeyBytes = 80;  // beside the key itself
// A share holds only what changes later. It counts so that endless copies of one key overflow.
constexpr size_t kMostShareBytes = size_t{1} << 20;
// Beside their bytes, see SlotExport::Steps.
constexpr size_t kStepWeight = 256;
constexpr size_t kElementWeight = 64;

}  // namespace

SlotExport::SlotExport(Keyspace& keyspace, SlotRange range, size_t most_backlog_bytes)
    : keyspace_(keyspace),
      range_(range),
      most_backlog_bytes_(most_backlog_bytes),
      slot_(range.first) {
  keyspace_.SetObserver(this);
}

SlotExport::~SlotExport() { keyspace_.SetObserver(nullptr); }

// ---- the queue

SlotExport::Chunk& SlotExport::Tail() {
  const bool has_room =
      !queue_.empty() && !queue_.back().parts && queue_.back().steps.weight < kPieceWeight;
  return has_room ? queue_.back() : queue_.emplace_back();
}

void SlotExport::Count(Chunk& chunk, size_t bytes) {
  (walks_ ? chunk.walked_bytes : chunk.backlog_bytes) += bytes;
  (walks_ ? walked_bytes_ : backlog_bytes_) += bytes;
  overflowed_ |= backlog_bytes_ > most_backlog_bytes_;
}

void SlotExport::BeginStep(uint8_t database, std::string_view key) {
  PutU8(body_, database);
  PutString(body_, key);
}

void SlotExport::AppendStep(MigrationStep kind, Steps& steps, size_t weight_per_byte) {
  PutU8(steps.bytes, static_cast<uint8_t>(kind));
  PutString(steps.bytes, body_);
  steps.weight += kStepWeight + body_.size() * weight_per_byte;
  body_.clear();
  if (body_.capacity() > 4 * kPieceWeight) body_.shrink_to_fit();
}

void SlotExport::QueueStep(MigrationStep kind) {
  Chunk& chunk = Tail();
  Count(chunk, body_.size());
  AppendStep(kind, chunk.steps);
}

uint64_t SlotExport::AppendPart(uint8_t database, std::string_view key, const Collection& content,
                                uint64_t from, size_t weight, Steps& steps) {
  const size_t weight_per_byte = 1 + kElementWeight * content.size() / (content.DataBytes() + 1);
  if (from != 0) BeginStep(database, key);
  // Each part repeats the key.
  const uint64_t next = content.Save(from, std::max(weight / weight_per_byte, key.size()), body_);
  AppendStep(from == 0 ? MigrationStep::kCollection : MigrationStep::kCollectionPart, steps,
             weight_per_byte);
  return next;
}

void SlotExport::QueueRecord(uint8_t database, const Record& record) {
  // A target that lacks the type refuses this shard's level.
  if (FindType(record.type())->level > kMigrationLevel) QueueSettings();
  const bool is_large = record.DataBytes() > slice_bytes_;
  if (is_large && record.encoding() == Encoding::kRaw) return QueueLargeString(database, record);
  // A stale value is a change, and must not take the pace of the walk.
  Chunk& chunk = is_large && !walks_ ? queue_.emplace_back() : Tail();
  const size_t before = chunk.steps.bytes.size();
  if (record.is_string()) {
    AppendSnapshotRecord(chunk.steps.bytes, database, record);
    chunk.steps.weight += kStepWeight + chunk.steps.bytes.size() - before;
  } else if (is_large) {
    chunk.parts = Parts{
        database, std::string(record.key()), {}, OwnedCollection(record.collection()->Share())};
    AppendSnapshotRecord(chunk.parts->record, database, record);
    return Count(chunk, std::min(record.DataBytes(), kMostShareBytes));
  } else {
    AppendSnapshotRecord(body_, database, record);
    const Collection& content = *record.collection();
    for (uint64_t from = 0; from != Collection::kSaved;)
      from = AppendPart(database, record.key(), content, from, kPieceWeight, chunk.steps);
  }
  Count(chunk, chunk.steps.bytes.size() - before);
}

void SlotExport::QueueLargeString(uint8_t database, const Record& record) {
  Digits unused;
  const std::string_view text = record.Text(unused);
  const size_t part_bytes = std::max(slice_bytes_, record.key().size());
  for (size_t at = 0; (at == 0 || at < text.size()) && !overflowed_; at += part_bytes) {
    BeginStep(database, record.key());
    PutU8(body_, record.has_deadline() ? 1 : 0);
    PutFixed(body_, record.deadline().value_or(0));
    PutVarint(body_, text.size());
    PutVarint(body_, at);
    body_.append(text.substr(at, part_bytes));
    QueueStep(MigrationStep::kStringPart);
  }
}

SlotExport::Next SlotExport::next() const {
  if (queue_.empty()) return Next::kNothing;
  if (queue_.front().walked_bytes > 0) return Next::kCopy;
  return queue_.size() > 1 || queue_.front().parts ? Next::kManyChanges : Next::kFewChanges;
}

SlotExport::Steps SlotExport::Take() {
  Chunk& chunk = queue_.front();
  Steps steps = std::exchange(chunk.steps, {});
  if (chunk.parts) {
    Parts& parts = *chunk.parts;
    if (parts.next == 0) body_.append(parts.record);
    parts.next =
        AppendPart(parts.database, parts.key, *parts.content, parts.next, slice_bytes_, steps);
    if (chunk.walked_bytes > 0) copied_bytes_ += steps.bytes.size();
    if (parts.next != Collection::kSaved) return steps;
  } else {
    copied_bytes_ += chunk.walked_bytes;
  }
  walked_bytes_ -= chunk.walked_bytes;
  backlog_bytes_ -= chunk.backlog_bytes;
  queue_.pop_front();
  return steps;
}

std::string SlotExport::Last() const {
  std::string body;
  PutVarint(body, keyspace_.group().own.epoch);
  PutVarint(body, keyspace_.group().own.version.value());
  PutVarint(body, keyspace_.CountIn(range_));
  PutFixed(body, keyspace_.scripts().last_time());
  keyspace_.captures().SaveThoseIn(range_, body);
  return body;
}

// ---- the walk

void SlotExport::Walk(size_t slice_bytes) {
  slice_bytes_ = std::clamp<size_t>(slice_bytes, 1, kPieceWeight);
  // A target that cannot read capture rules refuses this shard's level.
  const auto moves = [&](const CaptureRule& rule) { return range_.Has(rule.slot()); };
  if (std::ranges::any_of(keyspace_.captures().all(), moves)) QueueSettings();
  if (walked_bytes_ > 0 || overflowed_) return;
  walks_ = true;
  while (!walked() && walked_bytes_ < slice_bytes_) {
    const Database* const database = keyspace_.Get(database_);
    if (database != nullptr && database->CountInSlot(slot_) > 0 && !WalkPage(*database)) continue;
    hash_ = 0;
    database_ = static_cast<uint8_t>((database_ + 1) % kDatabases);
    if (database_ == 0) ++slot_;
  }
  walks_ = false;
}

// The walk may stop within the page, whose values may all be large.
bool SlotExport::WalkPage(const Database& database) {
  absl::InlinedVector<std::pair<uint64_t, const Record*>, kPageRecords> page;
  Database::Position next{slot_, hash_};
  database.PrefetchPages(next, 2);
  database.VisitPage(next, [&](const Record* record) {
    page.emplace_back(keyspace_.HashOf(record->key()), record);
  });
  std::ranges::sort(page, {}, [](const auto& one) { return one.first; });
  for (const auto& [hash, record] : page) {
    if (std::exchange(hash_, hash) != hash && walked_bytes_ >= slice_bytes_) return false;
    QueueRecord(database_, *record);
    ++walked_keys_;
  }
  hash_ = next.hash;
  return next.slot != slot_;
}

// ---- changes

bool SlotExport::IsPassed(uint16_t slot, uint8_t database, std::string_view key) const {
  if (!range_.Has(slot) || overflowed_) return false;
  if (slot != slot_) return slot < slot_;
  return database != database_ ? database < database_ : keyspace_.HashOf(key) < hash_;
}

bool SlotExport::IsCopied(uint8_t database, std::string_view key) const {
  const uint16_t slot = SlotOf(key);
  return IsPassed(slot, database, key) &&
         (stale_.empty() || !stale_.contains({slot, database, std::string(key)}));
}

void SlotExport::MarkStale(uint8_t database, std::string_view key) {
  const uint16_t slot = SlotOf(key);
  if (!IsPassed(slot, database, key) || !stale_.emplace(slot, database, key).second) return;
  backlog_bytes_ += kStaleKeyBytes + key.size();
  overflowed_ |= backlog_bytes_ > most_backlog_bytes_;
}

void SlotExport::QueueStaleKeys() {
  while (!stale_.empty() && std::get<uint16_t>(*stale_.begin()) < slot_ && !overflowed_) {
    const auto stale = stale_.extract(stale_.begin());
    const auto& [slot, number, key] = stale.value();
    backlog_bytes_ -= kStaleKeyBytes + key.size();
    const Database* const database = keyspace_.Get(number);
    if (const Record* const record = database == nullptr ? nullptr : database->Find(key)) {
      QueueRecord(number, *record);
    } else {
      BeginStep(number, key);
      QueueStep(MigrationStep::kDelete);
    }
  }
}

void SlotExport::KeyChanges(uint8_t database, std::string_view key) {
  if (candidate_) {
    candidate_->has_changed = true;
    if (database == candidate_->database && IsCopied(database, key)) return;
    candidate_->has_strayed = true;
  }
  MarkStale(database, key);
}

void SlotExport::FieldsExpire(uint8_t database, std::string_view key, size_t limit) {
  if (!IsCopied(database, key)) return;
  BeginStep(database, key);
  PutVarint(body_, limit);
  QueueStep(MigrationStep::kExpireFields);
}

void SlotExport::DatabaseDropped(uint8_t database) {
  if (overflowed_) return;
  PutU8(body_, database);
  QueueStep(MigrationStep::kFlush);
}

void SlotExport::BeforeWrite(const Call& call) {
  if (!IsReplayable(call.row())) return;
  QueueStaleKeys();
  keys_.clear();
  KeysOf(call.row(), call.argv, keys_);
  const auto is_copied = [&](std::string_view key) { return IsCopied(call.database(), key); };
  if (!keys_.empty() && std::ranges::all_of(keys_, is_copied))
    candidate_ = Candidate{call.database(), call.stats().refused_for_memory.Get()};
}

void SlotExport::AfterWrite(const Call& call, uint64_t seed) {
  const std::optional<Candidate> command = std::exchange(candidate_, std::nullopt);
  if (!command || !command->has_changed) return;
  // The target has no memory limits for a replay, so it would not refuse.
  if (command->has_strayed || command->refusals != call.stats().refused_for_memory.Get()) {
    for (const std::string_view key : keys_) MarkStale(call.database(), key);
    return;
  }
  size_t bytes = backlog_bytes_;
  for (const std::string_view argument : call.argv) bytes += argument.size();
  overflowed_ |= bytes > most_backlog_bytes_;
  if (overflowed_) return;
  QueueSettings();
  PutU8(body_, call.database());
  PutU16(body_, static_cast<uint16_t>(call.row().opcode));
  PutFixed(body_, call.log_time());
  PutU64(body_, seed);
  PutU32(body_, ChecksumOf(call.Db(), keys_));
  for (const std::string_view argument : call.argv.subspan(1)) PutString(body_, argument);
  QueueStep(MigrationStep::kCommand);
}

void SlotExport::QueueSettings() {
  if (level_ == keyspace_.feature_level() && settings_ == keyspace_.settings()) return;
  level_ = keyspace_.feature_level();
  settings_ = keyspace_.settings();
  PutU16(body_, level_);
  AppendSnapshotSettings(body_, settings_);
  QueueStep(MigrationStep::kSettings);
}

}  // namespace kvorum::store
