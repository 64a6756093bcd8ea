// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/reads.h"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>
#include "base/check.h"
#include "store/entry/slot_use.h"

namespace kvorum::server {

void Reads::RunLater(Session& session, const Request& request, const store::CommandRow& row,
                     replica::ReadTicket ticket) {
  ++session.open.reads;
  session.open.newest_read = request.sequence;
  reads_.push_back({ticket, &session, &row, Own(request), around_.now().boot_us});
}

Verdict Reads::RunHere(Session& session, const Request& request, const store::CommandRow& row) {
  const std::optional<Micros> took = Execute(session, request, row);
  if (!took.has_value()) {
    if (row.route == store::Route::kWrite) return Verdict::kStalled;  // the router proposes it
    overdue_stalled_ = true;
    return sessions_.Stalled(session, Stall::kOverdue);
  }
  CommandStats& stats = stats_.Of(row);
  stats.us.Observe(*took);
  stats.run_us = *took;
  stats_.NoteDuration(session, row, request.argv, *took);
  return Verdict::kDone;
}

// The user may have lost the right while the read waited.
bool Reads::RefuseIfDenied(Session& session, const Request& request, const store::CommandRow& row) {
  access_.Follow();
  if (session.authenticated && session.login.limits == nullptr) return false;
  const std::optional<store::Denial> denial = Access::Check(session, row, request);
  if (session.authenticated && !denial) return false;
  std::string bytes;
  resp::Reply(&bytes, request.protocol)
      .Error(session.authenticated ? access_.Refuse(session, *denial, "toplevel")
                                   : std::string(kNoAuth));
  stats_.CountError(session, bytes);
  if (!request.mute) session.ReplyBuffer().append(bytes);
  replies_.End(session, request.sequence);
  return true;
}

// Runs a read on this node's state. On a follower, only for clients that accept old data.
std::optional<Micros> Reads::Execute(Session& session, const Request& request,
                                     const store::CommandRow& row) {
  const bool accepts_stale = session.readonly && !around_.member().core().IsLeader();
  return ExecuteAt({{around_.machine().applied()}, around_.member().log_time(), accepts_stale},
                   session, request, row);
}

void Reads::ExecuteInEntry(Session& session, const Request& request, const store::CommandRow& row,
                           Position position) {
  KV_CHECK(ExecuteAt({position, around_.machine().log_time(), true}, session, request, row));
}

std::optional<Micros> Reads::ExecuteAt(const Moment& moment, Session& session,
                                       const Request& request, const store::CommandRow& row) {
  if (!sessions_.TakesReply(session) || RefuseIfDenied(session, request, row)) return 0;
  const Micros started = around_.stopwatch().Read();
  notifications_.BeforeCommand(session, request.sequence);
  std::string& output = session.ReplyBuffer();
  resp::Reply reply =
      request.mute ? resp::Reply::Discard() : resp::Reply(&output, request.protocol);
  const size_t before = output.size();
  inner_.RunFor(session);
  const bool exact = around_.machine().Read(row, request.argv, request.database, moment.time, reply,
                                            &inner_, session.login.limits.get());
  const Micros ended = around_.stopwatch().Read();
  budget_.Worked(ended);
  if (!exact && !moment.exact) {
    output.resize(before);
    around_.machine().reads().Forget();
    row.route == store::Route::kWrite ? scripts_.NeededLog(request.argv[1])
                                      : around_.member().MetOverdue();
    return std::nullopt;
  }
  stats_.CountReply(session, row, before);
  budget_.Replied(output.size() - before);
  session.position = moment.position;
  if (!session.readonly) session.Confirm();
  replies_.End(session, request.sequence);
  notifications_.AfterCommand(session);
  return ended - started;
}

// Fetches keys as FetchAhead does, for reads that had to wait.
void Reads::FetchForWaiting() const {
  std::array<std::string_view, store::Machine::kKeysAhead> keys;
  size_t count = 0;
  for (size_t i = 0; i < std::min(reads_.size(), keys.size()); ++i) {
    if (reads_[i].row == nullptr) continue;
    const std::vector<std::string>& argv = reads_[i].request.argv;
    const auto first = static_cast<size_t>(reads_[i].row->keys.first);
    if (first != 0 && first < argv.size()) keys[count++] = argv[first];
  }
  if (count > 1)
    around_.machine().Prefetch(reads_.front().request.database, std::span(keys).first(count));
}

ReadPoints::Answer Reads::AskReadPoint(Session& session) {
  const replica::ReadStart start = around_.member().StartRead();
  if (std::holds_alternative<replica::ReadNow>(start)) return Answer::kNow;
  const auto* later = std::get_if<replica::ReadLater>(&start);
  if (later == nullptr) return Answer::kUnknown;
  ++session.open.reads;
  reads_.push_back({.ticket = later->ticket,
                    .session = &session,
                    .row = nullptr,
                    .request = {},
                    .at = around_.now().boot_us});
  return Answer::kLater;
}

// The session's command runs again, and sees that the point is there.
void Reads::AtReadPoint(Session& session) {
  session.Confirm();
  session.users_fresh = session.users_asked;
  if (session.blocked != nullptr) {
    blocked_.AtReadPoint(session);
  } else {
    session.asked_for = 1;
  }
}

// A division may have taken the slot while the read waited.
bool Reads::LostItsSlot(const WaitingRead& read) const {
  const store::GroupState& group = around_.machine().group();
  if (!group.InUse()) return false;
  store::SlotUse use;
  use.Add(*read.row,
          std::vector<std::string_view>(read.request.argv.begin(), read.request.argv.end()));
  return use.several || (use.slot && !group.Serves(*use.slot)) ||
         (use.whole_database && read.session->kind == PortKind::kProxy);
}

void Reads::Serve() {
  if (!HasReady()) return;
  budget_.BeginTurn(around_.stopwatch().Read());
  const Session* served = nullptr;
  for (size_t done = 0; HasReady(); ++done) {
    if (done % store::Machine::kKeysAhead == 0) FetchForWaiting();
    Session& session = *reads_.front().session;
    if (reads_.front().row == nullptr) {
      reads_.pop_front();
      if (!session.closed) AtReadPoint(session);
      replies_.Release(session, &OpenRequests::reads);
      continue;
    }
    // If one client has asked for too much, its reads are decided again, after the others.
    const bool waits = replies_.MustWait(session, reads_.front().request.sequence) ||
                       (&session == served && budget_.ShareIsOver());
    if (!session.closed && !waits && budget_.TurnIsOver()) return;
    if (&session != served) budget_.BeginShare();
    served = &session;
    WaitingRead read = std::move(reads_.front());
    reads_.pop_front();
    if (!session.closed && (waits || LostItsSlot(read))) {
      sessions_.PutBack(session, std::move(read.request));
    } else if (!session.closed) {
      const std::vector<std::string_view> argv(read.request.argv.begin(), read.request.argv.end());
      const std::optional<Micros> took =
          Execute(session,
                  {argv, read.request.database, read.request.protocol, read.request.mute,
                   read.request.sequence},
                  *read.row);
      if (took.has_value()) {
        CommandStats& stats = stats_.Of(*read.row);
        stats.run_us = *took;
        stats.us.Observe(around_.now().boot_us - read.at);
        stats_.NoteDuration(session, *read.row, argv, *took);
      } else {
        sessions_.PutBack(session, std::move(read.request));
      }
    }
    replies_.Release(session, &OpenRequests::reads);
  }
}

void Reads::Lost() { PutBack(std::numeric_limits<replica::ReadTicket>::max()); }

void Reads::PutBack(replica::ReadTicket up_to) {
  while (!reads_.empty() && reads_.front().ticket <= up_to) {
    WaitingRead read = std::move(reads_.front());
    reads_.pop_front();
    if (read.row == nullptr) {
      blocked_.ReadPointLost(*read.session);
    } else {
      sessions_.PutBack(*read.session, std::move(read.request));
    }
    replies_.Release(*read.session, &OpenRequests::reads);
  }
}

}  // namespace kvorum::server
