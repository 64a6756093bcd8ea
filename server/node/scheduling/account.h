// SPDX-License-Identifier: Apache-2.0
//
// A session's use of the node's time and memory, and its places in the queues for them
// (docs/decisions/0047-admission.md).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "server/node/scheduling/cost_model.h"

namespace kvorum::server {

class SendWindow;
struct Session;

// For server/node/scheduling/fair_queue.h.
struct FairPlace {
  uint64_t ticket = 0;  // 0: the session does not wait
  Nanos finish = 0;     // the virtual time up to which it has been served
  Nanos rank = 0;
  Micros since = 0;
  uint8_t band = 0;

  [[nodiscard]] bool waits() const { return ticket != 0; }
};

// For server/node/session/buffer_pool.h.
struct BufferClaim {
  size_t granted = 0;
  size_t wanted = 0;       // beyond what it holds; 0: the session does not wait
  uint64_t sequence = 0;   // the request for which the bytes are reserved or wanted; 0: none
  uint64_t moved = 0;      // the connection's traffic when it last made progress
  uint8_t idle_looks = 0;  // since then

  [[nodiscard]] bool waits() const { return wanted != 0; }
};

// How fast the unfinished request arrives.
struct Upload {
  Micros since = 0;        // 0: it is not being measured
  size_t arrived = 0;      // by then
  size_t soon = SIZE_MAX;  // the bytes to expect in the next moments
};

// Counters from the moment since which a session has had unanswered requests without a break.
struct BusyPeriod {
  Micros since = 0;  // 0: it has none
  uint64_t bytes_in = 0;
  Nanos used = 0;
  uint64_t applied_us = 0;  // the node's time for the writes of all clients
};

struct Account {
  Session* session = nullptr;  // the scheduler never looks at it
  Nanos used = 0;
  Micros heavy_until = 0;  // so long, it does not count as a light client
  BusyPeriod busy;
  // Since it last had no work: it has waited for the log, and has done so behind its own writes.
  bool has_waited_for_log = false;
  bool is_behind_itself = false;
  bool may_have_timed_out = false;  // see AbandonedRequests::Broken
  BufferClaim request;
  BufferClaim reply;
  std::array<FairPlace, 3> places;  // by Resource
  SendWindow* awaited_window = nullptr;
  Upload upload;
  SessionCosts costs;

  [[nodiscard]] bool WaitsFor(Resource resource) const {
    return places[static_cast<size_t>(resource)].waits();
  }
  // A session that waits for a link is stalled instead, because its route may change.
  [[nodiscard]] bool Waits() const {
    return places[0].waits() || places[1].waits() || request.waits() || reply.waits();
  }
};

}  // namespace kvorum::server
