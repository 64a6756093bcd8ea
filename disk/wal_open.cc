// SPDX-License-Identifier: Apache-2.0
//
// Opening the log: what ReadLog found is made durable and continued. A crash after any of these
// steps does no harm:
//
//   1. both copies of term and vote are written again;
//   2. the findings are noted: the newest segment, and whether entries were lost;
//   3. records that verify but are not proven durable go into a new segment, which is announced;
//   4. the witness is moved to it;
//   5. the cut tail of the old segment is given back to the file system;
//   6. if damaged segments were left out, the new start of the log is recorded.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "disk/wal.h"

namespace kvorum::disk {

Result<std::unique_ptr<Wal>> Wal::Open(Files& files, std::string dir, const WalOptions& options,
                                       Recovered* out) {
  if (options.node.value() == 0) return Status(StatusCode::kInvalid, "the log needs a node id");
  WalOptions rounded = options;
  rounded.segment_bytes =
      RoundToSector(std::max(options.segment_bytes, kMinSegmentBytes), files.SectorBytes());
  std::unique_ptr<Wal> wal(new Wal(files, std::move(dir), rounded));
  *out = {};
  if (Status s = wal->Recover(out); !s.ok()) return s;
  wal->PublishSizes();
  return wal;
}

Status Wal::Recover(Recovered* out) {
  if (Status s = files_.MakeDir(dir_); !s.ok()) return s;
  LogContents found;
  const ReadOptions reading{LogOwner{options_.cluster_id, options_.node, options_.group},
                            std::exchange(options_.visitor, nullptr), options_.snapshots,
                            options_.segment_bytes};
  if (Status s = ReadLog(files_, dir_, reading, &found); !s.ok()) return s;
  stored_ = std::move(found.stored);
  // Names that a killed process has changed are visible here, but a power loss could undo them. So
  // they must be durable before anything relies on them.
  if (Status s = segment_files_.SyncDir(); !s.ok()) return s;
  if (found.fresh && options_.has_begun) {
    return {StatusCode::kCorrupt,
            dir_ +
                ": the WAL is missing, and this node has had one. It holds the node's votes and "
                "acknowledged writes. Mount its disk or put it back; if it is lost, remove this "
                "node from the cluster and start it under a new id in an empty directory"};
  }
  if (found.fresh) {
    if (Status s = StartFresh(found); !s.ok()) return s;
    out->fresh = true;
  } else {
    VoteContents vote;
    Result<std::unique_ptr<VoteFile>> opened =
        VoteFile::Open(files_, dir_, options_.cluster_id, options_.node, &vote);
    if (!opened.ok()) return opened.status();
    vote_ = std::move(opened).value();
    if (Status s = NoteFindings(found); !s.ok()) return s;
    if (Status s = segment_files_.RemoveAll(found.leftovers); !s.ok()) return s;
    if (Status s = segment_files_.Adopt(found.spares); !s.ok()) return s;
    if (Status s = ContinueInNewSegment(found); !s.ok()) return s;
    if (Status s = TruncateCutTail(found); !s.ok()) return s;
    if (Status s = CompactInner(found.base); !s.ok()) return s;
    if (Status s = DropOldSegments(); !s.ok()) return s;
    Report(std::move(found), out);
  }
  // TendSpares makes the others later: a start should not wait for them.
  return Status::Ok();
}

Status Wal::StartFresh(const LogContents& found) {
  // An interrupted first start leaves at most an empty segment. Spares of a removed log are not
  // used: segments are numbered from 1 again, and only their numbers show that the bytes of a spare
  // are old.
  std::vector<std::string> remains = found.leftovers;
  if (found.half_created) remains.push_back(SegmentName(1));
  for (const uint64_t spare : found.spares) remains.push_back(SpareName(spare));
  if (Status s = segment_files_.RemoveAll(remains); !s.ok()) return s;
  if (Status s = segment_files_.HaveSpare(); !s.ok()) return s;
  Result<std::unique_ptr<File>> file = segment_files_.Prepare(1, options_.segment_bytes);
  if (!file.ok()) return file.status();
  if (Status s = file.value()->Write(0, EncodeHeader(HeaderHere(1))); !s.ok()) return s;
  if (Status s = file.value()->SyncData(); !s.ok()) return s;
  if (Status s = segment_files_.Announce(1, &file_); !s.ok()) return s;
  BeginSegment(1, options_.segment_bytes);
  // The log comes first: a vote file without a log means that a log was lost.
  if (Status s = VoteFile::Create(files_, dir_, options_.cluster_id, options_.node, WitnessHere());
      !s.ok()) {
    return s;
  }
  VoteContents contents;
  Result<std::unique_ptr<VoteFile>> vote =
      VoteFile::Open(files_, dir_, options_.cluster_id, options_.node, &contents);
  if (!vote.ok()) return vote.status();
  vote_ = std::move(vote).value();
  return Status::Ok();
}

Status Wal::NoteFindings(const LogContents& found) {
  const Witness& before = found.vote.witness;
  commit_ = witnessed_commit_ = before.commit;
  owed_.owed = before.owed || found.shorter_than_witness;
  owed_.owed_index = before.owed_index;
  owed_.owed_term = before.owed_term;
  if (found.shorter_than_witness && (!before.owed || before.index > before.owed_index)) {
    owed_.owed_index = before.index;
    owed_.owed_term = before.term;
  }
  Witness witness = owed_;
  witness.segment = found.segments.back().header.sequence;
  witness.batch = found.durable_batch;
  witness.index = found.next.last_index;
  witness.term = found.next.last_term;
  witness.commit = commit_;
  if (before.boot_id != 0) written_in_boot_ = before.boot_id;
  witness.boot_id = written_in_boot_;
  if (Status s = vote_->WriteWitness(witness); !s.ok()) return s;
  return vote_->Sync();
}

Status Wal::ContinueInNewSegment(const LogContents& found) {
  for (const LogContents::Segment& segment : found.segments) {
    segments_.push_back({segment.header.sequence, segment.file_bytes, segment.used_bytes});
    segment_file_bytes_ += segment.file_bytes;
  }
  const uint64_t sequence = found.next.sequence;
  uint64_t record_bytes = 0;
  for (const Record& record : found.unproven) record_bytes += BatchBuilder::BodyBytes(record.body);
  const uint64_t batch_bytes = found.unproven.empty() ? 0 : WriteBytes(record_bytes);
  const uint64_t file_bytes = std::max(options_.segment_bytes, kSegmentHeaderBytes + batch_bytes);

  if (Status s = segment_files_.HaveSpare(); !s.ok()) return s;
  Result<std::unique_ptr<File>> file = segment_files_.Prepare(sequence, file_bytes);
  if (!file.ok()) return file.status();
  file_ = std::move(file).value();
  SegmentHeader header = found.next;
  header.seal = options_.seal;
  if (Status s = file_->Write(0, EncodeHeader(header)); !s.ok()) return s;
  BeginSegment(sequence, file_bytes);
  batch_ = synced_batch_ = found.durable_batch;
  if (!found.unproven.empty()) {
    BeginBatch(record_bytes);
    for (Record copy : found.unproven) {
      copy.offset = offset_ + batch_builder_.bytes();
      copy.chain = batch_builder_.chain();
      IndexRecord(*stored_, sequence, copy);
      batch_builder_.AddBody(copy.body);
    }
    if (Status s = WriteBatch(); !s.ok()) return s;
  }
  if (Status s = file_->SyncData(); !s.ok()) return s;
  if (Status s = segment_files_.Announce(sequence, &file_); !s.ok()) return s;
  dirty_ = false;
  synced_batch_ = batch_;
  base_ = found.recorded_base;
  last_index_ = found.last_index;
  last_term_ = found.last_term;
  return SyncWitness();
}

// The rest of the old segment is never read again. After a loss it stays for people to look at.
Status Wal::TruncateCutTail(const LogContents& found) {
  if (found.shorter_than_witness) return Status::Ok();
  Segment& old = segments_[segments_.size() - 2];
  // A cut within a physical sector would write its synced bytes again.
  const uint64_t kept = RoundToSector(old.used_bytes, files_.SectorBytes());
  if (kept >= old.file_bytes) return Status::Ok();
  Result<std::unique_ptr<File>> file =
      files_.Open(JoinPath(dir_, SegmentName(old.sequence)), OpenMode::kReadWrite);
  if (!file.ok()) return file.status();
  if (Status s = file.value()->Truncate(kept); !s.ok()) return s;
  segment_file_bytes_ -= old.file_bytes - kept;
  old.file_bytes = kept;
  return Status::Ok();
}

void Wal::Report(LogContents found, Recovered* out) {
  out->hard_state = found.vote.hard_state;
  if (last_term_ > out->hard_state.term) out->hard_state = {last_term_, NodeId()};
  static_cast<LogSummary&>(*out) = static_cast<const LogSummary&>(found);
  out->last_batch = batch_;
  out->shorter_than_witness = owed_.owed;
  out->witness_index = owed_.owed ? owed_.owed_index : last_index_;
  out->witness_term = owed_.owed ? owed_.owed_term : last_term_;
  out->has_rebooted = written_in_boot_ != boot_id_;
  out->commit = commit_;
  out->note = std::move(found.note);
}

}  // namespace kvorum::disk
