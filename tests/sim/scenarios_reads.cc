// SPDX-License-Identifier: Apache-2.0
//
// More scripts of scenarios 3 and 6: reads during a change of leader, or while a long log is
// applied.
#include <string>

#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

using server::PortKind;

// Reads by a new client at that node's proxy port, without waiting for the answer.
void ReadProbe(Lab& lab, NodeId at) {
  SimClient& client = lab.Client();
  client.Use(at, PortKind::kProxy);
  client.Ask({"GET", "probe"});
}

// Clients ask a new leader as soon as it leads. It has committed the no-op of its term, and has far
// more to apply than one turn allows.
void ReadsBeforeALongLogIsApplied(Lab& lab) {  // 3
  lab.plan.snapshot_log_bytes = 64 << 20;
  lab.plan.segment_bytes = 1 << 20;
  lab.plan.lease_reads = lab.rng.OneIn(1, 2);
  const NodeId first = lab.Begin();
  for (int i = 0; i < 45; ++i) {
    lab.Ask(first, {"SET", "large" + std::to_string(i % 3), std::string(120'000, 'x')});
  }
  lab.Ask(first, {"SET", "probe", lab.Unique()});
  for (const NodeId id : lab.world().Ids()) {
    lab.Kill(id);
    lab.node(id).config().snapshot_log_bytes = 1 << 20;
  }
  for (const NodeId id : lab.world().Ids()) lab.Start(id);
  for (const NodeId id : lab.world().Ids()) {
    ReadProbe(lab, id);
  }
  lab.WaitForLeader(lab.ET(20));
  lab.Run(lab.ET(2));
}

// Several large entries are committed at once. A read comes while the leader applies them.
void ReadsBehindLargeWrites(Lab& lab) {  // 3
  lab.plan.snapshot_log_bytes = 64 << 20;
  lab.plan.segment_bytes = 1 << 20;
  lab.plan.lease_reads = true;
  lab.plan.delay_most_us = 25;
  lab.plan.sync_most_us = 300;
  const NodeId leader = lab.Begin();
  lab.Run(100'000);
  for (const NodeId id : lab.Others(leader)) lab.Fault(FaultKind::kPause, id, 2'000);
  for (int i = 0; i < 16; ++i) {
    SimClient& client = lab.Client();
    client.Use(leader, PortKind::kProxy);
    client.Ask({"SET", "large", std::string(270'000, 'x') + lab.Unique()});
    lab.Run(100);
  }
  lab.Fault(FaultKind::kPause, leader, 2'000);
  const replica::Member& member = lab.node(leader).node().member();
  // The steps of Until are longer than a turn.
  for (int us = 0; us < 20'000 && lab.world().watcher().committed() <= member.applied(); ++us)
    lab.Run(1);
  lab.Fault(FaultKind::kPause, leader, 200);
  ReadProbe(lab, leader);
  lab.Run(20'000);
}

// Rounds begin anew in each term. An answer to a late heartbeat must not pass for one of this term.
void HeartbeatOfAnOlderTerm(Lab& lab) {  // 6
  const NodeId leader = lab.Begin();
  const NodeId follower = lab.Others(leader)[0];
  raft::Heartbeat late;
  late.term = lab.term();
  late.round = Round(1'000'000);
  lab.MakeLeader(follower);
  lab.MakeLeader(leader);
  lab.Run(100'000);
  lab.Tap([&](NodeId, NodeId, server::PeerMessage& message) {
    const auto* reply = std::get_if<raft::HeartbeatReply>(std::get_if<raft::Message>(&message));
    lab.Expect(reply == nullptr || reply->round != late.round, "no answer names the old round");
    return true;
  });
  lab.network().Inject(leader, follower, raft::Message(late), 0);
  lab.Run(20'000);
  lab.Untap();
}

// A leader was deposed and does not know it yet. Answers to an old round are still under way when a
// new read comes. They confirm only earlier reads.
void ReadBehindAnOldRound(Lab& lab) {  // 6
  lab.plan.lease_ms = 2;
  lab.plan.delay_most_us = 200;
  lab.plan.sync_most_us = 200;
  lab.Begin();
  for (int i = 0; i < 4 && !lab.failed(); ++i) {
    const NodeId old = lab.WaitForLeader(lab.ET(10));
    lab.Ask(old, {"SET", "probe", lab.Unique()});
    for (const NodeId id : lab.Others(old)) lab.network().Slow(id, old, 60'000);
    lab.Run(lab.Random(0, 20'000));
    SimClient& before = lab.Client();
    before.Use(old, PortKind::kCluster);
    before.Ask({"GET", "probe"});
    lab.Run(2'000);
    for (const NodeId id : lab.Others(old)) lab.network().Cut(old, id);
    for (const NodeId id : lab.Others(old)) lab.node(id).PeerUnreachable(old);
    const auto other = [&] { return lab.leader() != NodeId() && lab.leader() != old; };
    lab.Until(other, 40'000);
    if (other()) lab.Ask(lab.leader(), {"SET", "probe", lab.Unique()}, 10'000);
    SimClient& behind = lab.Client();
    behind.Use(old, PortKind::kCluster);
    behind.Ask({"GET", "probe"});
    lab.Run(150'000);
    lab.network().Heal();
    for (const NodeId id : lab.Others(old)) lab.network().Slow(id, old, 0);
    lab.Run(lab.ET(1));
  }
  lab.Run(3'500'000);  // longer than a client waits
  lab.Expect(lab.world().figures().unknown == 0, "no read is forgotten");
}

// A node leads again, and gets answers from its former term. They confirm nothing in this term.
void AnswersToAFormerTerm(Lab& lab) {  // 6
  lab.plan.delay_most_us = 400;
  lab.plan.think_most_us = 3'000;
  lab.plan.lease_reads = lab.rng.OneIn(1, 2);
  const NodeId leader = lab.Begin();
  lab.Load(4);
  lab.Run(100'000);
  lab.Tap([&lab](NodeId from, NodeId to, const server::PeerMessage& message) {
    const auto* raft = std::get_if<raft::Message>(&message);
    if (raft != nullptr && (std::holds_alternative<raft::HeartbeatReply>(*raft) ||
                            std::holds_alternative<raft::AppendReply>(*raft))) {
      lab.network().Inject(from, to, message, lab.Random(5'000, 150'000));
    }
    return true;
  });
  for (int i = 0; i < 5 && !lab.failed(); ++i) {
    lab.Run(lab.Random(20'000, 60'000));
    lab.MakeLeader(lab.Others(leader)[lab.rng.Below(2)]);
    lab.MakeLeader(leader);
  }
}

// Followers ask the leader for read points. Questions and answers get lost, come twice, or come
// after the follower has restarted or the leader has changed.
void ReadsAtFollowers(Lab& lab) {  // 6
  lab.plan.delay_most_us = 400;
  lab.plan.lease_reads = lab.rng.OneIn(1, 2);
  lab.Begin();
  lab.Load(4);
  lab.Tap([&lab](NodeId from, NodeId to, const server::PeerMessage& message) {
    const auto* raft = std::get_if<raft::Message>(&message);
    if (raft == nullptr || (!std::holds_alternative<raft::ReadIndex>(*raft) &&
                            !std::holds_alternative<raft::ReadIndexReply>(*raft))) {
      return true;
    }
    if (lab.rng.OneIn(1, 4)) {
      lab.network().Inject(from, to, message, lab.Random(1'000, 100'000));
    }
    return !lab.rng.OneIn(1, 4);
  });
  for (int i = 0; i < 6 && !lab.failed(); ++i) {
    const NodeId leader = lab.WaitForLeader(lab.ET(20));
    lab.Ask(leader, {"SET", "probe", lab.Unique()});
    for (const NodeId id : lab.Others(leader)) {
      ReadProbe(lab, id);
    }
    lab.Run(lab.Random(0, 20'000));
    const NodeId other = lab.Others(leader)[lab.rng.Below(2)];
    if (lab.rng.OneIn(1, 2)) {
      lab.MakeLeader(other);
    } else {
      lab.Kill(other);
      lab.Start(other);
    }
  }
  lab.Run(lab.ET(2));
}

// A follower restarts and numbers its questions anew. Then an answer to its former life arrives,
// with a number that covers the open question. It does not cover the writes in between.
void AnswerToAFormerLife(Lab& lab) {  // 6
  lab.plan.delay_most_us = 300;
  const NodeId leader = lab.Begin();
  const NodeId follower = lab.Others(leader)[0];
  lab.Ask(leader, {"SET", "probe", lab.Unique()});
  lab.Run(lab.ET(1));  // a follower needs the log's time before it reads
  raft::ReadIndexReply kept;
  ReadId asked;
  bool deaf = false;
  lab.Tap([&](NodeId from, NodeId to, const server::PeerMessage& message) {
    const auto* raft = std::get_if<raft::Message>(&message);
    const auto* question = std::get_if<raft::ReadIndex>(raft);
    if (question != nullptr && from == follower && deaf) asked = question->id;
    const auto* answer = std::get_if<raft::ReadIndexReply>(raft);
    if (answer != nullptr && to == follower && answer->id > kept.id) kept = *answer;
    return !deaf || to != follower;
  });
  // A node also asks questions of its own when it starts.
  for (int i = 0; i < 8; ++i) lab.Ask(follower, {"GET", "probe"});
  lab.Expect(kept.id != ReadId(), "the follower asks, and is answered");
  const raft::ReadIndexReply late = kept;
  lab.Kill(follower);
  lab.Start(follower);
  lab.Run(lab.ET(2));
  deaf = true;
  lab.Ask(leader, {"SET", "probe", lab.Unique()});
  ReadProbe(lab, follower);
  lab.Run(5'000);
  lab.Expect(asked != ReadId() && asked <= late.id, "the old answer fits the new question");
  lab.network().Inject(leader, follower, raft::Message(late), 0);
  lab.Run(5'000);
  lab.Untap();
  lab.Run(lab.ET(2));
}

// A leader is cut off together with a follower. It must not give it a read point any more.
void ReadsInTheMinority(Lab& lab) {  // 6
  lab.plan.lease_reads = lab.rng.OneIn(1, 2);
  lab.Begin(5);
  for (int i = 0; i < 3 && !lab.failed(); ++i) {
    const NodeId old = lab.WaitForLeader(lab.ET(20));
    lab.Ask(old, {"SET", "probe", lab.Unique()});
    const std::vector<NodeId> others = lab.Others(old);
    const NodeId with = others[0];
    for (size_t n = 1; n < others.size(); ++n) {
      lab.CutBoth(old, others[n]);
      lab.CutBoth(with, others[n]);
      lab.node(others[n]).PeerUnreachable(old);
    }
    const auto other = [&] { return lab.leader() != NodeId() && lab.leader() != old; };
    for (int n = 0; n < 20 && !other(); ++n) {
      ReadProbe(lab, with);
      lab.Run(lab.Random(1'000, 10'000));
    }
    if (other()) lab.Ask(lab.leader(), {"SET", "probe", lab.Unique()}, 20'000);
    ReadProbe(lab, with);
    lab.Run(lab.ET(1));
    lab.network().Heal();
    lab.Run(lab.ET(1));
  }
}

void NobodyWrites(Lab& lab) {  // 87
  const NodeId leader = lab.Begin();
  for (int i = 0; i < 3; ++i) {
    lab.Ask(leader, {"SET", "ttl0", lab.Unique(), "PX", std::to_string(lab.Random(5, 60))});
    lab.Run(200'000);
    lab.Expect(lab.Ask(leader, {"GET", "ttl0"}) == "$-1\r\n", "it is gone although nobody writes");
  }
}

constexpr Scenario kScenarios[] = {
    {3, "reads while large writes are applied", ReadsBehindLargeWrites},
    {3, "reads while a long log is applied", ReadsBeforeALongLogIsApplied},
    {6, "a heartbeat of an older term", HeartbeatOfAnOlderTerm},
    {6, "a read behind a round whose answers are still on their way", ReadBehindAnOldRound},
    {6, "answers to a former term of whoever leads again", AnswersToAFormerTerm},
    {6, "reads at followers, questions and answers lost, doubled and late", ReadsAtFollowers},
    {6, "the answer to a question of a follower's former life", AnswerToAFormerLife},
    {6, "reads at a follower that is cut off with the leader", ReadsInTheMinority},
    {87, "expiry while nobody writes", NobodyWrites},
};

}  // namespace

std::span<const Scenario> ReadScenarios() { return kScenarios; }

}  // namespace kvorum::sim
