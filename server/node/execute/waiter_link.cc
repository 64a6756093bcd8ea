// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/waiter_link.h"

#include "server/node/execute/waiter_queues.h"

namespace kvorum::server {

NodeId WaiterLink::UsableLeader() const {
  const replica::Member& member = around_.member();
  const NodeId leader = member.core().leader();
  if (member.core().IsLeader()) return leader;
  const bool is_usable = leader != NodeId() && around_.now().boot_us >= rests_until_ &&
                         around_.wire().IsConnected(leader) && !member.unheard() &&
                         !member.takes_snapshot() && !member.lag().delays_reads();
  return is_usable ? leader : NodeId();
}

bool WaiterLink::Look() {
  const NodeId leader = UsableLeader();
  const Term term = around_.member().core().term();
  const bool renews = std::exchange(must_renew_, false) || term != news_.term;
  if (leader == leader_ && (!is_up() || !renews)) return false;
  news_.items.clear();
  news_.step = Waiters::Step::kEnds;
  if (is_up() && leader != leader_) Deliver();
  leader_ = leader;
  news_ = {term, Waiters::Step::kBegins};
  if (is_up()) Deliver();
  return true;
}

void WaiterLink::Tell(Waiters::Item item) {
  if (!is_up()) return;
  for (const std::string& argument : item.argv) bytes_ += argument.size();
  news_.items.push_back(std::move(item));
  if (leader_ == around_.config().node_id || bytes_ >= kCarriedMessageBytes) Deliver();
}

void WaiterLink::Send() {
  if (!news_.items.empty()) Deliver();
}

void WaiterLink::Deliver() {
  Waiters news = std::exchange(news_, {news_.term});
  bytes_ = 0;
  if (leader_ == around_.config().node_id) return queues_.OnWaiters(leader_, news);
  around_.wire().SendToPeer(leader_, std::move(news));
}

}  // namespace kvorum::server
