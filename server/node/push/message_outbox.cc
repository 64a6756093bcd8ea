// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/message_outbox.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {
namespace {

constexpr Micros kTickUs = 20'000;
// The buffer has this share of the memory, within these limits.
constexpr uint64_t kMemoryShare = 32;
constexpr uint64_t kLeastBytes = uint64_t{4} << 20;
constexpr uint64_t kMostOutboxBytes = uint64_t{32} << 20;
constexpr Micros kKeptUs = 60'000'000;
// Of messages that all have confirmed, for nodes that this one does not know yet.
constexpr size_t kSpareOutboxBytes = size_t{256} << 10;
// During a split, a node may be missing from the lists for a moment.
constexpr Micros kUnlistedUs = 5'000'000;
// A third node drops messages without a word.
constexpr Micros kStalledUs = 1'000'000;
constexpr Micros kProbeEveryUs = 100'000;
constexpr Micros kProbeOftenForUs = 5'000'000;

size_t BytesOf(const NumberedMessage::Body& body) {
  const auto* const of_entry = std::get_if<EntryMessage>(&body);
  const Published* const message =
      of_entry != nullptr ? &of_entry->message : std::get_if<Published>(&body);
  return message == nullptr ? 0 : message->channel.size() + message->text.size();
}

}  // namespace

// ---- new messages -------------------------------------------------------------------------------

void MessageOutbox::Publish(const Published& message, Scope scope) {
  FollowMembers();
  const Micros now = around_.now().boot_us;
  if (message.shard) spublished_at_[store::SlotOf(message.channel)] = now;
  if (receivers_.empty() && kept_.empty() && has_caught_up_) {
    trimmed_at_ = now;
    return;
  }
  Kept& kept = Keep(message, now, scope);
  for (auto& [id, receiver] : receivers_) {
    if (receiver.Takes(scope)) Enqueue(receiver, kept);
  }
  Trim();
}

void MessageOutbox::Send(NumberedMessage::Body body, Now published_at,
                         const std::set<NodeId>& receivers, Scope scope) {
  FollowMembers();
  for (const NodeId id : receivers) ReceiverOf(id, /*is_far=*/true);
  Kept& kept = Keep(std::move(body), std::min(published_at.boot_us, around_.now().boot_us), scope);
  for (const NodeId id : receivers) Enqueue(receivers_.at(id), kept);
  Trim();
}

// A node that was in this shard then has had the messages.
void MessageOutbox::ReportLostSlots() {
  FollowMembers();
  std::map<uint16_t, Micros> lost;
  for (const auto& [slot, at] : spublished_at_) {
    if (!ownership_.own_shard().slots.Has(slot)) lost[slot] = at;
  }
  for (const auto& [slot, at] : lost) {
    spublished_at_.erase(slot);
    Kept& kept = Keep(MissedSlot{slot}, at, Scope::kNamed);
    for (auto& [id, receiver] : receivers_) {
      if (receiver.far_since.value_or(kNever) <= at) Enqueue(receiver, kept);
    }
  }
  Trim();
}

// ---- the receivers ------------------------------------------------------------------------------

void MessageOutbox::FollowMembers() {
  const raft::Core& core = around_.member().core();
  const Micros now = around_.now().boot_us;
  const std::tuple state(core.configuration_index(), groups_.version());
  if (std::exchange(followed_, state) == state && now - followed_at_ < kTickUs) return;
  followed_at_ = now;
  std::map<NodeId, bool> is_far;
  for (const NodeId id : core.configuration().Members()) is_far[id] = false;
  for (const auto& [id, address] : ownership_.own_shard().members) is_far[id] = false;
  for (const auto& [id, far] : groups_.far_nodes()) is_far[id] = true;
  is_far.erase(core.id());
  for (const auto& [id, far] : is_far) {
    Receiver& receiver = ReceiverOf(id, far);
    receiver.listed_at = now;
    receiver.far_since = far ? std::optional(receiver.far_since.value_or(now)) : std::nullopt;
  }
  for (auto it = receivers_.begin(); it != receivers_.end();) {
    if (now - it->second.listed_at < kUnlistedUs) {
      ++it;
      continue;
    }
    Lose(it->second);
    former_ends_[it->first] = it->second.end();
    it = receivers_.erase(it);
  }
}

