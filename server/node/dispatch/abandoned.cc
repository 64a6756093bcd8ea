// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/abandoned.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {
namespace {

// Reads and commands about the connection do no harm when they run late.
bool HasEffects(const store::CommandRow& row) {
  return row.route == store::Route::kWrite || row.Has(store::kFlagMayReplicate) ||
         row.Has(store::kFlagAdmin) || row.Has(store::kFlagEndsMulti);
}

}  // namespace

// After a pause of a virtual machine, only its wall clock may have moved.
bool AbandonedRequests::NoticePause(Now time) {
  const Now before = around_.now();
  const Micros passed =
      std::max(time.boot_us - before.boot_us, (time.wall_ms - before.wall_ms) * 1000);
  if (passed < kPausedUs) return false;
  catching_up_until_ = time.boot_us + kCatchUpAfterPauseUs;
  for (const auto& [id, session] : sessions_.all()) {
    if (session->HasWork()) session->NoteLongWait();
  }
  return true;
}

void AbandonedRequests::DelayAll() {
  for (const auto& [id, session] : sessions_.all()) session->delayed |= session->HasWork();
}

bool AbandonedRequests::HungUp(Session& session, size_t relayed) const {
  const Micros now = around_.now().boot_us;
  // After a pause, nobody knows when the client has closed.
  const bool was_paused = now < catching_up_until_;
  if (was_paused) session.NoteLongWait();
  if (std::exchange(session.hung_up, true) || was_paused) return false;
  sessions_.scheduler().NoteGivenUp(session.account);
  if (session.blocked != nullptr) return false;
  // A relayed client's own node has decided that, if it leaves with open writes.
  if (session.link != nullptr && WaitsHere(session.source)) {
    session.delayed |= session.stall == Stall::kAccount;
    return session.queue.had_write() && session.queue.in_flight() > 0;
  }
  if (!CanGiveUp(session.source)) return false;
  const bool is_unanswered = session.WaitedUs(now) >= kPausedUs;
  session.account.may_have_timed_out = is_unanswered || HasWaitedForOthers(session, relayed);
  return is_unanswered && session.queue.had_write() && session.queue.in_flight() == 1 &&
         !session.HasWork();
}

// Bulk loaders that share a node wait for each other too, and half-close at their end. So the rest
// of a pipeline is dropped only when its client refuses the replies.
bool AbandonedRequests::Broken(Session& session) {
  if (!session.account.may_have_timed_out || session.blocked != nullptr) return false;
  session.delayed = true;
  return session.queue.had_write() && session.queue.in_flight() > 0;
}

// A pipeline can get replies all the time, and still fall further and further behind.
bool AbandonedRequests::HasWaitedForOthers(Session& session, size_t relayed) const {
  const BusyPeriod& busy = session.account.busy;
  const Micros now = around_.now().boot_us;
  if (busy.since == 0 || now - busy.since < kPausedUs) return false;
  const auto all = static_cast<Micros>(around_.member().stats().apply_us.SumUs() - busy.applied_us);
  const Micros own = (session.account.used - busy.used) / kNsPerUs;
  const bool has_waited_here = all >= (now - busy.since) / 3 && own <= all / 4;
  // This node does not see the work of another shard, but only whose commands wait there.
  const bool waits_elsewhere = !session.across.visits.empty() && session.queue.in_flight() > 0 &&
                               session.queue.in_flight() <= relayed / 4;
  if (!has_waited_here && !waits_elsewhere) return false;
  // The input is taken to have arrived at an even rate.
  const double waiting_share =
      static_cast<double>(session.Unparsed().size() + session.backlog.bytes()) /
      static_cast<double>(session.bytes_in - busy.bytes_in + 1);
  Micros oldest =
      session.input_at -
      static_cast<Micros>(waiting_share * static_cast<double>(session.input_at - busy.since));
  if (!session.queue.empty() || !session.backlog.empty()) {
    const OwnedRequest& first = session.queue.empty() ? session.backlog.front()
                                                      : session.queue[session.queue.head()].request;
    const Micros since = session.calls[first.sequence].since;
    if (since >= busy.since) oldest = std::min(oldest, since);
  }
  return now - oldest >= kPausedUs;
}

// A write that would have to wait for a leader is refused at once, which frees its connection.
bool AbandonedRequests::IncludesOfClosed(Session& session, const store::CommandRow& row) const {
  const bool would_wait =
      row.route == store::Route::kWrite && around_.member().core().leader() == NodeId();
  // The request may have waited for other clients' requests.
  const Micros waited = session.WaitedUs(around_.now().boot_us);
  if (CanGiveUp(session.source) && waited >= kPausedUs) session.NoteLongWait();
  if (session.abandoned) return true;
  session.abandoned = would_wait || (session.delayed && HasEffects(row));
  if (session.abandoned && session.HasWork()) sessions_.scheduler().NoteDroppedPipeline();
  return session.abandoned;
}

}  // namespace kvorum::server
