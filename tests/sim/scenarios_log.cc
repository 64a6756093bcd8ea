// SPDX-License-Identifier: Apache-2.0
//
// A log that is mostly on the disk, with limits that follow the data.
#include <algorithm>

#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

const replica::Member& MemberAt(Lab& lab, NodeId id) { return lab.node(id).node().member(); }

NodeId BeginWithLongLog(Lab& lab) {
  lab.plan.log_follows_data = true;
  lab.plan.log_memory_bytes = 1'000;
  const NodeId leader = lab.Begin();
  lab.Ask(leader, {"SET", "k", "v"});
  return leader;
}

// Writes about that share of the data's size to the log.
void WritePercent(Lab& lab, NodeId leader, uint64_t percent) {
  const uint64_t bytes = lab.node(leader).node().machine().MemoryBytes() * percent / 100;
  for (uint64_t written = 0; written < bytes && !lab.failed(); written += 2'048)
    lab.Ask(leader, {"SET", "k", lab.Unique() + std::string(1'800, 'v')});
}

void TakeSnapshotAt(Lab& lab, NodeId id) {
  lab.node(id).Input([&lab, id] { lab.node(id).node().member().RequestSnapshot(); });
  lab.Run(200'000);
}

void AwaitCatchUp(Lab& lab, NodeId id, NodeId leader) {
  const Index goal = MemberAt(lab, leader).applied();
  lab.Expect(lab.Until([&] { return MemberAt(lab, id).applied() >= goal; }, 10'000'000),
             "the follower catches up");
}

void OutageAcrossAFailover(Lab& lab) {
  const NodeId leader = BeginWithLongLog(lab);
  const NodeId away = lab.Others(leader)[0];
  const NodeId next = lab.Others(leader)[1];
  WritePercent(lab, leader, lab.rng.Below(150));
  lab.Kill(away);
  WritePercent(lab, leader, 40);
  lab.Expect(MemberAt(lab, leader).core().log().bytes() < 4'000, "the follower holds no memory");
  TakeSnapshotAt(lab, next);
  lab.Power(next);
  lab.Kill(leader);
  lab.Start(next);
  lab.Start(away);
  lab.Expect(lab.WaitForLeader(kLeaderPatienceUs) == next, "the restarted member leads");
  AwaitCatchUp(lab, away, next);
  lab.Expect(MemberAt(lab, away).inbox().bytes_received().Get() == 0, "no snapshot");
}

void StaleReadDuringAReplay(Lab& lab) {
  const NodeId leader = BeginWithLongLog(lab);
  const NodeId follower = lab.Others(leader)[0];
  WritePercent(lab, leader, 20);
  lab.Kill(follower);
  lab.node(follower).StickDisk(500'000);
  lab.Start(follower);
  const auto replies = std::make_shared<std::string>();
  const uint64_t connection = lab.node(follower).Connect(
      server::PortKind::kCluster, [replies](const std::string& some) { *replies += some; }, [] {});
  lab.node(follower).SendBytes(connection, "READONLY\r\nEXISTS k\r\n");
  lab.Run(400'000);
  lab.Expect(*replies == "+OK\r\n:1\r\n", "no read of a half-loaded state, but " + *replies);
}

void SnapshotsInTurn(Lab& lab) {
  const NodeId leader = BeginWithLongLog(lab);
  WritePercent(lab, leader, 90);
  for (const NodeId id : lab.world().Ids()) lab.node(id).SlowDisk(60'000, 20'000'000);
  lab.Load(1);
  const auto count = [&](const auto& holds) {
    return std::ranges::count_if(lab.world().Ids(),
                                 [&](NodeId id) { return holds(MemberAt(lab, id).taker()); });
  };
  const bool all_have_one = lab.Until(
      [&] {
        lab.Expect(count([](const auto& taker) { return taker.running(); }) <= 1, "one at a time");
        return count([](const auto& taker) { return taker.stats().taken.Get() > 0; }) == 3;
      },
      20'000'000);
  lab.Expect(all_have_one, "each member takes a snapshot");
}

void OldSegmentRots(Lab& lab) {
  const NodeId leader = BeginWithLongLog(lab);
  const NodeId away = lab.Others(leader)[0];
  const NodeId other = lab.Others(leader)[1];
  lab.Run(100'000);
  lab.Kill(away);
  WritePercent(lab, leader, 40);
  TakeSnapshotAt(lab, other);
  for (const NodeId id : {leader, other}) {
    const std::string path = "wal/" + disk::SegmentName(1);
    lab.node(id).files().Corrupt(path, lab.node(id).files().Contents(path).find("vvvv", 12'000));
  }
  lab.world().watcher().Damaged(leader);
  lab.Start(away);
  AwaitCatchUp(lab, away, leader);
  for (const NodeId id : {leader, other}) {
    lab.Kill(id);
    lab.Start(id);
    lab.Expect(lab.node(id).alive(), "damage below the snapshot prevents no start");
  }
}

void TransferOutlastsSnapshots(Lab& lab) {
  const NodeId leader = BeginWithLongLog(lab);
  const NodeId away = lab.Others(leader)[0];
  lab.Kill(away);
  WritePercent(lab, leader, 450);
  TakeSnapshotAt(lab, leader);
  const Index existing = MemberAt(lab, leader).core().snapshot().index;
  WritePercent(lab, leader, 10);
  lab.Tap([&](NodeId, NodeId, server::PeerMessage& message) {
    const auto* raft = std::get_if<raft::Message>(&message);
    const auto* piece = raft == nullptr ? nullptr : std::get_if<raft::InstallSnapshot>(raft);
    if (piece == nullptr) return true;
    lab.Expect(piece->meta.index == existing, "one transfer, of the existing snapshot");
    return MemberAt(lab, leader).core().snapshot().index > existing + 50;
  });
  lab.Start(away);
  lab.Run(200'000);
  for (int i = 0; i < 2; ++i) {
    WritePercent(lab, leader, 45);
    TakeSnapshotAt(lab, leader);
  }
  AwaitCatchUp(lab, away, leader);
  lab.Untap();
}

// With room for 2.2 times the data and a tenth of it for the log, or with some more.
void LongLogYieldsToTheDisk(Lab& lab) {
  constexpr uint64_t kValues = 150;
  constexpr uint64_t kValueBytes = 10'000;
  const NodeId leader = BeginWithLongLog(lab);
  const bool is_tight = lab.rng.OneIn(1, 2);
  const uint64_t data = kValues * kValueBytes + lab.node(leader).node().machine().MemoryBytes();
  for (const NodeId id : lab.world().Ids())
    lab.node(id).files().SetCapacity(data * (is_tight ? 23 : 36) / 10 + (64 << 10));
  std::string value(kValueBytes, '\0');
  for (uint64_t i = 0; i < 3 * kValues && !lab.failed(); ++i) {
    for (char& c : value) c = static_cast<char>('0' + lab.rng.Below(64));
    const std::string reply = lab.Ask(leader, {"SET", "k" + std::to_string(i % kValues), value});
    lab.Expect(reply == "+OK\r\n", "no refused write, but " + reply);
    lab.Run(20'000);
  }
  const uint64_t limit = MemberAt(lab, leader).log_limits().snapshot_bytes;
  lab.Expect(limit < data * 2 / 3 && (is_tight || limit > data / 4),
             "a log as long as the disk allows");
}

constexpr Scenario kLogScenarios[] = {
    {230, "an outage needs no snapshot, also across a failover", OutageAcrossAFailover},
    {231, "members take their snapshots in turn", SnapshotsInTurn},
    {232, "an old segment is corrupt", OldSegmentRots},
    {233, "a snapshot transfer outlasts newer snapshots", TransferOutlastsSnapshots},
    {235, "the log yields to a small disk", LongLogYieldsToTheDisk},
    {236, "a node that replays its log forwards stale reads", StaleReadDuringAReplay},
};

}  // namespace

std::span<const Scenario> LogScenarios() { return kLogScenarios; }

}  // namespace kvorum::sim
