// SPDX-License-Identifier: Apache-2.0
#include "disk/log_reader.h"

#include <algorithm>
#include <utility>

#include "disk/snapshot_store.h"

namespace kvorum::disk {
namespace {

constexpr std::string_view kSegmentPrefix = "wal-";
constexpr std::string_view kSparePrefix = "spare-";
constexpr std::string_view kSuffix = ".log";
constexpr std::string_view kTemporarySuffix = ".tmp";

bool ParseName(std::string_view name, std::string_view prefix, uint64_t* number) {
  if (!name.starts_with(prefix) || !name.ends_with(kSuffix)) return false;
  if (name.size() != prefix.size() + 16 + kSuffix.size()) return false;
  return ParseHex16(name.substr(prefix.size(), 16), number);
}

// Reads one directory once.
class Reading {
 public:
  // Segments whose entries are all in `covered` are left out.
  Reading(Files& files, const std::string& dir, const ReadOptions& options,
          const raft::SnapshotMeta* covered, LogContents* out)
      : files_(files),
        dir_(dir),
        options_(options),
        owner_(options.owner ? &*options.owner : nullptr),
        covered_(covered),
        out_(*out) {}

  Status Run() {
    out_ = {};
    BeginIndex(owner_ != nullptr ? owner_->group : GroupId());
    if (Status s = ListNames(); !s.ok() || out_.fresh) return s;
    if (Status s = ReadVote(); !s.ok()) return s;
    if (Status s = ReadHeaders(); !s.ok()) return s;
    const SegmentHeader& oldest = out_.segments.front().header;
    replay_.Start(oldest);
    BeginIndex(oldest.group);
    out_.stored->SetBase(
        std::max(oldest.base.index, covered_ != nullptr ? covered_->index : Index()),
        /*reset=*/true);
    for (size_t i = 0; i + 1 < out_.segments.size(); ++i) {
      if (Status s = ReadClosed(i); !s.ok()) return s;
    }
    if (Status s = ReadLast(); !s.ok() || out_.fresh) return s;
    if (Status s = StartAfterCovered(); !s.ok()) return s;
    if (const char* wrong = replay_.Finish(); wrong != nullptr) return Damaged(0, 0, wrong);
    return Conclude();
  }

 private:
  [[nodiscard]] std::string PathOf(size_t i) const {
    return JoinPath(dir_, SegmentName(out_.segments[i].header.sequence));
  }
  [[nodiscard]] Status Damaged(size_t i, uint64_t offset, std::string_view what) const {
    return {StatusCode::kCorrupt,
            PathOf(i) + " at offset " + std::to_string(offset) + ": " + std::string(what)};
  }
  [[nodiscard]] Status StaleVote(uint64_t sequence) const {
    return {StatusCode::kCorrupt,
            JoinPath(dir_, VoteFile::kName) + " at offset 0: the log was written when hard state " +
                std::to_string(sequence) + " was durable, but this is hard state " +
                std::to_string(out_.vote.sequence) + ": a vote has been lost"};
  }
  void Note(const std::string& what) {
    if (!out_.note.empty()) out_.note += "; ";
    out_.note += what;
  }

  void BeginIndex(GroupId group) {
    out_.stored = std::make_unique<StoredLog>(files_, dir_, group, options_.segment_bytes);
  }

  Status ListNames() {
    Result<std::vector<std::string>> names = files_.List(dir_);
    if (!names.ok()) {
      if (names.status().code() != StatusCode::kNotFound) return names.status();
      out_.fresh = true;
      return Status::Ok();
    }
    std::vector<uint64_t> sequences;
    for (const std::string& name : names.value()) {
      uint64_t number = 0;
      if (ParseName(name, kSegmentPrefix, &number)) {
        sequences.push_back(number);
      } else if (ParseName(name, kSparePrefix, &number)) {
        out_.spares.push_back(number);
      } else if (name.ends_with(kTemporarySuffix) &&
                 (name.starts_with(kSegmentPrefix) || name.starts_with(VoteFile::kName))) {
        out_.leftovers.push_back(name);
      } else if (name == VoteFile::kName) {
        has_vote_ = true;
      }
    }
    if (sequences.empty()) {
      if (has_vote_) {
        return {StatusCode::kCorrupt, dir_ + ": there is a vote file but no log segment"};
      }
      out_.fresh = true;
      return Status::Ok();
    }
    KeepNewestRun(sequences);
    return Status::Ok();
  }

