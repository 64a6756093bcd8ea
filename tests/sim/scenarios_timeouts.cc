// SPDX-License-Identifier: Apache-2.0
//
// Clients that time out, close their connection and resend (server/node/dispatch/abandoned.h).
#include <memory>
#include <string>

#include "server/config/limits.h"
#include "server/node/forward/carrier.h"
#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

const char* DrawIncrement(Lab& lab) {
  constexpr const char* kForms[] = {
      "INCR n\r\n",
      "GET n\r\nPING\r\nINCR n\r\n",
      "CLIENT ID\r\nMULTI\r\nINCR n\r\nEXEC\r\n",
      "WATCH other\r\nMULTI\r\nINCR n\r\nEXEC\r\n",
      "EVAL \"return redis.call('INCR', KEYS[1])\" 1 n\r\n",
  };
  return kForms[lab.rng.Below(std::size(kForms))];
}

// Sends an increment and gives up after `timeout`. The simulator ends every other connection with a
// reset, so two clients do this.
void TimeOut(Lab& lab, NodeId at, Micros timeout) {
  uint64_t connections[2];
  for (uint64_t& connection : connections) {
    connection = lab.node(at).Connect(server::PortKind::kProxy, [](const std::string&) {}, [] {});
    lab.node(at).SendBytes(connection, DrawIncrement(lab));
  }
  lab.Run(timeout);
  for (const uint64_t connection : connections) lab.node(at).Disconnect(connection);
}

void ExpectOnlyTheRetry(Lab& lab, NodeId at) {
  lab.Expect(lab.Ask(at, {"INCR", "n"}) == ":1\r\n", "the retry is the first increment");
  lab.Run(1'500'000);
  const std::string count = lab.Ask(at, {"GET", "n"});
  lab.Expect(count == "$1\r\n1\r\n", "only the retry counts, not " + count);
}

void NodeIsPaused(Lab& lab) {
  lab.Begin();
  const NodeId paused(1 + lab.rng.Below(3));
  const Micros pause = lab.Random(700'000, 1'200'000);
  lab.rng.OneIn(1, 2) ? lab.node(paused).Pause(pause) : lab.node(paused).PauseMachine(pause);
  lab.Run(1'000);
  TimeOut(lab, paused, lab.Random(10'000, 400'000));
  ExpectOnlyTheRetry(lab, lab.Others(paused).front());
}

// The follower may still forward the write to the dead leader. It learns later that it was lost.
void NoLeader(Lab& lab) {
  const NodeId leader = lab.Begin();
  const NodeId survivor = lab.Others(leader).front();
  const NodeId other = lab.Others(leader).back();
  lab.Power(leader);
  lab.Power(other);
  lab.Run(lab.Random(1, 400'000));
  TimeOut(lab, survivor, lab.Random(10'000, 200'000));
  lab.Start(other);
  ExpectOnlyTheRetry(lab, survivor);
}

// The leader dies before it reads a forwarded write. The failover is too short to count as a long
// wait, and the client's node knows the next leader before it knows that the write is lost.
void ForwardedToADeadLeader(Lab& lab) {
  const NodeId leader = lab.Begin();
  const NodeId survivor = lab.Others(leader).front();
  lab.Run(100'000);
  lab.Tap([=](NodeId from, NodeId to, const server::PeerMessage& message) {
    if (from != survivor) return true;
    if (std::holds_alternative<server::Forward>(message)) return to != leader;
    return std::get_if<raft::PreVote>(std::get_if<raft::Message>(&message)) == nullptr;
  });
  const server::Node& node = lab.node(survivor).node();
  const Micros began = node.now().boot_us;
  TimeOut(lab, survivor, lab.Random(20'000, 50'000));
  lab.Expect(node.carrier().pending() == 2, "both writes are forwarded");
  lab.Run(5'000);
  lab.Kill(leader);
  lab.Until([&] { return node.carrier().pending() == 0; }, lab.ET(4));
  lab.Expect(node.now().boot_us - began < server::kPausedUs, "they are soon known to be lost");
  lab.Untap();
  ExpectOnlyTheRetry(lab, survivor);
}

// The client resends at +switch-master if it has no reply by then.
void SentinelClientResends(Lab& lab) {
  lab.Begin();
  for (int round = 1; round <= 5 && !lab.failed(); ++round) {
    const NodeId old = lab.leader();
    const NodeId sentinel(1 + lab.rng.Below(3));
    const auto switched = std::make_shared<bool>(false);
    const auto replies = std::make_shared<int>(0);
    const uint64_t listener = lab.node(sentinel).Connect(
        server::PortKind::kProxy,
        [switched](const std::string& bytes) { *switched |= bytes.find("mymaster") != bytes.npos; },
        [] {});
    lab.node(sentinel).SendBytes(listener, "SUBSCRIBE +switch-master\r\n");
    const uint64_t writer = lab.node(old).Connect(
        server::PortKind::kProxy, [replies](const std::string&) { ++*replies; }, [] {});
    const std::string key = "n" + std::to_string(round);
    lab.Run(20'000);
    lab.Fault(FaultKind::kTransfer, old, 0);
    while (!*switched && *replies < 1000 && !lab.failed()) {
      lab.node(old).SendBytes(writer, "INCR " + key + "\r\n");
      lab.Until([&, before = *replies] { return *switched || *replies > before; }, 1'000'000);
    }
    lab.node(old).Disconnect(writer);
    lab.node(sentinel).Disconnect(listener);
    const std::string expected = ":" + std::to_string(*replies + 1) + "\r\n";
    lab.Run(300'000);
    const std::string reply = lab.Ask(lab.leader(), {"INCR", key});
    lab.Expect(*switched && reply == expected, "the resent write counts once, but got " + reply);
  }
}

constexpr Scenario kScenarios[] = {
    {200, "a paused node drops the writes of clients that have given up", NodeIsPaused},
    {201, "a write that waits for a leader ends with its client", NoLeader},
    {201, "so does a write that was forwarded to a dead leader", ForwardedToADeadLeader},
    {202, "a transfer doubles no write of a Sentinel client", SentinelClientResends},
};

}  // namespace

std::span<const Scenario> TimeoutScenarios() { return kScenarios; }

}  // namespace kvorum::sim
