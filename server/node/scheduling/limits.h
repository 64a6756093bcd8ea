// SPDX-License-Identifier: Apache-2.0
//
// The constants of admission, each with its reason. docs/limits.md, "Execution time", names
// several.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace kvorum::server {

using Nanos = int64_t;
inline constexpr Nanos kNsPerUs = 1000;

// ---- visits -------------------------------------------------------------------------------------

// The least cost of a request, for parsing it and for what is too short to be timed.
inline constexpr Nanos kRequestNs = 400;
// A visit may use so much without a queue, because its system calls cost about as much.
inline constexpr Nanos kLightNs = 50'000;
// Hundreds of short pipelines add up, so they share this much in each turn. Then each gets only
// kCrowdedLightNs without a queue.
inline constexpr Nanos kFreePerTurnNs = 500'000;
inline constexpr Nanos kCrowdedLightNs = 3'000;
// A client that is taken from a queue gets this much time, or one command.
inline constexpr Nanos kQuantumNs = 250'000;
// The time of a turn for clients from the queue. A light client waits for one turn, and without
// such clients, a longer one saves system calls.
inline constexpr Nanos kShortTurnNs = 100'000;
inline constexpr Nanos kLongTurnNs = 3'000'000;
// The readers of another node wait for this one's turn too, but they may be greedy themselves.
inline constexpr Nanos kConfirmingTurnNs = 500'000;
// Many light clients make a turn long, so the others get this much more for each of them.
inline constexpr Nanos kVisitNs = 10'000;
// A light client that pauses for less than this keeps the turns short.
inline constexpr Micros kLightLastsUs = 250'000;
// The last request of a pipeline must not pass for that of a light client.
inline constexpr Micros kHeavyLastsUs = 1'000'000;
// Sending a reply takes time too.
inline constexpr Nanos kSentBytesPerNs = 8;

static_assert(kRequestNs < kCrowdedLightNs && kCrowdedLightNs < kLightNs && kLightNs < kQuantumNs);
static_assert(kLightNs < kShortTurnNs && kShortTurnNs < kLongTurnNs && kLightNs < kFreePerTurnNs);

// ---- queues -------------------------------------------------------------------------------------

// After one very long command, a client must not sit out as long for each of the others.
inline constexpr Nanos kMostDebtNs = 100'000'000;
// A client that closes sooner has not timed out.
inline constexpr Micros kLeastTimeoutUs = 20'000;
// The estimate of the clients' timeout falls by at most one such part for each that times out.
inline constexpr Micros kPatienceDecay = 16;
// For each client that has timed out, so many that wait as long are set aside. They keep one part
// in kLateStride of a band's share, so that a patient client does not starve.
inline constexpr size_t kLatePerTimeout = 4;
inline constexpr Nanos kLateStride = 16;
// After a pipeline has timed out, the shortest ones go first for about a client's timeout. Every so
// many picks stay fair, so that long ones advance.
inline constexpr Nanos kUsualTimeoutNs = 1'000'000'000;
inline constexpr uint32_t kFairPickEvery = 8;
// Bounds the search for the shortest pipeline.
inline constexpr size_t kMostComparedPipelines = 256;

// ---- the log's window ---------------------------------------------------------------------------

// The work in the log beyond a commit's latency, with light clients and without.
inline constexpr Nanos kSlackNs = 1'000'000;
inline constexpr Nanos kWideSlackNs = 18'000'000;
// A wide window is refilled in steps of this size, because each costs a sync on every node.
inline constexpr Nanos kRefillNs = 12'000'000;
// A narrow window has at least so many bytes, or what 100 MB a second bring in the quickest commit.
inline constexpr Nanos kNarrowWindowBytes = Nanos{2} << 20;
inline constexpr Nanos kNsPerWindowByte = 10;
// The quickest commit is that of the last one or two epochs.
inline constexpr uint64_t kCommitsPerEpoch = 1024;

static_assert(kQuantumNs < kSlackNs && kSlackNs < kRefillNs && kRefillNs < kWideSlackNs);

// ---- the windows of links -----------------------------------------------------------------------

// A client's only request passes a full window if it is no longer. Even maxclients of them take
// little memory at the other node.
inline constexpr size_t kLoneRequestBytes = 1024;

// ---- estimates ----------------------------------------------------------------------------------

// For a write that has not been measured: one that may loop, and one that cannot.
inline constexpr Nanos kUnknownWriteNs = kQuantumNs;
inline constexpr Nanos kSimpleWriteNs = 1'000;
// A measurement is an outlier if it exceeds so many times the estimate by this much, which a
// preemption can cause.
inline constexpr Nanos kOutlierFactor = 8;
inline constexpr Nanos kNoiseNs = 200'000;
// A second outlier within so many measurements is no accident.
inline constexpr uint32_t kTrustedAfterOutlier = 256;
// An estimate halves the weight of its past after so many requests, or so much time.
inline constexpr float kRecentRequests = 128;
inline constexpr float kRecentNs = 16e6;

}  // namespace kvorum::server
