// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/stats.h"

namespace kvorum::store {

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
  Counter flushed_keys;
  Counter refused_for_memory;  // commands that would have exceeded the hard memory limit
  Counter replies_too_large;
  Counter scripts_stopped;     // for their work
  Counter scripts_half_done;   // stopped by any limit after a write
  std::string last_half_done;  // its SHA-1 or function name. Only for the machine's thread
  Gauge script_work_peak_ns;   // the most work of one script since the start
  Counter undeclared_slots;  // scripts and SORTs that used a key outside the slot of their request
  Counter subscriber_lookups;       // by scripts in the log
  Counter snapshots;                // completed
  Counter snapshot_copied_records;  // serialized early, because a write was about to change them
};

}  // namespace kvorum::store
