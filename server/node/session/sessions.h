// SPDX-License-Identifier: Apache-2.0
//
// All clients of a node, and the lists of those to look at next:
//
//   dirty    has something to execute
//   stalled  has something to execute, but must wait (Stall says why)
//   output   has bytes to send, or is to be closed
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "server/node/context/surroundings.h"
#include "server/node/scheduling/scheduler.h"
#include "server/node/session/client_memory.h"
#include "server/node/session/park_timers.h"
#include "server/node/session/recent_peak.h"
#include "server/node/session/request_cost.h"
#include "server/node/session/session.h"
#include "server/node/session/statistics.h"

namespace kvorum::server {

// The node's thread.
class Sessions : SchedulerFacts {
 public:
  // By id: the order in which clients are woken or sent away must be the same in every run.
  using All = std::map<uint64_t, std::unique_ptr<Session>>;

  // `withdraw` ends the commands of a session that wait for a key, here or in another shard.
  Sessions(Surroundings& around, NodeCounters& count, std::function<void(Session&)> withdraw)
      : around_(around), count_(count), withdraw_(std::move(withdraw)), scheduler_(*this) {}

  // `link` is for a client of another node.
  Session& Open(Source source, PortKind kind, ReplyLink* link = nullptr);
  [[nodiscard]] const All& all() const { return all_; }
  // A client of this node by its id. nullptr: there is none, or it is gone.
  [[nodiscard]] Session* FindClient(uint64_t id) const;

  // ---- work -------------------------------------------------------------------------------------
  void MarkDirty(Session& session);
  [[nodiscard]] bool has_dirty() const { return !dirty_.empty(); }
  // The list is valid until the next call.
  [[nodiscard]] std::span<Session* const> TakeDirty();
  // Call it before a session of that list is processed.
  static void BeginProcessing(Session& session) { session.lists.dirty.Clear(); }
  // These sessions had no turn. They come first in the next one.
  void ReturnDirty(std::span<Session* const> sessions);
  // Puts the request back among the waiting ones, by its sequence. It is decided again.
  void PutBack(Session& session, OwnedRequest request);
  // The same for a request that has stalled, and so needs no turn.
  void KeepStalled(Session& session, OwnedRequest request);

  // ---- admission (docs/decisions/0047-admission.md) ---------------------------------------------
  [[nodiscard]] Scheduler& scheduler() { return scheduler_; }
  [[nodiscard]] const Scheduler& scheduler() const { return scheduler_; }
  // The node's own sessions wait for no time.
  void BeginVisit(Session& session) {
    if (ServesClient(session.source) && !session.killed()) {
      scheduler_.BeginVisit(session.account);
    } else {
      scheduler_.EndVisit();
    }
  }
  [[nodiscard]] RequestCost Expect(const Session& session, Resource resource,
                                   const store::CommandRow& row, const Request& request) const {
    return ExpectedCost(scheduler_.model(), session.account.costs, resource, row, request);
  }
  // Whether the request may be sent to another node. If not, stall the session with Stall::kPeer.
  [[nodiscard]] static bool MaySend(SendWindow& window, Session& session, const Request& request);
  // Call it once a turn. Lets the sessions go on for which there is memory now.
  void GrantMemory();

  // ---- stalls -----------------------------------------------------------------------------------
  void SetStall(Session& session, Stall why);
  // Stalls the session and adds it to the list for Resume.
  void Suspend(Session& session, Stall why);
  // The request at hand cannot run now. Resume ends the stall, unless EndsWithVisit.
  Verdict Stalled(Session& session, Stall why);
  // Lets sessions with this reason go on. First calls `visit` for each.
  void Resume(Stall why, const std::function<void(Session&)>& visit);
  void SetParkTimeout(Micros timeout) { park_timeout_ = timeout; }
  // Stalls the session. False: its time for this cause is over, and the request must be refused.
  [[nodiscard]] bool Park(Session& session, uint64_t sequence, ParkCause cause);
  [[nodiscard]] ParkTimers& park_timers() { return park_timers_; }
  // Sessions whose waiting time is over go on, or are told that there is no leader.
  void ResumeExpired();
  [[nodiscard]] Micros NextExpiry() const;  // the greatest Micros: none

