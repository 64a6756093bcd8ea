// SPDX-License-Identifier: Apache-2.0
//
// The settings of a group member.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "raft/core.h"
#include "store/keyspace/feature.h"

namespace kvorum::replica {

struct Options {
  raft::Options raft;
  bool lease_reads = true;  // false: every read asks a majority
  // A snapshot writes down all data. So it is taken only when the log has both this many bytes and
  // this share of the data's size, or this many entries, or when its commands have taken long
  // (kWorkPerSnapshot). After kQuietUs without writes, a quarter of the bytes is enough.
  size_t snapshot_log_bytes = 128ULL << 20;
  size_t snapshot_log_percent = 10;
  uint64_t snapshot_log_entries = 1'000'000;
  uint64_t snapshot_rate = 0;           // to followers, bytes a second; 0: no limit
  size_t keep_log_bytes = 16ULL << 20;  // kept behind a snapshot for slow followers
  // The memory keeps so much even with a lower keep_log_bytes, for the next leader's followers.
  size_t least_log_in_memory = 16ULL << 20;
  Micros indoubt_timeout_us = 5'000'000;
  Micros division_timeout_us = 2'000'000;  // so long a leader waits for founders
  // The highest feature level that this member may be raised to. 1: it proposes no raise.
  store::FeatureLevel feature_can = store::kFirstFeatureLevel;
  uint64_t life = 1;  // a different number after each start
};

}  // namespace kvorum::replica
