// SPDX-License-Identifier: Apache-2.0
//
// Directives about elections, failover and reads.
#include "server/config/directive_rows.h"

namespace kvorum::server {
namespace {

std::string SetReadMode(Config& config, Words words) {
  const bool lease = resp::EqualsIgnoreCase(words[0], "lease");
  if (!lease && !resp::EqualsIgnoreCase(words[0], "quorum")) {
    return "argument(s) must be one of the following: lease, quorum";
  }
  config.lease_reads = lease;
  return {};
}
std::string GetReadMode(const Config& config) { return config.lease_reads ? "lease" : "quorum"; }

constexpr Directive kRows[] = {
    {.name = "min-replicas-to-write",
     .doc = "While this node leads and reaches fewer followers than this, writes get NOREPLICAS. "
            "They always need a majority of the voters, too.",
     .set = SetNumber<&Config::min_replicas, 0, INT32_MAX>,
     .get = GetNumber<&Config::min_replicas>,
     .runtime = true,
     .old_name = "min-slaves-to-write"},
    {.name = "min-replicas-max-lag",
     .doc = "Seconds of silence after which a follower no longer counts for min-replicas-to-write. "
            "0: that directive is off.",
     .set = SetNumber<&Config::min_replicas_lag_s, 0, INT32_MAX>,
     .get = GetNumber<&Config::min_replicas_lag_s>,
     .runtime = true,
     .old_name = "min-slaves-max-lag"},
    Number<&Config::election_timeout_ms, 10, kMaxMillis>(
        "election-timeout",
        "Milliseconds without a heartbeat before an election starts; a node may wait up to twice "
        "as long. The timeout grows on slow networks and disks."),
    Number<&Config::election_timeout_max_ms, 0, kMaxMillis>(
        "election-timeout-max",
        "Upper limit, in milliseconds, to which election-timeout grows. 0: ten times "
        "election-timeout."),
    Number<&Config::heartbeat_interval_ms, 1, kMaxMillis>(
        "heartbeat-interval", "Milliseconds between the leader's heartbeats."),
    Number<&Config::long_command_limit_ms, 0, kMaxMillis>(
        "long-command-limit",
        "Milliseconds that one command may block a node before the other nodes consider it failed. "
        "0: off."),
    Number<&Config::lease_duration_ms, 1, kMaxMillis>(
        "lease-duration",
        "With read-mode lease: milliseconds for which the leader may read on its own after a "
        "majority has answered it. If it is not set, the lease grows to two round trips, up to "
        "200 ms."),
    Number<&Config::clock_drift_percent, 1, 1000>(
        "clock-drift-percent",
        "How much faster, in percent, one node's clock may run than another's. Lease reads are "
        "linearizable only within this bound."),
    Number<&Config::leader_priority, 0, 255>(
        "leader-priority",
        "0 to 255. The leader transfers leadership to an up-to-date voter with a higher priority.",
        kRuntime),
    {"read-mode",
     "How the leader makes reads linearizable. quorum: a majority confirms each batch of reads, "
     "and "
     "no clock matters. lease: the leader reads on its own for lease-duration after a majority has "
     "answered it, which is faster, but can return old data after its machine was paused.",
     SetReadMode, GetReadMode, kRuntime},
    Number<&Config::election_park_timeout_ms, 0, kMaxMillis>(
        "election-park-timeout",
        "Milliseconds that commands wait for a leader before they fail with CLUSTERDOWN. A node "
        "that has no leader for this long also disconnects its clients.",
        kRuntime),
    Number<&Config::indoubt_timeout_ms, 100, kMaxMillis>(
        "indoubt-timeout",
        "If a node cannot find out within this many milliseconds whether a write was committed, it "
        "replies INDOUBT.",
        kRuntime),
    Number<&Config::feature_level_max, 0, UINT16_MAX>(
        "feature-level-max",
        "Highest feature level that the cluster may activate. Set it during an upgrade, so that "
        "you can still return to the older release. 0: no limit.",
        kRuntime),
};

}  // namespace

std::vector<Directive> RaftDirectives() { return {std::begin(kRows), std::end(kRows)}; }

std::string RaftFaultOf(const Config& config) {
  const auto text = [](uint64_t number) { return std::to_string(number); };
  if (config.election_timeout_ms <= 2 * uint64_t{config.heartbeat_interval_ms}) {
    return "election-timeout (" + text(config.election_timeout_ms) +
           " ms) must be more than twice heartbeat-interval (" +
           text(config.heartbeat_interval_ms) + " ms)";
  }
  if (ElectionTimeoutMostMs(config) < config.election_timeout_ms) {
    return "election-timeout-max must not be below election-timeout";
  }
  // A member's promise for a lease must end long before an election is due.
  const uint64_t promise_ms =
      uint64_t{config.lease_duration_ms} * (100 + config.clock_drift_percent) / 100;
  if (2 * promise_ms >= config.election_timeout_ms) {
    return "lease-duration stretched by clock-drift-percent (" + text(promise_ms) +
           " ms) must be less than half of election-timeout (" + text(config.election_timeout_ms) +
           " ms)";
  }
  return {};
}

}  // namespace kvorum::server
