// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/busy_clients.h"

#include <algorithm>
#include <string_view>

#include "resp/format.h"
#include "server/node/acl/access.h"
#include "server/node/dispatch/input.h"
#include "server/node/dispatch/router.h"
#include "server/node/push/key_watchers.h"
#include "server/node/session/connection_setup.h"
#include "store/command/families.h"
#include "store/lua/script.h"

namespace kvorum::server {
namespace {

constexpr Micros kKillableAfterUs = 1'000'000;
constexpr Micros kServeEveryUs = 10'000;
// A read that arrives during the script needs a lease that is checked with a later time.
static_assert(kServeEveryUs >= kTurnUs, "the script must have used up the turn");

// Libraries send these before their first command. If MULTI were refused, the rest of its
// transaction could run once the script has ended.
bool RunsMeanwhile(const Session& session, const store::CommandRow& row) {
  constexpr std::string_view kNames[] = {"auth",   "client|setinfo", "client|setname", "discard",
                                         "hello",  "multi",          "quit",           "reset",
                                         "select", "unwatch"};
  const bool is_queued = session.transaction != nullptr && !row.Has(store::kFlagEndsMulti);
  return !is_queued && std::ranges::find(kNames, row.name) != std::end(kNames);
}

bool IsShutdownNosave(const Request& request, const store::CommandRow& row) {
  return row.name == "shutdown" && std::ranges::any_of(request.argv, [](std::string_view word) {
           return resp::EqualsIgnoreCase(word, "nosave");
         });
}

}  // namespace

bool BusyClients::Interrupt(const Session& caller, store::Argv argv, bool is_first_call) {
  const Micros now = around_.stopwatch().Read();
  if (is_first_call) script_ = {.caller = caller.id, .argv = argv, .began = now};
  if (now < std::max(script_.began, script_.served_at) + kServeEveryUs ||
      (now < script_.began + kKillableAfterUs && !IsOverThreshold(now)))
    return false;
  if (script_.served_at == 0) {
    around_.host().LogRarely(Host::Nuisance::kLongScript,
                             "a read-only script of client " + caller.caller().address +
                                 " blocks this node. " + (IsFunction() ? "FUNCTION" : "SCRIPT") +
                                 " KILL at this node stops it");
  }
  script_.served_at = now;
  sessions_.NoteInterrupted(caller);
  const TurnBudget budget = budget_;
  is_serving_ = true;
  around_.host().ServeMeanwhile([this](const Session& session) { return MayServe(session); },
                                [this](Session& session) { Serve(session); });
  is_serving_ = false;
  budget_ = budget;
  return script_.is_killed;
}

bool BusyClients::MayServe(const Session& session) const {
  return session.id != script_.caller && session.kind != PortKind::kSentinel && !session.Owed() &&
         session.blocked == nullptr && !session.closing() &&
         (session.stall == Stall::kNone || session.stall == Stall::kSoon);
}

void BusyClients::Serve(Session& session) {
  if (!session.HasWork()) return;
  budget_.BeginTurn(script_.served_at);
  if (input_.ProcessBacklog(session)) input_.ProcessInput(session);
  sessions_.MarkDirty(session);
}

bool BusyClients::IsOverThreshold(Micros now) const {
  const uint64_t threshold_ms = around_.config().busy_reply_threshold_ms;
  return threshold_ms != 0 && static_cast<uint64_t>(now - script_.began) / 1000 >= threshold_ms;
}

bool BusyClients::IsFunction() const {
  return store::StoreIndex().Find(script_.argv[0])->script == store::ScriptBy::kFunctionName;
}

std::string BusyClients::BusyError() const {
  return std::string("BUSY Redis is busy running a script. You can only call ") +
         (IsFunction() ? "FUNCTION" : "SCRIPT") + " KILL or SHUTDOWN NOSAVE.";
}

std::optional<Verdict> BusyClients::Pass(Session& session, const Request& request,
                                         const store::CommandRow& row) {
  if (script_.is_killed || request.form != store::kNoOpcode)
    return sessions_.Stalled(session, Stall::kSoon);
  if (RunsMeanwhile(session, row)) return std::nullopt;
  const bool is_stats = row.name == "function|stats";
  const bool is_about_script =
      session.transaction == nullptr &&
      (row.Has(store::kFlagKillsScript) || is_stats || IsShutdownNosave(request, row));
  // A client would not notice that its WATCH or SUBSCRIBE in a pipeline has failed.
  if (!is_about_script && (!IsOverThreshold(script_.served_at) || SetsUpConnection(request.argv)))
    return sessions_.Stalled(session, Stall::kSoon);
  session.calls[request.sequence].row = &row;
  if (!session.authenticated) return Refuse(session, request, row, std::string(store::kNoAuth));
  if (!is_about_script) return Refuse(session, request, row, BusyError());
  if (const std::optional<store::Denial> denial = Access::Check(session, row, request))
    return Refuse(session, request, row, access_.Refuse(session, *denial, "toplevel"));
  return is_stats ? ShowFunction(session, request) : Kill(session, request, row);
}

Verdict BusyClients::Refuse(Session& session, const Request& request, const store::CommandRow& row,
                            const std::string& error) {
  if (session.transaction == nullptr || request.sequence <= session.transaction->from)
    return router_.Refuse(session, request, error);
  session.transaction->refused = true;
  if (row.name != "exec") return router_.Refuse(session, request, error);
  watchers_.DiscardTransaction(session);
  return router_.Refuse(session, request, std::string(kExecAborted) + error);
}

// SHUTDOWN runs when the script has ended.
Verdict BusyClients::Kill(Session& session, const Request& request, const store::CommandRow& row) {
  const bool is_kill = row.Has(store::kFlagKillsScript);
  if (is_kill && row.name.starts_with("function") != IsFunction())
    return router_.Refuse(session, request, BusyError());
  script_.is_killed = true;
  around_.host().Log(Host::Level::kNotice,
                     "client " + session.peer_address + " has killed the running script");
  return is_kill ? router_.Deliver(session, request, "+OK\r\n")
                 : sessions_.Stalled(session, Stall::kSoon);
}

Verdict BusyClients::ShowFunction(Session& session, const Request& request) {
  if (!IsFunction()) return router_.Refuse(session, request, BusyError());
  std::string bytes;
  resp::Reply reply(&bytes, request.protocol);
  reply.Map(2);
  reply.Bulk("running_script");
  reply.Map(3);
  reply.Bulk("name");
  reply.Bulk(script_.argv[1]);
  reply.Bulk("command");
  reply.Array(script_.argv.size());
  for (const std::string_view word : script_.argv) reply.Bulk(word);
  reply.Bulk("duration_ms");
  reply.Integer((script_.served_at - script_.began) / 1000);
  reply.Bulk("engines");
  store::ReplyWithEngines(around_.machine().functions(), reply);
  return router_.Deliver(session, request, bytes);
}

}  // namespace kvorum::server
