// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/input.h"

#include <algorithm>
#include <array>
#include <utility>

#include "resp/peek.h"
#include "server/config/limits.h"

namespace kvorum::server {
namespace {

// A guess: a client whose last command was a read will read again.
bool WillRead(const Session& session) {
  return session.last_command != nullptr && session.last_command->route == store::Route::kRead;
}

}  // namespace

void Input::ProcessSessions() {
  budget_.BeginTurn(around_.stopwatch().Read());
  sessions_.scheduler().BeginTurn(around_.member().IsAskedOften());
  YieldToConfirmations();
  sessions_.GrantMemory();
  // These are dirty too, and would be stalled again in the order of that list.
  while (!budget_.TurnIsOver() && VisitNext(Resource::kLink)) budget_.BeginShare();
  if (waiting_go_first_) VisitWaiting();
  const bool had_time = !budget_.TurnIsOver();
  VisitDirty();
  waiting_go_first_ = had_time && budget_.TurnIsOver();
  YieldToConfirmations();
  VisitWaiting();
  sessions_.scheduler().EndVisit();
}

void Input::YieldToConfirmations() {
  if (around_.member().HasConfirmation()) sessions_.scheduler().Yield();
}

// Writes come first, because they only have to be proposed.
void Input::VisitWaiting() {
  for (const Resource resource : {Resource::kLog, Resource::kTurn}) {
    while (!budget_.TurnIsOver() && (resource == Resource::kTurn || batches_.TakesWaiting())) {
      if (!VisitNext(resource)) break;
    }
  }
}

bool Input::VisitNext(Resource resource) {
  const Account* const account = sessions_.scheduler().VisitNext(resource);
  if (account == nullptr) return false;
  reads_.ServeHeads(*account->session);
  Process(*account->session);
  return true;
}

void Input::VisitDirty() {
  const std::span<Session* const> sessions = sessions_.TakeDirty();
  size_t done = 0;
  for (; done < sessions.size(); ++done) {
    if (done % store::Machine::kKeysAhead == 0) {
      FetchAhead(sessions.subspan(done));
      if (done > 0) budget_.Worked(around_.stopwatch().Read());
    }
    if (budget_.TurnIsOver())
      break;  // stop before a session is visited, because each visit executes something
    Sessions::BeginProcessing(*sessions[done]);
    budget_.BeginShare();
    sessions_.BeginVisit(*sessions[done]);
    Process(*sessions[done]);
  }
  sessions_.ReturnDirty(sessions.subspan(done));
}

void Input::Process(Session& session) {
  // Its socket may be read again.
  if (std::exchange(session.input_waits, false) && (session.IsAhead() || session.throttled))
    sessions_.MarkOutput(session);
  if (session.queue.holds_reply() && replies_.OutputHasRoom(session)) replies_.Advance(session);
  if (session.HasWork()) {
    const bool waited = EndsWithVisit(session.stall);
    if (waited) sessions_.SetStall(session, Stall::kNone);
    if (!replies_.GoesOn(session)) {
      // Read more all the same: the client may write all its requests before it reads a reply.
      if (waited) sessions_.MarkOutput(session);
      WaitForLink(session);
      return;
    }
    session.last_active = around_.now().boot_us;
    in_flight_before_ = session.queue.in_flight();
    // EXEC puts the command that replaces it into the backlog.
    while (ProcessBacklog(session) && ProcessInput(session)) {
      if (session.backlog.empty()) break;
    }
    session.input_waits = session.stall != Stall::kNone || VisitIsOver(session) ||
                          session.account.WaitsFor(Resource::kTurn);
    if (!session.HasWork())
      session.account.has_waited_for_log = session.account.is_behind_itself = false;
    if (VisitIsOver(session) && session.stall == Stall::kNone) sessions_.MarkDirty(session);
    WaitForLink(session);
    if (session.link != nullptr) session.link->BecameIdle(session);
  }
  // A command under way may come back, because its leader was deposed.
  if (session.EndsWhenIdle() && !session.closing() && !session.HasWork() && !session.Owed()) {
    sessions_.Close(session, Closing::kAfterReplies);
  }
}

// A client of this node goes on when its output is sent. A client of another node has no output
// here, so it waits for the link.
void Input::WaitForLink(Session& session) {
  const bool resumed_otherwise = session.stall != Stall::kNone && !EndsWithVisit(session.stall);
  if (session.link == nullptr || !session.HasWork() || resumed_otherwise) return;
  if (!session.link->HasRoom(session)) sessions_.Stalled(session, Stall::kPeer);
}

// A long pipeline is passed on in parts, so that this node, the next one and the disks work on it
// at the same time.
bool Input::VisitIsOver(const Session& session) const {
  constexpr size_t kSentPerVisit = 1024;
  return budget_.ShareIsOver() || session.queue.in_flight() >= in_flight_before_ + kSentPerVisit;
}

bool Input::MayDispatch(Session& session) {
  sessions_.WithdrawKilled();
  if (VisitIsOver(session) || !replies_.GoesOn(session)) return false;
  if (session.account.reply.waits()) {
    if (session.stall == Stall::kNone) sessions_.SetStall(session, Stall::kAccount);
    return false;
  }
  return session.blocked != nullptr ||
         sessions_.scheduler().Admit(session.account, Resource::kTurn, kRequestNs);
}

// True: nothing is left that must run before unparsed input.
bool Input::ProcessBacklog(Session& session) {
  while (!session.backlog.empty() && MayDispatch(session)) {
    OwnedRequest owned = session.backlog.TakeFirst();
    const BorrowedArgv argv = owned.arguments();
    const Request request = owned.With(argv);
    const Verdict verdict = owned.argv.empty() ? router_.Deliver(session, request, owned.reply)
                                               : dispatcher_.Dispatch(session, request);
    if (verdict == Verdict::kDone) continue;
    sessions_.KeepStalled(session, std::move(owned));
    return false;
  }
  return session.backlog.empty();
}

// Fetches the keys of waiting reads, so that the thread waits for memory once and not for each key.
// Keys of writes are fetched when they are applied.
void Input::FetchAhead(std::span<Session* const> sessions) const {
  if (reads_.last_read_waited()) return;
  std::array<std::string_view, store::Machine::kKeysAhead> keys;
  size_t count = 0;
  for (const Session* session : sessions.first(std::min(sessions.size(), keys.size()))) {
    std::array<std::string_view, 2> next;
    // Pipelines are fetched by the other FetchAhead.
    const bool one = WillRead(*session) && resp::PeekArguments(session->Unparsed(), next) == 1;
    if (one) keys[count++] = next[0];
  }
  if (count > 1)
    around_.machine().Prefetch(sessions.front()->database, std::span(keys).first(count));
}

void Input::FetchAhead(const Session& session) const {
  if (!WillRead(session) || reads_.last_read_waited()) return;
  std::array<std::string_view, store::Machine::kKeysAhead> keys;
  const size_t count = resp::PeekArguments(session.Unparsed(), keys);
  if (count > 1) around_.machine().Prefetch(session.database, std::span(keys).first(count));
}

// False: a request has stalled.
bool Input::ProcessInput(Session& session) {
  bool stalled = false;
  for (size_t done = 0; session.ParsesMore() && session.backlog.empty() &&
                        session.parsed < session.input.size() && MayDispatch(session);
       ++done) {
    if (done % store::Machine::kKeysAhead == 0) {
      FetchAhead(session);
      if (done > 0) budget_.Worked(around_.stopwatch().Read());
    }
    const resp::ParseResult result = session.parser.Next(session.Unparsed());
    session.parsed += result.consumed;
    if (result.kind == resp::ParseResult::Kind::kNeedMore) {
      if (session.input_ended) session.parsed = session.input.size();  // the rest will never arrive
      session.input_ended ? sessions_.memory().RequestArrived(session)
                          : sessions_.memory().ClaimRequest(session);
      break;
    }
    if (result.kind != resp::ParseResult::Kind::kCommand) {
      ProtocolError(session, result);
      stalled = session.parse_failed;
      break;
    }
    const bool mute =
        session.reply_mode != ReplyMode::kOn || session.last_sequence < session.answered_early;
    if (session.reply_mode == ReplyMode::kSkip) session.reply_mode = ReplyMode::kOn;
    const Request request{result.argv, session.database, session.protocol, mute,
                          ++session.last_sequence};
    session.calls.Begin(request.sequence, session.input_at);
    stalled = dispatcher_.Dispatch(session, request) == Verdict::kStalled;
    if (stalled) session.backlog.Insert(Own(request));
    sessions_.memory().RequestArrived(session);
    if (stalled) break;
  }
  // Executed bytes leave the buffer. Moving the rest is cheap when it is small.
  if (session.parsed == session.input.size()) {
    session.input.clear();
    session.parsed = 0;
    sessions_.memory().KeepOrFree(session.input, session.kept_input_bytes);
  } else if (session.parsed > session.input.size() / 2) {
    session.input.erase(0, session.parsed);
    session.parsed = 0;
    // A large request that has to wait is in the backlog now, and must not take its memory twice.
    // And maxmemory-clients does not count unused space, so there must not be much of it.
    const size_t unused = session.input.capacity() - session.input.size();
    if (unused > (stalled ? 2 * kKeptBufferBytes : kAlwaysFitsBytes)) session.input.shrink_to_fit();
  }
  return !stalled;
}

void Input::ProtocolError(Session& session, const resp::ParseResult& result) {
  stats_.count().protocol_errors.Add();
  session.parsed = session.input.size();
  if (result.kind == resp::ParseResult::Kind::kForeign) {
    around_.host().LogRarely(
        Host::Nuisance::kForeignProtocol,
        "Possible SECURITY ATTACK detected. It looks like somebody is sending " +
            std::string(result.error) + " to Kvorum. Connection aborted. It came from " +
            session.peer_address + ".");
    sessions_.Close(session, Closing::kNow);
    return;
  }
  Request request{.protocol = session.protocol, .sequence = ++session.last_sequence};
  session.calls.Begin(request.sequence, session.input_at);
  std::string bytes;
  resp::Reply(&bytes, session.protocol).Error("ERR " + std::string(result.error));
  if (router_.Deliver(session, request, bytes) == Verdict::kStalled) {
    OwnedRequest owned = Own(request);
    owned.reply = std::move(bytes);
    session.backlog.Insert(std::move(owned));
    // Ignore the rest of the stream. Only replies are still sent.
    sessions_.SetStall(session, Stall::kOrder);
    session.parse_failed = true;
    return;
  }
  sessions_.Close(session, Closing::kAfterReplies);
}

}  // namespace kvorum::server
