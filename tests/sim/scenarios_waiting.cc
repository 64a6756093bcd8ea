// SPDX-License-Identifier: Apache-2.0
//
// Scenarios 130 to 134, 290 and 291: clients that wait for a key, and clients that watch one, at
// any node.
#include <algorithm>
#include <deque>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/operator.h"
#include "tests/sim/scenario.h"
#include "tests/sim/talker.h"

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

// Every other seed has two shards, and the keys with the tag {b} are those of nodes 1 to 3. Returns
// the number of nodes.
uint64_t BeginWithOneOrTwoShards(Lab& lab) {
  lab.plan.delay_most_us = lab.Random(200, 3'000);
  lab.Begin();
  const bool splits = lab.rng.OneIn(1, 2);
  for (int i = 0; splits && i < 3; ++i) {
    const NodeId id = lab.world().AddNode();
    lab.Start(id);
    MustTell(lab, AddLine(id) + " LEARNER");
  }
  lab.Run(300'000);
  if (splits) MustTell(lab, "RAFT DIVIDE 4 5 6 SLOTS 8192 16383 FORCE");
  lab.Run(3'000'000);
  return splits ? 6 : 3;
}

// Sends a pipeline. The result fills up while the world runs.
std::shared_ptr<std::string> Send(Lab& lab, NodeId id, const std::string& bytes) {
  auto heard = std::make_shared<std::string>();
  const uint64_t client = lab.node(id).Connect(
      PortKind::kProxy, [heard](const std::string& some) { *heard += some; }, [] {});
  lab.node(id).SendBytes(client, bytes);
  return heard;
}

// Producers at several nodes push at the same time, and try to take their element back.
void WaitersTakeTurns(Lab& lab) {  // 290
  const uint64_t nodes = BeginWithOneOrTwoShards(lab);
  const auto any_node = [&] { return NodeId(1 + lab.rng.Below(nodes)); };
  const std::string pops[] = {"BLPOP {b}q 0\r\n", "BRPOP {b}none {b}q 0\r\n",
                              "BLMOVE {b}q {b}done LEFT LEFT 0\r\n"};
  const std::string pushes[] = {"RPUSH {b}q job\r\n", "MULTI\r\nLPUSH {b}q job\r\nEXEC\r\n",
                                "RPUSH {b}new job\r\nLMOVE {b}new {b}q LEFT LEFT\r\n"};
  const std::string takers[] = {"", "LPOP {b}q\r\n", "DEL {b}q\r\n", "BLPOP {b}q 0.001\r\n"};
  std::deque<std::shared_ptr<std::string>> waiters;
  for (int round = 0; round < 20 && !lab.failed(); ++round) {
    const uint64_t jobs = 1 + lab.rng.Below(4);
    while (waiters.size() < jobs + lab.rng.Below(4)) {
      waiters.push_back(Send(lab, any_node(), pops[lab.rng.Below(std::size(pops))]));
      lab.Run(50'000);
    }
    for (uint64_t job = 0; job < jobs; ++job) {
      Send(lab, any_node(),
           pushes[lab.rng.Below(std::size(pushes))] + takers[lab.rng.Below(std::size(takers))]);
      lab.Run(lab.Random(0, 3'000));
    }
    lab.Run(400'000);
    for (size_t place = 0; place < waiters.size(); ++place) {
      lab.Expect(waiters[place]->ends_with("job\r\n") == (place < jobs),
                 "the first " + std::to_string(jobs) + " waiters are served, but number " +
                     std::to_string(place) + " has got: " + *waiters[place]);
    }
    waiters.erase(waiters.begin(), waiters.begin() + static_cast<ptrdiff_t>(jobs));
  }
}

// Clients of all nodes pass a token around. After each fault, all of them get it equally often.
void NoWaiterStarves(Lab& lab) {  // 291
  const uint64_t nodes = BeginWithOneOrTwoShards(lab);
  std::list<Talker> workers;
  std::vector<int> turns(9);
  const auto running = std::make_shared<bool>();
  std::function<void(Talker&, int&)> wait = [&](Talker& worker, int& count) {
    worker.Say({"BLPOP", "{b}token", "0"}, [&](const std::string& reply) {
      lab.Expect(reply.ends_with("\r\nt\r\n"), "a waiter gets the token, not " + reply);
      ++count;
      // Long enough for the holder before to be waiting again.
      lab.world().events().After(40'000, [&, alive = std::weak_ptr(running)] {
        if (alive.expired()) return;
        worker.Say({"RPUSH", "{b}token", "t"}, [&](const std::string&) { wait(worker, count); });
      });
    });
  };
  for (size_t i = 0; i < turns.size(); ++i)
    wait(workers.emplace_back(lab, NodeId(1 + i % nodes)), turns[i]);
  Send(lab, NodeId(1), "RPUSH {b}token t\r\n");
  for (int round = 0; round < 5 && !lab.failed(); ++round) {
    lab.Run(1'500'000);
    std::ranges::fill(turns, 0);
    lab.Run(2'000'000);
    const auto [least, most] = std::ranges::minmax(turns);
    lab.Expect(least > 0 && most - least <= 1, "the workers take turns, not between " +
                                                   std::to_string(least) + " and " +
                                                   std::to_string(most));
    const NodeId node = SomeNode(lab);
    if (lab.rng.OneIn(1, 2)) {
      Send(lab, SomeNode(lab), "RAFT TRANSFER " + std::to_string(node.value()) + "\r\n");
    } else if (nodes == 3 && lab.rng.OneIn(1, 2)) {
      lab.Fault(FaultKind::kPause, node, lab.Random(20'000, 500'000));
    } else {
      lab.network().Reset(node, NodeId(node.value() % 3 + 1), 0);
    }
  }
}

constexpr Scenario kScenarios[] = {
    {130, "workers that die while they wait take no job", DeadWorkers},
    {131, "a pop says null only if nothing was pushed before", NullMeansEmpty},
    {132, "one client alone watches a key at any node", WatchAlone},
    {133, "readers of a stream wait at any node", ReadersOfAStream},
    {134, "a removed node sends clients away that wait", RemovedNode},
    {290, "waiters of all nodes and shards are served in their order", WaitersTakeTurns},
    {291, "no waiter starves after a failover or a lost link", NoWaiterStarves},
};

}  // namespace

std::span<const Scenario> WaitingScenarios() { return kScenarios; }

}  // namespace kvorum::sim
