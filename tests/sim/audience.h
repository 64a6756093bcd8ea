// SPDX-License-Identifier: Apache-2.0
//
// Publishers and subscribers at all nodes, and the check of the promise between them: a subscriber
// gets each acknowledged message that was sent after its confirmation once, or it is disconnected
// (docs/decisions/0051-numbered-messages.md).
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/model/text.h"
#include "tests/sim/lab.h"

namespace kvorum::sim {

class Audience {
 public:
  // Keys with the tags {a} and {c} must stay in their shards, unless `hears_events` is false.
  Audience(Lab& lab, bool hears_events) : lab_(lab), hears_events_(hears_events) {}

  // Clients come, publish and subscribe until Check.
  void Begin();
  // Messages that this node had to pass on may be lost, and its subscribers are disconnected.
  void Died(NodeId id);
  // This node may find a gap that it cannot fill.
  void MayDisconnect(NodeId id) { may_disconnect_.insert(id); }
  // All faults must be mended. Waits for the missing messages, and fails the run without them.
  void Check();

 private:
  enum class Topic : uint8_t { kNews, kShardNews, kEvents };
  struct Connection {
    NodeId at;
    uint64_t id = 0;
    std::string input;
    bool closed = false;
  };
  struct Subscriber : Connection {
    Topic topic = Topic::kNews;
    Micros confirmed_at = INT64_MAX;
    bool was_refused = false;  // or it was told that the slot has moved
    std::set<std::string> heard;
  };
  struct Message {
    std::string text;
    Topic topic = Topic::kNews;
    NodeId at;
    // A node of this shard passes it on. Otherwise the client's node does.
    std::optional<Branch> executed_in;
    Micros sent_at = 0;
    bool acknowledged = false;
  };
  using Words = std::vector<std::string>;

  void Connect(Connection& connection, std::function<void(const model::Reply&)> hear);
  void Repeat(Micros longest_pause, void (Audience::*step)());
  void Subscribe();
  void Hear(Subscriber& subscriber, const model::Reply& reply);
  void Publish();
  std::vector<Words> Compose(Message& message);
  [[nodiscard]] Branch ShardOf(NodeId id) const;
  [[nodiscard]] bool IsOwed(const Message& message, const Subscriber& subscriber) const;
  [[nodiscard]] std::string Missing() const;

  Lab& lab_;
  bool hears_events_;
  std::shared_ptr<int> running_;
  std::shared_ptr<int> alive_ = std::make_shared<int>();
  std::deque<Subscriber> subscribers_;
  std::deque<Connection> publishers_;
  std::deque<Message> messages_;
  // Since the last check.
  size_t checked_ = 0;
  std::map<NodeId, Micros> died_at_;
  std::set<NodeId> may_disconnect_;
};

}  // namespace kvorum::sim
