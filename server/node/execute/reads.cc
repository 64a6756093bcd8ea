// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/reads.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "server/config/limits.h"
#include "server/node/execute/command_timer.h"
#include "store/command/opcode.h"
#include "store/entry/slot_use.h"
#include "store/keyspace/function_libraries.h"
#include "store/search/shards.h"

namespace kvorum::server {

ScriptHints::Key Reads::HintKey(const Request& request, const store::CommandRow& row) const {
  const bool is_function = row.script == store::ScriptBy::kFunctionName;
  return ScriptHints::KeyOf(request.argv[1],
                            is_function ? around_.machine().functions().Fingerprint() : 0);
}

// Monitors would see the calls of a script's failed try twice.
bool Reads::IsWorthTrying(ScriptHints::Key script) {
  return notifications_.monitors().empty() && scripts_.TryAsRead(script);
}

bool Reads::IsWorthTrying(const Request& request, const store::CommandRow& row) {
  store::Machine& machine = around_.machine();
  return machine.ChangesNothing(row, request.argv, request.database, around_.member().log_time()) &&
         machine.feature_level() >= row.level;
}

bool Reads::NeedsCaching(const Session& session, const Request& request,
                         const store::CommandRow& row, ScriptHints::Key script) {
  if (!notifications_.monitors().empty()) return false;
  store::Machine& machine = around_.machine();
  if (scripts_.IsNew(script)) {
    const bool reads_long =
        machine.ReadsLong(row, request.argv, request.database, around_.member().log_time(),
                          session.login.limits.get());
    budget_.Worked(around_.stopwatch().Read());
    if (reads_long) scripts_.NoteLongRead(script);
  }
  return row.opcode == store::Opcode::kEval && scripts_.IsLongRead(script) &&
         !machine.HasScript(request.argv[1]);
}

void Reads::RunLater(Session& session, const Request& request, const store::CommandRow& row,
                     replica::ReadTicket ticket) {
  const auto kind =
      row.route == store::Route::kRead ? RequestQueue::Kind::kRead : RequestQueue::Kind::kTentative;
  replies_.Add(session, kind, request, &row, replies_.To(Destination::Kind::kThisShard));
  session.queue.NoteRead(ticket);
  last_read_waited_ = true;
  if (row.Has(store::kFlagSliced)) session.queue.NoteSlicedRead();
  if (session.lists.readers.Set()) readers_.push_back(&session);
  if (row.pin == nullptr || ticket == 0) return;
  std::vector<std::string> pinned = Own(request).argv;
  around_.machine().Pin(row, pinned, request.database);
  if (!std::ranges::equal(pinned, request.argv)) to_pin_.emplace_back(ticket, session.id);
}

void Reads::Ready(replica::ReadTicket up_to) {
  ready_ = up_to;
  for (; !to_pin_.empty() && to_pin_.front().first <= up_to; to_pin_.pop_front()) {
    const auto session = sessions_.all().find(to_pin_.front().second);
    if (session != sessions_.all().end()) ServeHeads(*session->second);
  }
}

std::optional<Verdict> Reads::TryHere(Session& session, const Request& request,
                                      const store::CommandRow& row) {
  last_read_waited_ = false;
  const Outcome outcome = Execute(Present(session), session, request, row, kNotQueued);
  if (outcome == Outcome::kDone) return Verdict::kDone;
  if (session.queue.sliced_read() != nullptr) {
    RunLater(session, request, row, /*ticket=*/0);
    return Verdict::kDone;
  }
  if (outcome == Outcome::kWaits) return sessions_.Stalled(session, Stall::kAccount);
  if (row.route == store::Route::kWrite) return std::nullopt;
  overdue_stalled_ = true;
  return sessions_.Stalled(session, Stall::kOverdue);
}

void Reads::RunBefore(Session& session, QueuePlace write, uint32_t command) {
  const store::Machine& machine = around_.machine();
  if (session.queue.unanswered_reads() > 0) budget_.Worked(around_.stopwatch().Read());
  while (session.queue.HasReadBefore(write)) {
    const QueuePlace place = session.queue.first_read();
    const RequestQueue::Item& read = session.queue[place];
    const BorrowedArgv argv = read.arguments();
    if (LostItsSlot(session, *read.row, argv)) {
      replies_.ReadInDoubt(session);
      continue;
    }
    const Moment moment{{machine.applied() + 1, command}, machine.log_time(), /*exact=*/true};
    KV_CHECK(Execute(moment, session, read.request.With(argv), *read.row, place) == Outcome::kDone);
  }
}

void Reads::RunBlocked(std::span<const store::Change> changes, uint32_t commands) {
  // No reply is sent during an entry, so further clients read after it, at the usual pace.
  constexpr size_t kMostBlockedBytes = size_t{8} << 20;
  const store::Machine& machine = around_.machine();
  const Moment moment{{machine.applied() + 1, commands}, machine.log_time(), /*exact=*/true};
  const auto read = [&](Session& session) {
    const store::CommandRow& row = *session.blocked->row;
    const OwnedRequest request = session.blocked->request;
    const BorrowedArgv argv = request.arguments();
    if (blocked_bytes_ >= kMostBlockedBytes || !replies_.TakesMore(session) ||
        LostItsSlot(session, row, argv))
      return false;
    KV_CHECK(Execute(moment, session, request.With(argv), row, kNotQueued) == Outcome::kDone);
    blocked_bytes_ += session.output.size();
    return true;
  };
  for (const store::Change& change : changes) blocked_.ServeReaders(change, moment.position, read);
}

Reads::Moment Reads::Present(const Session& session) const {
  const bool accepts_stale = session.readonly && !around_.member().core().IsLeader();
  // A follower hears the time late, and would show a TTL above the one that was just set. A larger
  // difference comes from a correction of the clock.
  constexpr UnixMs kMostDelayMs = 250;
  const UnixMs heard = around_.member().log_time();
  const UnixMs logged = around_.machine().log_time();
  const UnixMs now = logged > heard && logged - heard <= kMostDelayMs ? logged : heard;
  // A blocking command was admitted before it began.
  return {{around_.machine().applied()},
          now,
          accepts_stale,
          session.blocked == nullptr || session.blocked->exec};
}

// Ends a read whose client is gone, or may no longer run it. False: it must run.
bool Reads::Skip(Session& session, const Request& request, const store::CommandRow& row,
                 QueuePlace place) {
  const bool gone = session.killed();
  const std::string denial = gone ? "" : access_.CheckAgain(session, row, request);
  if (!gone && denial.empty()) return false;
  resp::Reply* const reply = replies_.BeginReply(session, request, place);
  if (reply != nullptr && !gone) reply->Error(denial);
  replies_.Executed(session, place, {}, /*logged=*/false);
  return true;
}

Reads::Outcome Reads::Execute(const Moment& moment, Session& session, const Request& request,
                              const store::CommandRow& row, QueuePlace place) {
  const bool gone = session.killed();
  // Nothing behind a write may run if the write itself is dropped.
  if (gone && row.route == store::Route::kWrite) return Outcome::kNeedsEntry;
  if ((access_.MayDeny(session) || gone) && Skip(session, request, row, place))
    return Outcome::kDone;
  Scheduler& scheduler = sessions_.scheduler();
  const RequestCost cost = sessions_.Expect(session, Resource::kTurn, row, request);
  // A queued read was parsed in an earlier visit.
  const Nanos ns = cost.ns + (place == kNotQueued ? 0 : kRequestNs);
  if (moment.may_wait &&
      (session.account.reply.waits() || !scheduler.Admit(session.account, Resource::kTurn, ns)))
    return Outcome::kWaits;
  CommandTimer timer(around_.stopwatch(), budget_, stats_, row, request);
  resp::Reply* const wanted = replies_.BeginReply(session, request, place);
  resp::Reply& reply = wanted == nullptr ? (discarded_ = resp::Reply::Discard()) : *wanted;
  if (wanted != nullptr && row.route == store::Route::kRead && row.topic() == store::Topic::kString)
    replies_.AllowLending(session);
  inner_.RunFor(&session);
  std::unique_ptr<store::SlicedRead>& sliced = session.queue.sliced_read();
  const store::ReadMode mode{!session.no_touch, session.across.refuses_partial, moment.exact,
                             row.Has(store::kFlagSliced) ? &sliced : nullptr};
  // By a later time, each try could meet a further key that has just expired.
  const bool may_list = row.Has(store::kFlagWholeDatabase) || row.script != store::ScriptBy::kNone;
  const UnixMs time = may_list && !moment.exact
                          ? session.retries.TimeOfFirstTry(request.sequence, moment.time)
                          : moment.time;
  const bool exact = around_.machine().Read(row, request.argv, request.database, time, reply,
                                            &inner_, session.login.limits.get(), mode);
  const Micros took = timer.Stop(replies_.reply_bytes());
  scheduler.NoteRun(session.account, cost, took, replies_.reply_bytes());
  if (sliced != nullptr && Continues(session, *sliced, took, reply)) return Outcome::kContinues;
  if (!exact) {
    replies_.DropReply();
    around_.machine().reads().Forget();
    if (row.route == store::Route::kRead) around_.member().MetOverdue();
    if (store::IsScript(row)) scripts_.NeededLog(HintKey(request, row));
    return Outcome::kNeedsEntry;
  }
  if (moment.may_wait && !replies_.KeepReply(session)) {
    around_.machine().reads().Forget();
    return Outcome::kWaits;
  }
  if (row.pin != nullptr) blocked_.Pin(session, request, row, reply);
  inner_.Count();
  const Micros earlier_us = sliced == nullptr ? 0 : std::exchange(sliced, nullptr)->earlier_us;
  timer.Report(session, earlier_us + took, replies_.reply_bytes());
  if (!session.readonly && !row.Has(store::kFlagKillsScript)) session.Confirm();
  // WAIT then covers the writes that made this one a no-op.
  if (row.route == store::Route::kWrite) {
    session.last_write = std::max(session.last_write, moment.position.index);
  }
  replies_.Executed(session, place, moment.position, /*logged=*/false);
  return Outcome::kDone;
}

// Arranges the next slice, if the read needs one. The queries of a client that times out and
// resends would pile up, but a short one is answered after a half-close.
bool Reads::Continues(const Session& session, store::SlicedRead& read, Micros took,
                      resp::Reply& reply) {
  using Needs = store::SlicedRead::Needs;
  if (read.needs == Needs::kNothing) return false;
  const Micros now = around_.now().boot_us;
  read.began_at = read.began_at.value_or(now);
  const bool has_closed = session.hung_up || session.account.may_have_timed_out;
  if (has_closed && now - *read.began_at >= kPausedUs) {
    reply.Error("ERR the query was ended, because its client has closed the connection");
    return false;
  }
  read.earlier_us += took;
  out_of_time_ |= read.needs == Needs::kSlice;
  if (read.needs == Needs::kSlice) return true;
  replica::Member& member = around_.member();
  member.MetOverdue();
  if (member.core().IsLeader() || pulse_ticket_ > ready_) return true;
  // The request for a read index asks the leader for the pulse, and its reply brings the commit.
  const replica::ReadStart start = member.StartRead();
  if (const auto* const later = std::get_if<replica::ReadLater>(&start)) {
    pulse_ticket_ = later->ticket;
    out_of_time_ = true;
  }
  return true;
}

// A division may have taken the slot while the read waited.
bool Reads::LostItsSlot(const Session& session, const store::CommandRow& row,
                        store::Argv argv) const {
  if (!ownership_.IsShardedForExecution()) return false;
  store::SlotUse use;
  use.Add(row, argv);
  return use.several || (use.slot && !ownership_.ForExecution(*use.slot)) ||
         (use.whole_database && session.IsStandalone()) ||
         store::search::SpreadOf(row, argv) == store::search::Spread::kQuery;
}

// ---- reads at the head --------------------------------------------------------------------------

// nullptr: the head is no read whose read index is applied.
const RequestQueue::Item* Reads::ReadyHead(const Session& session) const {
  if (session.queue.empty()) return nullptr;
  const RequestQueue::Item& head = session.queue[session.queue.head()];
  const bool waits = head.IsUnansweredRead() && head.state == RequestQueue::State::kOpen;
  return waits && head.ticket <= ready_ ? &head : nullptr;
}

// Fetches keys as Input::FetchAhead does, for reads that had to wait: those of one session's
// pipeline, or of several sessions with one read each.
void Reads::FetchHeads(std::span<Session* const> sessions) const {
  std::array<std::string_view, store::Machine::kKeysAhead> keys;
  size_t count = 0;
  uint8_t database = 0;
  for (const Session* const session : sessions.first(std::min(sessions.size(), keys.size()))) {
    const RequestQueue& queue = session->queue;
    if (ReadyHead(*session) == nullptr || (sessions.size() > 1 && queue.unanswered_reads() > 1))
      continue;
    // So many items are certainly there.
    for (size_t i = 0; i < queue.unanswered_reads() && count < keys.size(); ++i) {
      const RequestQueue::Item& item = queue[queue.head() + i];
      const auto first = static_cast<size_t>(item.IsUnansweredRead() ? item.row->keys.first : 0);
      const BorrowedArgv argv = item.arguments();
      if (first != 0 && first < argv.size()) keys[count++] = argv[first];
    }
    database = queue[queue.head()].request.database;
  }
  if (count > 1) around_.machine().Prefetch(database, std::span(keys).first(count));
}

void Reads::ServeHeads(Session& session) {
  budget_.BeginShare();
  // The scheduler has admitted these reads by an estimate, which may have been far too low.
  const Micros share_ends_at = budget_.last_reading() + kQuantumNs / kNsPerUs;
  for (size_t done = 0; const RequestQueue::Item* const read = ReadyHead(session); ++done) {
    // The leader's reply to an earlier write may have come before the write is applied here.
    const Index written = session.queue.newest_write();
    const bool misses_write = around_.machine().applied() < written;
    if (misses_write && around_.member().core().commit() >= written) return;
    if (done > 0 && (budget_.ShareIsOver() || budget_.last_reading() >= share_ends_at)) {
      out_of_time_ = true;
      return;
    }
    Session* const only = &session;
    if (done % store::Machine::kKeysAhead == 0 && session.queue.unanswered_reads() > 1)
      FetchHeads({&only, 1});
    const QueuePlace place = session.queue.head();
    const BorrowedArgv argv = read->arguments();
    const Request request = read->request.With(argv);
    const bool has_room =
        session.closed() ||
        (replies_.TakesMore(session) && !replies_.WaitsForLink(session, request, *read->row));
    const bool misses_slots = read->row->Has(store::kFlagWholeDatabase) && ownership_.AwaitsSlots();
    if (misses_write || misses_slots || !has_room || LostItsSlot(session, *read->row, argv))
      return replies_.NotExecuted(session, place);
    const Outcome outcome = Execute(Present(session), session, request, *read->row, place);
    if (outcome == Outcome::kNeedsEntry) replies_.NotExecuted(session, place);
    if (outcome != Outcome::kDone) return;
  }
}

void Reads::Serve() {
  out_of_time_ = false;
  blocked_bytes_ = 0;
  blocked_.ReadsReady(ready_);
  while (!questions_.empty() && questions_.front().ticket <= ready_) {
    Session& session = *questions_.front().session;
    questions_.pop_front();
    if (!session.closed()) AtReadPoint(session);
    replies_.Release(session);
  }
  const bool lags = around_.member().lag().delays_reads();
  if (!std::exchange(lags_, lags) && lags) {
    for (Session* const session : readers_) replies_.RetryReads(*session);
  }
  if (readers_.empty()) return;
  budget_.BeginTurn(around_.stopwatch().Read());
  size_t done = 0;
  for (; done < readers_.size() && !budget_.TurnIsOver(); ++done) {
    if (done % store::Machine::kKeysAhead == 0 && done + 1 < readers_.size())
      FetchHeads(std::span(readers_).subspan(done));
    if (readers_[done]->account.WaitsFor(Resource::kTurn)) continue;
    sessions_.BeginVisit(*readers_[done]);
    ServeHeads(*readers_[done]);
  }
  sessions_.scheduler().EndVisit();
  // The sessions that had no turn come first in the next one.
  out_of_time_ |= done < readers_.size();
  std::rotate(readers_.begin(), readers_.begin() + static_cast<ptrdiff_t>(done), readers_.end());
  std::erase_if(readers_, [](Session* session) {
    if (session->queue.unanswered_reads() == 0) session->lists.readers.Clear();
    return !session->lists.readers;
  });
}

void Reads::Lost() {
  to_pin_.clear();
  pulse_ticket_ = 0;
  for (Session* const session : readers_) replies_.RetryReads(*session);
  blocked_.ReadsLost();
  for (const Question& question : std::exchange(questions_, {})) {
    replies_.Release(*question.session);
  }
}

// ---- read points without a read -----------------------------------------------------------------

Reads::Answer Reads::AskReadPoint(Session& session) {
  const replica::ReadStart start = Start(session);
  if (std::holds_alternative<replica::ReadNow>(start)) return Answer::kNow;
  const auto* later = std::get_if<replica::ReadLater>(&start);
  if (later == nullptr) return Answer::kUnknown;
  session.queue.Hold();
  questions_.push_back({later->ticket, &session});
  return Answer::kLater;
}

// The session's command runs again, and sees that the point is there.
void Reads::AtReadPoint(Session& session) {
  session.Confirm();
  session.retries.ReadPointReached();
}

}  // namespace kvorum::server
