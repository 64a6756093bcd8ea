// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/pubsub.h"

#include <algorithm>
#include <utility>

#include "resp/reply.h"
#include "store/keyspace/slot.h"
#include "store/keyspace/subscriber_counts.h"

namespace kvorum::server {
namespace {

size_t BytesOf(const Published& message) { return message.channel.size() + message.text.size(); }

bool IsForEvents(const Session& session, Subject subject, std::string_view name) {
  constexpr std::string_view kPrefix = "__key";
  if (subject == Subject::kShardChannel || session.kind != PortKind::kProxy) return false;
  const size_t wildcard = subject == Subject::kPattern ? name.find_first_of("*?[\\") : name.npos;
  return name.starts_with(kPrefix) ||
         (wildcard != name.npos && kPrefix.starts_with(name.substr(0, wildcard)));
}

}  // namespace

bool PubSub::Subscribe(Session& session, Subject subject, std::string_view name, Now now) {
  auto& own = session.subscriptions[static_cast<size_t>(subject)];
  if (!own.emplace(name).second) return false;
  auto indexed = by_name_.find({subject, name});
  if (indexed == by_name_.end()) {
    Subscriptions& all = subscriptions_[static_cast<size_t>(subject)];
    const uint64_t serial = subject == Subject::kPattern ? 0 : ++last_serial_;
    const auto added = all.try_emplace(all.end(), Position(serial, name));
    indexed = by_name_.try_emplace({subject, added->first.second}, added).first;
  }
  Subscription& subscription = indexed->second->second;
  if (subject == Subject::kPattern && !subscription.pattern) subscription.pattern.emplace(name);
  subscription.sessions[session.id] = {&session, now};
  clients_.insert(session.id);
  if (observer_) observer_(subject, name, 1);
  if (IsForEvents(session, subject, name)) {
    ++session.event_subscriptions;
    ++event_subscriptions_;
  }
  return true;
}

bool PubSub::Unsubscribe(Session& session, Subject subject, std::string_view name) {
  auto& own = session.subscriptions[static_cast<size_t>(subject)];
  const auto it = own.find(name);
  if (it == own.end()) return false;
  Subscriptions& all = subscriptions_[static_cast<size_t>(subject)];
  const auto indexed = by_name_.find({subject, name});
  const auto subscription = indexed->second;
  subscription->second.sessions.erase(session.id);
  if (subscription->second.sessions.empty()) {
    by_name_.erase(indexed);
    all.erase(subscription);
    if (by_name_.capacity() > 8 * by_name_.size() + 1024) by_name_.rehash(0);
  }
  if (IsForEvents(session, subject, name)) {
    --session.event_subscriptions;
    --event_subscriptions_;
  }
  if (observer_) observer_(subject, name, -1);
  own.erase(it);
  if (session.SubscriptionCount() == 0) clients_.erase(session.id);
  return true;
}

void PubSub::UnsubscribeAll(Session& session) {
  for (const Subject subject : {Subject::kChannel, Subject::kPattern, Subject::kShardChannel}) {
    const auto& own = session.subscriptions[static_cast<size_t>(subject)];
    while (!own.empty()) Unsubscribe(session, subject, std::string(*own.begin()));
  }
}

size_t PubSub::Publish(Published message) {
  const size_t receivers = Receivers(message.channel, message.shard);
  if (receivers == 0) return 0;
  waiting_bytes_ += BytesOf(message);
  messages_.push_back(std::move(message));
  return receivers;
}

bool PubSub::DropWaitingAbove(size_t bytes) {
  if (messages_.empty() || (clients() > 0 && waiting_bytes_ - BytesOf(messages_.back()) <= bytes))
    return false;
  messages_.clear();
  waiting_bytes_ = 0;
  return true;
}

void PubSub::PublishOfEntry(Published event) {
  if (Receivers(event.channel, event.shard) == 0) return;
  // Messages of a slot's former owner may be queued behind one that waits for this entry.
  if (event.origin && std::exchange(own_epoch_, event.origin->epoch) != event.origin->epoch) {
    std::ranges::stable_partition(
        messages_, [&event](const Published& message) { return message.seen < event.seen; });
  }
  of_entries_.push_back(std::move(event));
}

uint64_t PubSub::Receivers(std::string_view channel, bool shard) const {
  size_t receivers = Subscribers(shard ? Subject::kShardChannel : Subject::kChannel, channel);
  if (!shard) {
    for (const auto& [position, subscription] : Of(Subject::kPattern)) {
      if (subscription.pattern->Matches(channel)) receivers += subscription.sessions.size();
    }
  }
  return receivers;
}

std::vector<Session*> PubSub::SubscribersAt(Now time, std::optional<uint16_t> slot) const {
  std::vector<Session*> sessions;
  for (const Subject subject : store::kSubjects) {
    if (slot && subject != Subject::kShardChannel) continue;
    for (const auto& [position, subscription] : Of(subject)) {
      if (slot && store::SlotOf(position.second) != *slot) continue;
      for (const auto& [id, subscriber] : subscription.sessions) {
        if (!subscriber.CameAfter(time)) sessions.push_back(subscriber.session);
      }
    }
  }
  return sessions;
}

Published PubSub::Take(Index applied) {
  const bool entry_first =
      !of_entries_.empty() && (messages_.empty() || messages_.front().seen > applied ||
                               of_entries_.front().seen <= messages_.front().seen);
  std::deque<Published>& from = entry_first ? of_entries_ : messages_;
  Published message = std::move(from.front());
  from.pop_front();
  if (!entry_first) waiting_bytes_ -= BytesOf(message);
  return message;
}

bool PubSub::AdvanceEpoch(SlotEpoch origin) {
  uint64_t& newest = delivered_epochs_[origin.slot];
  newest = std::max(newest, origin.epoch);
  return newest == origin.epoch;
}

void PubSub::Flush(Index applied, const Deliver& deliver) {
  while (Due(applied)) {
    Published message = Take(applied);
    message.is_overtaken |= message.origin && !AdvanceEpoch(*message.origin);
    const Subject subject = message.shard ? Subject::kShardChannel : Subject::kChannel;
    if (const auto* exact = Find(subject, message.channel)) Hand(message, {}, *exact, deliver);
    if (message.shard) continue;
    for (const auto& [position, subscription] : Of(Subject::kPattern)) {
      if (subscription.pattern->Matches(message.channel)) {
        Hand(message, position.second, subscription, deliver);
      }
    }
  }
}

// `pattern` is empty for subscribers of the channel itself.
void PubSub::Hand(const Published& message, std::string_view pattern,
                  const Subscription& subscription, const Deliver& deliver) {
  const bool matched = subscription.pattern.has_value();
  // The bytes are made once for each protocol and text, not for each client.
  std::array<std::string, 4> bytes;
  for (const auto& [id, subscriber] : subscription.sessions) {
    Session* const session = subscriber.session;
    if (message.far_event && session->kind != PortKind::kProxy) continue;
    if (subscriber.CameAfter(message.at)) continue;
    const bool tls = session->tls && !message.tls_text.empty();
    std::string& text =
        bytes[(session->protocol == resp::Protocol::kResp3 ? 1 : 0) + (tls ? 2 : 0)];
    if (text.empty() && !message.is_overtaken) {
      resp::Reply reply(&text, session->protocol);
      reply.Push(matched ? 4 : 3);
      reply.Bulk(matched ? "pmessage" : message.shard ? "smessage" : "message");
      if (matched) reply.Bulk(pattern);
      reply.Bulk(message.channel);
      reply.Bulk(tls ? message.tls_text : message.text);
    }
    deliver(*session, text);
  }
}

const PubSub::Subscription* PubSub::Find(Subject subject, std::string_view name) const {
  const auto it = by_name_.find({subject, name});
  return it == by_name_.end() ? nullptr : &it->second->second;
}

uint64_t PubSub::Subscribers(Subject subject, std::string_view name) const {
  const Subscription* subscription = Find(subject, name);
  return subscription == nullptr ? 0 : subscription->sessions.size();
}

std::vector<std::string_view> PubSub::Names(Subject subject) const {
  std::vector<std::string_view> names;
  for (const auto& [position, subscription] : Of(subject)) names.emplace_back(position.second);
  return names;
}

std::optional<PubSub::Cursor> PubSub::ListCounts(const Cursor& from, size_t bytes,
                                                 std::string& list) const {
  for (const Subject subject :
       std::span(store::kSubjects).subspan(static_cast<size_t>(from.first))) {
    const Subscriptions& all = Of(subject);
    for (auto it = subject == from.first ? all.lower_bound(from.second) : all.begin();
         it != all.end(); ++it) {
      if (list.size() >= bytes) return Cursor(subject, it->first);
      store::PutCount(list, subject, it->first.second, it->second.sessions.size());
    }
  }
  return std::nullopt;
}

}  // namespace kvorum::server
