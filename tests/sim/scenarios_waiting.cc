// SPDX-License-Identifier: Apache-2.0
//
// Scenarios 130 to 134: clients that wait for a key, and clients that watch one, at any node.
#include <memory>
#include <string>

#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

using server::PortKind;

NodeId SomeNode(Lab& lab) { return NodeId(1 + lab.rng.Below(3)); }

// Sends all at once. Returns what came back until then, or in two seconds.
std::string Talk(Lab& lab, NodeId id, const std::string& bytes, const std::string& until) {
  const auto heard = std::make_shared<std::string>();
  const uint64_t client = lab.node(id).Connect(
      PortKind::kProxy, [heard](const std::string& some) { *heard += some; }, [] {});
  lab.node(id).SendBytes(client, bytes);
  lab.Until([&] { return heard->ends_with(until); }, 2'000'000);
  lab.node(id).Disconnect(client);
  return *heard;
}

// A worker waits for a job, sends something behind its pop, and dies. The next job is not for it.
void DeadWorkers(Lab& lab) {  // 130
  lab.Begin();
  for (int i = 0; i < 12 && !lab.failed(); ++i) {
    const std::string queue = "queue" + std::to_string(i);
    const NodeId id = SomeNode(lab);
    const char* const behind = lab.rng.OneIn(1, 3) ? "" : "PING\r\n";
    const uint64_t worker =
        lab.node(id).Connect(PortKind::kProxy, [](const std::string&) {}, [] {});
    lab.node(id).SendBytes(worker, "BLPOP " + queue + " 0\r\n" + behind);
    lab.Run(lab.Random(5'000, 50'000));
    if (lab.rng.OneIn(1, 4)) lab.Fault(FaultKind::kKill, lab.leader(), lab.Random(5'000, 100'000));
    lab.node(id).Disconnect(worker);
    lab.Run(lab.Random(20'000, 50'000));
    lab.WaitForLeader(lab.ET(20));
    lab.Ask(SomeNode(lab), {"RPUSH", queue, "job"});
    lab.Run(50'000);
    lab.Expect(lab.Ask(SomeNode(lab), {"LLEN", queue}) == ":1\r\n", "the job is still there");
  }
}

// The element was pushed before the pop was sent, and its node may not have applied it yet.
void NullMeansEmpty(Lab& lab) {  // 131
  lab.plan.delay_most_us = lab.Random(200, 5'000);
  lab.Begin();
  for (int i = 0; i < 30 && !lab.failed(); ++i) {
    const std::string queue = "queue" + std::to_string(i);
    const NodeId id = SomeNode(lab);
    if (lab.rng.OneIn(1, 5)) lab.Fault(FaultKind::kPause, id, lab.Random(5'000, 400'000));
    lab.Ask(SomeNode(lab), {"RPUSH", queue, "job"});
    const std::string reply = lab.Ask(id, {"BLPOP", queue, "0.001"});
    lab.Expect(reply.find("job") != std::string::npos, "the pop finds the job, not " + reply);
  }
}

// One client alone. Nobody else writes its key, so optimistic locking must succeed at any node.
void WatchAlone(Lab& lab) {  // 132
  lab.plan.delay_most_us = lab.Random(200, 5'000);
  lab.Begin();
  lab.Load(3);
  for (int i = 0; i < 30 && !lab.failed(); ++i) {
    const std::string key = "own" + std::to_string(i);
    const std::string done = "*1\r\n:2\r\n";
    const std::string reply = Talk(
        lab, SomeNode(lab),
        "SET " + key + " 1\r\nWATCH " + key + "\r\nMULTI\r\nINCR " + key + "\r\nEXEC\r\n", done);
    lab.Expect(reply.ends_with(done), "EXEC is executed, not " + reply);
  }
}

void ReadersOfAStream(Lab& lab) {  // 133
  lab.plan.lease_reads = lab.rng.OneIn(1, 2);
  lab.Begin();
  Talk(lab, lab.leader(), "XADD s 1-1 a 1\r\n", "1-1\r\n");
  for (int i = 0; i < 10 && !lab.failed(); ++i) {
    const NodeId id = SomeNode(lab);
    const std::string there =
        lab.Raw(id, PortKind::kProxy, "XREAD BLOCK 20 STREAMS s 0\r\n", 1'000'000);
    lab.Expect(there.find("1-1") != std::string::npos, "what is there comes, not " + there);
    const std::string none =
        lab.Raw(id, PortKind::kProxy, "XREAD BLOCK 20 STREAMS s 9-9\r\n", 1'000'000);
    lab.Expect(none == "*-1\r\n", "its time-out comes, not " + none);
  }
}

// Whoever waits at a node that is removed must look for another one.
void RemovedNode(Lab& lab) {  // 134
  const NodeId leader = lab.Begin();
  const NodeId removed = lab.Others(leader)[lab.rng.Below(2)];
  std::string heard;
  bool closed = false;
  const uint64_t worker = lab.node(removed).Connect(
      PortKind::kProxy, [&heard](const std::string& bytes) { heard += bytes; },
      [&closed] { closed = true; });
  lab.node(removed).SendBytes(worker, "BLPOP queue 0\r\n");
  lab.Run(lab.Random(5'000, 50'000));
  Talk(lab, leader, "RAFT REMOVE " + std::to_string(removed.value()) + "\r\n", "+OK\r\n");
  lab.Until([&closed] { return closed; }, lab.ET(20));
  lab.Expect(closed && heard.starts_with("-CLUSTERDOWN This node was removed"),
             "it is sent away, and hears why: " + heard);
}

constexpr Scenario kScenarios[] = {
    {130, "workers that die while they wait take no job", DeadWorkers},
    {131, "a pop says null only if nothing was pushed before", NullMeansEmpty},
    {132, "one client alone watches a key at any node", WatchAlone},
    {133, "readers of a stream wait at any node", ReadersOfAStream},
    {134, "a removed node sends clients away that wait", RemovedNode},
};

}  // namespace

std::span<const Scenario> WaitingScenarios() { return kScenarios; }

}  // namespace kvorum::sim
