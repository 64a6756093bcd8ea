// SPDX-License-Identifier: Apache-2.0
//
// The links between nodes. Each node dials every other one twice, for control and for bulk
// messages, and speaks on the links that it has dialled. It hears on links that others have
// dialled. So large messages never delay a heartbeat. When a process dies, it resets the links that
// others have dialled to it. If the reconnection is refused, that is reported as evidence within a
// millisecond. A third link is for messages from another thread during a long command
// (server/net/busy_beat.h).
//
//   this node --- control ---> peer        peer --- control ---> this node
//             ---  bulk   --->                  ---  bulk   --->
//
// The frequent Raft replies return on the connection of their request, where they carry TCP's
// acknowledgement (docs/decisions/0004-single-direction-peer-links.md).
//
// The peers of a node follow the membership of the group. Nothing is said or believed on a link
// before both ends have proved that they belong together (server/net/peer_channel.h).
//
// The queue for a peer is limited. Above the limit, Raft messages are dropped (the core sends them
// again), and carried commands wait at their node. They are lost only with their link, and the node
// is told: a link delivers in order, all or nothing.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/stats.h"
#include "server/net/busy_beat.h"
#include "server/net/event_loop.h"
#include "server/net/peer_credentials.h"
#include "server/net/read_buffer.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/node.h"

namespace kvorum::server {

class LoopHandle;
class PeerCandidates;

// Reactor's thread only.
class PeerLinks final : public PeerWire {
 public:
  struct Stats {
    Counter bytes_sent;
    Counter bytes_received;
    Counter dropped;   // messages without a link or without room
    Counter rejected;  // inbound links and frames that were refused
  };

  PeerLinks(EventLoop& loop, ReadBuffer& read_buffer, PeerCredentials credentials,
            uint64_t cluster_id, Host& host);
  ~PeerLinks() override;

  // The node hears what peers say. Call it before Start.
  void SetNode(Node* node, disk::Acquaintances* acquaintances) {
    node_ = node;
    acquaintances_ = acquaintances;
  }
  // Listens, if this node has a peer port. `self` is what it tells the others about itself.
  Status Start(const Address& self);
  // Dials new peers, and hangs up on those that are gone or no longer admitted. A peer may come
  // with several addresses. Call it between turns.
  void SetPeers(std::vector<NodeAddress> peers);
  void Stop();

  void SendToPeer(NodeId to, PeerMessage message) override;
  [[nodiscard]] bool IsConnected(NodeId to) const override;
  [[nodiscard]] size_t QueuedBytes(NodeId to) const override;
  void SendNow() override;
  void Ask(const Question& question, const std::function<void(const Answer&)>& answered) override;
  // Hangs up on peers that have begun something and do not go on. Call it four times a second.
  void CloseStuck(Micros now);
  // Call it once a turn, with its inputs. Handshakes get only a part of the turn, so that hundreds
  // of them cannot delay heartbeats.
  void StepHandshakes();
  [[nodiscard]] bool WantsTurn() const { return !handshakes_.empty(); }
  // Call it once a turn: writes the messages of the turn.
  void EndTurn();
  // Writes the messages so far.
  void WriteAll();
  [[nodiscard]] const Stats& stats() const { return stats_; }
  [[nodiscard]] BusyBeat& busy_beat() { return busy_beat_; }

 private:
  class Dialled;
  class Heard;
  class Inquiry;
  class Stream;
  friend class Dialled;
  friend class Heard;

  void RenewOutdatedLinks();
  void Accept();
  void MakeRoomForStranger();
  void OnReset(NodeId peer);
  void Visited(NodeId peer, const std::shared_ptr<Heard>& heard);
  // The open link that the peer has dialled, or null.
  [[nodiscard]] std::shared_ptr<Heard> LinkFrom(NodeId peer, LinkKind kind) const;
  void Reconcile();
  void MuteOneSidedPeers(Micros since);
  void NoteRejection(std::string_view why);
  void NoteStuck(NodeId peer, const Stream& stream);
  [[nodiscard]] bool SendBack(NodeId to, const PeerMessage& message);

  EventLoop& loop_;
  ReadBuffer& read_buffer_;
  PeerCredentials credentials_;
  const Config& config_;
  uint64_t cluster_id_;
  Host& host_;
  Node* node_ = nullptr;
  disk::Acquaintances* acquaintances_ = nullptr;
  std::shared_ptr<LoopHandle> lookups_;
  Address self_;
  uint16_t peer_port_ = 0;
  boost::asio::ip::tcp::acceptor acceptor_;
  boost::asio::steady_timer accept_pause_;  // after an error: no descriptors, for example
  struct Speaking {
    std::shared_ptr<PeerCandidates> candidates;
    std::vector<std::shared_ptr<Dialled>> links;  // control, bulk, beat
    int one_sided_checks = 0;  // they found replies, and nothing on the peer's own control link
  };
  // A node that has dialled this one. It may have moved, or be a member only in a configuration
  // that is not here yet. Its links give more addresses to try, as long as one is open.
  struct Visitor {
    std::vector<NodeAddress> addresses;
    std::weak_ptr<Heard> control;  // its newest link of each kind
    std::weak_ptr<Heard> bulk;

    [[nodiscard]] std::shared_ptr<Heard> OpenLink(LinkKind kind) const;
  };
  // Ends the bulk link, too: it would notice the end of its peer much later.
  void ControlLost(NodeId peer);

  std::vector<NodeAddress> peers_;
  std::map<NodeId, Visitor> visitors_;
  bool reconcile_ = false;
  BusyBeat busy_beat_;
  std::map<NodeId, Speaking> dialled_;
  std::vector<std::shared_ptr<Heard>> heard_;      // closed ones stay for a moment
  std::vector<std::shared_ptr<Heard>> questions_;  // those that wait for their reply
  std::vector<Stream*> unwritten_;                 // they have got messages since their last write
  std::deque<Stream*> handshakes_;                 // they wait for their next step
  Micros stepped_at_ = 0;                          // 0: this turn had no handshake
  Micros worked_us_ = 0;                           // in the last turn, after the handshakes
  Micros checked_at_ = 0;
  Stats stats_;
  bool stopped_ = false;
};

}  // namespace kvorum::server
