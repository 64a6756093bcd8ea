// SPDX-License-Identifier: Apache-2.0
//
// Messages to this node's clients without a request: messages of PUBLISH, events of keys,
// invalidations (CLIENT TRACKING), commands of other clients (MONITOR), and whether a key that they
// WATCH has changed.
//
// All of it follows the feed of changes, which every node has in the order of the log. So clients
// are served by their own node, whichever node leads.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/node/cluster/neighbours.h"
#include "server/node/push/cluster_subscribers.h"
#include "server/node/push/far_events.h"
#include "server/node/push/far_messages.h"
#include "server/node/push/handover_events.h"
#include "server/node/push/key_watchers.h"
#include "server/node/push/message_inbox.h"
#include "server/node/push/message_outbox.h"
#include "server/node/push/monitors.h"
#include "server/node/push/pubsub.h"
#include "server/node/push/tracking.h"
#include "server/node/session/sessions.h"
#include "server/node/topology/slot_ownership.h"
#include "store/keyspace/key_events.h"

namespace kvorum::server {

// The node's thread.
class Notifications {
 public:
  Notifications(Surroundings& around, const SlotOwnership& ownership, const Neighbours& neighbours,
                const ShardMapCache& groups, const Liveness& liveness, Sessions& sessions,
                NodeCounters& count, uint64_t start);
  // Call it once, before the first turn.
  void Start();

  [[nodiscard]] PubSub& pubsub() { return pubsub_; }
  [[nodiscard]] const PubSub& pubsub() const { return pubsub_; }
  [[nodiscard]] ClusterSubscribers& subscribers() { return subscribers_; }
  [[nodiscard]] Tracking& tracking() { return tracking_; }
  [[nodiscard]] const Tracking& tracking() const { return tracking_; }
  [[nodiscard]] Monitors& monitors() { return monitors_; }
  [[nodiscard]] const Monitors& monitors() const { return monitors_; }
  [[nodiscard]] FarMessages& far() { return far_; }
  [[nodiscard]] MessageOutbox& outbox() { return outbox_; }
  [[nodiscard]] KeyWatchers& watchers() { return watchers_; }

  // ---- messages --------------------------------------------------------------------------------
  // Sends to the subscribers of all nodes. Returns how many clients of this node get it.
  size_t Publish(const Session& publisher, Published message);
  void OnMessage(NodeId from, NumberedMessage message);
  void OnReceipt(NodeId from, const MessageReceipt& receipt);
  // Call it once a turn: delivers the messages that may be delivered now.
  void Deliver(bool caught_up);
  [[nodiscard]] Micros NextWakeup() const {
    return std::min(
        {outbox_.NextWakeup(), inbox_.NextWakeup(), far_.NextWakeup(), subscribers_.NextWakeup()});
  }
  [[nodiscard]] bool Due() const { return pubsub_.Due(around_.machine().applied()); }
  // Tells this node's subscribers of a new leader, as Redis Sentinel does.
  void TellSwitch(NodeId from, NodeId to);

  // ---- changes ---------------------------------------------------------------------------------
  // Whether the feed of changes is needed.
  [[nodiscard]] bool listens() const {
    return !watchers_.empty() || pubsub_.clients() > 0 || !tracking_.empty() ||
           far_events_.NeedsChanges();
  }
  // Entry `index` was applied. Call it before OnChange for its changes.
  void EntryApplied() { tracking_.Follow(around_.machine().changes().Peek(), nullptr); }
  // Whether other shards should send their keyspace notifications. Call it once a turn.
  [[nodiscard]] bool WantsFarEvents();
  // Call it after each entry, also if nobody listens.
  void FollowEntry(const raft::Entry& entry);
  void OnChange(store::Change& change, Index index);
  // Disconnects the subscribers if the change feed has dropped messages or events for them.
  void DisconnectIfDropped();
  // A snapshot has replaced the state, so the single changes are not known.
  void StateReplaced();
  // The group has lost slots. This node hears of their keys and shard channels no more.
  void Divided();

  // ---- commands --------------------------------------------------------------------------------
  // Call these around each command of a client that runs against the keyspace here: the first
  // before any of its reply is written, the second after the reply.
  void BeforeCommand(const Session& session, uint64_t sequence);
  void AfterCommand(const Session& session);
  // Shows the request once to the clients that monitor this node. `at_us` counts from 1970.
  void Show(Session& session, const Request& request, const store::CommandRow& row, int64_t at_us);
  // The same for a command in a transaction, which is shown when it is executed.
  void Show(const Session& session, uint8_t database, const store::CommandRow& row,
            store::Argv argv, int64_t at_us);

  // The same for what a script calls.
  void ShowCall(uint8_t database, const store::CommandRow& row, store::Argv argv, int64_t at_us) {
    Show("lua", database, row, argv, at_us);
  }

  // The client is gone.
  void Forget(Session& session);

 private:
  void Show(std::string_view address, uint8_t database, const store::CommandRow& row,
            store::Argv argv, int64_t at_us);
  size_t Publish(Index seen, Published message, MessageOutbox::Scope scope);
  void PassOn(NodeId to, PeerMessage message);
  void DisconnectSubscribersAt(Now time, std::optional<uint16_t> slot, std::string_view why);
  void Disconnect(Session& subscriber, std::string_view why);
  void ForgetChanges();
  void ListenForOtherShards();
  // The messages on the key's channel and on the event's. notify-keyspace-events decides whether
  // there are both, one or none.
  [[nodiscard]] std::vector<Published> MessagesOf(uint8_t database, std::string key,
                                                  const store::KeyEvent& event) const;
  void PublishEvent(Published event);
  void PublishUnlessReplayed(Published message);
  void TellMisses();

  Surroundings& around_;
  const SlotOwnership& ownership_;
  const Neighbours& neighbours_;
  const ShardMapCache& groups_;
  Sessions& sessions_;
  Counter& gap_disconnections_;
  KeyWatchers watchers_;
  PubSub pubsub_;
  ClusterSubscribers subscribers_;
  MessageOutbox outbox_;
  MessageInbox inbox_;
  FarMessages far_;
  FarEvents far_events_;
  Micros wants_events_until_ = 0;
  HandoverEvents handover_;
  Tracking tracking_;
  Monitors monitors_;
  // The end of the log when this process started.
  Index last_index_at_start_;
  Term last_term_at_start_;
};

}  // namespace kvorum::server
