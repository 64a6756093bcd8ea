// SPDX-License-Identifier: Apache-2.0
#include "server/node/capacity/warm_up.h"

#include <algorithm>
#include <string>
#include <utility>

#include "store/keyspace/eviction_policy.h"

namespace kvorum::server {
namespace {

// About 400 KB, so that Raft's messages do not wait long behind them.
constexpr int kPagesPerUseQuery = 16;
constexpr Micros kRepeatUseQueryUs = 1'000'000;
constexpr int kMostUnansweredUseQueries = 5;
constexpr Micros kAbsenceUs = 1'000'000;
// A member that often falls behind copies for at most a tenth of the time.
constexpr Micros kRestPerRefresh = 10;

}  // namespace

bool WarmUp::NeedsUses() const {
  const store::Machine& machine = around_.machine();
  const store::EvictionPolicy policy = store::PolicyOf(machine.settings());
  return machine.settings().Get(store::Setting::kMaxmemory) != 0 &&
         (store::IsLru(policy) || store::IsLfu(policy));
}

void WarmUp::Tend(bool caught_up) {
  const Micros elapsed = around_.now().boot_us - std::exchange(tended_at_, around_.now().boot_us);
  if (copy_.loads != around_.machine().loads()) copy_ = {around_.machine().loads()};
  if (IsWarm()) {
    SendPages();
    RefreshAfterAbsence(caught_up, elapsed);
  } else {
    readers_.clear();
    absence_.reset();
  }
  tended_term_ = around_.member().core().term();
  if (!caught_up || copy_.has_ended) return;
  copy_.has_ended = !NeedsUses();
  if (copy_.has_ended) return;
  const bool has_source = copy_.source != NodeId() && around_.wire().IsConnected(copy_.source);
  if (!has_source || around_.now().boot_us >= copy_.ask_at) Ask();
}

void WarmUp::RefreshAfterAbsence(bool caught_up, Micros elapsed) {
  const replica::Member& member = around_.member();
  const Micros now = around_.now().boot_us;
  const Micros longest_sleep = Micros{around_.config().heartbeat_interval_ms} * 1000;
  if (!caught_up || member.lag().us() > kAbsenceUs || elapsed > longest_sleep + kAbsenceUs) {
    absence_ = Absence{absence_ ? absence_->term : tended_term_, now};
  } else if (!copy_.has_ended) {
    refresh_at_ = std::max(refresh_at_, now) + kRestPerRefresh * elapsed;
  } else if (absence_ && now >= std::max(absence_->until + kAbsenceUs / 2, refresh_at_) &&
             member.KeepsUp()) {
    // Nothing was written without a node that has led all the time.
    const bool has_led = member.core().IsLeader() && member.core().term() == absence_->term;
    absence_.reset();
    if (has_led || !NeedsUses()) return;
    copy_ = {.loads = copy_.loads, .is_refresh = true};
    around_.machine().DistrustUses();
  }
}

NodeId WarmUp::ChooseSource() const {
  const raft::Core& core = around_.member().core();
  NodeId chosen;
  for (const NodeId id : core.configuration().Members()) {
    if (id == core.id() || copy_.passed_over.contains(id) || !around_.wire().IsConnected(id))
      continue;
    if (chosen == NodeId() || id == core.leader()) chosen = id;
  }
  return chosen;
}

void WarmUp::Ask() {
  if (copy_.unanswered == kMostUnansweredUseQueries) copy_.passed_over.insert(copy_.source);
  const NodeId source = ChooseSource();
  if (std::exchange(copy_.source, source) != source) copy_.unanswered = 0;
  // A follower has a leader again soon. Only a leader has nobody to wait for.
  if (source == NodeId()) {
    copy_.has_ended = around_.member().core().IsLeader();
    if (around_.now().boot_us >= copy_.ask_at) copy_.passed_over.clear();
    return;
  }
  ++copy_.unanswered;
  copy_.ask_at = around_.now().boot_us + kRepeatUseQueryUs;
  around_.wire().SendToPeer(source, UseQuery{copy_.next});
}

void WarmUp::OnAnswer(NodeId from, const UseAnswer& answer) {
  if (copy_.has_ended || from != copy_.source || copy_.loads != around_.machine().loads()) return;
  if (!answer.page) {
    copy_.passed_over.insert(from);
    copy_.ask_at = around_.now().boot_us + kRepeatUseQueryUs / 10;
    return Ask();
  }
  if (answer.page->from != copy_.next) return;
  around_.machine().AdoptUses(*answer.page);
  copy_.next = answer.page->next;
  copy_.unanswered = 0;
  copy_.ask_at = around_.now().boot_us + kRepeatUseQueryUs;
  copy_.has_ended = copy_.next.AtEnd();
  if (copy_.has_ended) {
    around_.host().Log(Host::Level::kNotice, "copied the ages and counters of keys from node " +
                                                 std::to_string(from.value()));
  } else if (answer.is_last) {
    Ask();
  }
}

void WarmUp::OnQuery(NodeId from, const UseQuery& query) {
  if (!IsWarm() || around_.member().restoring())
    return around_.wire().SendToPeer(from, UseAnswer{});
  readers_[from] = {query.from, kPagesPerUseQuery};
}

void WarmUp::SendPages() {
  if (around_.member().restoring()) readers_.clear();
  for (auto it = readers_.begin(); it != readers_.end();) {
    auto& [node, reader] = *it;
    store::UsePage page = around_.machine().ReadUses(reader.next);
    reader = {page.next, reader.pages - 1};
    const bool is_last = reader.pages == 0 || page.next.AtEnd();
    around_.wire().SendToPeer(node, UseAnswer{std::move(page), is_last});
    it = is_last ? readers_.erase(it) : std::next(it);
  }
}

}  // namespace kvorum::server
