// SPDX-License-Identifier: Apache-2.0
//
// Redis servers and tools that follow this node by PSYNC or SYNC (decision 0019). Such a replica is
// a client. It is no member of the group, and no write waits for it.
//
//   kAwaitsStream -> kAwaitsCut -> kAwaitsFile -> kCopies -> kFollows
//                    +FULLRESYNC --^                         ^-- +CONTINUE
//
// All replicas read the machine's one backlog. Only a window of it is in a session's output.
//
// A node with replicas writes a ping into the log now and then. The leader ends a stream without
// pings. So the nodes need not tell each other of their replicas.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/stats.h"
#include "server/node/backup/snapshot_readers.h"
#include "server/node/session/own_client.h"

namespace kvorum::server {

// The node's thread.
class ReplicaLinks {
 public:
  struct Stats {
    Gauge connected;
    Gauge offset;
    Counter full_syncs;
    Counter partial_syncs;
    Counter hung_up;  // or refused
  };
  // The arguments of PSYNC. `next` counts from 1.
  struct Place {
    std::string_view id;
    int64_t next = 0;
  };

  ReplicaLinks(Surroundings& around, Sessions& sessions, disk::SnapshotStore& snapshots,
               SnapshotReaders& readers, replica::Background& background)
      : around_(around),
        sessions_(sessions),
        snapshots_(snapshots),
        readers_(readers),
        background_(background),
        client_(around, sessions) {}

  // Takes over the session's output. The node is at a read point. No place: SYNC.
  void Attach(Session& session, std::optional<Place> place);
  // Once a turn, behind the applies. `retired`: why this node serves nobody, or empty.
  void Tend(std::string_view retired);
  [[nodiscard]] bool WantsTurn() const;

  // The stream is on, and this cluster has begun it.
  [[nodiscard]] bool HasStream() const;
  // One line of INFO for each replica.
  [[nodiscard]] std::vector<std::string> Describe() const;
  [[nodiscard]] const std::string& last_trouble() const { return last_trouble_; }
  [[nodiscard]] const Stats& stats() const { return stats_; }

 private:
  enum class Stage : uint8_t { kAwaitsStream, kAwaitsCut, kAwaitsFile, kCopies, kFollows };
  struct Copy;
  struct Replica {
    uint64_t session = 0;
    bool psync = false;
    bool streams = true;  // false: the client only wants the copy
    store::RdbForm form = store::RdbForm::kCommon;
    Stage stage = Stage::kAwaitsStream;
    std::string id{};     // of the stream, from kAwaitsFile on
    uint64_t offset = 0;  // of the next byte to send
    Index snapshot{};     // kAwaitsCut: the oldest one that will do
    std::shared_ptr<Copy> copy{};
    bool in_data = false;  // an error or a newline would be taken for data
    Micros moved_at = 0;   // when the replica came, or its copy went on
    Micros newline_at = 0;
  };

  // These return why the replica must be hung up on, or nothing.
  [[nodiscard]] std::string Obstacle(const Replica& replica, const Session& session) const;
  std::string Serve(Replica& replica, Session& session);
  std::string AwaitFile(Replica& replica, const Session& session);
  std::string SendCopy(Replica& replica, Session& session);

  void AwaitStream(Replica& replica) const;
  void AwaitCut(Replica& replica, Session& session);
  // Returns how many bytes the window has taken.
  size_t Send(Session& session, std::string_view bytes);
  void HangUp(const Replica& replica, Session& session, const std::string& why);
  void TendStream();
  [[nodiscard]] size_t RoomIn(const Session& session) const;
  // The copy must not be busy.
  [[nodiscard]] bool TakesCopy(const Copy& copy, const Session& session) const;
  [[nodiscard]] uint64_t BacklogBytes() const;
  [[nodiscard]] store::ReplicationStream& stream() const { return around_.machine().replication(); }

  Surroundings& around_;
  Sessions& sessions_;
  disk::SnapshotStore& snapshots_;
  SnapshotReaders& readers_;
  replica::Background& background_;
  OwnClient client_;
  std::vector<Replica> replicas_;
  std::optional<uint64_t> pings_;  // of the stream, when this node looked last
  Micros pinged_at_ = 0;
  std::string last_trouble_;
  Micros logged_at_ = 0;
  Stats stats_;
};

}  // namespace kvorum::server
