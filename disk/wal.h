// SPDX-License-Identifier: Apache-2.0
//
// The write-ahead log of a node. It holds everything that Raft must not forget. Term and vote are
// in the vote file, which this class writes, too. docs/formats/wal.md has the bytes.
//
// Segments `wal-<sequence>.log` are written with zeroes in advance, when there is time: a sync of a
// file whose size and blocks do not change is up to twice as fast. They are recycled through
// `spare-<n>.log`. When none is left, a new one is allocated without being written first.
//
// One Append is one batch. It stays within one segment, and ends in a commit record. A batch
// without its commit record did not happen. A batch that does not fit starts a new segment, which
// is as large as the batch if necessary.
//
// The batch is one gathered write of whole physical sectors. Batches without records in front of it
// are the padding: every release reads those, and none would skip more than 511 zeroes.
//
// After a crash exactly the unsynced tail may be cut, and the log itself can tell it from damage:
//
// - Checksums are chained from the segment's sequence number through every record, and batches are
//   numbered without gaps. So old bytes of a recycled segment never verify, nor does a duplicated
//   or misplaced record.
// - Each commit record says up to which batch the log was durable when it was written. If batch k
//   is bad and a later commit record says "k was synced", that is corruption, not a torn write.
//   Commit records have a checksum of their own, so they are found behind damage.
// - A new segment is announced (header, sync, rename, sync of the directory) only after the old one
//   was synced, and its header says where the old one ended. So a bad record in any segment but the
//   last is corruption.
// - A bad batch with nothing behind it was torn, or was the last one that was synced. The witness
//   in the vote file tells which. A log that is shorter than its witness is reported as such until
//   CaughtUp(): its node must not vote before it has what it once acknowledged.
//
// Opening never writes into an old segment. Some batches verify but are not proven durable: the
// process died between write and sync, or a sync failed and left clean pages that are not on the
// disk. They are copied into a new segment, which is made durable before its name appears. So old
// bytes cannot become valid again, no synced sector is rewritten, and all that recovery reports is
// on the disk.
//
// After any error the object is dead: each later call returns the same error, and the process is
// expected to end. A failed sync is never retried.
//
// One thread at a time may use it, except where noted. It reads no clock: the caller measures.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "disk/batch_builder.h"
#include "disk/files.h"
#include "disk/limits.h"
#include "disk/log_reader.h"
#include "disk/segment.h"
#include "disk/segment_files.h"
#include "disk/vote_file.h"
#include "disk/wal_stats.h"
#include "raft/types.h"

namespace kvorum::disk {

struct WalOptions {
  uint64_t segment_bytes = kDefaultSegmentBytes;  // rounded up to whole sectors
  // So many spares are written with zeroes in advance. Dropped segments become spares, too.
  uint32_t spare_segments = kDefaultSpareSegments;
  bool direct_io = true;  // write past the operating system's cache where possible
  NodeId node;
  uint64_t cluster_id = 0;
  GroupId group;
  uint64_t seal = 0;           // of new segments (disk/segment.h): secret, and always the same
  bool has_begun = false;      // there was a log before, so a missing one is an error
  RecordVisitor visitor = {};  // see ReadOptions for these two
  std::string snapshots = {};
};

// The findings of Open.
struct Recovered : LogSummary {
  // The term is at least that of the last entry. Where that raised the term, the vote is empty.
  // This is safe: a candidate of term t has no entries of term t, so its log cannot be as good as
  // this one, and it gets no second vote.
  raft::HardState hard_state;
  uint64_t last_batch = 0;
  // This log has lost entries that were durable once. The node must not vote, and a group of one
  // must not start, until Wal::CaughtUp().
  bool shorter_than_witness = false;
  Index witness_index;  // the index that it once reached
  Term witness_term;
  // The machine has restarted since entries were last appended, so the witness may be out of date.
  bool has_rebooted = false;
  Index commit;        // raft::Save::commit, the newest that was written down
  bool fresh = false;  // nothing was there: first start
  std::string note;    // empty, or what was cut or repaired, for people
};

class Wal {
 public:
  // Creates what is missing in an empty `dir`; otherwise recovers. kCorrupt names file and offset.
  // kInvalid: the files belong to another node, cluster or group. `out` is filled on success.
  static Result<std::unique_ptr<Wal>> Open(Files& files, std::string dir, const WalOptions& options,
                                           Recovered* out);
  ~Wal();
  Wal(const Wal&) = delete;
  Wal& operator=(const Wal&) = delete;

  // Writes all saves as one batch, in order. They are durable after the next successful Sync. Of
  // the hard states only the last counts, and it is kept until then. Payloads are written from
  // where they are. If a segment is full, Append syncs it and starts the next one.
  Status Append(std::span<const raft::Save> saves);

  // Makes everything appended durable, first the hard state, then the log. Then notes the witness.
  Status Sync();

