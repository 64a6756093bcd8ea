// SPDX-License-Identifier: Apache-2.0
//
// The settings of a group member.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "raft/core.h"
#include "replica/log_limits.h"
#include "store/keyspace/feature.h"

namespace kvorum::replica {

struct Options {
  raft::Options raft;
  bool lease_reads = false;  // true: a leader with a lease needs no majority for a read
  LogSettings log;
  uint64_t snapshot_rate = 0;  // to followers, bytes a second; 0: no limit
  Micros indoubt_timeout_us = 5'000'000;
  Micros division_timeout_us = 2'000'000;  // so long a leader waits for founders
  // The highest feature level that this member may be raised to. 1: it proposes no raise.
  store::FeatureLevel feature_can = store::kFirstFeatureLevel;
  uint64_t life = 1;  // a different number after each start
};

}  // namespace kvorum::replica