// A new node may have had subscribers before this one heard of it.
MessageOutbox::Receiver& MessageOutbox::ReceiverOf(NodeId id, bool is_far) {
  const auto [it, is_new] = receivers_.try_emplace(id);
  Receiver& receiver = it->second;
  if (!is_new) return receiver;
  receiver.id = id;
  receiver.listed_at = receiver.progress_at = around_.now().boot_us;
  if (is_far) receiver.far_since = 0;
  if (const auto former = former_ends_.extract(id)) {
    receiver.first = former.mapped();
    Lose(receiver);
    return receiver;
  }
  receiver.lost_at = trimmed_at_;
  if (trimmed_at_) receiver.confirmed = 0;
  for (Kept& kept : kept_) {
    if (!receiver.Takes(kept.scope)) continue;
    receiver.queue.push_back(&kept);
    ++kept.queues;
  }
  return receiver;
}

// ---- the buffer ---------------------------------------------------------------------------------

MessageOutbox::Kept& MessageOutbox::Keep(NumberedMessage::Body body, Micros at, Scope scope) {
  const size_t bytes = sizeof(Kept) + BytesOf(body) + receivers_.size() * sizeof(void*);
  bytes_ += bytes;
  return kept_.emplace_back(Kept{std::move(body), at, groups_.branch(), scope, bytes});
}

void MessageOutbox::Enqueue(Receiver& receiver, Kept& kept) {
  if (receiver.confirmed == receiver.end()) receiver.progress_at = around_.now().boot_us;
  receiver.queue.push_back(&kept);
  ++kept.queues;
  if (receiver.via == NodeId() && Reaches(receiver)) Route(receiver, receiver.id);
  SendUnsent(receiver);
  if (receiver.via != receiver.id || receiver.unsent < receiver.end())
    wake_at_ = std::min(wake_at_, std::max(tick_at_, receiver.probe_at));
}

void MessageOutbox::Dequeue(Receiver& receiver) {
  Kept& kept = *receiver.queue.front();
  if (receiver.first++ < receiver.unsent) receiver.bytes_under_way -= kept.bytes;
  receiver.unsent = std::max(receiver.unsent, receiver.first);
  --kept.queues;
  receiver.queue.pop_front();
}

void MessageOutbox::Lose(Receiver& receiver) {
  while (!receiver.queue.empty()) Dequeue(receiver);
  receiver.unsent = ++receiver.first;
  receiver.on_link_from.reset();
  receiver.lost_at = around_.now().boot_us;
}

uint64_t MessageOutbox::MostBytes() const {
  const uint64_t memory = around_.config().machine_memory;
  return memory == 0 ? kMostOutboxBytes
                     : std::clamp(memory / kMemoryShare, kLeastBytes, kMostOutboxBytes);
}

// Before this node has caught up, it may not know of other shards at all.
void MessageOutbox::Trim() {
  const uint64_t most = MostBytes();
  for (; !kept_.empty(); kept_.pop_front()) {
    const Kept& oldest = kept_.front();
    const bool is_needed = oldest.queues > 0 || !has_caught_up_;
    if (bytes_ <= (is_needed ? most : kSpareOutboxBytes) &&
        around_.now().boot_us - oldest.at < kKeptUs)
      break;
    for (auto it = receivers_.begin(); oldest.queues > 0; ++it) {
      Receiver& receiver = it->second;
      if (receiver.queue.empty() || receiver.queue.front() != &oldest) continue;
      if (receiver.link() != receiver.id || receiver.first == receiver.unsent) {
        receiver.on_link_from.reset();
      } else if (!receiver.on_link_from) {
        receiver.on_link_from = Beginning{receiver.first, receiver.lost_at};
        receiver.answers_since.reset();
      }
      Dequeue(receiver);
      receiver.lost_at = std::max(receiver.lost_at.value_or(0), oldest.at);
    }
    trimmed_at_ = std::max(trimmed_at_.value_or(0), oldest.at);
    bytes_ -= oldest.bytes;
  }
  buffered_bytes_.Set(static_cast<int64_t>(bytes_));
}

