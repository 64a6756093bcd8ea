// SPDX-License-Identifier: Apache-2.0
//
// Nodes that are far apart: measured leases, and elections that take few round trips.
#include <string>

#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

constexpr Micros kRoundTripUs = 40'000;

NodeId BeginFarApart(Lab& lab, int nodes = 3) {
  lab.plan.distance_us = kRoundTripUs / 2;
  lab.plan.delay_most_us = 500;
  lab.plan.sync_most_us = 1'000;
  lab.plan.lease_most_ms = 200;
  lab.plan.election_most = 10;
  lab.Begin(nodes);
  lab.Run(3'000'000);  // round trips are measured, and the promises of the starts are over
  return lab.leader();
}

// How long the last of several reads takes.
Micros TimeOfRead(Lab& lab, NodeId at) {
  Micros took = 0;
  for (int i = 0; i < 30; ++i) {
    lab.Run(3'000);
    const Micros began = lab.world().events().now();
    lab.Expect(lab.Ask(at, {"GET", "probe"}) == "$-1\r\n", "a reply");
    took = lab.world().events().now() - began;
  }
  return took;
}

void ReadsOverADistance(Lab& lab) {
  lab.plan.lease_reads = true;
  lab.plan.skew_percent = 10;
  const NodeId leader = BeginFarApart(lab, lab.rng.OneIn(1, 2) ? 3 : 5);
  lab.Expect(TimeOfRead(lab, leader) < kRoundTripUs / 4, "a busy leader reads locally");
  lab.Load(2);
  lab.Expect(TimeOfRead(lab, lab.Others(leader)[0]) < kRoundTripUs * 5 / 4,
             "a follower needs one round trip");
}

void QuorumReadsOverADistance(Lab& lab) {
  const bool has_three = lab.rng.OneIn(1, 2);
  const NodeId leader = BeginFarApart(lab, has_three ? 3 : 5);
  const auto round_trips = [&](NodeId at) {
    return (TimeOfRead(lab, at) + kRoundTripUs / 2) / kRoundTripUs;
  };
  lab.Expect(round_trips(leader) == 1, "the leader needs one round trip");
  lab.Expect(round_trips(lab.Others(leader)[0]) == (has_three ? 1 : 2),
             "a follower needs one round trip with three voters, and two with five");
}

// The watcher fails the run if the node votes while the leader's lease lasts.
void RestartForgetsALongPromise(Lab& lab) {
  lab.plan.lease_reads = true;
  lab.plan.drift_percent = 0;
  const NodeId leader = BeginFarApart(lab);
  const NodeId other = lab.Others(leader)[0];
  const NodeId witness = lab.Others(leader)[1];
  // Slower links to the leader make the lease much longer than an election between the others.
  for (const NodeId id : lab.Others(leader)) lab.network().Slow(id, leader, 60'000);
  lab.Run(5'000'000);
  lab.CutBoth(leader, other);
  lab.Run(250'000);
  lab.Kill(witness);
  lab.CutBoth(leader, witness);
  lab.Start(witness);
  lab.node(other).PeerUnreachable(leader);
  lab.Run(3'000'000);
  lab.Expect(lab.leader() == other || lab.leader() == witness, "a new leader");
}

void FailoverInFewRoundTrips(Lab& lab) {
  const NodeId leader = BeginFarApart(lab, lab.rng.OneIn(1, 2) ? 3 : 5);
  lab.Load(2);
  lab.Run(lab.Random(100'000, 200'000));
  const Term term = lab.term();
  lab.Kill(leader);
  lab.WaitForLeader(9 * kRoundTripUs);
  lab.Expect(lab.term() == term + 1, "no split vote");
}

constexpr Scenario kScenarios[] = {
    {210, "lease reads over a distance", ReadsOverADistance},
    {210, "quorum reads over a distance", QuorumReadsOverADistance},
    {211, "a restart forgets a long promise", RestartForgetsALongPromise},
    {212, "failover over a distance", FailoverInFewRoundTrips},
};

}  // namespace

std::span<const Scenario> DistanceScenarios() { return kScenarios; }

}  // namespace kvorum::sim
