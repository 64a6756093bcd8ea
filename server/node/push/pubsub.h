// SPDX-License-Identifier: Apache-2.0
//
// Publish and subscribe. A message is no part of the log and touches no disk. As in Redis, a
// subscriber gets it once, or is disconnected.
//
//   PUBLISH at any node --> its own subscribers
//                      '--> every other node (message_outbox.h) --> their subscribers
//
// A client that gets a message and then reads at its node finds everything that was written before.
// For that, a message names the newest entry of the log that its publisher could have seen. A node
// keeps the message until it has applied that entry.
//
// Entries of the log tell something, too: that a key has changed, or what a script publishes. A
// client first hears of such an entry, then gets the messages that name it.
//
// While a slot moves, the messages of its scripts arrive on several links and in this node's log.
// Each names the epoch of the slot's owner, and is overtaken if one of a later epoch was delivered.
//
// Messages are appended to a client's output between turns. So they stand between replies, and
// behind the reply to the client's own command.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "server/node/context/peer_message.h"
#include "server/node/session/session.h"
#include "store/keyspace/glob.h"

namespace kvorum::server {

class PubSub final : public store::SubscriberView {
 public:
  using Observer = std::function<void(Subject, std::string_view name, int64_t change)>;
  void Observe(Observer observer) { observer_ = std::move(observer); }

  // False: the session was subscribed already.
  bool Subscribe(Session& session, Subject subject, std::string_view name, Now now);
  // False: the session was not subscribed.
  bool Unsubscribe(Session& session, Subject subject, std::string_view name);
  // The client is gone, or has sent RESET.
  void UnsubscribeAll(Session& session);

  // Delivers to this node's subscribers when `message.seen` is applied. Returns how many there are.
  size_t Publish(Published message);
  // Delivers what the entry `event.seen`, which was just applied, tells.
  void PublishOfEntry(Published event);
  // The log has forked at `cut`. The entries behind it, for which messages wait, never come.
  void Forked(Index cut) {
    for (Published& message : messages_) message.seen = std::min(message.seen, cut);
  }
  // Calls deliver(session, bytes) for all messages that may be delivered at `applied`. Without
  // bytes, the session misses a message that was overtaken.
  using Deliver = std::function<void(Session& session, std::string_view bytes)>;
  void Flush(Index applied, const Deliver& deliver);
  // Drops the messages that wait for an entry if nobody wants them, or if they have more than these
  // bytes before the newest one. True: it has dropped some.
  bool DropWaitingAbove(size_t bytes);
  // Whether a message waits that can be delivered at `applied`.
  [[nodiscard]] bool Due(Index applied) const {
    return !of_entries_.empty() || (!messages_.empty() && messages_.front().seen <= applied);
  }

  // The sessions that may have missed a message of that time or before. With `slot`, it was for a
  // shard channel of that slot.
  [[nodiscard]] std::vector<Session*> SubscribersAt(Now time, std::optional<uint16_t> slot) const;

  [[nodiscard]] uint64_t Receivers(std::string_view channel, bool shard) const override;
  [[nodiscard]] uint64_t Subscribers(Subject subject, std::string_view name) const override;
  [[nodiscard]] std::vector<std::string_view> Names(Subject subject) const override;
  // A serial number and a name. Channels are in the order of their arrival, which needs no search.
  // Patterns have the number 0, so their messages are delivered in the order of their names.
  using Position = std::pair<uint64_t, std::string>;
  // Appends about so many bytes of counts (store::PutCount), from `from` on. Returns where to go
  // on.
  using Cursor = std::pair<Subject, Position>;
  std::optional<Cursor> ListCounts(const Cursor& from, size_t bytes, std::string& list) const;
  [[nodiscard]] size_t patterns() const { return Of(Subject::kPattern).size(); }
  // Of standalone clients, to channels and patterns that keyspace notifications may match.
  [[nodiscard]] size_t event_subscriptions() const { return event_subscriptions_; }
  // Clients with at least one subscription.
  [[nodiscard]] size_t clients() const { return clients_.size(); }

 private:
  struct Subscriber {
    Session* session = nullptr;
    Now since;

    // Both clocks must agree. The boot clock can stand still with a virtual machine, and the wall
    // clock can be set back.
    [[nodiscard]] bool CameAfter(Now time) const {
      return since.boot_us > time.boot_us && since.wall_ms > time.wall_ms;
    }
  };
  struct Subscription {
    std::optional<store::Glob> pattern;
    std::map<uint64_t, Subscriber> sessions;  // by id
  };
  using Subscriptions = std::map<Position, Subscription>;

  [[nodiscard]] const Subscriptions& Of(Subject subject) const {
    return subscriptions_[static_cast<size_t>(subject)];
  }
  [[nodiscard]] const Subscription* Find(Subject subject, std::string_view name) const;
  // The next one to deliver.
  Published Take(Index applied);
  // False: a message of the slot's later owner has been delivered.
  [[nodiscard]] bool AdvanceEpoch(SlotEpoch origin);
  static void Hand(const Published& message, std::string_view pattern,
                   const Subscription& subscription, const Deliver& deliver);

  Observer observer_;
  std::array<Subscriptions, 3> subscriptions_;
  uint64_t last_serial_ = 0;
  absl::flat_hash_map<std::pair<Subject, std::string_view>, Subscriptions::iterator> by_name_;
  std::set<uint64_t> clients_;  // their sessions' ids
  size_t event_subscriptions_ = 0;
  std::deque<Published> messages_;
  size_t waiting_bytes_ = 0;  // of messages_
  std::deque<Published> of_entries_;
  uint64_t own_epoch_ = 0;  // of the newest message from this node's log
  absl::flat_hash_map<uint16_t, uint64_t> delivered_epochs_;  // by slot
};

}  // namespace kvorum::server
