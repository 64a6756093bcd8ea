// SPDX-License-Identifier: Apache-2.0
//
// Pipelines that mix reads and writes at a follower (server/node/execute/replies.h).
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

constexpr Micros kShortWhileUs = 20'000;

// A connection to a proxy port.
class Piped {
 public:
  Piped(Lab& lab, NodeId at)
      : lab_(lab),
        at_(at),
        connection_(lab.node(at).Connect(
            server::PortKind::kProxy, [heard = heard_](const std::string& some) { *heard += some; },
            [] {}, [](server::Position) {})) {}

  void Send(const std::string& lines) { lab_.node(at_).SendBytes(connection_, lines); }
  void Expect(const std::string& replies, Micros patience = 1'000'000) {
    lab_.Until([&] { return heard_->size() >= replies.size(); }, patience);
    lab_.Expect(*heard_ == replies, replies + ", not " + *heard_);
    heard_->clear();
  }

 private:
  Lab& lab_;
  NodeId at_;
  std::shared_ptr<std::string> heard_ = std::make_shared<std::string>();
  uint64_t connection_;
};

template <class RaftMessage>
bool IsRaft(const server::PeerMessage& message) {
  const auto* raft = std::get_if<raft::Message>(&message);
  return raft != nullptr && std::holds_alternative<RaftMessage>(*raft);
}

