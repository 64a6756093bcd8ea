// SPDX-License-Identifier: Apache-2.0
//
// The limits of server/ that are no directives, with their units.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "replica/limits.h"

namespace kvorum::server {

// A log entry collects commands up to about this size. A larger command travels alone.
inline constexpr size_t kBatchBytes = size_t{1} << 20;

// A turn proposes about so many bytes at most, so that heartbeats are not delayed. Shorter turns
// would let disks and processors work at the same time, but are no faster. Smaller batches are
// slower.
inline constexpr size_t kTurnBytes = size_t{4} << 20;

// When a session cannot go on, it reads at most so much more input. Then its socket is left alone.
inline constexpr size_t kStalledInputBytes = size_t{256} << 10;
// With so much input, a session's socket is not read until the session has had its turn.
inline constexpr size_t kReadAheadBytes = size_t{1} << 20;
// An unfinished request that brings so many bytes within request-timeout may go on.
inline constexpr size_t kPartialStepBytes = size_t{32} << 10;

// Larger buffers of a client are given back when they are empty.
inline constexpr size_t kKeptBufferBytes = size_t{1} << 20;
// So are those above the first size, while all clients together keep the second.
inline constexpr size_t kAlwaysKeptBufferBytes = size_t{4} << 10;
inline constexpr uint64_t kAllKeptBufferBytes = uint64_t{64} << 20;
// A request queue with room for more items gives its memory back when it is empty.
inline constexpr size_t kKeptQueueItems = 256;

// maxmemory-clients is at least this, as in Redis. Above it, clients go first whose sockets have
// accepted nothing for kStalledClientUs.
inline constexpr size_t kLeastClientMemoryBytes = size_t{128} << 10;
inline constexpr Micros kStalledClientUs = 500'000;
// A request or an output of this size never waits for memory (server/node/session/buffer_pool.h).
inline constexpr size_t kSmallBufferBytes = size_t{16} << 10;
// A client may leave the memory for a larger one unused for so long, while others wait for it.
inline constexpr Micros kUnusedGrantUs = 2'000'000;

// In a turn, clients are served for so long, or until so many bytes of replies are written. Then
// heartbeats and the disk are served (server/node/context/turn_budget.h).
inline constexpr Micros kTurnUs = 5'000;
inline constexpr size_t kTurnReplyBytes = size_t{8} << 20;

// After so many bytes of replies, a session's output is sent before it goes on.
inline constexpr size_t kShareReplyBytes = size_t{1} << 20;

// The writes of one log entry should take no longer than this. The estimate comes from earlier
// writes.
inline constexpr Micros kBatchUs = 2'000;

// A larger request, transaction or reply is refused if the node lacks the memory for its copies.
inline constexpr size_t kAlwaysFitsBytes = size_t{4} << 20;

// The size of all commands between MULTI and EXEC together, because they travel as one request.
inline constexpr size_t kMaxTransactionBytes = size_t{512} << 20;

// Limits before authentication: unread input and unread output.
inline constexpr size_t kStrangerInputBytes = size_t{1} << 20;
inline constexpr size_t kStrangerOutputBytes = size_t{64} << 10;

// How many commands of one session may be on their way to the leader.
inline constexpr size_t kForwardsPerSession = 4096;

// A follower carries as many commands of a client at once as have replies that fit into the
// client's soft output limit. It estimates with the largest recent reply. Before the first reply,
// so many are carried.
inline constexpr size_t kFirstForwards = 32;

// While a link has so many bytes queued, carried commands and their replies wait at the node that
// sends them. They travel in messages of about kCarriedMessageBytes. While replies wait, the leader
// executes no more commands for that node. Replies to writes beyond this size are dropped: the
// client's node computes them when it applies the entry. This is also the size of a SendWindow.
inline constexpr size_t kCarriedBytes = size_t{8} << 20;
inline constexpr size_t kCarriedMessageBytes = size_t{1} << 20;

// Prefixes that one client can be told of (CLIENT TRACKING ... BCAST). Each is compared with all.
inline constexpr size_t kTrackedPrefixes = 1024;

// Messages for subscribers are sent to another node while its link has less than this queued.
inline constexpr size_t kPublishedBytes = size_t{64} << 20;

// The consistency watch hashes a part of the keyspace every kDigestEvery entries.
// kDigestsKept digests are kept for comparison.
inline constexpr uint64_t kDigestEvery = 128;
inline constexpr size_t kDigestsKept = 64;

// A member repeats so often that it could do a higher feature level.
inline constexpr Micros kTellFeatureEveryUs = 300'000;

// When a leader stops, it waits at most so long for clients that sent a command as lately, to tell
// them who leads now.
inline constexpr Micros kRedirectPatienceUs = 1'000'000;

// A process was paused if so much time lies between two readings of its clock. An idle one reads it
// four times a second. It then needs at most kCatchUpAfterPauseUs to look at all its sockets.
inline constexpr Micros kPausedUs = 500'000;
inline constexpr Micros kCatchUpAfterPauseUs = 250'000;

// A node is cut off only after so many election timeouts, however short election-park-timeout is.
// While it hears no majority, commands then wait for kCutOffParkUs. It disconnects new subscribers
// every kDismissEveryUs.
inline constexpr Micros kOrdinaryElectionTimeouts = 4;
inline constexpr Micros kCutOffParkUs = 100'000;
inline constexpr Micros kDismissEveryUs = 1'000'000;

// Without a leader, a blocking command is answered so long after its timeout. That outlasts most
// elections, and some libraries wait only half a second longer than the timeout.
inline constexpr Micros kBlockingGraceUs = 300'000;

// Nodes send each other their status once a second. A node is silent after kSilentAfterS seconds
// without a message, and is reported as failed after kFailedAfterS.
inline constexpr Micros kReportSilenceEveryUs = 1'000'000;
inline constexpr uint32_t kSilentAfterS = 3;
inline constexpr uint32_t kFailedAfterS = 5;

// Peer frames. Each carries one message. The largest is an entry with one huge value.
inline constexpr size_t kMaxFrameBytes = size_t{600} << 20;
// The largest request, as the parser counts. It must fit into a frame, in a batch or carried.
inline constexpr size_t kMaxRequestBytes = size_t{590} << 20;
// The queue for one peer. Above it Raft messages are dropped; they are sent again.
inline constexpr size_t kPeerQueueBytes = size_t{64} << 20;

// The reactor's thread works if it has used so much processor time between two looks. Unless it is
// busy, it turns at least once in kTurnsAtLeastUs. It stands still if it has not even worked for
// kStandsStillUs (server/net/reactor_watch.h).
inline constexpr Micros kWorkedUs = 1'000;
inline constexpr Micros kTurnsAtLeastUs = 1'000'000;
inline constexpr Micros kStandsStillUs = 10'000'000;

// Links to this node, strangers included. Descriptors are needed for clients and the log.
inline constexpr size_t kPeersHeard = 128;
// So many more are allowed for each node that this one speaks to.
inline constexpr size_t kLinksPerPeer = 3;
// Links whose other end has not yet proved that it belongs here.
inline constexpr size_t kStrangersHeard = 64;
// After a failed accept (no descriptors, for example) the node waits before the next one.
inline constexpr Micros kAcceptPauseUs = 100'000;
// Connections above maxclients, for operators, and how long one may be idle before and after its
// first command.
inline constexpr size_t kSpareClients = 16;
inline constexpr Micros kSpareSilentUs = 2'000'000;
inline constexpr Micros kSpareIdleUs = 30'000'000;
// Handshakes beyond all room, until the greeter has closed them or stalled ones in their place.
inline constexpr size_t kUndecidedHandshakes = 16;
// After so many wrong passwords, each further one delays its connection's logins by another step.
inline constexpr uint32_t kFreeWrongPasswords = 10;
inline constexpr Micros kLoginDelayStepUs = 20'000;
inline constexpr Micros kMostLoginDelayUs = 1'000'000;
inline constexpr Micros kWrongPasswordsKeptUs = 60'000'000;

// After a snapshot for the directive `save`, successful or not, the next one waits so long.
inline constexpr Micros kSaveAgainUs = 5'000'000;

// A node that stops first takes a snapshot, if the next start would otherwise repeat more than
// kLeastWorkSavedUs of work, and if the snapshot will probably take no longer than kSaveAtStopUs.
// The process ends after five seconds in any case.
inline constexpr Micros kLeastWorkSavedUs = 100'000;
inline constexpr Micros kSaveAtStopUs = 3'000'000;

// Eviction keeps so small a part of maxmemory free (1/128), so that one entry makes room for many
// writes.
inline constexpr size_t kEvictionReserve = 128;
// Writes wait while memory exceeds maxmemory by more than this part of it (1/16).
inline constexpr size_t kMostOvershoot = 16;
// How often the nodes tell each other their memory, and which keys were used.
inline constexpr Micros kTellUsesEveryUs = 100'000;
// The most keys in one entry.
inline constexpr size_t kMostVictims = 1'000;
// If the policy spared all keys, eviction waits so long before it tries again.
inline constexpr Micros kEvictAgainUs = 100'000;

// So many kinds of errors (first words) are counted apart. All others are counted together.
inline constexpr size_t kErrorKinds = 128;

// RAFT LOG shows at most so many entries, commands of an entry, arguments of a command and bytes of
// an argument. The rest is counted.
inline constexpr size_t kRaftLogDefault = 10;
inline constexpr size_t kRaftLogMax = 1000;
inline constexpr size_t kRaftLogCommands = 32;
inline constexpr size_t kRaftLogArguments = 16;
inline constexpr size_t kRaftLogArgumentBytes = 128;

// Lines of the log that wait to be written. Above this they are dropped (server/net/log_lines.h).
inline constexpr size_t kLogLinesBytes = size_t{1} << 20;

// Audit events that wait to be written. Requests stall at half of this size, and events are dropped
// above it (server/net/audit_file.h).
inline constexpr size_t kAuditQueueBytes = size_t{8} << 20;
// Requests no longer stall when the oldest of those events has waited this long.
inline constexpr int64_t kAuditStallUs = 1'000'000;
// One line of the audit log. A pipe takes this much in one atomic write.
inline constexpr size_t kAuditLineBytes = 4096;
// One text in such a line before escaping, and the list items of one event.
inline constexpr size_t kAuditTextBytes = 256;
inline constexpr size_t kAuditItems = 1024;

// A node recognizes so many former versions of a rewritten file (server/config/baseline.h).
inline constexpr size_t kMaxRewritesPerFile = 64;
// Its report of user lines keeps the names of removed lines up to this count.
inline constexpr size_t kMaxReportedNames = 4096;

// RAFT EVENTS: how many events are kept, how many are shown by default, and the size of their file.
inline constexpr size_t kEventsKept = 1024;
inline constexpr size_t kEventsDefault = 32;
inline constexpr uint64_t kEventFileBytes = uint64_t{4} << 20;
// The bytes that each log may still write when it has reached the disk's reserve.
inline constexpr uint64_t kLastLinesBytes = uint64_t{256} << 10;

static_assert(kBatchBytes < kMaxFrameBytes && kBatchBytes <= kTurnBytes);
static_assert(4 * kTellFeatureEveryUs < replica::kFeatureToldHoldsUs);
static_assert(kMaxRequestBytes + 2 * kCarriedMessageBytes + 2 * kBatchBytes < kMaxFrameBytes);
static_assert(kCarriedMessageBytes < kCarriedBytes && kCarriedBytes < kPeerQueueBytes);
static_assert(replica::kSnapshotPieceBytes < kPeerQueueBytes);

// How long a node that stops waits to become a learner (server/node/cluster/auto_members.h).
inline constexpr Micros kDemotionPatienceUs = 10'000'000;

}  // namespace kvorum::server
