// SPDX-License-Identifier: Apache-2.0
//
// Takes a command that may run to the place where it is executed, by its row's route:
//
//   local    executed here
//   read     at a read point, or by a follower after READONLY (server/node/execute/reads.h)
//   write    into the open batch (server/node/execute/batches.h)
//   not the leader: MOVED, or carried to it (server/node/forward/carrier.h), or parked while there
//   is none
//
// A command that the session's queue does not admit stalls (server/node/execute/replies.h).
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "server/node/capacity/room.h"
#include "server/node/cross_shard/script_spread.h"
#include "server/node/dispatch/farewell.h"
#include "server/node/execute/batches.h"
#include "server/node/execute/reads.h"
#include "server/node/execute/waiter_queues.h"
#include "server/node/forward/carrier.h"
#include "server/node/migration/key_holds.h"
#include "server/node/session/local_call.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

class FeatureTeller;

// A local command that runs only when the session's queue is empty.
inline bool IsBarrier(const store::CommandRow& row) {
  return row.route == store::Route::kLocal && !row.Has(store::kFlagImmediate) &&
         !row.Has(store::kFlagDeferred);
}

// The node's thread.
class Router {
 public:
  Router(Node& node, Surroundings& around, const SlotOwnership& ownership, Statistics& stats,
         Sessions& sessions, Access& access, const Neighbours& neighbours,
         const LeaderWatch& leader, Room& room, Carrier& carrier, BlockedClients& blocked,
         Replies& replies, Reads& reads, Batches& batches, Farewell& farewell, TurnBudget& budget,
         WaiterQueues& waiters, ScriptSpread& scripts, KeyHolds& holds,
         const FeatureTeller& feature)
      : node_(node),
        around_(around),
        ownership_(ownership),
        stats_(stats),
        sessions_(sessions),
        access_(access),
        neighbours_(neighbours),
        leader_(leader),
        room_(room),
        carrier_(carrier),
        blocked_(blocked),
        replies_(replies),
        reads_(reads),
        batches_(batches),
        farewell_(farewell),
        budget_(budget),
        waiters_(waiters),
        scripts_(scripts),
        holds_(holds),
        feature_(feature) {}

  // The session's queue must admit a request (Admits).
  Verdict Run(Session& session, const Request& request, const store::CommandRow& row);
  Verdict RunWaiting(Session& session, const Request& request, const store::CommandRow& row);
  // Answers the request with these bytes, or with this error, behind all earlier replies.
  Verdict Deliver(Session& session, const Request& request, std::string_view bytes);
  Verdict Refuse(Session& session, const Request& request, std::string_view error);
  // As Refuse, but the error for a transaction says that it is discarded.
  Verdict Reject(Session& session, const Request& request, const store::CommandRow& row,
                 std::string_view error);
  // See Replies::RunDeferred.
  std::string RunDeferred(Session& session, const Request& request, const store::CommandRow& row);
  [[nodiscard]] bool Admits(const Session& session) const { return replies_.Admits(session); }
  // The request waits, or gets CLUSTERDOWN when that takes too long.
  Verdict Park(Session& session, const Request& request, ParkCause cause = {});
  // For the causes within this shard.
  [[nodiscard]] bool HasEnded(ParkCause::Kind cause) const;
  // Answers CLUSTERDOWN now.
  Verdict RefuseWithoutLeader(Session& session, const Request& request);
  // The request waits until a pause or a step-down has ended.
  Verdict Delay(Session& session);
  // Parks the request until the next entry is applied.
  Verdict AwaitEntry(Session& session, const Request& request);
  void EntryApplied();
  [[nodiscard]] std::optional<std::string> Redirection(const Session& session,
                                                       const store::CommandRow& row,
                                                       store::Argv argv) const;
  [[nodiscard]] static std::string Moved(uint16_t slot, const Address& to);

 private:
  Verdict RunLocal(Session& session, const Request& request, const store::CommandRow& row);
  Next CallHandler(Session& session, const Request& request, const store::CommandRow& row,
                   const RequestCost& cost, std::string& bytes);
  Verdict RunAtLeader(Session& session, const Request& request, const store::CommandRow& row,
                      const next::AtLeader& instead);
  Verdict RunRead(Session& session, const Request& request, const store::CommandRow& row);
  [[nodiscard]] bool MayTryAsRead(const Session& session, const Request& request) const;
  Verdict RunScript(Session& session, const Request& request, const store::CommandRow& row);
  [[nodiscard]] bool IsStaleScript(const Session& session, const Request& request,
                                   const store::CommandRow& row) const;
  Verdict RunStaleScript(Session& session, const Request& request, const store::CommandRow& row);
  // Nothing: the write needs the log.
  std::optional<Verdict> TryAsRead(Session& session, const Request& request,
                                   const store::CommandRow& row);
  std::optional<Verdict> RunAtReadPoint(Session& session, const Request& request,
                                        const store::CommandRow& row,
                                        const replica::ReadStart& start);
  Verdict RunWrite(Session& session, const Request& request, const store::CommandRow& row);
  Verdict RefuseUnlessItReads(Session& session, const Request& request,
                              const store::CommandRow& row, std::string_view refusal);
  bool AwaitsCaching(Session& session, const Request& request, const store::CommandRow& row);
  [[nodiscard]] bool LacksFollowers(const Session& session, const Request& request,
                                    const store::CommandRow& row) const;
  Verdict Propose(Session& session, const Request& request, const store::CommandRow& row);
  [[nodiscard]] bool MayBeginBlocking(Session& session, const Request& request,
                                      const store::CommandRow& row);
  [[nodiscard]] bool BypassesBacklog(const Session& session, const Request& request,
                                     const store::CommandRow& row) const;
  [[nodiscard]] bool IsAboutToApply(Index index) const;
  [[nodiscard]] bool AcceptsStale(const Session& session, const store::CommandRow& row) const;
  Verdict Elsewhere(Session& session, const Request& request, const store::CommandRow& row);
  Verdict ForwardToLeader(Session& session, const Request& request, const store::CommandRow& row);
  [[nodiscard]] bool IsTooNew(const store::CommandRow& row, const Request& request,
                              resp::Reply& error) const;

  Node& node_;  // only handed on, to the handlers of local commands
  Surroundings& around_;
  const SlotOwnership& ownership_;
  Statistics& stats_;
  Sessions& sessions_;
  Access& access_;
  const Neighbours& neighbours_;
  const LeaderWatch& leader_;
  Room& room_;
  Carrier& carrier_;
  BlockedClients& blocked_;
  Replies& replies_;
  Reads& reads_;
  Batches& batches_;
  Farewell& farewell_;
  TurnBudget& budget_;
  WaiterQueues& waiters_;
  ScriptSpread& scripts_;
  KeyHolds& holds_;
  const FeatureTeller& feature_;
  bool entry_awaited_ = false;
};

}  // namespace kvorum::server
