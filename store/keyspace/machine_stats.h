// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "base/ids.h"
#include "base/stats.h"

namespace kvorum::store {

// A command of the log that has run FLUSHALL or FLUSHDB, maybe in a script or transaction.
struct Flush {
  uint32_t command = 0;    // its number in the entry, from 1
  uint32_t databases = 0;  // a bit for each
  uint64_t keys = 0;
};

// Counters for the exporter. One thread writes them, any thread may read.
struct MachineStats {
  Counter entries_applied;
  Counter writes;         // commands executed from the log
  Counter reads;          // commands executed by Read
  Counter keyspace_hits;  // of reads, as Redis counts them
  Counter keyspace_misses;
  Counter expired_keys;
  Counter expired_fields;  // of hashes
  Counter evicted_keys;
  Counter capture_events;  // appended to streams
  Counter capture_lost;    // dropped, or trimmed before a consumer group had acknowledged them
  Counter key_holds;       // executed hold-keys commands
  Counter flushed_keys;
  Index flushes_at;            // the newest entry with a flush. Only for the machine's thread
  std::vector<Flush> flushes;  // those of that entry
  Counter refused_for_memory;  // commands that would have exceeded the hard memory limit
  Counter replies_too_large;
  Counter scripts_stopped;     // for their work
  Counter scripts_half_done;   // stopped by any limit after a write
  std::string last_half_done;  // its SHA-1 or function name. Only for the machine's thread
  Gauge script_work_peak_ns;   // the most work of one script since the start
  Counter undeclared_slots;  // scripts and SORTs that used a key outside the slot of their request
  Counter subscriber_lookups;       // by scripts in the log
  Counter compacted_bytes;          // moved to other blocks
  Counter snapshots;                // completed
  Counter snapshot_copied_records;  // serialized early, because a write was about to change them
  // The ScriptRun::id of scripts that have needed the log. Only for the machine's thread.
  absl::flat_hash_set<uint64_t> writing_scripts;
};

}  // namespace kvorum::store