  // ---- output -----------------------------------------------------------------------------------
  void MarkOutput(Session& session);
  // For a session whose owner takes its output.
  static void NeverFlush(Session& session) { session.lists.output.Set(); }
  // Calls `flush` for each that was marked, has no link, and whose output is not held.
  void Flush(const std::function<void(Session&)>& flush);
  // Call it before a reply is written. False: the client is being disconnected. A reply is never
  // refused for its size, because the client had no chance to read the ones before it.
  [[nodiscard]] bool TakesReply(Session& session);
  // The reply to this request is complete in the output, or was muted. Only Replies calls it.
  void EndReply(Session& session, uint64_t sequence, Position position, bool logged);
  // For the simulator, which checks the order and the position of every reply.
  using ReplyObserver = std::function<void(const Session&, uint64_t sequence)>;
  void ObserveReplies(ReplyObserver observer) { observer_ = std::move(observer); }
  // Adds bytes between two replies: a message, an invalidation, a line of MONITOR.
  void Push(Session& session, std::string_view bytes);
  [[nodiscard]] ClientMemory& memory() { return memory_; }
  [[nodiscard]] size_t OutputLimit() const {
    return memory_.OutputLimit(around_.config().output_soft_limit);
  }
  // Logs and counts a client that is being disconnected because it does not read its output.
  void NoteUnread(const Session& session);
  // Other sessions get replies in the middle of this one's command.
  void NoteInterrupted(const Session& session) { interrupted_ = session.id; }
  // Once a turn, for ClientMemory::SetFreed.
  void FollowData();
  // Enforces maxmemory-clients.
  void EvictIfOverLimit() {
    if (memory_.MayBeOverLimit()) Evict();
  }

  // ---- the end ----------------------------------------------------------------------------------
  void Close(Session& session, Closing when);
  // The socket of a killed session is closed only after this turn. By then a pop that waits could
  // have taken the element of a later push. So call this before a request is dispatched.
  void WithdrawKilled() {
    while (!killed_.empty()) {
      for (Session* const session : std::exchange(killed_, {})) {
        if (!session->closed()) withdraw_(*session);
      }
    }
  }
  void EndTurn() {
    FreeClosed();
    CountWaiting();
  }

 private:
  [[nodiscard]] Micros Time() const final { return around_.now().boot_us; }
  [[nodiscard]] std::optional<size_t> UncommittedBytes() const final;
  [[nodiscard]] Workload WorkloadOf(const Account& account) const final;
  void FreeClosed();
  void CountWaiting();  // for the metrics

  [[nodiscard]] Micros ParkedUntil(const Session& session) const;
  void Evict();
  void Evict(Session& session);
  void KillAndFree(Session& session);
  void ReleaseEvicted();

  Surroundings& around_;
  NodeCounters& count_;
  std::function<void(Session&)> withdraw_;
  All all_;
  uint64_t opened_ = 0;
  Micros park_timeout_ = 0;
  ParkTimers park_timers_;
  ClientMemory memory_;
  RecentPeak data_peak_;
  uint64_t evicted_bytes_ = 0;  // since ReleaseEvicted
  ReplyObserver observer_;
  uint64_t replying_ = 0;  // the id of the last session that TakesReply has accepted
  uint64_t interrupted_ = 0;
  std::vector<Session*> dirty_;
  std::vector<Session*> stalled_;
  std::vector<Session*> outputs_;
  std::vector<Session*> killed_;
  std::vector<Session*> closed_;
  // Swapped with dirty_ and outputs_, so that a turn allocates no list.
  std::vector<Session*> visited_;
  std::vector<Session*> flushed_;
  Scheduler scheduler_;
  Micros counted_at_ = 0;  // by CountWaiting
};

}  // namespace kvorum::server
