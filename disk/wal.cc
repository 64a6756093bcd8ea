// SPDX-License-Identifier: Apache-2.0
#include "disk/wal.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace kvorum::disk {

Wal::Wal(Files& files, std::string dir, const WalOptions& options)
    : files_(files),
      dir_(std::move(dir)),
      options_(options),
      segment_files_(files, dir_, options.segment_bytes, options.spare_segments, options.direct_io,
                     stats_) {}

Wal::~Wal() = default;

Status Wal::Latch(Status status) {
  if (!status.ok()) failure_ = status;
  PublishSizes();
  return status;
}

Status Wal::Append(std::span<const raft::Save> saves) {
  return failure_.ok() ? Latch(AppendInner(saves)) : failure_;
}

Status Wal::Sync() { return failure_.ok() ? Latch(SyncInner()) : failure_; }

Status Wal::Compact(const raft::SnapshotMeta& base) {
  return failure_.ok() ? Latch(CompactInner(base)) : failure_;
}

Status Wal::Owes(Index index) {
  Witness owed = owed_;
  owed.owed = true;
  owed.owed_index = std::max(owed.owed_index, index);
  return NoteOwed(owed);
}

Status Wal::CaughtUp() { return NoteOwed({}); }

Status Wal::NoteOwed(const Witness& owed) {
  if (!failure_.ok()) return failure_;
  if (Status s = SyncInner(); !s.ok()) return Latch(std::move(s));
  owed_ = owed;
  return Latch(SyncWitness());
}

Result<bool> Wal::TendSpares() {
  if (!failure_.ok()) return failure_;
  if (drop_pending_ && !dirty_) {
    if (Status status = Latch(DropOldSegments()); !status.ok()) return status;
    return true;
  }
  Result<bool> worked = segment_files_.TendSpares(kZeroPieceBytes, segment_file_bytes_);
  if (!worked.ok()) failure_ = worked.status();
  PublishSizes();
  return worked;
}

Status Wal::LimitSpares(uint64_t bytes) {
  return failure_.ok() ? Latch(segment_files_.Limit(bytes)) : failure_;
}

Status Wal::AppendInner(std::span<const raft::Save> saves) {
  uint64_t record_bytes = 0;
  for (const raft::Save& save : saves) {
    if (save.reset_to.has_value()) record_bytes += BatchBuilder::BaseBytes(*save.reset_to);
    for (const raft::Entry& entry : save.entries) record_bytes += BatchBuilder::EntryBytes(entry);
  }
  if (record_bytes > 0) {
    if (Status s = MakeRoom(record_bytes); !s.ok()) return s;
    // Only after MakeRoom: it syncs earlier batches, not this one.
    BeginBatch(record_bytes);
    written_in_boot_ = boot_id_;
  }
  for (const raft::Save& save : saves) {
    if (save.hard_state.has_value()) pending_hard_state_ = save.hard_state;
    commit_ = std::max(commit_, save.commit);
    if (save.reset_to.has_value()) {
      batch_builder_.AddBase(options_.group, *save.reset_to, true);
      NoteReset(*save.reset_to);
    }
    AddEntries(save.entries);
  }
  return record_bytes > 0 ? WriteBatch() : Status::Ok();
}

uint64_t Wal::WriteBytes(uint64_t record_bytes) const {
  return RoundToSector(BatchBuilder::BatchBytes(record_bytes), files_.SectorBytes());
}