// ---- routes -------------------------------------------------------------------------------------

// A link can stay open and deliver nothing.
bool MessageOutbox::Reaches(const Receiver& receiver) const {
  const NodeId id = receiver.id;
  if (receiver.far_since) return groups_.Reaches(id);
  return around_.wire().IsConnected(id) && !liveness_.IsSilent(id) && !liveness_.IsUnheardBy(id);
}

Micros MessageOutbox::Patience() const {
  return std::max(kStalledUs, 2 * around_.member().core().election_timeout_us());
}

void MessageOutbox::Route(Receiver& receiver, NodeId via) {
  const NodeId former_link = receiver.link();
  receiver.via = via;
  if (receiver.link() != former_link) {
    Rewind(receiver);
    receiver.on_link_from.reset();
  }
  receiver.answers_since.reset();
  receiver.probe_at = 0;
  receiver.progress_at = around_.now().boot_us;
}

void MessageOutbox::Rewind(Receiver& receiver) {
  receiver.unsent = receiver.first;
  receiver.bytes_under_way = 0;
}

void MessageOutbox::ChooseRoute(Receiver& receiver) {
  const bool is_direct = receiver.via == receiver.id;
  const bool is_stalled = around_.now().boot_us - receiver.progress_at > Patience();
  if (Reaches(receiver)) {
    // The receipt may have been lost with the other node's link.
    const bool repeats = is_stalled && around_.wire().QueuedBytes(receiver.id) == 0;
    if (repeats) Rewind(receiver);
    if (!is_direct || repeats) Route(receiver, receiver.id);
  } else if (is_direct || (receiver.via != NodeId() && is_stalled)) {
    Route(receiver, NodeId());
  }
}

// With a route, a probe tells of a loss that no message follows. Without one, it goes through the
// receiver's leader, which that node needs anyway, and through the other nodes in turn.
void MessageOutbox::Probe(Receiver& receiver) {
  const Micros now = around_.now().boot_us;
  const Micros waited = now - receiver.progress_at;
  const bool has_route = receiver.via != NodeId();
  if (now < receiver.probe_at || (has_route && !receiver.queue.empty())) return;
  receiver.probe_at = now + (waited < kProbeOftenForUs ? kProbeEveryUs : kStalledUs);
  const auto send = [&](NodeId via) {
    if (around_.wire().IsConnected(via) && around_.wire().QueuedBytes(via) < kPublishedBytes)
      around_.wire().SendToPeer(via, HeaderFor(receiver, via));
  };
  send(has_route ? receiver.via : receiver.id);
  if (has_route) return;
  const auto far = groups_.far_nodes().find(receiver.id);
  const NodeId leader = far == groups_.far_nodes().end()
                            ? around_.member().core().leader()
                            : groups_.LeadershipOf(far->second.branch).leader;
  if (receivers_.contains(leader) && Reaches(receivers_.at(leader))) send(leader);
  auto other = receivers_.upper_bound(receiver.last_tried);
  for (size_t tried = 0; tried < receivers_.size(); ++tried, ++other) {
    if (other == receivers_.end()) other = receivers_.begin();
    if (other->first == leader || !Reaches(other->second)) continue;
    receiver.last_tried = other->first;
    return send(other->first);
  }
}

void MessageOutbox::SendUnsent(Receiver& receiver) {
  PeerWire& wire = around_.wire();
  const NodeId via = receiver.link();
  const bool is_silent = receiver.via == NodeId();
  if (is_silent && !wire.IsConnected(via)) return;
  // A silent link may never deliver, so a small node gives it less of its memory.
  const uint64_t most_queued = is_silent ? 2 * MostBytes() : kPublishedBytes;
  while (receiver.unsent < receiver.end() &&
         (via == receiver.id || receiver.bytes_under_way < kCarriedBytes) &&
         wire.QueuedBytes(via) < most_queued) {
    const Kept& kept = *receiver.queue[receiver.unsent - receiver.first];
    PeerMessage message = HeaderFor(receiver, via);
    auto& numbered = std::get<NumberedMessage>(message);
    numbered.number = receiver.unsent++;
    numbered.age_us = AgeOf(kept.at);
    numbered.shard = kept.shard;
    numbered.body = kept.body;
    receiver.bytes_under_way += kept.bytes;
    wire.SendToPeer(via, std::move(message));
  }
}

