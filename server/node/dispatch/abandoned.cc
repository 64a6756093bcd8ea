// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/abandoned.h"

#include <algorithm>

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
  DelayAll();
  return true;
}

void AbandonedRequests::DelayAll() {
  for (const auto& [id, session] : sessions_.all()) session->delayed |= session->HasWork();
}

void AbandonedRequests::HungUp(Session& session) const {
  session.delayed |= around_.now().boot_us < catching_up_until_;
}

// A write that would have to wait for a leader is refused at once, which frees its connection.
bool AbandonedRequests::IncludesOfClosed(Session& session, const store::CommandRow& row) const {
  const bool would_wait =
      row.route == store::Route::kWrite && around_.member().core().leader() == NodeId();
  // The request may have waited for other clients' writes, in Stall::kRoom or Stall::kPeer.
  const Micros waited = session.WaitedUs(around_.now().boot_us);
  session.delayed |= CanGiveUp(session.source) && waited >= kPausedUs;
  session.abandoned |= would_wait || (session.delayed && HasEffects(row));
  return session.abandoned;
}

}  // namespace kvorum::server
