// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/farewell.h"

#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {
namespace {

// Judged by its last command. Monitoring and administration name no keys.
bool NeedsLeader(const Session& session) {
  const store::CommandRow* const row = session.last_command;
  if (row == nullptr) return false;
  const bool writes = row->route == store::Route::kWrite || row->Has(store::kFlagMayReplicate);
  return writes || (row->TakesKeys() && !session.readonly);
}

}  // namespace

void Farewell::BeginDrain() {
  if (draining_) return;
  draining_ = true;
  around_.Happened({"stops", around_.member().core().term(), {}});
  if (!around_.member().TransferLeadership(NodeId(), "stops")) return;
  redirect_until_ = around_.now().boot_us + kRedirectPatienceUs;
  for (const auto& [id, session] : sessions_.all()) {
    if (!IsOwnClient(session->source) || session->closed()) continue;
    if (session->kind != PortKind::kCluster || session->readonly) continue;
    if (around_.now().boot_us - session->last_active > kRedirectPatienceUs) continue;
    session->redirect_owed = true;
    ++redirects_owed_;
  }
}

// A client of this leader is told with its next command where to go. Otherwise it would only find
// its connection closed.
void Farewell::PayRedirect(Session& session) {
  if (std::exchange(session.redirect_owed, false)) --redirects_owed_;
}

bool Farewell::IsOver() const {
  const raft::Core& core = around_.member().core();
  const bool redirected =
      redirects_owed_ == 0 || core.IsLeader() || around_.now().boot_us >= redirect_until_;
  return draining_ && redirected && !core.IsTransferring() && !leader_.steps_down();
}

// This node serves nobody any more, and hears nothing more of the others. So clients that wait for
// a key or a message must look for another node.
void Farewell::SendAway() {
  blocked_.SendAway(neighbours_.Retired());
  for (const auto& [id, session] : sessions_.all()) {
    const bool listens = session->SubscriptionCount() > 0 || session->tracking != nullptr;
    if (!listens || session->closed()) continue;
    sessions_.Close(*session, Closing::kAfterReplies);
  }
}

// A closed connection makes a library refresh its topology, subscribe again and drop its cache. A
// new subscriber is accepted first, because many libraries never repeat a SUBSCRIBE that has
// failed.
void Farewell::DismissIfStale() {
  // Clients that come later may be served by other shards, so they go only after an error.
  const bool first = !std::exchange(dismisses_, leader_.dismisses()) && dismisses_;
  const bool lags = around_.member().lag().is_severe();
  const bool is_retired = neighbours_.Retired() == kShardRetired;
  const bool is_stale = lags || is_retired || leader_.cut_off();
  if (!is_stale) dismiss_at_ = 0;
  if (!is_stale || (!first && around_.now().boot_us < dismiss_at_)) return;
  dismiss_at_ = around_.now().boot_us + kDismissEveryUs;
  for (const auto& [id, session] : sessions_.all()) {
    if (!IsOwnClient(session->source) || session->closed()) continue;
    const bool waits = session->blocked != nullptr;
    const bool listens = ((dismisses_ || lags || is_retired) && session->SubscriptionCount() > 0) ||
                         session->tracking != nullptr;
    if (waits) blocked_.GiveUp(*session);
    if (waits || listens || (first && NeedsLeader(*session))) {
      sessions_.Close(*session, Closing::kWhenIdle);
    }
  }
}

void Farewell::Refused(Session& session) {
  if (leader_.dismisses() && IsOwnClient(session.source) && NeedsLeader(session)) {
    sessions_.Close(session, Closing::kWhenIdle);
  }
}

}  // namespace kvorum::server
