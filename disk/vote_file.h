// SPDX-License-Identifier: Apache-2.0
//
// The file `vote`: the term and vote of this node, and a witness of how long its log is.
//
// It has four slots of one sector, each in a 4 KiB block of its own. So a write that is cut short
// damages one slot only (drawing in docs/formats/vote.md):
//
//   block 0  hard state, first copy       block 2  witness, one copy
//   block 1  hard state, second copy      block 3  witness, the other copy
//
// Hard state. A vote that was reported durable must never be forgotten, whatever single thing
// breaks. So each hard state is written to one slot and synced, written to the other slot and
// synced, and only then reported.
//
// - At every moment one slot is intact and synced. After the report both slots are equal.
// - If one slot is damaged, the other is right: either the damaged one was a write that was never
//   reported, or both held the same state.
// - If both are damaged, or their sequence numbers are more than one write apart, the node halts.
// - Each batch of the log repeats the sequence number that was durable when it was written. So the
//   log shows when the vote file was put back to an old image.
//
// With a single slot, or two slots written in turn, one flipped bit could destroy the newer state.
// Then the older one would count, and the node could vote twice.
//
// Witness. A flipped bit in the last synced batch of the log looks exactly like a batch that was
// never synced. The witness tells them apart: after each sync of the log its length is written
// here. This write is not synced. It survives a dead process, and a power loss as of the last sync
// of this file. Writes alternate between the copies, so the one that was synced last is not touched
// before the next sync.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "disk/files.h"
#include "raft/types.h"

namespace kvorum::disk {

// How far the log was known to be durable.
struct Witness {
  uint64_t segment = 0;  // newest segment
  uint64_t batch = 0;    // last synced batch
  Index index;           // last entry
  Term term;
  // The log once was shorter than it had been, and has not caught up yet (Wal::CaughtUp).
  bool owed = false;
  Index owed_index;  // the index that it must reach
  Term owed_term;
  Index commit;          // the newest commit index that this node knew
  uint64_t boot_id = 0;  // Files::BootId when entries were last appended

  friend bool operator==(const Witness&, const Witness&) = default;
};

struct VoteContents {
  uint64_t sequence = 0;  // of the hard state
  raft::HardState hard_state;
  Witness witness;
  std::string note;  // empty, or one line about a damaged copy
};

class VoteFile {
 public:
  static constexpr const char* kName = "vote";

  // Reads without changing anything. kNotFound, kCorrupt, or kInvalid when the file belongs to
  // another node or cluster.
  static Result<VoteContents> Read(Files& files, const std::string& dir, uint64_t cluster_id,
                                   NodeId node);
  // The same for any owner (kvorum-tool).
  static Result<VoteContents> ReadAny(Files& files, const std::string& dir);

  // Creates the file durably.
  static Status Create(Files& files, const std::string& dir, uint64_t cluster_id, NodeId node,
                       const Witness& witness);

  // Opens the file, and writes both copies of what Read returns once more, because they may have
  // been in the page cache only. `contents` receives it.
  static Result<std::unique_ptr<VoteFile>> Open(Files& files, const std::string& dir,
                                                uint64_t cluster_id, NodeId node,
                                                VoteContents* contents);

  // When it returns ok, the hard state is durable in both slots. The witness that was written last
  // becomes durable with it.
  Status Save(const raft::HardState& hard_state);
  // Not durable before the next Save or Sync.
  Status WriteWitness(const Witness& witness);
  Status Sync();

  // The sequence number of the last durable hard state.
  [[nodiscard]] uint64_t sequence() const { return sequence_; }

 private:
  VoteFile(std::unique_ptr<File> file, uint64_t cluster_id, NodeId node)
      : file_(std::move(file)), cluster_id_(cluster_id), node_(node) {}

  Status WriteBoth(uint64_t sequence, const raft::HardState& hard_state);

  std::unique_ptr<File> file_;
  uint64_t cluster_id_;
  NodeId node_;
  uint64_t sequence_ = 0;
  unsigned next_slot_ = 0;  // the hard state slot to write first: never the only good one
  uint64_t witness_sequence_ = 0;
  unsigned witness_slot_ = 0;  // the copy that may be overwritten
  bool witness_dirty_ = false;
};

}  // namespace kvorum::disk