  // Segments are numbered without gaps. Segments before a gap are the rest of a compaction, or the
  // gap is damage. Finish tells which: after a compaction the newer segments are complete alone.
  void KeepNewestRun(const std::vector<uint64_t>& sequences) {
    size_t first = sequences.size() - 1;
    while (first > 0 && sequences[first - 1] + 1 == sequences[first]) --first;
    for (size_t i = 0; i < sequences.size(); ++i) {
      if (i < first) {
        out_.leftovers.push_back(SegmentName(sequences[i]));
        Note(SegmentName(sequences[i]) + " is left over from a compaction");
      } else {
        out_.segments.emplace_back();
        out_.segments.back().header.sequence = sequences[i];
      }
    }
  }

  Status ReadVote() {
    if (!has_vote_) return Status::Ok();  // ReadLast tells a first start from a loss
    Result<VoteContents> vote = owner_ != nullptr
                                    ? VoteFile::Read(files_, dir_, owner_->cluster_id, owner_->node)
                                    : VoteFile::ReadAny(files_, dir_);
    if (!vote.ok()) return vote.status();
    out_.vote = std::move(vote).value();
    if (!out_.vote.note.empty()) Note(out_.vote.note);
    const uint64_t newest = out_.segments.back().header.sequence;
    const uint64_t known = out_.vote.witness.segment;
    if (newest < known) {
      return {StatusCode::kCorrupt, JoinPath(dir_, SegmentName(known)) +
                                        " at offset 0: the newest segment of the log is missing"};
    }
    // Before a segment is made, the vote file knows the one before.
    if (newest > known + 1) {
      return {StatusCode::kCorrupt,
              JoinPath(dir_, VoteFile::kName) +
                  " at offset 0: older than the WAL segments in this directory"};
    }
    return Status::Ok();
  }

  Status ReadHeaders() {
    for (size_t i = out_.segments.size(); i-- > 0;) {
      LogContents::Segment& segment = out_.segments[i];
      Result<std::unique_ptr<File>> file = files_.Open(PathOf(i), OpenMode::kRead);
      if (!file.ok()) return file.status();
      Result<uint64_t> size = file.value()->Size();
      if (!size.ok()) return size.status();
      segment.file_bytes = size.value();
      if (size.value() < kSegmentHeaderBytes) return Damaged(i, size.value(), "no whole header");
      std::string block;
      if (Status s = ReadExactly(*file.value(), 0, kSegmentHeaderBytes, block); !s.ok()) return s;
      SegmentHeader header;
      if (!DecodeHeader(block, &header)) return Damaged(i, 0, "the segment header is corrupt");
      if (header.sequence != segment.header.sequence) {
        return Damaged(i, 0, "the header of another segment");
      }
      if (owner_ != nullptr && (header.cluster_id != owner_->cluster_id ||
                                header.node != owner_->node || header.group != owner_->group)) {
        return {StatusCode::kInvalid, PathOf(i) + " belongs to node " +
                                          std::to_string(header.node.value()) + " of cluster " +
                                          Hex16(header.cluster_id)};
      }
      segment.header = std::move(header);
      if (covered_ != nullptr && segment.header.last_index <= covered_->index) {
        LeaveOutOldest(i);
        break;
      }
    }
    return Status::Ok();
  }

  void LeaveOutOldest(size_t count) {
    for (size_t i = 0; i < count; ++i)
      out_.leftovers.push_back(SegmentName(out_.segments[i].header.sequence));
    out_.segments.erase(out_.segments.begin(),
                        out_.segments.begin() + static_cast<std::ptrdiff_t>(count));
  }

  Status StartAfterCovered() {
    out_.recorded_base = replay_.log().base;
    if (covered_ == nullptr || covered_->index <= replay_.log().base.index) return Status::Ok();
    Record compaction;
    compaction.type = RecordType::kBase;
    compaction.base = *covered_;
    if (const char* wrong = replay_.Apply(compaction)) return Damaged(0, 0, wrong);
    return Status::Ok();
  }

  Status ReplayBatch(size_t i, const std::vector<Record>& records) {
    const bool padding = records.size() == 1;
    const uint64_t sequence = out_.segments[i].header.sequence;
    for (const Record& record : records) {
      if (record.type == RecordType::kCommit) {
        if (record.commit.vote_sequence > out_.vote.sequence) {
          return StaleVote(record.commit.vote_sequence);
        }
        synced_batch_ = std::max(synced_batch_, record.commit.synced_batch);
      }
      if (const char* wrong = replay_.Apply(record); wrong != nullptr) {
        return Damaged(i, record.offset, wrong);
      }
      IndexRecord(*out_.stored, sequence, record);
      if (options_.visitor && !padding) options_.visitor(sequence, record);
    }
    return Status::Ok();
  }