// Through a third node, the message would overtake those on the receiver's own link.
NumberedMessage MessageOutbox::HeaderFor(const Receiver& receiver, NodeId via) const {
  const Beginning beginning = via != receiver.id && receiver.on_link_from
                                  ? *receiver.on_link_from
                                  : Beginning{receiver.first, receiver.lost_at};
  return {.stream = {around_.config().node_id, start_, receiver.id},
          .first = beginning.first,
          .lost_age_us = beginning.lost_at ? AgeOf(*beginning.lost_at) + 1 : 0};
}

// The receiver's clock may be slower, and must not take a message for older than it is.
uint64_t MessageOutbox::AgeOf(Micros at) const {
  const auto age = static_cast<uint64_t>(around_.now().boot_us - at);
  return age == 0 ? 0 : age * 100 / (100 + around_.config().clock_drift_percent);
}

// ---- events -------------------------------------------------------------------------------------

void MessageOutbox::OnReceipt(NodeId from, const MessageReceipt& receipt) {
  const auto found = receivers_.find(receipt.stream.receiver);
  if (receipt.stream.start != start_ || found == receivers_.end()) return;
  Receiver& receiver = found->second;
  if (receipt.next > receiver.end()) return;
  const Micros now = around_.now().boot_us;
  if (receipt.next > receiver.confirmed) {
    receiver.confirmed = receipt.next;
    receiver.progress_at = now;
    receiver.answers_since.reset();
  }
  if (receiver.confirmed >= receiver.first) receiver.on_link_from.reset();
  while (receiver.first < receiver.confirmed) Dequeue(receiver);
  if (receiver.via == NodeId() && around_.wire().IsConnected(from)) {
    // The receiver runs again, so a link that works will soon deliver.
    receiver.answers_since = receiver.answers_since.value_or(now);
    if (from == receiver.id || !receiver.on_link_from || now - *receiver.answers_since > Patience())
      Route(receiver, from);
  }
  SendUnsent(receiver);
  Trim();
}

void MessageOutbox::OnLinkReset(NodeId peer) {
  for (auto& [id, receiver] : receivers_) {
    if (receiver.link() != peer) continue;
    Rewind(receiver);
    receiver.on_link_from.reset();
    if (receiver.via != NodeId()) Route(receiver, NodeId());
    wake_at_ = std::min(wake_at_, tick_at_);
  }
}

void MessageOutbox::Tend(bool caught_up) {
  const Micros now = around_.now().boot_us;
  if (now < tick_at_) return;
  tick_at_ = now + kTickUs;
  FollowMembers();
  has_caught_up_ |= caught_up;
  Trim();
  wake_at_ = kNever;
  for (auto& [id, receiver] : receivers_) {
    if (receiver.confirmed == receiver.end()) continue;
    ChooseRoute(receiver);
    SendUnsent(receiver);
    Probe(receiver);
    const bool has_route = receiver.via != NodeId();
    if (receiver.via != id || receiver.unsent < receiver.end())
      wake_at_ = std::min(wake_at_, std::max(tick_at_, has_route ? 0 : receiver.probe_at));
  }
}

void MessageOutbox::LogUnconfirmed() const {
  for (const auto& [id, receiver] : receivers_) {
    if (receiver.queue.empty()) continue;
    around_.host().Log(Host::Level::kWarning,
                       "node " + std::to_string(id.value()) + " has not confirmed " +
                           std::to_string(receiver.queue.size()) +
                           " Pub/Sub messages; its subscribers may miss them");
  }
}

bool MessageOutbox::IsSending() const {
  return std::ranges::any_of(receivers_, [now = around_.now().boot_us](const auto& one) {
    const Receiver& receiver = one.second;
    return !receiver.queue.empty() &&
           (receiver.via != NodeId() || now - receiver.progress_at < kStalledUs);
  });
}

}  // namespace kvorum::server
