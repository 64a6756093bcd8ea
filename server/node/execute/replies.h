// SPDX-License-Identifier: Apache-2.0
//
// The rules of a session's request queue (docs/internals/data-path.md, decision 0023).
//
// Only writes are sent ahead. A read waits in the queue and runs on the client's own node: at the
// head when its read index is applied, or just before this node applies the session's next write,
// whichever comes first (server/node/execute/reads.h).
//
//   One exit.         Only the head ends a reply. It writes straight into the output, and other
//                     items write into buffers of their own.
//   One destination.  All items go to the same place, in the same term and configuration.
//   One retry.        If the head was not executed and nothing behind it has run, the whole queue
//                     returns to the backlog. While a later outcome is open, the head waits. If a
//                     later request has run, it is too late, and the head gets an error.
//
// Batches, Carrier, Relay and Lanes send items, and report one outcome for each, in any order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/node/push/notifications.h"
#include "server/node/session/sessions.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

class Access;
class AuditLog;
class BlockedClients;

// The node's thread.
class Replies {
 public:
  // Runs a deferred command, and returns its reply. It may be called while an entry is applied.
  using RunDeferred =
      std::function<std::string(Session&, const Request&, const store::CommandRow&)>;

  Replies(Surroundings& around, const SlotOwnership& ownership, Statistics& stats,
          Sessions& sessions, Notifications& notifications, BlockedClients& blocked, Access& access,
          AuditLog& audit, RunDeferred run_deferred)
      : around_(around),
        ownership_(ownership),
        stats_(stats),
        sessions_(sessions),
        notifications_(notifications),
        blocked_(blocked),
        access_(access),
        audit_(audit),
        run_deferred_(std::move(run_deferred)) {}

  // ---- admission --------------------------------------------------------------------------------
  // A request that is not admitted waits until the queue is empty.
  [[nodiscard]] Destination To(Destination::Kind kind) const {
    const raft::Core& core = around_.member().core();
    return {kind, core.term(), core.configuration_index(), NodeId()};
  }
  [[nodiscard]] bool Admits(const Session& session) const {
    return session.queue.is_open() && session.queue.bytes() <= around_.config().output_soft_limit;
  }
  [[nodiscard]] bool Admits(const Session& session, const Destination& to) const {
    return Admits(session) && (session.queue.empty() || session.queue.destination() == to);
  }
  // Returns tentative writes in the queue to the backlog: they now go through the log, too.
  [[nodiscard]] bool AdmitsWrite(Session& session, const Destination& to,
                                 const store::CommandRow& row, store::Argv argv);
  // How many replies of unknown size the session may wait for.
  [[nodiscard]] size_t Allowed(const Session& session) const;
  // `bytes`: held elsewhere for the request.
  QueuePlace Add(Session& session, RequestQueue::Kind kind, const Request& request,
                 const store::CommandRow* row, const Destination& to, size_t bytes = 0);
  void Defer(Session& session, const Request& request, const store::CommandRow& row);
  // Admits a request together with its reply.
  void Answer(Session& session, const Request& request, std::string bytes, Position position = {});
  // Ends a RequestQueue::Hold.
  void Release(Session& session);

  // ---- requests that run on this node's state, one at a time ------------------------------------
  // Where the reply goes. nullptr: nobody needs it.
  resp::Reply* BeginReply(Session& session, const Request& request, QueuePlace place);
  [[nodiscard]] std::string_view written() const {
    return std::string_view(*buffer_).substr(begin_);
  }
  // For a read that runs no other commands: a long value may go from its record straight to the
  // socket. Executed must follow before the keyspace changes.
  void AllowLending(const Session& session) {
    if (buffer_ == &session.output) reply_.LendTo(&lent_);
  }
  [[nodiscard]] size_t reply_bytes() const {
    return written().size() + (lent_.empty() ? 0 : lent_.size() + resp::kLineEnd.size());
  }
  // False: the reply was dropped, and the session waits for the memory to hold it.
  [[nodiscard]] bool KeepReply(Session& session) {
    if (buffer_ != &session.output ||
        sessions_.memory().ClaimReply(session, request_.sequence, begin_, reply_bytes()))
      return true;
    const bool has_grown = written().size() > begin_;
    DropReply();
    if (has_grown) session.output.shrink_to_fit();
    return false;
  }
  void DropReply() {
    buffer_->resize(begin_);
    lent_ = {};
  }
  void Executed(Session& session, QueuePlace place, Position position, bool logged);

  // ---- other outcomes ---------------------------------------------------------------------------
  // Another node has executed it, or may have. `untracked`: see RequestQueue::Answer.
  void ExecutedElsewhere(Session& session, QueuePlace place, std::string bytes, Position position,
                         bool untracked);
  void Unknown(Session& session, QueuePlace place);
  // The leader has answered with an error instead of proposing it.
  void Rejected(Session& session, QueuePlace place, std::string error);
  void NotExecuted(Session& session, QueuePlace place, std::vector<std::string> argv = {});
  // The oldest unanswered read can no longer run before the next write.
  void ReadInDoubt(Session& session);
  // The session's reads have lost their read indexes.
  void RetryReads(Session& session);

  // ---- flow -------------------------------------------------------------------------------------
  // Ends the replies at the head, as far as they are known and the output has room.
  void Advance(Session& session);
  // Lets the sessions go on that are stalled for this reason.
  void Resume(Stall why);
  [[nodiscard]] bool GoesOn(const Session& session) const;
  [[nodiscard]] bool TakesMore(const Session& session) const;
  [[nodiscard]] bool OutputHasRoom(const Session& session) const;
  // Whether the request's keys suggest a long reply, for which the session's link has no room.
  [[nodiscard]] bool WaitsForLink(Session& session, const Request& request,
                                  const store::CommandRow& row) const {
    return session.link != nullptr && session.link->IsFull(session) &&
           ExpectsLongReply(request, row) && !session.link->AdmitLong(session);
  }

 private:
  [[nodiscard]] bool ExpectsLongReply(const Request& request, const store::CommandRow& row) const;
  [[nodiscard]] bool MayPassReads(Session& session) const;
  [[nodiscard]] bool CanPublish(const store::CommandRow& row, store::Argv argv) const;
  [[nodiscard]] bool IsNext(const Session& session, QueuePlace place) const;
  QueuePlace Push(Session& session, RequestQueue::Kind kind, const Request& request,
                  const store::CommandRow* row, size_t bytes);
  void SendLent(Session& session);
  void TakeBuffered(Session& session, QueuePlace place, RequestQueue::Answer answer);
  void SetAnswer(Session& session, QueuePlace place, RequestQueue::Answer answer);
  void SetError(Session& session, QueuePlace place, std::string_view error);
  void Pop(Session& session);
  void Retry(Session& session);
  void End(Session& session, const Request& request, RequestQueue::Answer& answer);
  void NoteEnd(Session& session, uint64_t sequence, std::string_view reply, Position position);
  void RunEpilogue(Session& session, uint64_t sequence, std::string& reply);
  void NoticeIdle(Session& session);

  Surroundings& around_;
  const SlotOwnership& ownership_;
  Statistics& stats_;
  Sessions& sessions_;
  Notifications& notifications_;
  BlockedClients& blocked_;
  Access& access_;
  AuditLog& audit_;
  RunDeferred run_deferred_;
  // The reply that is being written: in a session's output, or in spare_.
  std::string spare_;
  std::string* buffer_ = &spare_;
  size_t begin_ = 0;
  std::string_view lent_;  // follows the bytes in buffer_
  Request request_;
  resp::Reply reply_ = resp::Reply::Discard();
};

}  // namespace kvorum::server