  // Moves `reader` past damage if the next entry, or else the witness, shows that the snapshot has
  // all live entries before it. Returns the last of these.
  [[nodiscard]] std::optional<Index> SkipCovered(size_t i, BatchReader& reader) const {
    if (i != 0 || covered_ == nullptr || reader.nonsense()) return std::nullopt;
    const Witness& witness = out_.vote.witness;
    std::vector<Record> records;
    for (BatchReader probe = reader; probe.SkipDamage();) {
      const BatchReader after = probe;
      std::optional<Index> last;
      while (!last && probe.NextBatch(records)) {
        if (records.front().type == RecordType::kEntry) last = records.front().index - 1;
      }
      if (!last && witness.batch == probe.batch()) last = witness.index;
      if (!last) continue;
      if (*last > covered_->index) break;
      reader = after;
      return last;
    }
    return std::nullopt;
  }

  // Leaves `records` empty if it has skipped damage instead.
  Status ReplayNext(size_t i, BatchReader& reader, std::vector<Record>& records) {
    if (reader.NextBatch(records)) return ReplayBatch(i, records);
    Status damage = Damaged(i, reader.bad_offset(), reader.why());
    const std::optional<Index> last = SkipCovered(i, reader);
    if (!last || *last < replay_.log().last_index) return damage;
    replay_.SkipTo(*last, *last == covered_->index ? covered_->term : replay_.log().last_term);
    records.clear();
    return Status::Ok();
  }

  Status Load(size_t i) {
    Result<std::unique_ptr<File>> file = files_.Open(PathOf(i), OpenMode::kRead);
    if (!file.ok()) return file.status();
    // Growing the buffer could double it.
    if (bytes_.capacity() < out_.segments[i].file_bytes) std::string().swap(bytes_);
    bytes_.clear();
    return ReadExactly(*file.value(), 0, out_.segments[i].file_bytes, bytes_);
  }

  // A segment with a successor. Everything up to the point where the successor begins was durable.
  Status ReadClosed(size_t i) {
    if (Status s = Load(i); !s.ok()) return s;
    const SegmentHeader& next = out_.segments[i + 1].header;
    BatchReader reader(bytes_, out_.segments[i].header);
    std::vector<Record> records;
    while (reader.batch() < next.last_batch) {
      if (Status s = ReplayNext(i, reader, records); !s.ok()) return s;
    }
    out_.segments[i].used_bytes = reader.offset();
    if (!replay_.Continues(next, reader.batch())) {
      return Damaged(i + 1, 0, "the segment does not continue the one before it");
    }
    return Status::Ok();
  }

  Status ReadLast() {
    const size_t last = out_.segments.size() - 1;
    if (Status s = Load(last); !s.ok()) return s;
    out_.last_segment = std::make_unique<std::string>(std::move(bytes_));
    const SegmentHeader& header = out_.segments[last].header;

    // First read what is there and what was proven durable, then judge.
    BatchReader scout(*out_.last_segment, header);
    std::vector<Record> records;
    uint64_t proven = std::max({header.last_batch, synced_batch_, out_.vote.witness.batch});
    do {
      while (scout.NextBatch(records))
        proven = std::max(proven, records.back().commit.synced_batch);
    } while (SkipCovered(last, scout));
    if (Status s = JudgeTail(last, scout); !s.ok()) {
      if (options_.visitor) (void)ReplayUpTo(last, scout.batch());  // show what is readable
      return s;
    }
    if (!has_vote_) {
      if (header.sequence != 1 || scout.batch() != 0) {
        return {StatusCode::kCorrupt, dir_ + ": there is a log but no vote file"};
      }
      out_.fresh = out_.half_created = true;
      return Status::Ok();
    }
    out_.last_batch = scout.batch();
    out_.durable_batch = std::min(proven, scout.batch());
    out_.shorter_than_witness = out_.vote.witness.batch > scout.batch();

    BatchReader reader(*out_.last_segment, header);
    NoteDurablePoint(reader.offset(), last);
    while (reader.batch() < out_.last_batch) {
      if (Status s = ReplayNext(last, reader, records); !s.ok()) return s;
      if (reader.batch() <= out_.durable_batch) {
        NoteDurablePoint(reader.offset(), last);
        continue;
      }
      if (records.empty()) return Damaged(last, reader.offset(), "damage in an unsynced batch");
      for (const Record& record : records) {
        if (record.type != RecordType::kCommit) out_.unproven.push_back(record);
      }
    }
    return Status::Ok();
  }