// Makes sure that the current segment has room for a batch of these records, or starts a new one.
Status Wal::MakeRoom(uint64_t record_bytes) {
  const uint64_t batch_bytes = WriteBytes(record_bytes);
  if (segments_.back().file_bytes - std::min(offset_, segments_.back().file_bytes) >= batch_bytes) {
    return Status::Ok();
  }
  // The new segment's header says where this one ends, so this one must be durable first.
  if (Status s = SyncInner(); !s.ok()) return s;
  const uint64_t sequence = segments_.back().sequence + 1;
  const uint64_t file_bytes = std::max(options_.segment_bytes, kSegmentHeaderBytes + batch_bytes);
  Result<std::unique_ptr<File>> file = segment_files_.Prepare(sequence, file_bytes);
  if (!file.ok()) return file.status();
  if (Status s = file.value()->Write(0, EncodeHeader(HeaderHere(sequence))); !s.ok()) return s;
  if (Status s = file.value()->SyncData(); !s.ok()) return s;
  if (Status s = segment_files_.Announce(sequence, &file_); !s.ok()) return s;
  BeginSegment(sequence, file_bytes);
  return SyncWitness();
}

void Wal::BeginSegment(uint64_t sequence, uint64_t file_bytes) {
  segments_.push_back({sequence, file_bytes, kSegmentHeaderBytes});
  segment_file_bytes_ += file_bytes;
  offset_ = kSegmentHeaderBytes;
  chain_ = ChainStart(sequence);
  if (options_.direct_io) stored_->SetUncached(sequence);
}

// The padding comes first, so that the last batch of a log is one with records.
void Wal::BeginBatch(uint64_t record_bytes) {
  const uint64_t padding = WriteBytes(record_bytes) - BatchBuilder::BatchBytes(record_bytes);
  batch_builder_.Begin(chain_);
  building_at_ = offset_;
  while (batch_builder_.bytes() < padding) FinishBatch();
}

void Wal::FinishBatch() {
  CommitBody commit;
  commit.segment = segments_.back().sequence;
  commit.offset = building_at_;
  commit.batch = ++batch_;
  commit.synced_batch = synced_batch_;
  commit.vote_sequence = vote_->sequence();
  batch_builder_.Finish(options_.cluster_id, options_.seal, commit);
  building_at_ = offset_ + batch_builder_.bytes();
}

Status Wal::WriteBatch() {
  FinishBatch();
  if (Status s = file_->WriteAt(offset_, batch_builder_.pieces()); !s.ok()) return s;
  for (const auto& [record, payload_bytes] : unindexed_) stored_->Add(record, payload_bytes);
  unindexed_.clear();
  dirty_ = true;
  offset_ += batch_builder_.bytes();
  KV_CHECK(offset_ <= segments_.back().file_bytes);
  segments_.back().used_bytes = offset_;
  chain_ = batch_builder_.chain();
  stats_.appended_batches.Add();
  stats_.appended_bytes.Add(batch_builder_.bytes());
  return Status::Ok();
}

void Wal::AddEntries(std::span<const raft::Entry> entries) {
  if (entries.empty()) return;
  const Index first = entries.front().index;
  KV_CHECK(first > base_.index && first <= last_index_ + 1);
  for (const raft::Entry& entry : entries) {
    KV_CHECK(entry.index == first + (&entry - entries.data()));
    const uint64_t at = offset_ + batch_builder_.bytes();
    unindexed_.push_back({{entry.index, entry.index, segments_.back().sequence, at,
                           at + BatchBuilder::EntryBytes(entry), batch_builder_.chain()},
                          entry.payload.size()});
    batch_builder_.AddEntry(options_.group, entry);
  }
  last_index_ = entries.back().index;
  last_term_ = entries.back().term;
  stats_.appended_entries.Add(entries.size());
}

void Wal::NoteReset(const raft::SnapshotMeta& base) {
  KV_CHECK(base.index >= base_.index);
  base_ = base;
  last_index_ = base.index;
  last_term_ = base.term;
  unindexed_.clear();
  stored_->SetBase(base.index, /*reset=*/true);
  drop_pending_ = true;
}

