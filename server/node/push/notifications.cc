// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/notifications.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"
#include "store/command/description.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {

Notifications::Notifications(Surroundings& around, const SlotOwnership& ownership,
                             const Neighbours& neighbours, const ShardMapCache& groups,
                             const Liveness& liveness, Sessions& sessions, NodeCounters& count,
                             uint64_t start)
    : around_(around),
      ownership_(ownership),
      neighbours_(neighbours),
      groups_(groups),
      sessions_(sessions),
      gap_disconnections_(count.gap_disconnections),
      subscribers_(around, ownership, groups, liveness, sessions, pubsub_, start),
      outbox_(around, ownership, groups, liveness, count.buffered_message_bytes, start),
      inbox_(around),
      far_(around, ownership, groups, outbox_),
      far_events_(around, ownership, groups, far_, outbox_),
      tracking_([&sessions](uint64_t id) { return sessions.FindClient(id); },
                [&sessions](Session& session, std::string_view bytes) {
                  sessions.Push(session, bytes);
                }) {}

void Notifications::Start() {
  last_index_at_start_ = around_.member().core().log().last_index();
  last_term_at_start_ = around_.member().core().log().last_term();
  far_events_.Lose();
  ListenForOtherShards();
}

// ---- messages -----------------------------------------------------------------------------------

size_t Notifications::Publish(const Session& publisher, Published message) {
  const auto scope = message.shard ? MessageOutbox::Scope::kOwnShard : MessageOutbox::Scope::kAll;
  return Publish(std::max(around_.machine().applied(), publisher.last_write), std::move(message),
                 scope);
}

// `seen`: the newest entry that its receivers must find applied.
size_t Notifications::Publish(Index seen, Published message, MessageOutbox::Scope scope) {
  message.seen = seen;
  outbox_.Publish(message, scope);
  return pubsub_.Publish(std::move(message));
}

void Notifications::OnMessage(NodeId from, NumberedMessage message) {
  const MessageStream stream = message.stream;
  if (stream.receiver != around_.config().node_id) {
    if (from == stream.sender) PassOn(stream.receiver, std::move(message));
    return;
  }
  const MessageInbox::Arrival arrival = inbox_.Receive(from, message);
  if (arrival.gap_until) {
    DisconnectSubscribersAt(
        *arrival.gap_until, std::nullopt,
        "node " + std::to_string(stream.sender.value()) + " no longer has messages for this node");
  }
  if (!arrival.published_at) return;
  if (auto* const published = std::get_if<Published>(&message.body)) {
    if (message.shard != groups_.branch()) published->seen = Index();
    published->at = *arrival.published_at;
    pubsub_.Publish(std::move(*published));
  } else if (auto* const of_entry = std::get_if<EntryMessage>(&message.body)) {
    of_entry->message.at = *arrival.published_at;
    if (auto next = far_.Receive(stream.sender, message.shard, std::move(*of_entry)))
      pubsub_.Publish(std::move(*next));
  } else {
    DisconnectSubscribersAt(*arrival.published_at, std::get<MissedSlot>(message.body).slot,
                            "messages have gone to the former owner of a slot");
  }
}

void Notifications::OnReceipt(NodeId from, const MessageReceipt& receipt) {
  if (receipt.stream.sender == around_.config().node_id) return outbox_.OnReceipt(from, receipt);
  if (from == receipt.stream.receiver) PassOn(receipt.stream.sender, receipt);
}

// As the third node. The sender repeats what is lost here.
void Notifications::PassOn(NodeId to, PeerMessage message) {
  PeerWire& wire = around_.wire();
  if (wire.IsConnected(to) && wire.QueuedBytes(to) < kPublishedBytes)
    wire.SendToPeer(to, std::move(message));
}

void Notifications::Deliver(bool caught_up) {
  far_.Tend();
  far_events_.Tend();
  for (Published& message : far_.TakeReleased()) pubsub_.Publish(std::move(message));
  if (const std::optional<Now> gap = far_.TakeEventGap()) {
    for (Session* const subscriber : pubsub_.SubscribersAt(*gap, std::nullopt)) {
      if (subscriber->event_subscriptions > 0)
        Disconnect(*subscriber, "keyspace notifications of another shard are lost");
    }
  }
  outbox_.Tend(caught_up);
  inbox_.Tend();
  pubsub_.Flush(around_.machine().applied(), [this](Session& session, std::string_view bytes) {
    // The subscriber's password may be revoked by now. Farewell will close its connection.
    if (groups_.IsRetired()) return;
    if (!bytes.empty()) return sessions_.Push(session, bytes);
    Disconnect(session, "a message of another shard has come after a later one");
  });
  // The subscribers could not take more than that at once anyway.
  if (pubsub_.DropWaitingAbove(around_.config().output_hard_limit))
    DisconnectSubscribersAt(around_.now(), std::nullopt, "too many messages wait for the Raft log");
}