  Status ReplayUpTo(size_t i, uint64_t batch) {
    BatchReader reader(*out_.last_segment, out_.segments[i].header);
    std::vector<Record> records;
    while (reader.batch() < batch && reader.NextBatch(records)) {
      if (Status s = ReplayBatch(i, records); !s.ok()) return s;
    }
    return Status::Ok();
  }

  void NoteDurablePoint(uint64_t offset, size_t last) {
    const SegmentHeader& header = out_.segments[last].header;
    out_.segments[last].used_bytes = offset;
    out_.next = header;
    out_.next.sequence = header.sequence + 1;
    out_.next.last_batch = out_.durable_batch;
    out_.next.last_index = replay_.log().last_index;
    out_.next.last_term = replay_.log().last_term;
    out_.next.base = replay_.log().base;
  }

  // The end of the newest segment: was a write torn, or is durable data damaged?
  Status JudgeTail(size_t last, const BatchReader& scout) {
    if (scout.nonsense()) return Damaged(last, scout.bad_offset(), scout.why());
    const BatchReader::Evidence evidence = scout.SearchBehind();
    if (evidence.synced_batch > scout.batch()) {
      return Damaged(last, scout.bad_offset(),
                     std::string(scout.why()) + " in batch " + std::to_string(scout.batch() + 1) +
                         ", which the record at offset " + std::to_string(evidence.offset) +
                         " says was durable");
    }
    if (has_vote_ && evidence.vote_sequence > out_.vote.sequence) {
      return StaleVote(evidence.vote_sequence);
    }
    const bool torn = evidence.any || scout.bad_offset() != scout.offset();
    if (torn && out_.vote.witness.batch <= scout.batch()) {
      Note("cut an unsynced batch: " + PathOf(last) + " at offset " +
           std::to_string(scout.offset()));
    }
    return Status::Ok();
  }

  Status Conclude() {
    static_cast<LogSummary&>(out_) = replay_.log();
    const Witness& witness = out_.vote.witness;
    if (out_.shorter_than_witness) {
      Note("the log ends at batch " + std::to_string(out_.last_batch) + ", but batch " +
           std::to_string(witness.batch) + " (index " + std::to_string(witness.index.value()) +
           ") was durable: entries have been lost");
    } else if (witness.batch == out_.durable_batch &&
               (witness.index != out_.next.last_index || witness.term != out_.next.last_term)) {
      return Damaged(out_.segments.size() - 1, 0,
                     "the log does not end where the vote file records its end");
    }
    return Status::Ok();
  }

  Files& files_;
  const std::string& dir_;
  const ReadOptions& options_;
  const LogOwner* owner_;
  const raft::SnapshotMeta* covered_;
  LogContents& out_;
  std::string bytes_;  // of one segment
  LogReplay replay_;
  bool has_vote_ = false;
  uint64_t synced_batch_ = 0;
};

}  // namespace

std::string SegmentName(uint64_t sequence) {
  return std::string(kSegmentPrefix) + Hex16(sequence) + std::string(kSuffix);
}

std::string SpareName(uint64_t number) {
  return std::string(kSparePrefix) + Hex16(number) + std::string(kSuffix);
}

Status ReadLog(Files& files, const std::string& dir, const ReadOptions& options, LogContents* out) {
  Status whole = Reading(files, dir, options, nullptr, out).Run();
  const bool damaged = whole.code() == StatusCode::kCorrupt || whole.code() == StatusCode::kIo;
  if (!damaged || options.snapshots.empty() || out->segments.empty()) return whole;
  const std::optional<raft::SnapshotMeta> snapshot =
      NewestIntactSnapshot(files, options.snapshots, out->segments.back().header.cluster_id);
  if (!snapshot || !Reading(files, dir, options, &*snapshot, out).Run().ok()) return whole;
  out->note = whole.message() + "; the snapshot at index " +
              std::to_string(snapshot->index.value()) +
              " covers that part of the log, so nothing is lost" +
              (out->note.empty() ? "" : "; " + out->note);
  return Status::Ok();
}

void IndexRecord(StoredLog& stored, uint64_t segment, const Record& record) {
  if (record.type == RecordType::kBase) stored.SetBase(record.base.index, record.reset);
  if (record.type != RecordType::kEntry) return;
  const uint64_t end = record.offset + kRecordFrameBytes + record.body.size();
  stored.Add({record.index, record.index, segment, record.offset, end, record.chain},
             record.payload.size());
}

}  // namespace kvorum::disk