// The key has the value "old" on every node.
struct Stage {
  explicit Stage(Lab& lab)
      : leader(lab.Begin()), follower(lab.Others(leader).front()), client(lab, follower) {
    client.Send("SET k old\r\n");
    client.Expect("+OK\r\n");
    lab.Run(100'000);
  }

  // `passes` sees the leader's messages to the follower.
  template <class Passes>
  void Filter(Lab& lab, Passes passes) const {
    lab.Tap([passes, at = follower, by = leader](NodeId from, NodeId to,
                                                 server::PeerMessage& message) mutable {
      return from != by || to != at || passes(message);
    });
  }

  NodeId leader;
  NodeId follower;
  Piped client;
};

// A new connection starts with few requests, and the end of a turn may split the rest.
void FewCommits(Lab& lab) {
  const NodeId leader = lab.Begin();
  int count = 0;
  for (const NodeId at : {leader, lab.Others(leader).front()}) {
    Piped client(lab, at);
    std::string requests;
    std::string replies;
    for (int i = 0; i < 50; ++i) {
      const std::string number = std::to_string(++count);
      requests += "MULTI\r\nINCR n\r\nEXEC\r\nPING\r\nPUBLISH c m\r\nGET n\r\n";
      replies += "+OK\r\n+QUEUED\r\n*1\r\n:" + number + "\r\n+PONG\r\n:0\r\n";
      replies += "$" + std::to_string(number.size()) + "\r\n";
      replies += number + "\r\n";
    }
    const Index before = lab.node(leader).node().member().core().log().last_index();
    client.Send(requests);
    client.Expect(replies);
    const uint64_t entries = lab.node(leader).node().member().core().log().last_index() - before;
    lab.Expect(entries <= 5, "at most five entries, not " + std::to_string(entries));
  }
}

void ReadArrivesLate(Lab& lab) {
  Stage stage(lab);
  const auto held = std::make_shared<std::vector<server::PeerMessage>>();
  stage.Filter(lab, [held, appended = false](server::PeerMessage& message) mutable {
    if (std::holds_alternative<server::ForwardReply>(message)) held->push_back(message);
    return IsRaft<raft::Append>(message) && !std::exchange(appended, true);
  });
  stage.client.Send("SET k own\r\n");
  lab.Until([&] { return !held->empty(); }, kShortWhileUs);
  lab.Ask(stage.leader, {"SET", "k", "new"});
  stage.client.Send("GET k\r\n");
  lab.Run(kShortWhileUs / 4);
  for (const auto& reply : *held) lab.network().Inject(stage.leader, stage.follower, reply, 1);
  lab.Run(kShortWhileUs / 4);
  lab.Untap();
  stage.client.Expect("+OK\r\n$3\r\nnew\r\n");
}

void ReplyComesBeforeTheEntry(Lab& lab) {
  Stage stage(lab);
  stage.Filter(lab, [](server::PeerMessage& message) { return !IsRaft<raft::Append>(message); });
  stage.client.Send("SET k new\r\nGET k\r\n");
  lab.Run(kShortWhileUs);
  lab.Untap();
  stage.client.Expect("+OK\r\n$3\r\nnew\r\n");
}

void ReplyOvertakesAnEarlierRead(Lab& lab) {
  Stage stage(lab);
  stage.Filter(lab, [](server::PeerMessage& message) {
    return std::holds_alternative<server::ForwardReply>(message);
  });
  stage.client.Send("GET k\r\nSET k new\r\n");
  lab.Run(kShortWhileUs);
  lab.Untap();
  stage.client.Expect("$3\r\nold\r\n+OK\r\n");
}

// The leader never sees the SET. A late error stands in for its refusal.
void RefusalComesLate(Lab& lab) {
  Stage stage(lab);
  const auto refusal = std::make_shared<server::ForwardReply>();
  lab.Tap([refusal](NodeId, NodeId, server::PeerMessage& message) {
    auto* const forward = std::get_if<server::Forward>(&message);
    if (forward == nullptr || !refusal->replies.empty()) return true;
    *refusal = {forward->start, {{.sequence = forward->commands[0].sequence, .bytes = "-OOM\r\n"}}};
    forward->commands.erase(forward->commands.begin());
    return true;
  });
  stage.client.Send("SET k new\r\nGET k\r\nDEL k\r\n");
  lab.Run(200'000);
  lab.network().Inject(stage.leader, stage.follower, *refusal, 1);
  stage.client.Expect("-OOM\r\n$3\r\nold\r\n:1\r\n");
}

void WriteBehindAReadIsInDoubt(Lab& lab) {
  Stage stage(lab);
  stage.Filter(lab, [](server::PeerMessage&) { return false; });
  stage.client.Send("GET k\r\nSET k new\r\nPING\r\n");
  stage.client.Expect("-" + std::string(server::kReadInDoubt) + "\r\n-" +
                          std::string(server::kInDoubt) + "\r\n+PONG\r\n",
                      2 * Micros{lab.node(stage.follower).config().indoubt_timeout_ms} * 1000);
}

// The leader dies with the pipeline, or after it has replicated a part.
void PipelineOutlivesTheLeader(Lab& lab) {
  Stage stage(lab);
  std::string replies;
  for (int i = 1; i <= 9; ++i) {
    stage.client.Send("INCR n\r\nPING\r\nMULTI\r\nGET n\r\nEXEC\r\nGET n\r\n");
    const std::string value = "$1\r\n" + std::to_string(i) + "\r\n";
    replies += ":" + std::to_string(i) + "\r\n+PONG\r\n+OK\r\n+QUEUED\r\n*1\r\n";
    replies += value + value;
    lab.Run(lab.Random(1, 1'500));
  }
  lab.Kill(stage.leader);
  stage.client.Expect(replies, kLeaderPatienceUs);
}

// The replies are many times as large as the output limits, which must only slow the client down.
void LargeRepliesArrive(Lab& lab) {
  const NodeId leader = lab.Begin();
  const std::string value(3'000, 'v');
  const std::string bulk = "$3000\r\n" + value + "\r\n";
  for (const NodeId at : {leader, lab.Others(leader).front()}) {
    lab.node(at).config().output_soft_limit = 4 << 10;
    lab.node(at).config().output_hard_limit = 8 << 10;
    Piped client(lab, at);
    std::string requests = "SET k " + value + "\r\n";
    std::string replies = "+OK\r\n";
    for (int i = 0; i < 60; ++i) {
      requests += lab.rng.OneIn(1, 2) ? "GET k\r\n" : "GETEX k PERSIST\r\n";
      replies += bulk;
    }
    client.Send(requests);
    lab.Run(lab.Random(1, 5'000));
    if (at != leader) lab.Kill(leader);
    client.Expect(replies, kLeaderPatienceUs);
  }
}

constexpr Scenario kScenarios[] = {
    {190, "a mixed pipeline takes few commits", FewCommits},
    {191, "a read behind an open write sees what was acknowledged before it", ReadArrivesLate},
    {192, "a read sees its client's write, whose reply came first", ReplyComesBeforeTheEntry},
    {193, "a read does not see a later write, whose reply came first", ReplyOvertakesAnEarlierRead},
    {194, "a read runs before the next write although an earlier one is open", RefusalComesLate},
    {195, "a read before a write in doubt is not retried", WriteBehindAReadIsInDoubt},
    {196, "a mixed pipeline outlives the leader", PipelineOutlivesTheLeader},
    {197, "a client that reads is not disconnected for its replies", LargeRepliesArrive},
};

}  // namespace

std::span<const Scenario> PipelineScenarios() { return kScenarios; }

}  // namespace kvorum::sim