void Notifications::DisconnectSubscribersAt(Now time, std::optional<uint16_t> slot,
                                            std::string_view why) {
  for (Session* const subscriber : pubsub_.SubscribersAt(time, slot)) Disconnect(*subscriber, why);
}

// Clients take a lost connection for lost messages, and recover.
void Notifications::Disconnect(Session& subscriber, std::string_view why) {
  if (subscriber.killed()) return;
  gap_disconnections_.Add();
  around_.host().LogRarely(Host::Nuisance::kDroppedMessages,
                           "Closing subscribers: " + std::string(why));
  sessions_.Close(subscriber, Closing::kNow);
}

void Notifications::TellSwitch(NodeId from, NodeId to) {
  if (from == NodeId() || from == to) return;
  const auto text_for = [&](bool tls) {
    std::string text = around_.config().sentinel_master_name;
    for (const NodeId id : {from, to}) {
      const Address address = neighbours_.AddressOf(id, tls);
      text += " " + address.host + " " + std::to_string(address.PortFor(PortKind::kProxy));
    }
    return text;
  };
  pubsub_.Publish({.seen = around_.machine().applied(),
                   .channel = "+switch-master",
                   .text = text_for(false),
                   .tls_text = text_for(true)});
}

// ---- changes ------------------------------------------------------------------------------------

std::vector<Published> Notifications::MessagesOf(uint8_t database, std::string key,
                                                 const store::KeyEvent& event) const {
  const int64_t on = around_.machine().settings().Get(store::Setting::kNotifyKeyspaceEvents);
  std::vector<Published> messages;
  if ((on & store::EventClass(event.letter)) == 0) return messages;
  const std::string where = "@" + std::to_string(database) + "__:";
  const std::string name(event.name);
  if ((on & store::EventClass('K')) != 0) {
    messages.push_back({.channel = "__keyspace" + where + key, .text = name});
  }
  if ((on & store::EventClass('E')) != 0) {
    messages.push_back({.channel = "__keyevent" + where + name, .text = std::move(key)});
  }
  return messages;
}

// Each node tells only its own subscribers.
void Notifications::OnChange(store::Change& change, Index index) {
  if (change.message) {  // a script has published it
    Published message{index, change.shard, std::move(change.key), std::move(*change.message)};
    if (!message.shard && change.slot)
      message.origin = SlotEpoch{*change.slot, ownership_.own_shard().epoch};
    if (!message.shard) far_.SendMessage(message);
    return PublishUnlessReplayed(std::move(message));
  }
  // A key of another group may expire here before it is removed.
  if (change.event != nullptr &&
      (!ownership_.HasStaleKeys() || ownership_.own_shard().slots.Has(store::SlotOf(change.key)))) {
    for (Published& message : MessagesOf(change.database, change.key, *change.event)) {
      message.seen = index;
      const store::GroupState& group = around_.machine().group();
      if (group.HandsOver() && group.child->slots.Has(store::SlotOf(change.key))) {
        handover_.Add(store::SlotOf(change.key), std::move(message));
      } else {
        PublishEvent(std::move(message));
      }
    }
  }
  watchers_.OnChange(change);
}

void Notifications::PublishEvent(Published event) {
  far_events_.Add(event);
  PublishUnlessReplayed(std::move(event));
}

// A client may subscribe before this node has replayed its log, and may have had those messages
// before the restart. An entry of a later term is new: it has replaced an uncommitted one.
void Notifications::PublishUnlessReplayed(Published message) {
  const bool is_replayed =
      message.seen <= last_index_at_start_ &&
      around_.member().core().log().TermAt(message.seen) <= last_term_at_start_;
  if (!is_replayed) pubsub_.PublishOfEntry(std::move(message));
}

// Clients that wait for one key subscribe briefly, and each new wish costs the other shards'
// repeats. A node that has yet to apply its split would take the repeats for entries of its log.
bool Notifications::WantsFarEvents() {
  constexpr Micros kLingerUs = 10'000'000;
  if (pubsub_.event_subscriptions() > 0) wants_events_until_ = around_.now().boot_us + kLingerUs;
  return around_.now().boot_us < wants_events_until_ &&
         ownership_.own_shard().branch == groups_.branch();
}

// The next entry may be applied in the same turn.
void Notifications::ListenForOtherShards() {
  if (far_events_.NeedsChanges()) around_.machine().changes().Listen(true, /*messages=*/true);
}

void Notifications::FollowEntry(const raft::Entry& entry) {
  ListenForOtherShards();
  for (Published& event : handover_.Follow(around_.machine().group(), entry)) {
    event.seen = entry.index;
    PublishEvent(std::move(event));
  }
}

