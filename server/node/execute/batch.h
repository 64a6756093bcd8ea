// SPDX-License-Identifier: Apache-2.0
//
// The commands of one log entry, and the sessions that wait for their replies.
#pragma once

#include <cstdint>
#include <vector>

#include "base/payload.h"
#include "replica/seams.h"
#include "server/node/scheduling/scheduler.h"

namespace kvorum::server {

// One for each command of the envelope.
struct Waiter {
  Session* session = nullptr;
  QueuePlace place = kNotQueued;
  const store::CommandRow* row = nullptr;
  WriteCost cost;
};

struct Batch {
  replica::ProposalId id = 0;
  Payload envelope;  // shared with the log
  std::vector<Waiter> waiters;
  Micros at = 0;
  Term term;
  Index index{};
  bool changes_admission = false;
  Nanos run_ns = 0;     // expected time of all its commands
  uint64_t growth = 0;  // expected bytes that they add
};

}  // namespace kvorum::server
