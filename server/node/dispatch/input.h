// SPDX-License-Identifier: Apache-2.0
//
// Turns the bytes of clients into requests. It visits the sessions that have new work, and then
// those that the scheduler has kept waiting.
#pragma once

#include <span>

#include "server/node/dispatch/dispatcher.h"
#include "server/node/dispatch/router.h"

namespace kvorum::server {

// The node's thread.
class Input {
 public:
  Input(Surroundings& around, Statistics& stats, Sessions& sessions, Replies& replies, Reads& reads,
        const Batches& batches, Router& router, Dispatcher& dispatcher, TurnBudget& budget)
      : around_(around),
        stats_(stats),
        sessions_(sessions),
        replies_(replies),
        reads_(reads),
        batches_(batches),
        router_(router),
        dispatcher_(dispatcher),
        budget_(budget) {}

  // Once a turn.
  void ProcessSessions();
  bool ProcessBacklog(Session& session);
  bool ProcessInput(Session& session);

 private:
  void YieldToConfirmations();
  void VisitDirty();
  void VisitWaiting();
  // False: no session may go now.
  bool VisitNext(Resource resource);
  void Process(Session& session);
  void WaitForLink(Session& session);
  bool MayDispatch(Session& session);
  [[nodiscard]] bool VisitIsOver(const Session& session) const;
  void FetchAhead(std::span<Session* const> sessions) const;
  void FetchAhead(const Session& session) const;
  void ProtocolError(Session& session, const resp::ParseResult& result);

  Surroundings& around_;
  Statistics& stats_;
  Sessions& sessions_;
  Replies& replies_;
  Reads& reads_;
  const Batches& batches_;
  Router& router_;
  Dispatcher& dispatcher_;
  TurnBudget& budget_;
  bool waiting_go_first_ = false;  // the last turn had no time left for them
  size_t in_flight_before_ = 0;    // of the visited session
};

}  // namespace kvorum::server
