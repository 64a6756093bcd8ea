// SPDX-License-Identifier: Apache-2.0
//
// Sends snapshot files to followers whose next entry is no longer in the log (thesis 5.3). A file
// is read and sent piece by piece, a few pieces at a time, so it is never in memory as a whole. The
// follower answers how much it has. When nothing moves, it gets a check, as in raft/progress.h: an
// empty piece. All streams share one limit of bytes a second, because clients need the disk, the
// network and the processor, too.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/stats.h"
#include "base/time.h"
#include "disk/snapshot_store.h"
#include "raft/messages.h"
#include "replica/seams.h"
#include "replica/transfer_window.h"

namespace kvorum::replica {

class SnapshotStreams {
 public:
  // `ended` is called once for each stream that Start began, unless Clear ended it. `suspect`: the
  // file cannot be read, or followers refuse it again and again.
  // `rate` is in bytes a second, and 0 means no limit. Its owner may change it at any time.
  SnapshotStreams(disk::SnapshotStore& snapshots, Background& background, Transport& transport,
                  const uint64_t& rate,
                  std::function<void(NodeId peer, Index index, bool installed)> ended,
                  std::function<void(Index index)> suspect);

  void Start(NodeId peer, Term term, const raft::SnapshotMeta& meta, Micros now);
  void OnReply(NodeId from, const raft::InstallSnapshotReply& reply, Micros now);
  // The follower lives, however slow its disk or link may be.
  void Heard(NodeId from);
  // Call it once a turn. Notices streams that do not move. `patience`: one election timeout.
  void Tick(Micros now, Micros patience);
  // When the next piece may be sent. The end of time if no stream waits for that.
  [[nodiscard]] Micros NextWakeup() const;
  // Call it when leadership ends.
  void Clear();
  void EndOlderThan(Index base);
  [[nodiscard]] bool Sends(Index snapshot) const;
  // Only if the peer has nothing of the file, because a part of it takes the peer's space.
  void EndIfTooLarge(NodeId peer, uint64_t receivable);
  [[nodiscard]] size_t active() const { return streams_.size(); }
  [[nodiscard]] const Counter& bytes_sent() const { return bytes_sent_; }

 private:
  struct Stream {
    Term term;
    raft::SnapshotMeta meta;
    std::unique_ptr<disk::File> file;  // background jobs only; it outlasts newer snapshots
    TransferWindow window;
    uint64_t total = 0;  // 0 = not known yet
    uint64_t acked = 0;  // the follower has these bytes
    uint64_t next = 0;   // first byte not sent
    bool reading = false;
    Micros moved_at = 0;
    int stalls = 0;                  // since the follower was last heard
    std::multiset<uint64_t> checks;  // the offsets of unanswered ones
    int refusals = 0;                // of the whole file
  };
  struct Piece {
    uint64_t total = 0;
    uint64_t offset = 0;
    std::string bytes;
    Status status;
  };

  [[nodiscard]] Micros PieceUs() const;
  [[nodiscard]] bool MaySend(const Stream& stream) const;
  static Status ReadPiece(disk::SnapshotStore& snapshots, Stream& stream, Piece& piece);
  void Close(const std::shared_ptr<Stream>& stream);
  void Pump(NodeId peer, const std::shared_ptr<Stream>& stream);
  void End(NodeId peer, bool installed);

  disk::SnapshotStore& snapshots_;
  Background& background_;
  Transport& transport_;
  const uint64_t& rate_;
  std::function<void(NodeId, Index, bool)> ended_;
  std::function<void(Index)> suspect_;
  std::map<NodeId, std::shared_ptr<Stream>> streams_;
  Counter bytes_sent_;
  Micros now_ = 0;
  Micros next_at_ = 0;  // the rate limit allows the next piece then
};

}  // namespace kvorum::replica
