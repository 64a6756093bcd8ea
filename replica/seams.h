// SPDX-License-Identifier: Apache-2.0
//
// The interfaces of a group member to the world. The server implements them over
// threads and sockets, the simulator over virtual ones. The member cannot see the difference.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "disk/stored_log.h"
#include "raft/messages.h"
#include "raft/types.h"
#include "replica/event.h"
#include "store/machine.h"

namespace kvorum::replica {

using ProposalId = uint64_t;  // chosen by the proposer, ascending
using ReadTicket = uint64_t;  // chosen by the member, ascending

// One thread for slow files. It runs jobs in the order given. Later `done` is called on the
// member's thread, in the same order, as an input of a turn.
class Background {
 public:
  virtual ~Background() = default;
  virtual void Run(std::function<void()> work, std::function<void()> done) = 0;
};

// The write-ahead log, on a thread of its own. Calls return at once and are carried out in order.
class LogDisk {
 public:
  virtual ~LogDisk() = default;
  // Member::Persisted(save.number) is the answer. A failure ends the process.
  virtual void Save(raft::Save save) = 0;
  // Drops the log up to `base`. A durable snapshot covers it.
  virtual void Compact(raft::SnapshotMeta base) = 0;
  // The log has lost entries that it once held, up to `index`. The node must not vote before
  // CaughtUp, not even after a restart.
  virtual void Owes(Index index) = 0;
  // The log has regained what it once lost.
  virtual void CaughtUp() = 0;
  // See disk::Wal.
  virtual void LimitSpares(uint64_t bytes) = 0;
  // A call of Compact or LimitSpares has not been carried out yet.
  [[nodiscard]] virtual bool IsFreeingSpace() const = 0;
  // Of all segments and spares.
  [[nodiscard]] virtual uint64_t FileBytes() const = 0;
  // See disk::Wal.
  [[nodiscard]] virtual uint64_t AllocatedRoom() const = 0;
  // All entries that are reported as durable can be read here.
  [[nodiscard]] virtual const disk::StoredLog& stored() const = 0;
  // The thread for reads of stored(). A commit may depend on them, so it has no other work.
  [[nodiscard]] virtual Background& reader() = 0;
};

// Messages may be lost, and may overtake those to other peers. Calls never block. A message to an
// unknown or slow peer is dropped.
class Transport {
 public:
  virtual ~Transport() = default;
  virtual void Send(NodeId to, raft::Message message) = 0;
  // Sends now what was given to Send, because the next work of the member may take a while.
  virtual void SendNow() = 0;
};

// Measures how long something took, for nothing else.
class Stopwatch {
 public:
  virtual ~Stopwatch() = default;
  virtual Micros Read() = 0;
  // The processor time that the member's thread has used. Costs more than Read.
  virtual Micros Worked() = 0;
};

// The outcome of a proposal that was not applied here with its reply.
enum class Loss : uint8_t {
  kNever,    // certainly not applied, now or later: entries of another term took its place
  kUnknown,  // the outcome cannot be learned here in time
};

// The clients that wait: connections, and commands that were carried here. Called on the member's
// thread, inside a turn.
class Clients {
 public:
  virtual ~Clients() = default;
  // The proposal is about to be applied. Its replies go into the returned sink, which may be null.
  virtual store::ReplySink* Applying(ProposalId id) = 0;
  virtual void Applied(ProposalId id) = 0;
  virtual void Lost(ProposalId id, Loss loss) = 0;
  // An entry that this node did not propose is about to be applied. The returned sink (mostly null)
  // sees its commands with their origins: commands that were carried from here get their replies
  // there.
  virtual store::ReplySink* ApplyingForeign() = 0;
  // The first entry of `term` is about to be applied. No entry of an older term will follow.
  virtual void TermApplied(Term term) = 0;
  // The machine is in the state right behind this entry.
  virtual void EntryApplied(const raft::Entry& entry) = 0;
  // A snapshot of the present state is about to begin. Background jobs from this call end before
  // the log is compacted behind it.
  virtual void SnapshotBegins() {}
  // A snapshot has replaced the state, so the single changes up to its index are not known.
  virtual void StateReplaced() = 0;
  // Reads up to this ticket may be served now, from the machine as it is.
  virtual void ReadsReady(ReadTicket up_to) = 0;
  // Waiting reads will get no answer here. They had no effect and may be started again.
  virtual void ReadsLost() = 0;
  // Role, term or known leader changed, or a leader became ready.
  virtual void LeadershipChanged() = 0;
  // For the operator: something is wrong, and the member goes on.
  virtual void Warn(std::string_view text) = 0;
  // For the event log.
  virtual void Happened(Event event) = 0;
  // The member cannot go on. Do not call it again.
  virtual void Halt(const Status& why) = 0;
};

struct Seams {
  LogDisk& disk;
  Transport& transport;
  Background& background;
  Clients& clients;
  Stopwatch& stopwatch;
};

}  // namespace kvorum::replica
