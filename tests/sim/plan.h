// SPDX-License-Identifier: Apache-2.0
//
// The plan of a run: the properties of the world, and the faults that will happen. Both are drawn
// from the seed before anything runs. The faults are a list, so a failing run can be repeated with
// fewer of them (tests/sim/minimize.h). Each part of the world has its own random numbers, so
// leaving out a fault does not disturb the others.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "store/keyspace/feature.h"
#include "store/keyspace/settings.h"

namespace kvorum::sim {

enum class FaultKind : uint8_t {
  kKill,          // the process dies; the machine and its page cache live; peers notice at once
  kKillAll,       // every process at once
  kPower,         // power loss of one machine: unsynced sectors are kept, dropped or garbled
  kPowerAll,      // of every machine at once
  kKillLeader,    // kill -9 of the leader
  kPause,         // SIGSTOP ... SIGCONT, anywhere inside a turn
  kPauseAll,      // every process
  kPauseLeader,   // the leader
  kLongCommand,   // one command uses the processor, and another thread tells the peers
  kLongCommands,  // the same command on all replicas
  kMachinePause,  // a virtual machine is stopped: its wall clock moves on, its boot clock does not
  kWallClock,     // the wall clock jumps
  kIsolate,       // one node is cut off
  kHalves,        // two halves
  kOneWay,        // one direction of one pair
  kRandomCuts,    // some directions of some pairs
  kBridge,        // two halves that share one node
  kRing,          // every node hears only its neighbours
  kIsolateLeader,
  kDeafLeader,   // sends, hears nothing
  kMuteLeader,   // hears, cannot send
  kFlap,         // one pair, on and off
  kSwizzle,      // links are clogged one by one and opened in another order
  kSlowLinks,    // one node's links have long delays
  kReset,        // the links of one pair are reset although both ends live
  kResetLeader,  // all links of the leader are reset, and reconnections refused for a moment
  kSlowDisk,     // one disk takes long for each sync
  kStuckDisk,    // one disk does nothing for a while
  kSyncError,    // fsync fails once; pages may be marked clean all the same
  kWriteError,   // a write fails once
  kFullDisk,     // no space for a while
  kSlowReads,    // reads of the log take long on all nodes
  kBadReads,     // half of them fail or return a flipped bit
  kRot,          // a byte of one node's disk changes while it is down
  kTransfer,     // leadership is handed on
  kSnapshot,     // a snapshot is requested
  kFreeze,       // the leader's machine is stopped with all its clocks, and gets no packets
  kClockRate,    // one node's clocks run up to a hundred times too fast or too slowly
  kAddNode,      // a new machine joins
  kRemoveNode,   // a member is removed; its process lives on
  kReplaceNode,  // a process dies for good, is removed, and a new machine joins
  kDemoteNode,   // a voter becomes a learner, or a learner a voter
  kCount,
};
constexpr size_t kFaultKinds = static_cast<size_t>(FaultKind::kCount);
const char* NameOf(FaultKind kind);

struct Fault {
  Micros at = 0;
  FaultKind kind = FaultKind::kKill;
  NodeId node;        // for faults of one node; a leader is looked up when the fault happens
  NodeId peer;        // the other end of a pair
  Micros length = 0;  // until the fault is mended, or the process starts again
  uint64_t dice = 0;  // decides everything else

  [[nodiscard]] std::string Text() const;
};

// The release of a node: one that does not know the newest feature level
// (store/keyspace/feature.h); this one, held back by feature-level-max, so that it can be taken
// back; or this one.
enum class Release : uint8_t { kOld, kHeld, kNew };
// The highest level of kOld, and the level at which kHeld is held.
inline constexpr store::FeatureLevel kOldLevel = store::kMinimumLevel;

struct Plan {
  uint64_t seed = 1;
  int nodes = 3;

