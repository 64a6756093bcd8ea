// SPDX-License-Identifier: Apache-2.0
//
// Scenarios 121 to 124: commands that take longer than an election, and longer than the time after
// which a write is in doubt. No node fails, so every client gets its reply, and the group waits for
// each command only once.
#include <memory>
#include <string>

#include "replica/limits.h"
#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

// A message, a sync and a beat.
constexpr Micros kSlackUs = 100'000;

NodeId AnyNode(Lab& lab) { return NodeId(1 + lab.rng.Below(3)); }

Micros Ago(Lab& lab, Micros since) { return lab.world().events().now() - since; }

// Below that feature level, followers hear of a commit only when the leader has executed it.
void BeginAtNewestLevel(Lab& lab) {
  const NodeId leader = lab.Begin();
  const auto raised = [&] { return lab.node(leader).node().WhenBusy().term != Term(); };
  lab.Expect(lab.Until(raised, 1'000'000), "the feature level is raised");
}

// Each of several clients sends a write that takes so long, through any node. Returns when all have
// their replies.
void WriteAtOnce(Lab& lab, int clients, Micros works) {
  auto ok = std::make_shared<int>(0);
  for (int i = 0; i < clients; ++i) {
    SimClient& client = lab.Client();
    client.Use(AnyNode(lab), server::PortKind::kProxy);
    client.Ask(LongWrite(works, lab.Unique()),
               [ok](const check::Op& op) { *ok += op.reply == "+OK\r\n" ? 1 : 0; });
  }
  lab.Until([&] { return *ok == clients; }, clients * works + kSlackUs);
  lab.Expect(*ok == clients, "OK for each of the long writes, not for " + std::to_string(*ok));
}

