// SPDX-License-Identifier: Apache-2.0
//
// Serves clients from inside a long script that runs as a read, so that one of them can kill it.
//
// The node is in the middle of a command then, and its clock stands still. So this serves only
// sessions that have no open request, and only commands that need neither the data nor another
// node. All others wait, or get BUSY after busy-reply-threshold.
#pragma once

#include <optional>
#include <string>

#include "server/node/context/turn_budget.h"
#include "server/node/session/sessions.h"

namespace kvorum::server {

class Access;
class Input;
class KeyWatchers;
class Router;

// The node's thread.
class BusyClients {
 public:
  BusyClients(Surroundings& around, Sessions& sessions, Access& access, KeyWatchers& watchers,
              Router& router, Input& input, TurnBudget& budget)
      : around_(around),
        sessions_(sessions),
        access_(access),
        watchers_(watchers),
        router_(router),
        input_(input),
        budget_(budget) {}

  // The script of `caller`, with these arguments, calls this every few milliseconds. True: it was
  // killed.
  bool Interrupt(const Session& caller, store::Argv argv, bool is_first_call);

  // Whether Interrupt is running. Then each request must pass here first.
  [[nodiscard]] bool is_serving() const { return is_serving_; }
  // Nothing: the request is dispatched as usual.
  std::optional<Verdict> Pass(Session& session, const Request& request,
                              const store::CommandRow& row);

 private:
  struct Script {
    uint64_t caller = 0;  // the session's id
    store::Argv argv{};
    Micros began = 0;
    Micros served_at = 0;  // 0: clients have not been served yet
    bool is_killed = false;
  };

  [[nodiscard]] bool MayServe(const Session& session) const;
  void Serve(Session& session);
  [[nodiscard]] bool IsOverThreshold(Micros now) const;
  [[nodiscard]] bool IsFunction() const;
  [[nodiscard]] std::string BusyError() const;
  Verdict Refuse(Session& session, const Request& request, const store::CommandRow& row,
                 const std::string& error);
  Verdict Kill(Session& session, const Request& request, const store::CommandRow& row);
  Verdict ShowFunction(Session& session, const Request& request);

  Surroundings& around_;
  Sessions& sessions_;
  Access& access_;
  KeyWatchers& watchers_;
  Router& router_;
  Input& input_;
  TurnBudget& budget_;
  Script script_;
  bool is_serving_ = false;
};

}  // namespace kvorum::server
