// SPDX-License-Identifier: Apache-2.0
//
// Scenarios 312 to 316: a follower's request for a read index counts as its answer to a round. The
// check of the clients' history finds the stale reads.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/operator.h"
#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

template <class Message>
const Message* RaftMessageOf(const server::PeerMessage& message) {
  return std::get_if<Message>(std::get_if<raft::Message>(&message));
}

// Returns the leader. Elections take much less than an election timeout.
NodeId BeginWithValue(Lab& lab, int nodes) {
  lab.plan.delay_most_us = 300;
  lab.plan.sync_most_us = 300;
  const NodeId leader = lab.Begin(nodes);
  lab.Ask(leader, {"SET", "probe", lab.Unique()});
  lab.Run(lab.ET(1));
  return leader;
}

void BeginRead(Lab& lab, NodeId at) {
  SimClient& client = lab.Client();
  client.Use(at, server::PortKind::kProxy);
  client.Ask({"GET", "probe"});
  lab.Run(2'000);
}

// Cuts these nodes off. The others elect a leader and overwrite the value, before the old leader,
// which is the first of these, has noticed.
void OverwriteWithout(Lab& lab, const std::vector<NodeId>& minority) {
  const NodeId old = minority.front();
  for (const NodeId id : lab.world().Ids()) {
    if (std::ranges::contains(minority, id)) continue;
    for (const NodeId lost : minority) lab.CutBoth(id, lost);
    lab.node(id).PeerUnreachable(old);
  }
  lab.Until([&] { return lab.leader() != NodeId() && lab.leader() != old; }, 80'000);
  lab.Expect(lab.Ask(lab.leader(), {"SET", "probe", lab.Unique()}, 20'000) == "+OK\r\n" &&
                 lab.node(old).node().member().core().IsLeader(),
             "a new leader writes while the old one believes that it leads");
}

NodeId DemoteOne(Lab& lab, NodeId leader) {
  const NodeId learner = lab.Others(leader).back();
  MustTell(lab, "RAFT DEMOTE " + std::to_string(learner.value()));
  lab.Run(lab.ET(1));
  return learner;
}

// A voter's old question reaches a deposed leader, where newer reads wait: its own and a learner's.
void AQuestionConfirmsNoOtherRead(Lab& lab) {
  const NodeId old = BeginWithValue(lab, 4);
  const NodeId learner = DemoteOne(lab, old);
  const NodeId voter = lab.Others(old).front();
  std::optional<server::PeerMessage> question;
  lab.Tap([&](NodeId from, NodeId, const server::PeerMessage& message) {
    if (from == voter && RaftMessageOf<raft::ReadIndex>(message) != nullptr) question = message;
    return true;
  });
  BeginRead(lab, voter);
  lab.Untap();
  lab.Expect(question.has_value(), "the voter asks");
  OverwriteWithout(lab, {old, learner});
  BeginRead(lab, lab.rng.OneIn(1, 2) ? old : learner);
  if (question) lab.node(old).Deliver(voter, Branch(), *question);
  lab.Run(lab.ET(1));
}

void ALearnerConfirmsNothing(Lab& lab) {
  const NodeId old = BeginWithValue(lab, 4);
  const NodeId learner = DemoteOne(lab, old);
  OverwriteWithout(lab, {old, learner});
  BeginRead(lab, learner);
  lab.Run(lab.ET(1));
}

// Three voters stay, and the leader does not hear that two of them have its removal.
void ALeavingLeaderDoesNotCount(Lab& lab) {
  const NodeId old = BeginWithValue(lab, 4);
  const NodeId with = lab.Others(old).front();
  const auto has_left = [&](NodeId id) {
    return !lab.node(id).node().member().core().configuration().IsVoter(old);
  };
  lab.Tap([&](NodeId from, NodeId, const server::PeerMessage& message) {
    return RaftMessageOf<raft::AppendReply>(message) == nullptr || !has_left(from);
  });
  lab.node(old).Input([&] {
    lab.node(old).node().member().ProposeChange({.kind = raft::Change::Kind::kDemote, .id = old});
  });
  lab.Expect(lab.Until([&] { return std::ranges::all_of(lab.world().Ids(), has_left); }, 50'000),
             "all have the configuration without the leader");
  lab.Untap();
  lab.CutBoth(old, lab.Others(old)[1]);
  lab.CutBoth(old, lab.Others(old)[2]);
  OverwriteWithout(lab, {old, with});
  BeginRead(lab, with);
  lab.Run(lab.ET(1));
}

// The old leader has acknowledged a write, and died before it told anybody of the commit.
void ANewLeaderCommitsFirst(Lab& lab) {
  const NodeId old = BeginWithValue(lab, 3);
  const Index committed = lab.node(old).node().member().core().commit();
  lab.Tap([&](NodeId from, NodeId, const server::PeerMessage& message) {
    if (from != old) return RaftMessageOf<raft::Append>(message) == nullptr;
    const auto* const append = RaftMessageOf<raft::Append>(message);
    return append != nullptr && append->commit == committed;
  });
  lab.Expect(lab.Ask(old, {"SET", "probe", lab.Unique()}) == "+OK\r\n", "the write is committed");
  lab.Kill(old);
  for (int i = 0; i < 30; ++i) {
    for (const NodeId id : lab.Others(old)) BeginRead(lab, id);
  }
  lab.Untap();
  lab.Run(lab.ET(2));
}

// One follower and all disks stand still.
void ReadsNeedOnlyAMajorityOfProcesses(Lab& lab) {
  const NodeId leader = BeginWithValue(lab, 3);
  for (const NodeId id : lab.world().Ids()) lab.node(id).StickDisk(lab.ET(10));
  for (const NodeId stalled : lab.Others(leader)) {
    lab.rng.OneIn(1, 2) ? lab.node(stalled).Pause(100'000) : lab.node(stalled).Work(100'000);
    for (const NodeId id : lab.Others(stalled)) {
      for (int i = 0; i < 3; ++i)
        lab.Expect(lab.Ask(id, {"GET", "probe"}, 10'000).starts_with("$3"), "a prompt reply");
    }
    lab.Run(110'000);
  }
}

constexpr Scenario kScenarios[] = {
    {312, "a follower's question confirms no other read", AQuestionConfirmsNoOtherRead},
    {313, "a learner's question confirms nothing", ALearnerConfirmsNothing},
    {314, "a leader that leaves the voters does not count itself", ALeavingLeaderDoesNotCount},
    {315, "a new leader answers no question before it has committed", ANewLeaderCommitsFirst},
    {316, "reads go on without disks and without one follower", ReadsNeedOnlyAMajorityOfProcesses},
};

}  // namespace

std::span<const Scenario> ConfirmationScenarios() { return kScenarios; }

}  // namespace kvorum::sim
