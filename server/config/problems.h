// SPDX-License-Identifier: Apache-2.0
//
// The problems that a node reports about itself and its cluster (server/commands/diagnosis.h).
// Their names are in the metrics and in RAFT INFO, so they must not change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace kvorum::server {

// In the order of kProblems, which puts the worst first.
enum class Problem : uint8_t {
  kRetired,
  kNoLeader,
  kCatchingUp,
  kBehind,
  kJoining,
  kImporting,
  kRejoining,
  kUpgradeNeeded,
  kOutOfMemory,
  kDiskFull,
  kShardDown,
  kSlotsUnowned,
  kDiverged,
  kClientsFull,
  kCertificateExpired,
  kTwoClusters,
  kRefusingWrites,
  kShardFull,
  kMemberDown,
  kMemberLagging,
  kShardsDiffer,
  kImportFailed,
  kArchiveFails,
  kAuditFails,
  kCertificateExpires,
  kExpiryHeld,
};

struct ProblemRow {
  enum class Impact : uint8_t {
    kNotReady,  // this node cannot serve its own shard, and another one may
    kFailing,   // requests fail, but this node is as good as any other
    kWarning,
  };

  std::string_view name;
  Impact impact;
  std::string_view text;
  bool elsewhere = false;  // it shows at the node or shard that has it
};

inline constexpr ProblemRow kProblems[] = {
    {"retired", ProblemRow::Impact::kNotReady, "no longer serves"},
    {"no_leader", ProblemRow::Impact::kNotReady, "no leader is known"},
    {"catching_up", ProblemRow::Impact::kNotReady, "catching up with the leader"},
    {"lagging", ProblemRow::Impact::kNotReady, "lagging behind the majority"},
    {"joining", ProblemRow::Impact::kNotReady, "waiting to become a voter"},
    {"importing", ProblemRow::Impact::kNotReady, "the import has no complete data yet"},
    {"rejoining", ProblemRow::Impact::kNotReady, "the restored shard does not serve"},
    {"upgrade_needed", ProblemRow::Impact::kNotReady, "the data must be converted"},
    {"out_of_memory", ProblemRow::Impact::kFailing, "out of memory"},
    {"disk_full", ProblemRow::Impact::kFailing, "disk full"},
    {"shard_down", ProblemRow::Impact::kFailing, "a shard is unavailable"},
    {"slots_unowned", ProblemRow::Impact::kFailing, "some slots have no owner"},
    {"diverged", ProblemRow::Impact::kFailing, "has seen nodes with different data"},
    {"clients_full", ProblemRow::Impact::kFailing, "maxclients is reached"},
    {"certificate_expired", ProblemRow::Impact::kFailing, "new TLS connections fail"},
    {"two_clusters", ProblemRow::Impact::kWarning, "a node has the data of another cluster"},
    {"refusing_writes", ProblemRow::Impact::kWarning, "writes have just got OOM or MISCONF"},
    {"shard_full", ProblemRow::Impact::kWarning, "writes get MISCONF", true},
    {"member_down", ProblemRow::Impact::kWarning, "a member is down", true},
    {"member_lagging", ProblemRow::Impact::kWarning, "a member is lagging", true},
    {"shards_differ", ProblemRow::Impact::kWarning, "shards differ", true},
    {"import_failed", ProblemRow::Impact::kWarning, "the import is interrupted"},
    {"archive_fails", ProblemRow::Impact::kWarning, "archiving fails"},
    {"audit_fails", ProblemRow::Impact::kWarning, "the audit log cannot be written"},
    {"certificate_expires", ProblemRow::Impact::kWarning,
     "a TLS certificate has expired or expires within a week"},
    {"expiry_held", ProblemRow::Impact::kWarning, "key expiry is paused"},
};
static_assert(std::size(kProblems) == static_cast<size_t>(Problem::kExpiryHeld) + 1);

constexpr const ProblemRow& RowOf(Problem problem) {
  return kProblems[static_cast<size_t>(problem)];
}

// As in the alert KvorumFollowerLags.
inline constexpr uint64_t kMostLagEntries = 10'000;

}  // namespace kvorum::server
