// SPDX-License-Identifier: Apache-2.0
//
// Every bound of the core, with its unit.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace kvorum::raft {

// Voters and learners together, in a joint configuration those of both halves.
inline constexpr size_t kMaxMembers = 15;
// The id of a new node is at most so far above all ids that were ever used. Removing a node also
// spends all lower ids, so a huge one would leave none.
inline constexpr uint64_t kMostIdsAhead = uint64_t{1} << 20;
// "host:port@cport".
inline constexpr size_t kMaxAddressBytes = 200;

// One AppendEntries. A batch of small commands fits in whole, and a peer frame never holds the link
// for long. A larger entry travels alone.
inline constexpr size_t kMaxAppendBytes = size_t{1} << 20;
inline constexpr size_t kMaxAppendEntries = 1024;

// A payload of this size is sent and received without a copy into the bytes of its message.
inline constexpr size_t kLeaveOutBytes = size_t{4} << 10;

// In flight to one follower, not yet acknowledged (thesis 10.2.1, pipelining). Where three nodes
// share two processors, a window of one gives 8 % more SETs. On a network it adds a round trip to
// most writes.
inline constexpr size_t kMaxInflightMessages = 256;
// Small enough that a follower on a starved machine reaches the heartbeats in between.
inline constexpr size_t kMaxInflightBytes = size_t{4} << 20;

// A member that said it is busy is not promoted or handed leadership for so many election timeouts.
inline constexpr Micros kBusyTimeouts = 4;

// Proposed and not yet committed, in the whole group. Above it Propose returns kOverloaded.
inline constexpr size_t kMaxUncommittedBytes = size_t{64} << 20;

// The leader remembers the sending time of so many rounds that no majority has answered.
inline constexpr size_t kMaxOpenRounds = 4096;

// Terms and indexes of a message may be ahead of the receiver by this much; a new member knows
// nothing. With ten elections and a million entries a second it takes 13 and 8 years to get there.
inline constexpr uint64_t kMostTermsAhead = uint64_t{1} << 32;
inline constexpr uint64_t kMostIndexesAhead = uint64_t{1} << 48;

// The commit index is written down at least this often.
inline constexpr Micros kSaveCommitEveryUs = 1'000'000;

// After a reboot, a member waits for voters that start up to so many election timeouts later
// (raft/uncertain_tail.h).
inline constexpr Micros kLateVoterTimeouts = 3;

static_assert(kMaxAppendBytes <= kMaxInflightBytes);
static_assert(kMaxInflightBytes <= kMaxUncommittedBytes);

}  // namespace kvorum::raft
