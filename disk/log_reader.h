// SPDX-License-Identifier: Apache-2.0
//
// Reads a log directory and decides which batches count, what may be cut, and what is corruption.
// It changes nothing, so recovery and kvorum-tool share it. wal.h has the argument for the rules.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "disk/files.h"
#include "disk/segment.h"
#include "disk/stored_log.h"
#include "disk/vote_file.h"
#include "raft/types.h"

namespace kvorum::disk {

std::string SegmentName(uint64_t sequence);
std::string SpareName(uint64_t number);

// The node that the log must belong to. The tool accepts every owner.
struct LogOwner {
  uint64_t cluster_id = 0;
  NodeId node;
  GroupId group;
};

// All that is kept in memory of a log's entries.
struct LogSummary {
  raft::SnapshotMeta base;  // the log starts after it; from the last reset or compaction
  Index last_index;
  Term last_term;
  raft::Terms terms;
  std::vector<raft::Entry> configurations;

  // Nothing: the entry is not in the segments that were read.
  [[nodiscard]] std::optional<Term> TermAt(Index index) const;
  // The snapshot is newer than the whole log, or has another term at its index. Then the process
  // died after installing it and before the log was reset.
  [[nodiscard]] bool IsReplacedBy(const raft::SnapshotMeta& snapshot) const;
  void SetBase(const raft::SnapshotMeta& to, bool reset);
};

// The state of the log after the records so far. Apply checks what the core guarantees: indexes
// without gaps, terms that never fall, nothing rewritten below the base.
class LogReplay {
 public:
  void Start(const SegmentHeader& oldest);
  // Returns nullptr, or what is wrong.
  const char* Apply(const Record& record);
  // Records were skipped, and the log ended at `index` after them, with at least that term.
  void SkipTo(Index index, Term term) { log_ = {log_.base, index, term, {}, {}}; }
  // Call it after the last record. Checks that all entries after the base are there.
  [[nodiscard]] const char* Finish() const;
  // Whether the header of the next segment describes the present state.
  [[nodiscard]] bool Continues(const SegmentHeader& next, uint64_t last_batch) const;
  [[nodiscard]] const LogSummary& log() const { return log_; }

 private:
  const char* ApplyEntry(const Record& record);
  const char* ApplyBase(const Record& record);

  LogSummary log_;
};

struct LogContents : LogSummary {
  struct Segment {
    SegmentHeader header;
    uint64_t file_bytes = 0;
    uint64_t used_bytes = 0;  // up to the last batch that is proven durable
  };
  bool fresh = false;                  // nothing was ever written here
  bool half_created = false;           // a first start was interrupted
  std::vector<Segment> segments;       // oldest first
  std::vector<std::string> leftovers;  // names of superseded segments and temporary files
  std::vector<uint64_t> spares;        // numbers of spare segments
  VoteContents vote;

  uint64_t durable_batch = 0;  // the last one that is proven durable
  SegmentHeader next;          // the state there, as the header of a next segment has to give it
  // Valid records behind that batch, in order. Views into last_segment.
  std::vector<Record> unproven;
  std::unique_ptr<std::string> last_segment;

  std::unique_ptr<StoredLog> stored;  // never null after a successful ReadLog
  // As the records name it. `base` is a newer snapshot if damaged segments were left out.
  raft::SnapshotMeta recorded_base;
  uint64_t last_batch = 0;
  bool shorter_than_witness = false;
  std::string note;
};

// Called for each record that counts, commit records included, but not for padding.
using RecordVisitor = std::function<void(uint64_t segment, const Record& record)>;

struct ReadOptions {
  std::optional<LogOwner> owner = {};
  RecordVisitor visitor = {};
  // If the log is damaged, it is read again without the part that the newest intact snapshot in
  // this directory covers. Empty: all damage is an error.
  std::string snapshots = {};
  uint64_t segment_bytes = kDefaultSegmentBytes;
};

// Verifies every record, with one segment in memory at a time. kCorrupt with file and offset;
// kInvalid when the log has another owner.
Status ReadLog(Files& files, const std::string& dir, const ReadOptions& options, LogContents* out);

// Adds a record of that segment to the index.
void IndexRecord(StoredLog& stored, uint64_t segment, const Record& record);

}  // namespace kvorum::disk
