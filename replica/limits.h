// SPDX-License-Identifier: Apache-2.0
//
// Every bound of a group member, with its unit.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "raft/limits.h"

namespace kvorum::replica {

// A turn applies at most this much, about 3 ms of small values. So a backlog does not delay
// heartbeats, clients or acknowledgements.
inline constexpr size_t kApplyBytesPerTurn = size_t{256} << 10;
inline constexpr size_t kApplyEntriesPerTurn = 1024;
inline constexpr Micros kApplyUsPerTurn = 5'000;
// A request meets several turns on its way, so they are shorter while other work takes little time.
inline constexpr Micros kLeastApplyUsPerTurn = 2'000;

// The snapshot-log-percentage of a node with a small disk, or with a given snapshot-log-size.
inline constexpr uint32_t kShortLogPercent = 10;

// While a member that answers is catching up, the log may become so many times as large as usual.
inline constexpr size_t kCatchUpLogs = 4;
// With the default retention, it may be silent for so long: a pause must not cost it a snapshot.
inline constexpr Micros kCatchUpSilenceUs = 30'000'000;
// The memory of an entry besides its payload.
inline constexpr size_t kEntryOverheadBytes = 64;

// Entries that are applied from the disk are read so far ahead.
inline constexpr size_t kReplayAheadBytes = size_t{4} << 20;
// An I/O error may pass. A part of the log is given up after so many in a row.
inline constexpr int kLogReadAttempts = 3;
// A leader hands over if it has more than this left to apply from its disk.
inline constexpr size_t kLongReplayBytes = size_t{64} << 20;

// A member says this often that it is writing a snapshot. The others start theirs after two such
// intervals of silence, and one more for each voter with a lower id.
inline constexpr Micros kSnapshotNoticeUs = 100'000;

// After so much time without writes, a snapshot disturbs nobody and shortens the next start.
inline constexpr Micros kQuietUs = 10'000'000;

// A restart executes all entries behind the newest snapshot again. A new snapshot is worth it when
// they have taken this long here, and so many times as long as the snapshot will take.
inline constexpr Micros kWorkWorthUs = 2'000'000;
inline constexpr Micros kWorkPerSnapshot = 10;
// An estimate of how fast a snapshot is written: 100 MB of the state a second.
inline constexpr size_t kSnapshotBytesPerUs = 100;

// A turn serializes at most this much of a running snapshot. After long commands there are few
// turns. So a turn serializes as much again for each millisecond of them, up to this limit.
inline constexpr size_t kSnapshotBytesPerTurn = size_t{64} << 10;
inline constexpr size_t kSnapshotPartsPerTurn = 256;
// With so many parts serialized but not written, the snapshot waits for its thread, and may then
// rest.
inline constexpr size_t kSnapshotJobsInFlight = 8;

// A leader replaces the snapshot that it is sending if the data has shrunk to a quarter, and by so
// much.
inline constexpr size_t kSnapshotExcessBytes = size_t{32} << 20;

// Streaming a snapshot to a follower.
inline constexpr size_t kSnapshotPieceBytes = size_t{256} << 10;
// In flight beyond what a link delivers in two round trips.
inline constexpr size_t kSnapshotPiecesInFlight = 4;
// Pieces received and not yet written; a sender never has more on the way.
inline constexpr size_t kSnapshotPiecesQueued = 64;
// A stream has failed when its follower is silent for so many election timeouts.
inline constexpr int kSnapshotStallLimit = 10;
// A follower may refuse a snapshot so often before the file here is suspected: once may be the
// fault of the network or of the follower's disk.
inline constexpr int kSnapshotRefusals = 2;

// A follower that lags so far is not ready, until its lag is below the second (replica/lag.h).
inline constexpr Micros kSevereLagUs = 5'000'000;
inline constexpr Micros kRecoveredLagUs = 1'000'000;

inline constexpr size_t kHousekeepKeysPerTurn = 4096;

// The leader believes for so long what a member has said about its feature level: a few times the
// interval at which members repeat it (server/config/limits.h).
inline constexpr Micros kFeatureToldHoldsUs = 2'000'000;

// The same for a member's wall clock, which comes with the answer to each heartbeat.
inline constexpr Micros kWallToldHoldsUs = 1'000'000;
// A follower sets its log's time back when so many heartbeats in a row tell the same, each at least
// so long after the one before.
inline constexpr int kHeartbeatsAgree = 3;
inline constexpr Micros kHeartbeatsApartUs = 30'000;
// When a leader's boot clock and wall clock disagree by this much about the length of a turn, one
// of them has jumped. The leader then asks for wall clocks before it serves again.
inline constexpr Micros kClockJumpUs = 50'000;
// A wall clock that is so far from the log's time is named in the event log. It counts as right
// again when it is no further off than half of that.
inline constexpr Micros kWallWrongUs = 500'000;

// While nobody writes, time pulses remove expired keys. Each costs an entry and a sync, so there
// are no more than one in this time. Only a read that meets an expired key has one proposed at
// once.
inline constexpr Micros kPulseEveryUs = 100'000;

// Wall clock and boot clock may disagree about the length of a turn by this much before the lease
// is dropped. It is less than the slack of the drift bound (raft::Options::clock_drift_percent of
// lease_us), and more than the resolution of the wall clock here, a millisecond.
inline constexpr Micros kClockDisagreementUs = 3'000;

static_assert(kSnapshotPieceBytes <= raft::kMaxAppendBytes);

}  // namespace kvorum::replica