void AQueueOfLongWrites(Lab& lab) {  // 121
  BeginAtNewestLevel(lab);
  for (int i = 0; i < 4; ++i) {
    // Few long ones, or many that are too short for a beat.
    const int clients = static_cast<int>(lab.rng.OneIn(1, 2) ? lab.Random(1, 5) : 180);
    WriteAtOnce(lab, clients, 2'750'000 / clients);
    lab.Run(lab.Random(0, 300'000));
  }
}

// After a lost link, a forwarded write has only one timeout left. That must not count for a write
// which the follower has in its committed log, behind others that are too short for a beat.
void ALinkIsLostBehindAQueue(Lab& lab) {  // 121
  constexpr int kClients = 80;
  constexpr Micros kWorks = 15'000;
  constexpr uint32_t kTimeoutMs = 500;
  BeginAtNewestLevel(lab);
  const NodeId leader = lab.leader();
  const NodeId follower = lab.Others(leader)[lab.rng.Below(2)];
  lab.node(follower).config().indoubt_timeout_ms = kTimeoutMs;
  // The leader learns how long such a write takes, and gives each an entry of its own.
  lab.Ask(leader, LongWrite(kWorks, lab.Unique()));
  auto ok = std::make_shared<int>(0);
  for (int i = 0; i < kClients; ++i) {
    SimClient& client = lab.Client();
    client.Use(follower, server::PortKind::kProxy);
    client.Ask(LongWrite(kWorks, lab.Unique()),
               [ok](const check::Op& op) { *ok += op.reply == "+OK\r\n" ? 1 : 0; });
  }
  lab.Run(200'000);
  lab.network().Reset(leader, follower, 0);
  lab.Run(Micros{kTimeoutMs} * 1000 + kSlackUs);
  lab.Expect(*ok < kClients, "writes wait for longer than the timeout");
  lab.Until([&] { return *ok == kClients; }, kClients * kWorks);
  lab.Expect(*ok == kClients, "OK for each of the writes, not for " + std::to_string(*ok));
}

// Writes that are known to take long wait outside of the log. These look quick, and the disks hold
// them back until all are in it. So they wait as committed entries, for longer than the timeouts.
void ACommittedQueue(Lab& lab) {  // 121
  constexpr int kClients = 155;
  constexpr Micros kWorks = 15'000;
  constexpr Micros kApartUs = 500;
  BeginAtNewestLevel(lab);
  for (const NodeId id : lab.world().Ids()) {
    lab.Kill(id);
    lab.node(id).config().indoubt_timeout_ms = 1'000;  // a member reads it at its start
    lab.Start(id);
  }
  const NodeId leader = lab.WaitForLeader(lab.ET(10));
  const NodeId follower = lab.Others(leader)[lab.rng.Below(2)];
  lab.Ask(leader, LongWrite(0, lab.Unique()));
  for (const NodeId id : lab.world().Ids()) lab.node(id).StickDisk(kSlackUs);
  auto ok = std::make_shared<int>(0);
  for (int i = 0; i < kClients; ++i) {
    SimClient& client = lab.Client();
    client.Use(i % 4 == 0 ? follower : leader, server::PortKind::kProxy);
    client.Ask(LongWrite(kWorks, lab.Unique()),
               [ok](const check::Op& op) { *ok += op.reply == "+OK\r\n" ? 1 : 0; });
    lab.Run(kApartUs);
  }
  lab.Run(3 * kSlackUs);
  lab.network().Reset(leader, follower, 0);
  lab.Until([&] { return *ok == kClients; }, kClients * kWorks + kSlackUs);
  lab.Expect(*ok == kClients, "OK for each of the writes, not for " + std::to_string(*ok));
}

// Nobody writes to the log meanwhile. The leader, or the client's own node, is at a long read. It
// lasts longer than the twelve timeouts for which a follower waits while its link holds.
void WritesDuringALongRead(Lab& lab) {  // 122
  constexpr uint32_t kTimeoutMs = 150;
  const NodeId leader = lab.Begin();
  for (const NodeId id : lab.Others(leader)) lab.node(id).config().indoubt_timeout_ms = kTimeoutMs;
  lab.Run(kSlackUs);
  for (int i = 0; i < 4; ++i) {
    const NodeId follower = lab.Others(leader)[lab.rng.Below(2)];
    lab.node(i % 2 == 0 ? leader : follower).Work(2'500'000);
    lab.Run(lab.Random(0, 100'000));
    const Micros began = lab.world().events().now();
    const std::string reply = lab.Ask(follower, {"SET", "key", lab.Unique()});
    lab.Expect(reply == "+OK\r\n", "OK, not " + reply);
    lab.Expect(Ago(lab, began) > Micros{kTimeoutMs} * 15'000, "the write waits for the read");
    lab.Run(lab.Random(0, 300'000));
  }
}

void AllReplicasWorkAtTheSameTime(Lab& lab) {  // 123
  BeginAtNewestLevel(lab);
  for (int i = 0; i < 4; ++i) {
    const Micros works = lab.Random(300'000, 2'000'000);
    const Micros began = lab.world().events().now();
    lab.Ask(AnyNode(lab), LongWrite(works, lab.Unique()));
    lab.Ask(AnyNode(lab), {"SET", "key", lab.Unique()});
    lab.Expect(Ago(lab, began) < works + kSlackUs,
               "a write behind one of " + std::to_string(works) + " us does not wait for " +
                   std::to_string(Ago(lab, began)));
  }
}

// Their log is small, so only the time that they take can cause a snapshot.
void ARestartRepeatsLittle(Lab& lab) {  // 124
  lab.Begin();
  constexpr Micros kWorks = 400'000;
  const auto took = static_cast<int>(lab.Random(8, 25));
  for (int i = 0; i < took; ++i) lab.Ask(AnyNode(lab), LongWrite(kWorks, lab.Unique()));
  for (int i = 0; i < 2; ++i) {
    for (const NodeId id : lab.world().Ids()) lab.Kill(id);
    for (const NodeId id : lab.world().Ids()) lab.Start(id);
    // What is worth a snapshot, and the commands that run while it is written.
    lab.WaitForLeader(replica::kWorkWorthUs + 2 * kWorks + lab.ET(10));
  }
}

constexpr Scenario kScenarios[] = {
    {121, "a queue of writes that each take long", AQueueOfLongWrites},
    {121, "a link is lost while forwarded writes wait in that queue", ALinkIsLostBehindAQueue},
    {121, "such writes are committed before their cost is known", ACommittedQueue},
    {122, "writes while the leader or the client's node is at a long read", WritesDuringALongRead},
    {123, "all replicas execute a long write at the same time", AllReplicasWorkAtTheSameTime},
    {124, "a restart repeats little of many long writes", ARestartRepeatsLittle},
};

}  // namespace

std::span<const Scenario> WorkScenarios() { return kScenarios; }

}  // namespace kvorum::sim
