// SPDX-License-Identifier: Apache-2.0
//
// The network of the simulated cluster. Two nodes have a connection that is up or down. Raft
// messages on it may be lost, doubled and reordered. All other messages arrive in order until the
// connection breaks, and both ends hear of that (server/node/context/seams.h, PeerWire).
//
// A connection breaks when it is reset, when a process ends, and when an ordered message could not
// be delivered for too long. Then it is tried again until it succeeds. If no process listens, the
// attempt is refused: that is the evidence on which elections start. A machine without power
// refuses nothing, and its end stays half open for a while.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "base/time.h"
#include "server/node/context/peer_message.h"

namespace kvorum::sim {

class SimNode;
class World;

class Network {
 public:
  explicit Network(World& world);

  // ---- for nodes --------------------------------------------------------------------------------
  void Send(NodeId from, NodeId to, server::PeerMessage message);
  // As far as `from` knows.
  [[nodiscard]] bool IsConnected(NodeId from, NodeId to) const;
  void Added(NodeId node);
  void Started(NodeId node);
  // `silent`: the machine is gone, so nothing is refused.
  void Died(NodeId node, bool silent);
  // Ordered messages that are under way. On narrow links (Plan) every message counts as a large
  // one.
  [[nodiscard]] size_t QueuedBytes(NodeId from, NodeId to) const;
  // A delay of one message between a client and a node.
  Micros ClientDelay();

  // ---- for scripts ------------------------------------------------------------------------------
  // Sees each message when it is sent, and may change it. False: drop it.
  using Tap = std::function<bool(NodeId from, NodeId to, server::PeerMessage& message)>;
  void SetTap(Tap tap) { tap_ = std::move(tap); }
  // Delivers a message as if it had been under way until then.
  void Inject(NodeId from, NodeId to, server::PeerMessage message, Micros delay);

  // ---- faults -----------------------------------------------------------------------------------
  // Cuts and clogs add up. Each must be taken back, unless Heal has done so: the epoch tells.
  [[nodiscard]] uint64_t epoch() const { return epoch_; }
  void Cut(NodeId from, NodeId to) { ++links_[{from, to}].cuts; }
  void Uncut(NodeId from, NodeId to) { --links_[{from, to}].cuts; }
  // Holds messages back, and delivers them when it is opened.
  void Clog(NodeId from, NodeId to) { ++links_[{from, to}].clogs; }
  void Open(NodeId from, NodeId to);
  // With a bandwidth, entries and snapshots wait in one queue with the ordered messages, as on a
  // real bulk connection.
  void Slow(NodeId from, NodeId to, Micros extra, uint64_t bytes_per_s = 0) {
    links_[{from, to}].extra = extra;
    links_[{from, to}].rate = bytes_per_s;
  }
  // Of entries, snapshots and ordered messages, since the start.
  [[nodiscard]] uint64_t SentBytes(NodeId from, NodeId to) const {
    return links_.at({from, to}).sent;
  }
  // Breaks the connection, and refuses new ones for so long.
  void Reset(NodeId a, NodeId b, Micros refused_for);
  // Ends all cuts, clogs, delays and limits.
  void Heal();
  [[nodiscard]] bool IsCut(NodeId from, NodeId to) const;
  // Loses messages on one link, in percent, in place of the plan's loss.
  void Lose(NodeId from, NodeId to, int percent) { links_[{from, to}].loss_percent = percent; }

 private:
  struct Letter {
    Branch branch;  // of the sender
    server::PeerMessage message;
  };
  struct InOrder {
    Micros due;
    Letter letter;
  };
  struct Link {  // one direction
    Rng rng{0};
    int cuts = 0;
    int clogs = 0;
    int loss_percent = -1;  // -1: the plan's
    Micros extra = 0;
    uint64_t rate = 0;
    uint64_t sent = 0;
    Micros free_at = 0;  // all queued bytes have left by then
    std::vector<Letter> clogged;
    std::deque<InOrder> in_order;
    bool pumping = false;
  };
  struct Pair {  // lower id first
    uint64_t life = 0;
    bool up = false;
    bool told[2] = {true, true};  // whether each end knows that it is down
    Micros refused_until = 0;
  };
  using Key = std::pair<NodeId, NodeId>;

  [[nodiscard]] static Key Sorted(NodeId a, NodeId b) { return {std::min(a, b), std::max(a, b)}; }
  Pair& Between(NodeId a, NodeId b) { return pairs_[Sorted(a, b)]; }
  Micros Delay(Link& link);
  void SendAhead(NodeId from, NodeId to, const Letter& letter);
  void SendLossy(NodeId from, NodeId to, const Letter& letter);
  void Deliver(NodeId from, NodeId to, Letter letter);
  void Pump(Key key);
  void Break(NodeId a, NodeId b, bool silent);
  void Tell(NodeId node, NodeId peer);
  static bool Introduce(SimNode& a, SimNode& b);
  void Connect(Key key, uint64_t life);
  [[nodiscard]] bool Refuses(NodeId node, const Pair& pair) const;

  World& world_;
  Rng rng_;
  std::map<Key, Link> links_;
  std::map<Key, Pair> pairs_;
  uint64_t epoch_ = 0;
  Tap tap_;
  std::map<NodeId, bool> silent_;  // machines without power
};

}  // namespace kvorum::sim
