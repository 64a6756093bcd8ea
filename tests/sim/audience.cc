// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/audience.h"

#include <algorithm>
#include <utility>

#include "server/node/topology/shard_map_cache.h"
#include "tests/model/model.h"
#include "tests/sim/workload.h"

namespace kvorum::sim {

void Audience::Begin() {
  running_ = std::make_shared<int>();
  if (subscribers_.empty()) {
    for (int i = 0; i < 12; ++i) Subscribe();
  }
  Repeat(150'000, &Audience::Subscribe);
  Repeat(20'000, &Audience::Publish);
}

void Audience::Repeat(Micros longest_pause, void (Audience::*step)()) {
  lab_.world().events().After(lab_.Random(0, longest_pause),
                              [=, this, running = std::weak_ptr(running_)] {
                                if (running.expired()) return;
                                (this->*step)();
                                Repeat(longest_pause, step);
                              });
}

void Audience::Connect(Connection& connection, std::function<void(const model::Reply&)> hear) {
  const std::weak_ptr alive = alive_;
  const auto read = [&connection, alive, hear = std::move(hear)](const std::string& bytes) {
    if (alive.expired()) return;
    std::string_view rest = connection.input += bytes;
    while (const auto reply = model::TakeReply(rest)) {
      rest = connection.input = std::string(rest);
      hear(*reply);
    }
  };
  connection.id =
      lab_.node(connection.at).Connect(server::PortKind::kProxy, read, [&connection, alive] {
        if (!alive.expired()) connection.closed = true;
      });
  connection.closed = connection.id == 0;
}

// ---- subscribers --------------------------------------------------------------------------------

void Audience::Subscribe() {
  Subscriber& subscriber = subscribers_.emplace_back();
  subscriber.at = NodeId(1 + lab_.rng.Below(lab_.world().Ids().size()));
  Connect(subscriber, [this, &subscriber](const model::Reply& reply) { Hear(subscriber, reply); });
  if (subscriber.closed) return;
  const std::pair<Topic, Words> requests[] = {
      {Topic::kNews, {"SUBSCRIBE", "news"}},
      {Topic::kNews, {"PSUBSCRIBE", "n*"}},
      {Topic::kShardNews, {"SSUBSCRIBE", "{b}news"}},
      {Topic::kEvents, {"SUBSCRIBE", "__keyevent@0__:set"}}};
  const auto& [topic, words] = requests[lab_.rng.Below(hears_events_ ? 4 : 3)];
  subscriber.topic = topic;
  lab_.node(subscriber.at).SendBytes(subscriber.id, Encode(words));
}

void Audience::Hear(Subscriber& subscriber, const model::Reply& reply) {
  if (reply.type == '-' || reply.elements[0].text == "sunsubscribe") {
    subscriber.was_refused = true;
  } else if (reply.elements[0].text.ends_with("subscribe")) {
    subscriber.confirmed_at = lab_.world().events().now();
  } else if (const std::string& text = reply.elements.back().text;
             !subscriber.heard.insert(text).second) {
    lab_.world().Fail(text + " came twice at " + lab_.node(subscriber.at).Name());
  }
}

// ---- publishers ---------------------------------------------------------------------------------

std::vector<Audience::Words> Audience::Compose(Message& message) {
  const std::string tag = lab_.rng.OneIn(1, 2) ? "{a}" : "{c}";
  const auto owner = [this](const std::string& key) { return lab_.world().OwnerOf({"GET", key}); };
  message.text = tag + std::to_string(messages_.size());
  switch (lab_.rng.Below(hears_events_ ? 6 : 5)) {
    case 0:
    case 1:
      return {{"PUBLISH", "news", message.text}};
    case 2:
      return {{"MULTI"}, {"PUBLISH", "news", message.text}, {"INCR", tag}, {"EXEC"}};
    case 3:
      message.topic = Topic::kShardNews;
      message.executed_in = owner("{b}");
      return {{"SPUBLISH", "{b}news", message.text}};
    case 4: {
      const std::string key = lab_.rng.OneIn(1, 2) ? tag : "{b}";
      message.executed_in = owner(key);
      return {{"EVAL", std::string(model::kPublishNews), "1", key, message.text}};
    }
    default:
      message.topic = Topic::kEvents;
      message.executed_in = owner(tag);
      return {{"SET", message.text, "1"}};
  }
}

void Audience::Publish() {
  Connection& publisher = publishers_.emplace_back();
  publisher.at = NodeId(1 + lab_.rng.Below(lab_.world().Ids().size()));
  Message& message = messages_.emplace_back();
  message.at = publisher.at;
  message.sent_at = lab_.world().events().now();
  const std::vector<Words> requests = Compose(message);
  const auto left = std::make_shared<size_t>(requests.size());
  Connect(publisher, [this, left, &message, &publisher](const model::Reply& reply) {
    if (--*left > 0) return;
    message.acknowledged = reply.type != '-';
    lab_.world().Trace(message.text + " at " + lab_.node(message.at).Name() + ": " + reply.text);
    lab_.node(publisher.at).Disconnect(publisher.id);
    publisher.closed = true;
  });
  if (publisher.closed) return;
  for (const Words& words : requests)
    lab_.node(publisher.at).SendBytes(publisher.id, Encode(words));
}

// ---- the check ----------------------------------------------------------------------------------

void Audience::Died(NodeId id) {
  died_at_[id] = lab_.world().events().now();
  MayDisconnect(id);
}

Branch Audience::ShardOf(NodeId id) const { return lab_.node(id).node().groups().branch(); }

bool Audience::IsOwed(const Message& message, const Subscriber& subscriber) const {
  if (!message.acknowledged || message.topic != subscriber.topic ||
      message.sent_at <= subscriber.confirmed_at)
    return false;
  if (message.topic == Topic::kEvents) return message.executed_in == ShardOf(subscriber.at);
  // With slots that move, it is not known which shard has passed it on.
  const bool is_moving = !hears_events_ && message.executed_in;
  const bool is_logged_there =
      message.topic == Topic::kNews && message.executed_in == ShardOf(subscriber.at);
  if (is_logged_there && !is_moving) return true;
  return std::ranges::none_of(died_at_, [&](const auto& death) {
    const auto& [id, at] = death;
    // A request may wait for some time before it is executed.
    if (message.executed_in) return is_moving || message.executed_in == ShardOf(id);
    return id == message.at && message.sent_at <= at;
  });
}

std::string Audience::Missing() const {
  for (const Subscriber& subscriber : subscribers_) {
    if (subscriber.closed || subscriber.was_refused) continue;
    for (size_t i = checked_; i < messages_.size(); ++i) {
      const Message& message = messages_[i];
      if (subscriber.heard.contains(message.text) || !IsOwed(message, subscriber)) continue;
      return "a subscriber at " + lab_.node(subscriber.at).Name() + " misses " + message.text +
             " of " + lab_.node(message.at).Name();
    }
  }
  return {};
}

void Audience::Check() {
  running_.reset();
  lab_.Expect(lab_.Until([this] { return std::ranges::all_of(publishers_, &Connection::closed); },
                         20'000'000),
              "each publisher gets a reply");
  lab_.Run(300'000);
  for (int i = 0; i < 30 && !Missing().empty(); ++i) lab_.Run(100'000);
  if (const std::string missing = Missing(); !missing.empty()) lab_.world().Fail(missing);
  lab_.Run(200'000);
  for (Subscriber& subscriber : subscribers_) {
    if (!subscriber.closed || std::exchange(subscriber.id, 0) == 0) continue;
    lab_.Expect(may_disconnect_.contains(subscriber.at),
                lab_.node(subscriber.at).Name() + " keeps its subscribers");
  }
  checked_ = messages_.size();
  died_at_.clear();
  may_disconnect_.clear();
}

}  // namespace kvorum::sim
