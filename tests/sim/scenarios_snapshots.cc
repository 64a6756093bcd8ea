// SPDX-License-Identifier: Apache-2.0
//
// Scenarios 53 to 63: snapshots.
#include <algorithm>
#include <string>
#include <vector>

#include "tests/sim/scenario.h"
#include "tests/sim/talker.h"

namespace kvorum::sim {
namespace {

using server::PortKind;

template <class M>
M* As(server::PeerMessage& message) {
  auto* raft = std::get_if<raft::Message>(&message);
  return raft == nullptr ? nullptr : std::get_if<M>(raft);
}

void RequestSnapshot(Lab& lab, NodeId id) {
  if (!lab.node(id).alive()) return;
  lab.node(id).Input([&lab, id] { lab.node(id).node().member().RequestSnapshot(); });
}

// Small logs, so that a node that was away needs a snapshot. Large values, so that it has many
// pieces.
NodeId BeginLarge(Lab& lab) {
  lab.plan.snapshot_log_bytes = 64 << 10;
  lab.plan.keep_log_bytes = 1 << 10;
  lab.plan.segment_bytes = 512 << 10;
  const NodeId leader = lab.Begin();
  for (int i = 0; i < 12; ++i) {
    lab.Ask(leader, {"SET", "large" + std::to_string(i), std::string(120'000, 'x')});
  }
  return leader;
}

void Away(Lab& lab, NodeId id) {
  lab.Isolate(id);
  const NodeId leader = lab.WaitForLeader(lab.ET(10));
  for (int i = 0; i < 6; ++i) {
    lab.Ask(leader, {"SET", "large" + std::to_string(i), std::string(110'000, 'y') + lab.Unique()});
  }
  lab.network().Heal();
}

bool CaughtUp(Lab& lab, NodeId id) {
  const Index committed = lab.world().watcher().committed();
  return lab.node(id).alive() && lab.node(id).node().member().applied() >= committed;
}

// Makes the leader drop the entries that a node which is cut off needs next. A leader keeps them
// until that node has been silent for an election timeout.
void CompactLog(Lab& lab, NodeId leader) {
  lab.Run(lab.ET(2));
  for (int i = 0; i < 5; ++i)
    lab.Ask(leader, {"SET", "probe", std::string(2'000, 'x') + lab.Unique()});
  RequestSnapshot(lab, leader);
  lab.Run(60'000);
}

void CrashAtEveryStep(Lab& lab) {  // 53
  lab.plan.snapshot_log_bytes = 2 << 10;
  lab.plan.segment_bytes = 8 << 10;
  lab.plan.think_most_us = 5'000;
  const NodeId leader = lab.Begin();
  lab.Load(3);
  const NodeId victim = lab.rng.OneIn(1, 2) ? leader : lab.Others(leader)[0];
  constexpr disk::CrashMode kModes[] = {disk::CrashMode::kProcess, disk::CrashMode::kDropUnsynced,
                                        disk::CrashMode::kRandomSectors};
  lab.SweepDisk(victim, 40, kModes[lab.rng.Below(3)], [&lab, victim] {
    RequestSnapshot(lab, victim);
    lab.Run(lab.Random(5'000, 40'000));
  });
}

void CrashWhileInstalling(Lab& lab) {  // 54
  const NodeId leader = BeginLarge(lab);
  const NodeId victim = lab.Others(leader)[0];
  for (uint64_t n = 1; n <= 14 && !lab.failed(); ++n) {
    Away(lab, victim);
    lab.node(victim).files().StopAtChange(n * 2 + lab.rng.Below(3));
    lab.Run(lab.Random(10'000, 80'000));
    lab.Power(victim);
    lab.Run(2'000);
    lab.Start(victim);
    lab.Run(lab.Random(1'000, 30'000));
  }
  lab.Until([&] { return CaughtUp(lab, victim); }, 5'000'000);
  lab.Expect(CaughtUp(lab, victim), "it catches up in the end");
}

void VotesSurviveCompaction(Lab& lab) {  // 55
  lab.plan.snapshot_log_bytes = 2 << 10;
  lab.plan.segment_bytes = 8 << 10;
  lab.plan.think_most_us = 4'000;
  lab.Begin();
  lab.Load(4);
  for (int i = 0; i < 15; ++i) {
    lab.Run(lab.Random(10'000, 150'000));
    const Micros length = lab.Random(500, 20'000);
    lab.Fault(FaultKind::kPower, NodeId(1 + lab.rng.Below(3)), length);
    const NodeId leader = lab.leader();
    if (leader != NodeId() && lab.rng.OneIn(1, 2)) {
      lab.Fault(FaultKind::kTransfer, leader, 0, lab.Others(leader)[0]);
    }
  }
}

void LossyTransfer(Lab& lab) {  // 56
  const NodeId leader = BeginLarge(lab);
  lab.Load(2);
  const NodeId behind = lab.Others(leader)[0];
  for (int i = 0; i < 4; ++i) {
    Away(lab, behind);
    lab.world().plan().loss_percent = 20;
    lab.world().plan().duplicate_percent = 40;
    lab.Run(lab.Random(1'000, 60'000));
    const NodeId now = lab.leader();
    if (now != NodeId()) {
      lab.Fault(FaultKind::kTransfer, now, 0, lab.Others(behind)[lab.rng.Below(2)]);
    }
    RequestSnapshot(lab, NodeId(1 + lab.rng.Below(3)));
    lab.Run(lab.Random(50'000, 300'000));
    lab.world().plan().loss_percent = 0;
  }
  lab.Until([&] { return CaughtUp(lab, behind); }, 8'000'000);
  lab.Expect(CaughtUp(lab, behind), "it arrives in spite of all");
}

void StalePieces(Lab& lab) {  // 57
  const NodeId leader = BeginLarge(lab);
  lab.Load(3);
  const NodeId behind = lab.Others(leader)[0];
  lab.Tap([&lab](NodeId from, NodeId to, server::PeerMessage& message) {
    if (As<raft::InstallSnapshot>(message) != nullptr) {
      lab.network().Inject(from, to, message, lab.Random(100'000, 3'000'000));
    }
    return true;
  });
  for (int i = 0; i < 3; ++i) {
    Away(lab, behind);
    lab.Run(lab.Random(200'000, 800'000));
    const NodeId now = lab.leader();
    if (now != NodeId()) lab.Fault(FaultKind::kTransfer, now, 0, lab.Others(now)[1]);
  }
}

void PieceOfADeposedLeader(Lab& lab) {  // 57
  const NodeId deposed = lab.Begin();
  raft::InstallSnapshot piece;
  piece.term = lab.term();
  const NodeId leader = lab.Others(deposed)[0];
  lab.MakeLeader(leader);
  lab.Run(100'000);
  for (const NodeId id : lab.Others(deposed))
    lab.network().Inject(deposed, id, raft::Message(piece), 0);
  lab.Run(20'000);
  lab.Expect(lab.leader() == leader, "the new leader stays");
}

void TrafficWhileLoading(Lab& lab) {  // 58
  const NodeId leader = BeginLarge(lab);
  lab.plan.think_most_us = 2'000;
  lab.Load(5);
  const NodeId behind = lab.Others(leader)[1];
  for (int i = 0; i < 3; ++i) {
    Away(lab, behind);
    lab.node(behind).SlowDisk(20'000, 2'000'000);
    lab.Run(lab.Random(100'000, 500'000));
    // A request during the load may get any answer but a wrong one.
    lab.Ask(behind, {"GET", "large1"}, 300'000);
    lab.Fault(FaultKind::kReset, behind, 0, leader);
    lab.Run(1'000'000);
  }
}

void DamagedPieces(Lab& lab) {  // 59
  const NodeId leader = BeginLarge(lab);
  const NodeId behind = lab.Others(leader)[0];
  int damaged = 0;
  lab.Tap([&lab, &damaged](NodeId, NodeId, server::PeerMessage& message) {
    auto* piece = As<raft::InstallSnapshot>(message);
    if (piece == nullptr || piece->bytes.empty() || damaged >= 3 || !lab.rng.OneIn(1, 4)) {
      return true;
    }
    ++damaged;
    piece->bytes[lab.rng.Below(piece->bytes.size())] ^= 0x10;
    return true;
  });
  Away(lab, behind);
  lab.Until([&] { return CaughtUp(lab, behind); }, 20'000'000);
  lab.Expect(CaughtUp(lab, behind), "rejected, sent again and installed");
}

void LogTruncatedMeanwhile(Lab& lab) {  // 60
  lab.plan.snapshot_log_bytes = 4 << 10;
  lab.plan.think_most_us = 3'000;
  lab.Begin();
  lab.Load(5);
  for (int i = 0; i < 10 && !lab.failed(); ++i) {
    const NodeId leader = lab.WaitForLeader(lab.ET(20));
    lab.node(leader).SlowDisk(30'000, 1'000'000);
    RequestSnapshot(lab, leader);
    lab.Isolate(leader);
    lab.Run(lab.Random(50'000, 500'000));
    lab.network().Heal();
    lab.Run(lab.Random(50'000, 200'000));
  }
}

void NoSpaceForASnapshot(Lab& lab) {  // 61
  lab.plan.think_most_us = 5'000;
  const NodeId leader = BeginLarge(lab);
  lab.Load(3);
  const NodeId victim = lab.Others(leader)[0];
  for (int i = 0; i < 5 && !lab.failed(); ++i) {
    lab.node(victim).LimitDisk(static_cast<uint64_t>(lab.Random(80 << 10, 600 << 10)));
    RequestSnapshot(lab, victim);
    lab.Run(lab.Random(50'000, 400'000));
    lab.node(victim).LimitDisk(0);
    lab.Start(victim);
    lab.Run(lab.Random(50'000, 200'000));
  }
}

void ReplayEqualsLoad(Lab& lab) {  // 62
  lab.plan.snapshot_log_bytes = 3 << 10;
  lab.plan.think_most_us = 4'000;
  lab.Begin();
  lab.Load(5, Mix::kWild);
  for (int i = 0; i < 12; ++i) {
    lab.Run(lab.Random(20'000, 200'000));
    const NodeId id(1 + lab.rng.Below(3));
    RequestSnapshot(lab, id);
    lab.Run(lab.Random(1'000, 50'000));
    lab.Fault(FaultKind::kKill, id, lab.Random(500, 100'000));
  }
}

// A snapshot of large values takes many steps, and all values change meanwhile. The snapshot and
// the log behind it must give the same state as on all other nodes.
void ChangesBehindTheCut(Lab& lab) {  // 62
  constexpr int kKeys = 40;
  lab.plan.snapshot_log_bytes = 64 << 20;
  lab.plan.keep_log_bytes = 1 << 10;
  lab.plan.segment_bytes = 512 << 10;
  const NodeId leader = lab.Begin();
  for (int key = 0; key < kKeys; ++key) {
    lab.Ask(leader, {"SET", "large" + std::to_string(key), std::string(60'000, 'x')});
  }
  for (int i = 0; i < 2 && !lab.failed(); ++i) {
    const NodeId victim(1 + lab.rng.Below(3));
    lab.node(victim).SlowDisk(10'000, 150'000);
    RequestSnapshot(lab, victim);
    lab.Run(lab.Random(500, 5'000));
    std::vector<std::vector<std::string>> changes;
    for (int key = 0; key < kKeys; ++key) {
      changes.push_back({"APPEND", "large" + std::to_string(key), lab.Unique()});
    }
    SimClient& client = lab.Client();
    client.Use(leader, PortKind::kProxy);
    client.AskAll(changes);
    lab.Until(
        [&] {
          return client.idle() && lab.node(victim).alive() &&
                 !lab.node(victim).node().member().taker().running();
        },
        2'000'000);
    lab.Kill(victim);
    lab.Run(1'000);
    lab.Start(victim);
    lab.Run(lab.ET(3));
  }
}

// A snapshot replaces the log while entries are being written. Their acknowledgement must not count
// for later entries.
void InstalledOverWhatIsBeingSaved(Lab& lab) {  // 60
  lab.plan.snapshot_log_bytes = 1 << 20;
  lab.plan.keep_log_bytes = 512;
  lab.plan.delay_most_us = 300;
  lab.plan.sync_most_us = 300;
  const NodeId old = lab.Begin();
  lab.Ask(old, {"SET", "probe", lab.Unique()});
  // Only saves that begin now take long. A look at the disk, which is due at each full quarter of a
  // second, must not: the snapshot would wait behind it.
  lab.Run(300'000 - lab.world().events().now() % 250'000);
  lab.Isolate(old);
  lab.node(old).SlowDisk(2'000'000, 3'000);
  for (int i = 0; i < 60; ++i) {
    SimClient& client = lab.Client();
    client.Use(old, PortKind::kCluster);
    client.Ask({"SET", "lost" + std::to_string(i), lab.Unique()});
    lab.Run(400);
  }
  for (const NodeId id : lab.Others(old)) lab.node(id).PeerUnreachable(old);
  const auto other = [&] { return lab.leader() != NodeId() && lab.leader() != old; };
  if (!lab.Until(other, lab.ET(6))) return lab.Expect(false, "another leader");
  CompactLog(lab, lab.leader());
  const raft::Log& log = lab.node(old).node().member().core().log();
  const Index durable = log.durable_index();
  const Index saving = log.last_index();
  lab.network().Heal();
  lab.Until([&] { return log.durable_index() != durable; }, lab.ET(4));
  lab.Expect(log.base_index() > durable && log.last_index() < saving,
             "a snapshot replaces the log, and ends before the entries that are being saved");
  lab.Run(3'000'000);
}

// The followers get a write, but its leader hears no more of it until a snapshot covers it. The
// deposed leader must not send that write to the new one.
void ProposedAcrossASnapshot(Lab& lab) {  // 63
  lab.plan.keep_log_bytes = 512;
  lab.plan.delay_most_us = 300;
  lab.plan.sync_most_us = 300;
  const NodeId old = lab.Begin();
  lab.Run(100'000);
  for (const NodeId id : lab.Others(old)) lab.network().Cut(id, old);
  SimClient& client = lab.Client();
  client.Use(old, PortKind::kProxy);
  client.Ask({"APPEND", "key", lab.Unique()});
  lab.Run(3'000);
  lab.Isolate(old);
  const replica::Member& member = lab.node(old).node().member();
  const auto other = [&] { return lab.leader() != NodeId() && lab.leader() != old; };
  if (!lab.Until(other, lab.ET(20))) return lab.Expect(false, "another leader");
  CompactLog(lab, lab.leader());
  lab.Expect(!client.idle(), "the write still waits for its outcome");
  lab.network().Heal();
  lab.Run(1'000'000);
  lab.Expect(member.inbox().bytes_received().Get() > 0, "a snapshot is sent");
}

void CarriedAcrossASnapshot(Lab& lab) {  // 63
  lab.plan.snapshot_log_bytes = 2 << 10;
  lab.plan.keep_log_bytes = 512;
  lab.plan.think_most_us = 3'000;
  lab.Begin();
  lab.Load(5);
  for (int i = 0; i < 8 && !lab.failed(); ++i) {
    const NodeId leader = lab.WaitForLeader(lab.ET(20));
    const NodeId from = lab.Others(leader)[0];
    SimClient& client = lab.Client();
    client.Use(from, PortKind::kProxy);
    client.AskAll({{"INCR", "counter"}, {"APPEND", "key0", lab.Unique()}});
    lab.Run(lab.Random(100, 1'500));
    lab.Isolate(from);
    lab.Run(lab.Random(100'000, 600'000));
    lab.network().Heal();
    lab.Run(lab.Random(100'000, 300'000));
  }
}

// A follower gets neither the entry of its forwarded write nor the reply, but a snapshot that has
// the write. A failover comes before or after that.
void ForwardedWriteInASnapshot(Lab& lab) {  // 63
  lab.plan.keep_log_bytes = 512;
  lab.plan.delay_most_us = 300;
  lab.plan.sync_most_us = 300;
  const NodeId old = lab.Begin();
  lab.Run(100'000);
  const NodeId follower = lab.Others(old)[0];
  const NodeId other = lab.Others(old)[1];
  bool gets_entries = false;
  lab.network().SetTap([&](NodeId from, NodeId to, server::PeerMessage& message) {
    if (from != old) return true;
    if (std::holds_alternative<raft::Message>(message)) return gets_entries || to != follower;
    return !std::holds_alternative<server::ForwardReply>(message);
  });
  Talker writer(lab, follower);
  writer.Say({"INCR", "once"}, [](const std::string& /*reply*/) {});
  lab.Run(lab.ET(2));
  for (int i = 0; i < 5; ++i)
    lab.Ask(old, {"SET", "probe", std::string(2'000, 'x') + lab.Unique()});
  for (const NodeId id : {old, other}) RequestSnapshot(lab, id);
  lab.Run(60'000);
  gets_entries = lab.rng.Below(2) == 0;
  lab.Run(100'000);
  lab.Kill(old);
  lab.Run(1'000'000);
  lab.network().SetTap(nullptr);
  const replica::Member& member = lab.node(follower).node().member();
  lab.Expect(member.inbox().bytes_received().Get() > 0, "a snapshot is sent");
  lab.Expect(Talker(lab, other).Ask({"GET", "once"}) == "$1\r\n1\r\n", "the write runs once");
}

constexpr Scenario kScenarios[] = {
    {53, "crash at every step of taking a snapshot", CrashAtEveryStep},
    {54, "crash at every step of installing one", CrashWhileInstalling},
    {55, "term and vote survive compaction", VotesSurviveCompaction},
    {56, "pieces lost, doubled, leaders changed, two at once", LossyTransfer},
    {57, "a piece of a deposed leader wins no follower", PieceOfADeposedLeader},
    {57, "pieces of an old snapshot", StalePieces},
    {58, "messages while a snapshot is loaded", TrafficWhileLoading},
    {59, "damaged pieces", DamagedPieces},
    {60, "the log is truncated while a snapshot is written", LogTruncatedMeanwhile},
    {60, "a snapshot installed over what is being saved", InstalledOverWhatIsBeingSaved},
    {61, "no space for a snapshot", NoSpaceForASnapshot},
    {62, "replay and load give equal states", ReplayEqualsLoad},
    {62, "changes behind the cut of a long snapshot", ChangesBehindTheCut},
    {63, "a forwarded write that an installed snapshot covers", ForwardedWriteInASnapshot},
    {63, "a proposal that an installed snapshot covers", ProposedAcrossASnapshot},
    {63, "carried commands across an installed snapshot", CarriedAcrossASnapshot},
};

}  // namespace

std::span<const Scenario> SnapshotScenarios() { return kScenarios; }

}  // namespace kvorum::sim