  // clients
  int clients = 4;
  int listeners = 0;  // see listener.h
  int keys = 3;
  Micros think_most_us = 60'000;  // between operations
  int pipeline_percent = 10;      // how often a client sends several commands at once
  int long_per_mille = 0;  // writes that take long on every node, some longer than an election
  Micros resend_us = 0;    // after so long a client closes its connection and resends; 0: never

  // Followers cut leaders off again and again, for just longer than a lease, and notice it at once.
  // Meanwhile all clients read and write the same key.
  bool duel = false;

  // A cache that is full: there is room for half of the keys.
  bool full_cache = false;
  // Now and then, each node moves all its blocks. So little data would never be defragmented.
  bool defragments = false;
  // Each node has an audit log of the level `all`, which tests/sim/audit_checker.h checks.
  bool audits = false;

  // The release of all nodes at first. With `upgrades` each start of a process may bring another
  // one: a newer one, or an older one in place of one that is held back. Healed nodes are new.
  Release release = Release::kNew;
  bool upgrades = false;

  // network; loss and duplication are of Raft messages
  int loss_percent = 0;
  int duplicate_percent = 0;
  Micros delay_most_us = 2'000;
  Micros distance_us = 0;     // added to the delay of each message between nodes
  bool narrow_links = false;  // a few messages fill the queue between two nodes

  // disks and processors
  Micros sync_most_us = 3'000;
  uint64_t sector_bytes = 512;
  Micros turn_most_us = 30;           // the usual length of a turn
  int long_turns_per_mille = 0;       // turns with an interruption in the middle,
  Micros long_turn_most_us = 30'000;  // which lasts so long at most

  // settings
  bool lease_reads = false;
  uint32_t lease_ms = 10;
  uint32_t lease_most_ms = 0;  // the lease grows with the round trip up to this
  uint32_t election_ms = 150;
  uint32_t election_most = 1;  // times election_ms
  uint32_t heartbeat_ms = 40;
  uint32_t division_ms = 500;
  uint64_t segment_bytes = 32 << 10;
  std::vector<std::pair<store::Setting, int64_t>> settings{};  // in the nodes' files
  uint64_t snapshot_log_bytes = 16 << 10;
  uint64_t keep_log_bytes = 4 << 10;
  uint64_t log_memory_bytes = 16 << 20;
  bool log_follows_data = false;  // as with default settings; an empty database has 128 KiB
  uint64_t snapshot_rate = 0;     // to followers, bytes a second; 0: no limit
  bool wishes = false;            // nodes have different priorities
  uint32_t drift_percent = 50;    // the drift bound in the nodes' configuration
  bool equal_timeouts = false;    // every node draws the same random numbers
  int skew_percent = 10;     // how much clocks differ from true time, either way; within the bound
  bool clocks_fail = false;  // faults break that bound, so only the clients' history judges reads

  Micros chaos_us = 6'000'000;    // the time with faults
  Micros majority_us = 300'000;   // how long a healed majority serves alone
  Micros quiet_us = 400'000;      // all is healed, and clients go on
  std::vector<Fault> faults;      // by time
  std::vector<Micros> divisions;  // when a group gets learners, and divides (growth.h)
  bool migrates = false;          // slots move between those groups all the time
  // With divisions: one disk rots or is lost, so groups keep three voters.
  bool loses_a_disk = false;
  bool trace = false;

  // Adds the faults that no lease survives.
  void BreakClocks();

  // A plan with random properties.
  static Plan Swarm(uint64_t seed);
  // The same with groups that divide.
  static Plan Growing(uint64_t seed);
  // The same with slots that migrate, and shards that start empty or retire.
  static Plan Migrating(uint64_t seed);
  // A plan without faults.
  static Plan Calm(uint64_t seed, int nodes);
};

// The faults of a swarm run: each kind with a rate of its own, often none.
std::vector<Fault> MakeSchedule(const Plan& plan);

}  // namespace kvorum::sim
