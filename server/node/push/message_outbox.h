// SPDX-License-Identifier: Apache-2.0
//
// Passes messages for subscribers to other nodes. It numbers them for each receiver, and keeps them
// until that node has confirmed them (docs/decisions/0051-numbered-messages.md).
//
//   the link works    they leave at once. After a reset, the unconfirmed ones are repeated.
//   it does not       probes look for a third node that reaches the receiver, and they go that way.
//                     Until then, an open link still gets them, because the receiver may only pause
//   the buffer ends   the oldest are dropped, and the receiver learns how old its gap is. But no
//                     third node tells it so while the link may still deliver them
#pragma once

#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <tuple>

#include "absl/container/flat_hash_map.h"
#include "base/stats.h"
#include "server/node/cluster/liveness.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

// The node's thread.
class MessageOutbox {
 public:
  // Whom a message concerns. That includes nodes of which this one learns only later.
  enum class Scope : uint8_t { kNamed, kOwnShard, kOtherShards, kAll };

  // `start` is another number after each start of the node.
  MessageOutbox(Surroundings& around, const SlotOwnership& ownership, const ShardMapCache& groups,
                const Liveness& liveness, Gauge& buffered_bytes, uint64_t start)
      : around_(around),
        ownership_(ownership),
        groups_(groups),
        liveness_(liveness),
        buffered_bytes_(buffered_bytes),
        start_(start) {}

  void Publish(const Published& message, Scope scope);
  void Send(const EntryMessage& message, const std::set<NodeId>& receivers, Scope scope) {
    Send(message, message.message.at, receivers, scope);
  }
  void Send(NumberedMessage::Body body, Now published_at, const std::set<NodeId>& receivers,
            Scope scope);
  // That node will never get a message that was published just now.
  void Lose(NodeId id) { Lose(ReceiverOf(id, /*is_far=*/true)); }
  // Call it when this shard has lost slots. A node that lags may have acknowledged SPUBLISH for
  // them while their new owner already had subscribers.
  void ReportLostSlots();

  void OnReceipt(NodeId from, const MessageReceipt& receipt);
  void OnLinkReset(NodeId peer);
  // Call it once a turn.
  void Tend(bool caught_up);
  [[nodiscard]] Micros NextWakeup() const { return wake_at_; }
  // Whether a node has not confirmed everything, unless the search for a route has failed.
  [[nodiscard]] bool IsSending() const;
  // For the end of the process.
  void LogUnconfirmed() const;

 private:
  static constexpr Micros kNever = std::numeric_limits<Micros>::max();

  // The feature level is unknown for a moment after a start.
  struct Kept {
    NumberedMessage::Body body;
    Micros at = 0;  // when it was published
    Branch shard;
    Scope scope = Scope::kNamed;
    size_t bytes = 0;
    uint32_t queues = 0;  // that have it
  };
  // The fields of a header about a receiver's oldest message.
  struct Beginning {
    uint64_t first;
    std::optional<Micros> lost_at;
  };

  struct Receiver {
    NodeId id;
    std::optional<Micros> far_since{};  // nothing: it is in this shard
    Micros listed_at = 0;
    std::deque<Kept*> queue{};  // the numbers from `first` on
    uint64_t first = 1;
    uint64_t confirmed = 1;  // below `first` after a loss that it does not know of
    uint64_t unsent = 1;
    std::optional<Micros> lost_at{};  // of the newest message that was dropped unconfirmed
    NodeId via{};                     // the node itself, a third one, or none
    NodeId last_tried{};              // as a third node
    // From before the loss of messages that have left the buffer, but that its open link still has.
    std::optional<Beginning> on_link_from{};
    // The node has answered through a third one since then, while that link delivered nothing.
    std::optional<Micros> answers_since{};
    size_t bytes_under_way = 0;
    Micros progress_at = 0;
    Micros probe_at = 0;

    [[nodiscard]] uint64_t end() const { return first + queue.size(); }
    // The node whose link gets its messages.
    [[nodiscard]] NodeId link() const { return via == NodeId() ? id : via; }
    [[nodiscard]] bool Takes(Scope scope) const {
      return scope == Scope::kAll || scope == (far_since ? Scope::kOtherShards : Scope::kOwnShard);
    }
  };

  void FollowMembers();
  Receiver& ReceiverOf(NodeId id, bool is_far);

  Kept& Keep(NumberedMessage::Body body, Micros at, Scope scope);
  void Enqueue(Receiver& receiver, Kept& kept);
  static void Dequeue(Receiver& receiver);
  void Lose(Receiver& receiver);
  [[nodiscard]] uint64_t MostBytes() const;
  void Trim();

  [[nodiscard]] bool Reaches(const Receiver& receiver) const;
  [[nodiscard]] Micros Patience() const;
  void Route(Receiver& receiver, NodeId via);
  static void Rewind(Receiver& receiver);
  void ChooseRoute(Receiver& receiver);
  void Probe(Receiver& receiver);
  void SendUnsent(Receiver& receiver);
  [[nodiscard]] NumberedMessage HeaderFor(const Receiver& receiver, NodeId via) const;
  [[nodiscard]] uint64_t AgeOf(Micros at) const;

  Surroundings& around_;
  const SlotOwnership& ownership_;
  const ShardMapCache& groups_;
  const Liveness& liveness_;
  Gauge& buffered_bytes_;
  uint64_t start_;

  std::deque<Kept> kept_;
  size_t bytes_ = 0;
  std::optional<Micros> trimmed_at_;  // of the newest message that is no longer kept
  std::map<NodeId, Receiver> receivers_;
  std::map<NodeId, uint64_t> former_ends_;  // Receiver::end of the nodes that have left
  absl::flat_hash_map<uint16_t, Micros> spublished_at_;  // by slot

  std::tuple<Index, uint64_t> followed_;
  Micros followed_at_ = -1;
  bool has_caught_up_ = false;  // since the start
  Micros tick_at_ = 0;
  Micros wake_at_ = kNever;
};

}  // namespace kvorum::server