Status Wal::SyncInner() {
  if (pending_hard_state_.has_value()) {
    if (Status s = vote_->Save(*pending_hard_state_); !s.ok()) return s;
    pending_hard_state_.reset();
    stats_.vote_saves.Add();
  }
  if (!dirty_) return commit_ > witnessed_commit_ ? WriteWitness() : Status::Ok();
  if (Status s = file_->SyncData(); !s.ok()) return s;
  stats_.syncs.Add();
  dirty_ = false;
  synced_batch_ = batch_;
  if (Status s = WriteWitness(); !s.ok()) return s;
  return drop_pending_ ? DropOldSegments() : Status::Ok();
}

Status Wal::CompactInner(const raft::SnapshotMeta& base) {
  if (base.index <= base_.index) return Status::Ok();
  KV_CHECK(base.index <= last_index_);
  const uint64_t record_bytes = BatchBuilder::BaseBytes(base);
  if (Status s = MakeRoom(record_bytes); !s.ok()) return s;
  BeginBatch(record_bytes);
  batch_builder_.AddBase(options_.group, base, false);
  base_ = base;
  if (Status s = WriteBatch(); !s.ok()) return s;
  if (Status s = SyncInner(); !s.ok()) return s;
  stored_->SetBase(base.index, /*reset=*/false);
  return DropOldSegments();
}

// Call it only when base_ is durable. Drops the oldest segments first, because the rest must be
// readable from its first header on.
Status Wal::DropOldSegments() {
  constexpr size_t kMostAtOnce = 64;  // appends wait meanwhile
  size_t dropped = 0;
  drop_pending_ = false;
  while (segments_.size() > 1 && segments_.front().sequence < stored_->OldestSegment()) {
    drop_pending_ = dropped == kMostAtOnce;
    if (drop_pending_) break;
    const Segment& oldest = segments_.front();
    Status retired = segment_files_.Retire(oldest.sequence, oldest.file_bytes);
    // An operator may have removed it.
    if (!retired.ok() && retired.code() != StatusCode::kNotFound) return retired;
    segment_file_bytes_ -= oldest.file_bytes;
    segments_.pop_front();
    ++dropped;
  }
  // Sync before a spare is written to: a crash must not bring it back under its old name.
  return dropped != 0 ? segment_files_.SyncDir() : Status::Ok();
}

Status Wal::WriteWitness() {
  witnessed_commit_ = commit_;
  return vote_->WriteWitness(WitnessHere());
}

Status Wal::SyncWitness() {
  if (Status s = WriteWitness(); !s.ok()) return s;
  return vote_->Sync();
}

SegmentHeader Wal::HeaderHere(uint64_t sequence) const {
  SegmentHeader header;
  header.sequence = sequence;
  header.cluster_id = options_.cluster_id;
  header.node = options_.node;
  header.group = options_.group;
  header.last_batch = batch_;
  header.last_index = last_index_;
  header.last_term = last_term_;
  header.base = base_;
  header.seal = options_.seal;
  return header;
}

Witness Wal::WitnessHere() const {
  KV_CHECK(synced_batch_ == batch_);
  Witness witness = owed_;
  witness.segment = segments_.back().sequence;
  witness.batch = synced_batch_;
  witness.index = last_index_;
  witness.term = last_term_;
  witness.commit = commit_;
  witness.boot_id = written_in_boot_;
  return witness;
}

uint64_t Wal::bytes() const {
  uint64_t sum = 0;
  for (const Segment& segment : segments_) sum += segment.used_bytes - kSegmentHeaderBytes;
  return sum;
}

void Wal::PublishSizes() {
  const uint64_t on_disk = segment_files_.SpareBytes() + segment_file_bytes_;
  stats_.segments.Set(static_cast<int64_t>(segments_.size()));
  stats_.disk_bytes.Set(static_cast<int64_t>(on_disk));
  const uint64_t end = segments_.empty() ? 0 : segments_.back().file_bytes;
  const uint64_t spare =
      segment_files_.has_spare() ? options_.segment_bytes - kSegmentHeaderBytes : 0;
  stats_.allocated_room.Set(static_cast<int64_t>(std::max(end - std::min(end, offset_), spare)));
}

}  // namespace kvorum::disk
