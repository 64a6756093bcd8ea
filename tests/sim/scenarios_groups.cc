// SPDX-License-Identifier: Apache-2.0
//
// Groups that divide. `kvorum-sim --groups` has random divisions under all faults.
#include <memory>

#include "tests/sim/operator.h"
#include "tests/sim/scenario.h"
#include "tests/sim/sim_node.h"

namespace kvorum::sim {
namespace {

// "b" stays in the first group. "a" moves.
constexpr const char* kDivideLine = "RAFT DIVIDE 4 5 6 SLOTS 8192 16383";

NodeId BeginWithLearners(Lab& lab) {
  lab.Begin();
  for (int i = 0; i < 3; ++i) {
    const NodeId id = lab.world().AddNode();
    lab.Start(id);
    MustTell(lab, AddLine(id) + " LEARNER");
  }
  lab.Run(500'000);
  return lab.WaitForLeader(kAnswerUs);
}

NodeId FirstFollower(const Lab& lab) { return lab.Others(lab.leader()).front(); }

// A connection to a proxy port whose replies are read later.
std::shared_ptr<std::string> SendAndListen(Lab& lab, NodeId at, const std::string& bytes) {
  auto replies = std::make_shared<std::string>();
  const auto hear = [replies](const std::string& some) { *replies += some; };
  lab.node(at).SendBytes(lab.node(at).Connect(server::PortKind::kProxy, hear, [] {}), bytes);
  return replies;
}

// Each INCR is executed once and in its client's order, without any error.
void PipelinesCrossADivision(Lab& lab) {
  constexpr int kRounds = 40;
  const NodeId leader = BeginWithLearners(lab);
  const NodeId at(1 + lab.rng.Below(6));
  const auto replies = std::make_shared<std::string>();
  const uint64_t connection = lab.node(at).Connect(
      server::PortKind::kProxy, [replies](const std::string& some) { *replies += some; }, [] {});
  std::string expected;
  for (int i = 1; i <= kRounds; ++i) {
    if (i == kRounds / 4) SendAndListen(lab, leader, std::string(kDivideLine) + "\r\n");
    lab.node(at).SendBytes(connection, "INCR a\r\nINCR b\r\n");
    for (int key = 0; key < 2; ++key) expected += ":" + std::to_string(i) + "\r\n";
    lab.Run(lab.Random(100, 3'000));
  }
  lab.Until([&] { return replies->size() >= expected.size(); }, kAnswerUs);
  lab.Expect(*replies == expected, "all replies in their order, not: " + *replies);
  lab.Expect(lab.world().HasFounded(NodeId(4)), "the group has divided");
}

// The follower hears of the cut late. Key a moves, and key b stays.
void ReadsAndWritesCrossADivision(Lab& lab) {
  constexpr int kRounds = 40;
  const NodeId leader = BeginWithLearners(lab);
  const NodeId at = FirstFollower(lab);
  MustTell(lab, "SET a x");
  lab.network().Slow(leader, at, 10'000);
  const auto replies = std::make_shared<std::string>();
  const uint64_t connection = lab.node(at).Connect(
      server::PortKind::kProxy, [replies](const std::string& some) { *replies += some; }, [] {});
  std::string expected;
  for (int i = 1; i <= kRounds; ++i) {
    if (i == kRounds / 4) SendAndListen(lab, leader, std::string(kDivideLine) + "\r\n");
    lab.node(at).SendBytes(connection, "GET a\r\nINCR b\r\n");
    expected += "$1\r\nx\r\n:" + std::to_string(i) + "\r\n";
    lab.Run(lab.Random(100, 3'000));
  }
  lab.Until([&] { return replies->size() >= expected.size(); }, 2 * kAnswerUs);
  lab.Expect(*replies == expected, "all replies in their order, not: " + *replies);
}

void FounderIsAway(Lab& lab) {
  const NodeId leader = BeginWithLearners(lab);
  lab.Load(3, Mix::kSlots);
  lab.Isolate(NodeId(6));
  const auto reply = SendAndListen(lab, leader, std::string(kDivideLine) + " FORCE\r\n");
  lab.Run(50'000);
  lab.Expect(lab.Ask(leader, {"INCR", "b"}, 100'000) == ":1\r\n", "other slots are served");
  lab.Expect(lab.Ask(leader, {"INCR", "a"}) == ":1\r\n", "a closed slot opens again");
  lab.Run(50'000);
  lab.Expect(reply->starts_with("-ERR the group has not divided"), "an error, not: " + *reply);
  lab.network().Heal();
  MustTell(lab, kDivideLine);
  MustTell(lab, kDivideLine);
  lab.Expect(lab.Ask(leader, {"INCR", "a"}) == ":2\r\n", "the new group has the key");
}

// The command waits for the decision. Then it reaches both groups, or is refused.
void KeylessWritesWait(Lab& lab) {
  const NodeId leader = BeginWithLearners(lab);
  lab.node(NodeId(6)).Pause(200'000);
  SendAndListen(lab, leader, std::string(kDivideLine) + " FORCE\r\n");
  lab.Run(20'000);
  const NodeId at(1 + lab.rng.Below(5));
  const auto flushed = SendAndListen(lab, at, "FLUSHALL\r\n");
  const auto set = SendAndListen(lab, at, "ACL SETUSER app\r\n");
  lab.Expect(lab.Raw(leader, server::PortKind::kCluster, "FLUSHALL\r\n", 50'000).empty(),
             "a FLUSHALL of one shard waits, too");
  lab.Run(1'000'000);
  lab.Expect(flushed->starts_with("-ERR this cluster has several groups"),
             "no FLUSHALL: " + *flushed);
  lab.Expect(*set == "+OK\r\n", "ACL SETUSER is done, not: " + *set);
  for (const NodeId id : lab.world().Ids()) {
    lab.Expect(lab.node(id).node().machine().users().users.contains("app"),
               lab.node(id).Name() + " has the user");
  }
}

void RelayedWritesOutliveALeader(Lab& lab) {
  BeginWithLearners(lab);
  MustTell(lab, kDivideLine);
  const Branch child = lab.world().OwnerOf({"GET", "a"});
  const auto popped = SendAndListen(lab, NodeId(1), "BLPOP {a}jobs 0\r\n");
  for (int i = 1; i <= 6 && !lab.failed(); ++i) {
    lab.Run(1'000'000);
    const NodeId victim = lab.world().Leader(child);
    const auto reply = SendAndListen(lab, FirstFollower(lab), "INCR a\r\n");
    lab.Run(lab.Random(0, 10'000));
    lab.Kill(victim);
    lab.Until([&] { return !reply->empty(); }, kAnswerUs);
    lab.Expect(*reply == ":" + std::to_string(i) + "\r\n", "one INCR more, not: " + *reply);
    lab.Start(victim);
  }
  lab.Expect(popped->empty(), "a pop goes on waiting, not: " + *popped);
  lab.Ask(NodeId(1), {"RPUSH", "{a}jobs", "job"});
  lab.Expect(lab.Until([&] { return popped->ends_with("job\r\n"); }, kAnswerUs),
             "the pop gets the job");
}

// 3 x 3 nodes and each leader's key counts, two directions, four times a second.
void TrafficBetweenGroupsIsConstant(Lab& lab) {
  const NodeId leader = BeginWithLearners(lab);
  MustTell(lab, kDivideLine);
  lab.Run(1'500'000);
  int between = 0;
  lab.Tap([&](NodeId from, NodeId to, server::PeerMessage&) {
    between += (from <= NodeId(3)) != (to <= NodeId(3)) ? 1 : 0;
    return true;
  });
  for (const int writes : {0, 20, 2000}) {
    between = 0;
    std::string bytes = "PING\r\n";
    for (int i = 0; i < writes; ++i) bytes += "SET {b}" + std::to_string(i) + " x\r\n";
    SendAndListen(lab, leader, bytes);
    lab.Run(1'000'000);
    lab.world().Trace("messages between groups in a second with " + std::to_string(writes) +
                      " writes: " + std::to_string(between));
    lab.Expect(between >= 72 && between <= 96,
               "24 messages in each tick, not " + std::to_string(between));
  }
  lab.Untap();
}

// A founder hears nothing of the decision, and all nodes start anew.
void FounderSleepsThroughIt(Lab& lab) {
  const NodeId leader = BeginWithLearners(lab);
  lab.Load(3, Mix::kSlots);
  lab.Tap([&](NodeId, NodeId to, server::PeerMessage&) {
    return to != NodeId(6) || !lab.world().HasFounded(to);
  });
  lab.Expect(Tell(lab, leader, kDivideLine) == "+OK\r\n", "two founders are enough afterwards");
  lab.Run(lab.Random(0, 3'000'000));
  for (const NodeId id : lab.world().Ids()) lab.Power(id);
  lab.Untap();
  for (const uint64_t id : {5, 6}) lab.Start(NodeId(id));
  lab.Expect(lab.Ask(NodeId(6), {"INCR", "a"}) == ":1\r\n",
             "the new group serves without the old one");
}

void SnapshotReplacesTheCut(Lab& lab) {
  lab.plan.keep_log_bytes = 0;
  const NodeId leader = BeginWithLearners(lab);
  lab.Isolate(NodeId(6));
  const auto reply = SendAndListen(lab, leader, std::string(kDivideLine) + " FORCE\r\n");
  lab.Run(20'000);
  lab.Ask(leader, {"INCR", "b"});
  lab.node(leader).Input([&] { lab.node(leader).node().member().RequestSnapshot(); });
  // The leader keeps entries for founders that answer.
  for (const uint64_t id : {4, 5}) lab.Isolate(NodeId(id));
  lab.Run(lab.ET(2));
  lab.network().Heal();
  lab.Until([&] { return !reply->empty(); }, kAnswerUs);
  lab.Expect(reply->starts_with("-ERR the group has not divided"), "an error, not: " + *reply);
  MustTell(lab, kDivideLine);
}

// The write reaches the old leader during or after the split, where its node's log does not show
// it. The reply comes when that node is a voter of the new group.
void FounderHasCarriedAWrite(Lab& lab) {
  const NodeId leader = BeginWithLearners(lab);
  const Micros delay = lab.rng.OneIn(1, 2) ? 40'000 : 300'000;
  lab.Tap([&](NodeId from, NodeId to, server::PeerMessage& message) {
    const bool carried = std::holds_alternative<server::Forward>(message);
    if (!carried && !std::holds_alternative<server::ForwardReply>(message)) return true;
    lab.network().Inject(from, to, message, carried ? delay : 300'000);
    return false;
  });
  const std::string key = lab.rng.OneIn(1, 2) ? "a" : "b";
  const auto reply = SendAndListen(lab, NodeId(5), "INCR " + key + "\r\n");
  lab.Run(20'000);
  lab.node(NodeId(6)).Pause(60'000);
  SendAndListen(lab, leader, std::string(kDivideLine) + " FORCE\r\n");
  lab.Run(40'000);
  lab.Untap();
  lab.Run(600'000);
  lab.Expect(lab.world().HasFounded(NodeId(5)), "the group has divided");
  lab.Expect(*reply == ":1\r\n", "its true reply, not: " + *reply);
  const std::string value =
      lab.Raw(leader, server::PortKind::kProxy, "GET " + key + "\r\n", kAnswerUs);
  lab.Expect(value == "$1\r\n1\r\n", "it was executed once");
}

void ReadPointComesLate(Lab& lab) {
  lab.Ask(BeginWithLearners(lab), {"INCR", "a"});
  lab.Tap([](NodeId, NodeId, server::PeerMessage& message) {
    return std::get_if<raft::ReadIndex>(std::get_if<raft::Message>(&message)) == nullptr;
  });
  const auto reply = SendAndListen(lab, NodeId(1 + lab.rng.Below(6)), "GET a\r\n");
  lab.Run(20'000);
  MustTell(lab, kDivideLine);
  lab.Run(100'000);
  lab.Untap();
  lab.Until([&] { return !reply->empty(); }, kAnswerUs);
  lab.Expect(*reply == "$1\r\n1\r\n", "the value of the new group, not: " + *reply);
}

// The old group may elect many leaders before the founders' last messages from it arrive.
void OldGroupSpeaksLate(Lab& lab) {
  const NodeId old_leader = BeginWithLearners(lab);
  MustTell(lab, kDivideLine);
  lab.Run(200'000);
  const Term term = lab.term();
  for (const uint64_t id : {4, 5, 6})
    lab.network().Inject(old_leader, NodeId(id), raft::Message(raft::Heartbeat{.term = term + 3}),
                         0);
  lab.Run(50'000);
  lab.Expect(lab.term() == term, "the new group does not obey");
}

// A founder's log ends at the cut, and no log shows a refusal. The client gets INDOUBT.
void CarriedPopIsLost(Lab& lab) {
  const NodeId leader = BeginWithLearners(lab);
  const bool founder = lab.rng.OneIn(1, 2);
  const NodeId at = founder ? NodeId(5) : FirstFollower(lab);
  lab.Tap([&](NodeId from, NodeId to, server::PeerMessage& message) {
    const bool carried = std::holds_alternative<server::Forward>(message);
    if (carried) lab.network().Inject(from, to, message, 300'000);
    return !carried && !std::holds_alternative<server::ForwardReply>(message);
  });
  const auto reply = SendAndListen(lab, at, "XREADGROUP GROUP g c STREAMS a >\r\n");
  lab.Run(20'000);
  MustTell(lab, kDivideLine);
  lab.Run(400'000);
  lab.Untap();
  if (!founder) lab.network().Reset(at, leader, 0);
  lab.Until([&] { return !reply->empty(); }, kAnswerUs);
  // A founder has left the log in which it could find the outcome.
  const std::string expected = founder ? "-INDOUBT" : "-NOGROUP";
  lab.Expect(reply->starts_with(expected), expected + ", not: " + *reply);
}

void FounderLosesTheCut(Lab& lab) {
  const NodeId leader = BeginWithLearners(lab);
  const NodeId victim(6);
  lab.Kill(victim);
  const auto before_cut = lab.node(victim).files().Save();
  lab.Start(victim);
  lab.Load(3, Mix::kSlots);
  lab.Run(500'000);
  MustTell(lab, kDivideLine);
  lab.Expect(lab.Ask(leader, {"INCR", "a"}) == ":1\r\n", "the new group serves");
  lab.Kill(victim);
  lab.Run(1'000'000);
  lab.world().watcher().Damaged(victim);
  lab.node(victim).files().Restore(*before_cut);
  lab.Start(victim);
  lab.Run(3'000'000);
  lab.Kill(NodeId(4));
  lab.Run(1'000'000);
  lab.Expect(lab.Ask(victim, {"INCR", "a"}) == ":2\r\n",
             "the founder is a voter of its group again");
}

constexpr Scenario kScenarios[] = {
    {170, "pipelines of plain clients cross a division without an error", PipelinesCrossADivision},
    {171, "a group keeps its slots while a founder is away", FounderIsAway},
    {172, "writes without keys wait for the end of a division", KeylessWritesWait},
    {173, "a relayed write is executed once when the other group's leader dies",
     RelayedWritesOutliveALeader},
    {174, "the traffic between groups does not grow with keys or requests",
     TrafficBetweenGroupsIsConstant},
    {175, "a founder that has missed the decision hears it from another founder",
     FounderSleepsThroughIt},
    {176, "a founder gets no snapshot from behind the cut", SnapshotReplacesTheCut},
    {177, "a write that a founder has carried is executed once", FounderHasCarriedAWrite},
    {178, "a read that has waited through a division goes to the new group", ReadPointComesLate},
    {179, "a new group ignores the leaders of the old one", OldGroupSpeaksLate},
    {180, "a carried pop whose answer is lost in a division does not wait for ever",
     CarriedPopIsLost},
    {181, "a founder whose disk has lost the cut finds its group", FounderLosesTheCut},
    {182, "pipelined reads before writes get no error in a division", ReadsAndWritesCrossADivision},
};

}  // namespace

std::span<const Scenario> GroupScenarios() { return kScenarios; }

}  // namespace kvorum::sim