void Notifications::DisconnectIfDropped() {
  const store::ChangeFeed::Dropped dropped = around_.machine().changes().TakeDropped();
  const bool lost_events = dropped.events && around_.machine().settings().Get(
                                                 store::Setting::kNotifyKeyspaceEvents) != 0;
  if (!dropped.messages && !lost_events) return;
  if (dropped.messages) far_.LoseMessages();
  if (lost_events) far_events_.Lose();
  DisconnectSubscribersAt(around_.now(), std::nullopt,
                          "one log entry made too many messages or events");
}

void Notifications::Divided() {
  ForgetChanges();
  outbox_.ReportLostSlots();
  for (const auto& [id, session] : sessions_.all()) {
    const auto& channels = session->subscriptions[static_cast<size_t>(Subject::kShardChannel)];
    for (const std::string& channel : std::vector(channels.begin(), channels.end())) {
      if (ownership_.own_shard().slots.Has(store::SlotOf(channel))) continue;
      pubsub_.Unsubscribe(*session, Subject::kShardChannel, channel);
      std::string bytes;
      resp::Reply reply(&bytes, session->protocol);
      reply.Push(3);
      reply.Bulk("sunsubscribe");
      reply.Bulk(channel);
      reply.Integer(static_cast<int64_t>(channels.size()));
      sessions_.Push(*session, bytes);
    }
  }
}

void Notifications::StateReplaced() {
  ForgetChanges();
  far_events_.Lose();
  ListenForOtherShards();
  DisconnectSubscribersAt(around_.now(), std::nullopt,
                          "a snapshot has replaced entries with their messages and events");
}

void Notifications::ForgetChanges() {
  tracking_.InvalidateAll();
  watchers_.BreakAll();
}

// ---- commands -----------------------------------------------------------------------------------

void Notifications::BeforeCommand(const Session& session, uint64_t sequence) {
  if (tracking_.empty()) return;
  tracking_.Follow(around_.machine().changes().Peek(), nullptr);
  around_.machine().reads().WantKeys(Tracking::Remembers(session, sequence));
}

// First remember the keys that the command has read: a transaction may also change one of them.
void Notifications::AfterCommand(const Session& session) {
  store::ReadFeed& reads = around_.machine().reads();
  if (reads.has_misses()) TellMisses();
  if (reads.wants_keys()) {
    // With NOLOOP, the client hears nothing of that change, and so its key must stay tracked.
    if (session.tracking != nullptr && session.tracking->no_loop)
      tracking_.Follow(around_.machine().changes().Peek(), &session);
    tracking_.Remember(session, reads.TakeKeys(), around_.config().tracking_table_max_keys);
    // The client may keep a copy of a key that this node does not know of.
    Session* const client = reads.dropped_keys() ? sessions_.FindClient(session.id) : nullptr;
    if (client != nullptr) tracking_.Distrust(*client);
    reads.WantKeys(false);
  }
  if (!tracking_.empty()) tracking_.Follow(around_.machine().changes().Peek(), &session);
}

// Tells the subscribers of all nodes, because only one node has served the read.
void Notifications::TellMisses() {
  store::Machine& machine = around_.machine();
  for (store::ReadFeed::Miss& miss : machine.reads().TakeMisses()) {
    for (Published& message :
         MessagesOf(miss.database, std::move(miss.key), store::events::kKeymiss)) {
      far_events_.SendUnlogged(message);
      Publish(machine.applied(), std::move(message), MessageOutbox::Scope::kOwnShard);
    }
  }
}

// A command that waits, or whose proposal was lost, runs several times, and is shown once.
void Notifications::Show(Session& session, const Request& request, const store::CommandRow& row,
                         int64_t at_us) {
  if (!IsOwnClient(session.source) || !session.retries.Show(request.sequence)) return;
  const bool local = row.route == store::Route::kLocal;  // SELECT is shown with the new database
  Show(session, local ? session.database : request.database, row, request.argv, at_us);
}

void Notifications::Show(const Session& session, uint8_t database, const store::CommandRow& row,
                         store::Argv argv, int64_t at_us) {
  Show(session.peer_address, database, row, argv, at_us);
}

void Notifications::Show(std::string_view address, uint8_t database, const store::CommandRow& row,
                         store::Argv argv, int64_t at_us) {
  if (monitors_.empty() || row.Has(store::kFlagAdmin)) return;
  const std::string line =
      Monitors::Line(at_us, database, address, store::WithoutSecrets(row, argv));
  for (const auto& [id, monitor] : monitors_.sessions()) sessions_.Push(*monitor, line);
}

void Notifications::Forget(Session& session) {
  watchers_.Unwatch(session);
  pubsub_.UnsubscribeAll(session);
  tracking_.Stop(session);
  monitors_.Remove(session);
}

}  // namespace kvorum::server
