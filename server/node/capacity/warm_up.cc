// SPDX-License-Identifier: Apache-2.0
#include "server/node/capacity/warm_up.h"

#include <string>
#include <utility>

#include "store/keyspace/eviction_policy.h"

namespace kvorum::server {
namespace {

// About 400 KB, so that Raft's messages do not wait long behind them.
constexpr int kPagesPerUseQuery = 16;
constexpr Micros kRepeatUseQueryUs = 1'000'000;
constexpr int kMostUnansweredUseQueries = 5;

}  // namespace

bool WarmUp::NeedsUses() const {
  const store::Machine& machine = around_.machine();
  const store::EvictionPolicy policy = store::PolicyOf(machine.settings());
  return machine.feature_level() >= store::kWarmUpLevel &&
         machine.settings().Get(store::Setting::kMaxmemory) != 0 &&
         (store::IsLru(policy) || store::IsLfu(policy));
}

void WarmUp::Tend(bool caught_up) {
  if (IsWarm()) return SendPages();
  readers_.clear();
  if (copy_.loads != around_.machine().loads()) copy_ = {around_.machine().loads()};
  if (!caught_up) return;
  copy_.has_ended = !NeedsUses();
  if (copy_.has_ended) return;
  const bool has_source = copy_.source != NodeId() && around_.wire().IsConnected(copy_.source);
  if (!has_source || around_.now().boot_us >= copy_.ask_at) Ask();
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
