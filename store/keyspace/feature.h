// SPDX-License-Identifier: Apache-2.0
//
// The feature level: the behaviour that all replicas of a group share. It is part of the replicated
// state. An entry of the log raises it, and nothing lowers it. So nodes of two releases can run
// side by side: the newer one behaves as the level in force says.
//
//   supported by a release   kFeatureLevel, a constant of the binary
//   in force                 Machine::feature_level(), state: in snapshots and in the digest
//   proposed                 by the leader, when every member can do it (replica/feature_poll.h)
//
// New replicated behaviour gets a new level in kFeatures. Its checks and handlers ask for the level
// *in force*. A release refuses a log or snapshot that needs a higher level than it supports. The
// raise itself names the release that is needed, because an older one cannot know it. Decision:
// docs/decisions/0006-feature-level.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/time.h"

namespace kvorum::store {

using FeatureLevel = uint16_t;

struct Feature {
  FeatureLevel level;
  std::string_view release;  // the first with this level
  std::string_view brought;
};

// Append-only.
inline constexpr Feature kFeatures[] = {
    {1, "0.1.0", "all there was before there were levels"},
    {2, "0.2.0", "SET ... IFEQ value; the level in snapshots"},
    {3, "0.3.0", "results that 0.2.0 had wrong; see kCorrectedLevel"},
    {4, "0.3.0", "links between nodes must be encrypted"},
    {5, "0.3.0", "users"},
    {6, "0.3.0", "imports; RESTORE of zipmaps and of streams of Redis 8.6"},
    {7, "0.3.0", "the stream for replicas; held expiry"},
    {8, "0.3.0", "several groups"},
    {9, "0.4.0", "limits for memory growth and scripts; see also kNewCommandsLevel"},
    {10, "0.5.0", "an edit of the configuration files applies once for the cluster"},
    {11, "0.6.0", "scripts call INFO; one queue of waiters; members report their overhead"},
    {12, "0.7.0", "results that 0.6.0 had wrong in scripts, capture and MIGRATE"},
    {13, "0.8.0", "JSON, Bloom filters and search; reports of disk space; numbered messages"},
    {14, "0.9.0", "removals are refused if their reply is too large; limits for parsing JSON"},
};

inline constexpr FeatureLevel kFirstFeatureLevel = 1;
inline constexpr FeatureLevel kIfeqLevel = 2;
// From this level on, some commands give the results of Redis that differed before. Each handler
// that asks for it says what differs.
inline constexpr FeatureLevel kCorrectedLevel = 3;
inline constexpr FeatureLevel kUsersLevel = 5;
inline constexpr FeatureLevel kImportLevel = 6;
inline constexpr FeatureLevel kReplicasLevel = 7;
inline constexpr FeatureLevel kGroupsLevel = 8;
inline constexpr FeatureLevel kBoundsLevel = 9;
// Commands and options of Redis 8 and Valkey 9, short cursors, a corrected lag of consumer groups,
// and a separate cache for SCRIPT LOAD.
inline constexpr FeatureLevel kNewCommandsLevel = 9;
// Scripts see every NaN with the same bits.
inline constexpr FeatureLevel kOneNanLevel = 9;
// Restored shards rejoin their cluster, and members of shards record new addresses.
inline constexpr FeatureLevel kRejoinLevel = 9;
inline constexpr FeatureLevel kTimelineLevel = 9;
// A large slot of another shard is removed over several entries.
inline constexpr FeatureLevel kSlicedSweepLevel = 9;
// Shards merge their changes of users, functions and settings.
inline constexpr FeatureLevel kStampsLevel = 9;
// Relayed writes are fenced, and a relay host runs its part of a command for all shards.
inline constexpr FeatureLevel kFencedRelayLevel = 9;
// Followers tell the leader what a split would break.
inline constexpr FeatureLevel kSplitRisksLevel = 9;
// An edit of the configuration files applies once for the cluster.
inline constexpr FeatureLevel kFileEditsLevel = 10;
// Entries have a limit for Lua's memory, and their scripts no fixed instruction budget.
inline constexpr FeatureLevel kLargeScriptsLevel = 10;
// Approximate trimming with ACKED passes over any number of pending entries.
inline constexpr FeatureLevel kAckedTrimLevel = 10;
// Nodes exchange subscriber counts, and scripts see them. Messages of scripts reach other shards in
// order. Forwarded commands name their client.
inline constexpr FeatureLevel kOneServerLevel = 10;
// Slots move between shards, and shards may be empty or retired. Every shard needs this level.
inline constexpr FeatureLevel kMigrationLevel = 10;
// Imports from a Redis Cluster, and into several shards.
inline constexpr FeatureLevel kShardedImportLevel = 10;
// The consistency check divides the keyspace by the number of keys, not by slots.
inline constexpr FeatureLevel kEvenDigestLevel = 10;
// Scripts can call INFO, WAIT and CLUSTER KEYSLOT.
inline constexpr FeatureLevel kScriptInfoLevel = 11;
// SCRIPT CACHE.
inline constexpr FeatureLevel kScriptCacheLevel = 11;
// EXEC takes conditions.
inline constexpr FeatureLevel kConditionalExecLevel = 11;
// A step of EXEC may name its user.
inline constexpr FeatureLevel kStepUserLevel = 11;
// XCAPTURE.
inline constexpr FeatureLevel kCaptureLevel = 11;
// A script that may write cannot read a key's idle time or access frequency.
inline constexpr FeatureLevel kScriptKeyUseLevel = 12;
// Each call of a read-only script in a logged transaction makes its own random picks.
inline constexpr FeatureLevel kInnerPicksLevel = 12;
// Capture rules see timers that are already due, and count evicted ones as lost.
inline constexpr FeatureLevel kLateTimersLevel = 12;
// An entry can forbid its scripts to call commands on a whole database.
inline constexpr FeatureLevel kScriptScopeLevel = 12;
// The leader holds writes to the keys of a running MIGRATE.
inline constexpr FeatureLevel kMigrateHoldLevel = 12;
// SCRIPT LOAD and the HEXPIRE family run above maxmemory.
inline constexpr FeatureLevel kDrainLevel = 12;
// In scripts, TIME has varying microseconds.
inline constexpr FeatureLevel kScriptMicrosLevel = 13;
// In scripts, a step of SCAN may end within a slot.
inline constexpr FeatureLevel kScriptPagesLevel = 13;
// JSON, Bloom filters and search, once builtin-modules is on.
inline constexpr FeatureLevel kModulesLevel = 13;
// A change of functions that is imported from a running server replaces conflicting libraries.
inline constexpr FeatureLevel kImportedFunctionsLevel = 13;
// Entries have a limit for the replies that they must deliver (store/command/owed_replies.h).
inline constexpr FeatureLevel kOwedRepliesLevel = 14;
// The temporary memory for parsing and storing a JSON value is limited.
inline constexpr FeatureLevel kJsonScratchLevel = 14;
// FT.DROPINDEX DD appends the captured event of each document before it deletes the next.
inline constexpr FeatureLevel kSteadyCaptureLevel = 14;
// Dumps of valkey-bloom's filters have the fields in that module's order.
inline constexpr FeatureLevel kValkeyBloomLevel = 14;
// The leader tells voters of a large write that waits, and they cut their logs for it.
inline constexpr FeatureLevel kWantedSpaceLevel = 14;
// Users keep their rules for the categories of Redis that have no command here.
inline constexpr FeatureLevel kAllCategoriesLevel = 14;
// Nodes confirm that they count a subscription, and shards report their numbers of keys.
inline constexpr FeatureLevel kWholeClusterLevel = 14;
// Synonyms, hybrid queries, spelling, a default dialect, and definitions during an import.
inline constexpr FeatureLevel kWiderSearchLevel = 14;
// The highest level that this release supports.
inline constexpr FeatureLevel kFeatureLevel = std::size(kFeatures);
// The level of the previous release. Only the state machine knows lower levels, for the entries of
// old logs (docs/decisions/0057-one-previous-release.md).
inline constexpr FeatureLevel kMinimumLevel = 13;
inline constexpr size_t kMaxReleaseBytes = 32;

consteval bool ValidFeatures() {
  for (size_t i = 0; i < std::size(kFeatures); ++i) {
    if (kFeatures[i].level != i + 1 || kFeatures[i].release.size() > kMaxReleaseBytes) return false;
  }
  return true;
}
static_assert(ValidFeatures());

// For a level from 1 to kFeatureLevel.
[[nodiscard]] std::string_view ReleaseOf(FeatureLevel level);

// An entry that raises the level. `release` points into the entry.
struct FeatureRaise {
  FeatureLevel level = 0;
  std::string_view release;
};

// The envelope of a raise to a level that this release supports. It is alone in its entry.
[[nodiscard]] std::string EncodeFeatureRaise(FeatureLevel level, UnixMs log_time,
                                             uint64_t seed = 0);
// Nothing: the envelope is no raise, or its arguments are wrong (EnvelopeReader::Validate refuses
// those).
[[nodiscard]] std::optional<FeatureRaise> FeatureRaiseIn(std::string_view envelope);

// The error for `what`, which needs a level beyond `known`.
[[nodiscard]] Status TooNew(std::string_view what, FeatureLevel level, std::string_view release,
                            FeatureLevel known);

}  // namespace kvorum::store
