// SPDX-License-Identifier: Apache-2.0
//
// The commands of one log entry, and the sessions that wait for their replies.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/payload.h"
#include "replica/seams.h"
#include "server/node/session/session.h"

namespace kvorum::server {

// A reply that a batch owes to a session. In the order of each session's replies.
struct Waiter {
  enum class Kind : uint8_t { kWrite, kRead, kBytes };
  Kind kind = Kind::kWrite;
  bool mute = false;
  uint8_t database = 0;
  resp::Protocol protocol = resp::Protocol::kResp2;
  uint32_t command = 0;  // kWrite: its number in the envelope
  Session* session = nullptr;
  const store::CommandRow* row = nullptr;
  uint64_t sequence = 0;
  std::vector<std::string> argv;  // kRead
  std::string bytes;              // kBytes
};

struct Batch {
  replica::ProposalId id = 0;
  Payload envelope;  // shared with the log
  std::vector<Waiter> waiters;
  Micros at = 0;
  Term term;
  bool changes_users = false;
  Micros run_us = 0;    // expected time of all its commands
  uint64_t growth = 0;  // expected bytes that they add
};

// For a command that rides with the batch: a read, or a finished reply.
inline OwnedRequest TakeBack(Waiter& waiter) {
  return {.argv = std::move(waiter.argv),
          .reply = std::move(waiter.bytes),
          .database = waiter.database,
          .protocol = waiter.protocol,
          .mute = waiter.mute,
          .sequence = waiter.sequence};
}

}  // namespace kvorum::server