  // Drops the log up to base.index. A durable snapshot must cover it. Compact appends and syncs a
  // base record, with everything appended before. Then it recycles or removes the oldest segments
  // that hold nothing after base.index. Pass an older base to keep a tail for slow peers. A base
  // behind the present one is ignored.
  Status Compact(const raft::SnapshotMeta& base);

  // Work for an idle moment: writes a part of a missing spare segment, or removes one that is too
  // many. Returns whether it did something. Without spares, a new segment is allocated and not
  // written first.
  Result<bool> TendSpares();
  // Dropped segments are kept as spares while all files together are not much larger than `bytes`.
  // 0: room on the disk is short, so only one spare is kept.
  Status LimitSpares(uint64_t bytes);

  // Others know that this log once held everything up to `index` and has lost some of it. The log
  // stays marked until CaughtUp(). Durable when it returns.
  Status Owes(Index index);
  // The log has caught up with what it lost; durable when it returns.
  Status CaughtUp();

  // Any thread may read entries here.
  [[nodiscard]] const StoredLog& stored() const { return *stored_; }
  // Of segments and spares. Any thread.
  [[nodiscard]] uint64_t FileBytes() const {
    return static_cast<uint64_t>(stats_.disk_bytes.Get());
  }
  // Batches of so many bytes in all need no further space on the disk. Any thread.
  [[nodiscard]] uint64_t AllocatedRoom() const {
    return static_cast<uint64_t>(stats_.allocated_room.Get());
  }
  // Bytes of batches in the segments that are in use.
  [[nodiscard]] uint64_t bytes() const;
  [[nodiscard]] size_t segment_count() const { return segments_.size(); }
  [[nodiscard]] Index last_index() const { return last_index_; }
  [[nodiscard]] const raft::SnapshotMeta& base() const { return base_; }
  [[nodiscard]] const Status& failure() const { return failure_; }
  [[nodiscard]] const WalStats& stats() const { return stats_; }

 private:
  struct Segment {
    uint64_t sequence = 0;
    uint64_t file_bytes = 0;
    uint64_t used_bytes = 0;
  };

  Wal(Files& files, std::string dir, const WalOptions& options);

  Status Recover(Recovered* out);
  Status StartFresh(const LogContents& found);
  Status NoteFindings(const LogContents& found);
  Status ContinueInNewSegment(const LogContents& found);
  Status TruncateCutTail(const LogContents& found);
  void Report(LogContents found, Recovered* out);

  Status AppendInner(std::span<const raft::Save> saves);
  Status CompactInner(const raft::SnapshotMeta& base);
  Status SyncInner();
  Status MakeRoom(uint64_t record_bytes);
  [[nodiscard]] uint64_t WriteBytes(uint64_t record_bytes) const;
  void BeginBatch(uint64_t record_bytes);
  void FinishBatch();
  Status WriteBatch();
  void AddEntries(std::span<const raft::Entry> entries);
  void BeginSegment(uint64_t sequence, uint64_t file_bytes);
  void NoteReset(const raft::SnapshotMeta& base);
  Status DropOldSegments();
  Status WriteWitness();
  Status SyncWitness();
  Status NoteOwed(const Witness& owed);
  [[nodiscard]] SegmentHeader HeaderHere(uint64_t sequence) const;
  [[nodiscard]] Witness WitnessHere() const;
  void PublishSizes();
  Status Latch(Status status);

  Files& files_;
  std::string dir_;
  WalOptions options_;
  Status failure_;
  WalStats stats_;

  std::unique_ptr<VoteFile> vote_;
  std::optional<raft::HardState> pending_hard_state_;

  std::deque<Segment> segments_;     // oldest first; the last one is written to
  uint64_t segment_file_bytes_ = 0;  // of all of them
  std::unique_ptr<StoredLog> stored_;
  std::unique_ptr<File> file_;  // of segments_.back()
  uint64_t offset_ = 0;         // where the next batch goes
  uint64_t building_at_ = 0;    // where the batch in batch_builder_ goes
  uint32_t chain_ = 0;          // checksum of the last record
  BatchBuilder batch_builder_;
  bool dirty_ = false;         // written since the last sync
  bool drop_pending_ = false;  // a reset was appended, or a long cut is unfinished

  struct Unindexed {
    Extent record;
    uint64_t payload_bytes;
  };
  // The entries of the batch. A reader must not find them in the index before they are written.
  std::vector<Unindexed> unindexed_;

  raft::SnapshotMeta base_;
  Index last_index_;
  Term last_term_;
  uint64_t batch_ = 0;         // last appended
  uint64_t synced_batch_ = 0;  // last durable
  Witness owed_;               // only its owed fields are used
  const uint64_t boot_id_ = files_.BootId();
  uint64_t written_in_boot_ = boot_id_;
  Index commit_;            // the newest of all saves
  Index witnessed_commit_;  // the one that the witness has

  SegmentFiles segment_files_;
};

}  // namespace kvorum::disk
