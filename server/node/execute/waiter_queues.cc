// SPDX-License-Identifier: Apache-2.0
//
// The queues and the calls. server/node/execute/waiter_admission.cc has the writes.
#include "server/node/execute/waiter_queues.h"

#include <algorithm>
#include <limits>

namespace kvorum::server {

bool WaiterQueues::Key::IsBusy(uint64_t number) const {
  return std::ranges::any_of(queues, [&](const auto& one) { return one.second.IsBusy(number); });
}

bool WaiterQueues::IsBusy(uint8_t database, uint64_t number) const {
  return std::ranges::any_of(keys_, [&](const auto& one) {
    return one.first.first == database && one.second.IsBusy(number);
  });
}

std::optional<store::Demand> WaiterQueues::WaitingDemandOf(const store::CommandRow& row,
                                                           store::Argv argv) {
  if (!IsConsumer(row) || !store::CheckArity(row, argv.size())) return std::nullopt;
  Demand demand = DemandOf(row, argv);
  if (demand.timeout_at == 0 || demand.keys.empty()) return std::nullopt;
  return demand;
}

// ---- waiters ------------------------------------------------------------------------------------

void WaiterQueues::FollowTerm() {
  const raft::Core& core = around_.member().core();
  const Term term = core.IsLeader() ? core.term() : Term();
  if (std::exchange(term_, term) == term) return;
  to_ask_.clear();
  while (!members_.empty()) Forget(members_.begin()->first);
  drop_vacated_at_ = 0;
}

void WaiterQueues::OnWaiters(NodeId from, const Waiters& news) {
  FollowTerm();
  if (term_ == Term() || news.term != term_) return;
  if (news.step != Waiters::Step::kGoesOn) Forget(from);
  if (news.step == Waiters::Step::kBegins) members_[from];
  const auto found = members_.find(from);
  if (found == members_.end()) return;
  Member& member = found->second;
  member.has_missed_call = false;
  for (const Waiters::Item& item : news.items) {
    const auto known = member.waiters.find(item.client);
    if (known == member.waiters.end()) {
      Enter(from, member, item);
    } else if (item.argv.empty()) {
      Detach(known->second);
      member.waiters.erase(known);
    } else if (known->second.state == Waiter::State::kAway) {
      SetState(known->second, Waiter::State::kWaiting);
    }
  }
}

// The peer may have noticed the reset earlier, and have named its waiters again already.
void WaiterQueues::OnLinkReset(NodeId peer) {
  if (members_.contains(peer)) to_ask_.insert(peer);
  Forget(peer);
}

void WaiterQueues::Enter(NodeId node, Member& member, const Waiters::Item& item) {
  const BorrowedArgv argv(item.argv.begin(), item.argv.end());
  const store::CommandRow* const row = argv.empty() ? nullptr : index_.FindFor(argv);
  const std::optional<Demand> demand = row == nullptr ? std::nullopt : WaitingDemandOf(*row, argv);
  if (!demand) return;
  Waiter& waiter = member.waiters[item.client];
  waiter = {node, item.client, ++last_number_, demand->most};
  for (const std::string_view name : demand->keys) {
    Queue& queue = QueueFor(item.database, name, *demand);
    waiter.queues.push_back(&queue);
    ++queue.members;
  }
  SetState(waiter, Waiter::State::kWaiting);
}

WaiterQueues::Queue& WaiterQueues::QueueFor(uint8_t database, std::string_view name,
                                            const Demand& demand) {
  auto& [key_name, key] = *keys_.try_emplace({database, std::string(name)}).first;
  key.name = &key_name;
  const auto [it, is_new] =
      key.queues.try_emplace({demand.type, std::string(demand.group.value_or(""))});
  Queue& queue = it->second;
  if (is_new) {
    queue.key = &key;
    queue.kind = &it->first;
    queue.needs_count = true;
    // Nobody has looked at the writes that are under way.
    AddEffect(queue, {});
  }
  return queue;
}

void WaiterQueues::Detach(Waiter& waiter) {
  SetState(waiter, Waiter::State::kAway);
  for (Queue* const queue : waiter.queues) {
    if (--queue->members == 0 && !std::exchange(queue->was_vacated, true))
      vacated_.push_back(queue);
  }
}

// No queue may be stale, and only busy keys held.
void WaiterQueues::DropVacated() {
  constexpr Micros kVacatedUs = 100'000;
  drop_vacated_at_ = around_.now().boot_us + kVacatedUs;
  std::erase_if(written_, [](const Queue* queue) { return queue->members == 0; });
  for (Queue* const queue : std::exchange(vacated_, {})) {
    queue->was_vacated = false;
    if (queue->members > 0) continue;
    Key& key = *queue->key;
    key.queues.erase(key.queues.find(*queue->kind));
    if (key.queues.empty()) keys_.erase(keys_.find(*key.name));
  }
}

void WaiterQueues::Forget(NodeId node) {
  const auto found = members_.find(node);
  if (found == members_.end()) return;
  for (auto& [client, waiter] : found->second.waiters) Detach(waiter);
  members_.erase(found);
}

// Also with the same state, when its node has become callable or has ceased to be.
void WaiterQueues::SetState(Waiter& waiter, Waiter::State state) {
  if (waiter.state == Waiter::State::kCalled) {
    waiter.called_for->demanded -= waiter.most;
    deadlines_.erase({waiter.deadline, waiter.number});
  }
  waiter.state = state;
  const bool waits = state == Waiter::State::kWaiting && members_.at(waiter.node).is_callable;
  for (Queue* const queue : waiter.queues) {
    queue->waiting.erase(waiter.number);
    queue->called.erase(waiter.number);
    if (waits) queue->waiting.emplace(waiter.number, &waiter);
    if (state == Waiter::State::kCalled) queue->called.emplace(waiter.number, &waiter);
    MarkStale(*queue);
  }
}

void WaiterQueues::MarkStale(Queue& queue) {
  if (!std::exchange(queue.is_stale, true)) stale_.push_back(&queue);
}

void WaiterQueues::AddEffect(Queue& queue, const KeyEffect& effect) {
  queue.supply.Add(batches_.writes_added(), effect);
  if (!std::exchange(queue.has_writes, true)) written_.push_back(&queue);
  MarkStale(queue);
}

void WaiterQueues::OnChange(const store::Change& change) {
  const auto mark = [this](Key& key) {
    if (std::exchange(key.has_changed, true)) return;
    for (auto& [kind, queue] : key.queues) {
      queue.needs_count = true;
      MarkStale(queue);
    }
  };
  if (change.whole_database) {
    for (auto& [name, key] : keys_) mark(key);
  } else if (Key* const key = Find(change.database, change.key)) {
    mark(*key);
  }
}

// ---- calls --------------------------------------------------------------------------------------

void WaiterQueues::Rebase(Queue& queue) const {
  queue.needs_count = queue.key->has_changed = false;
  const auto& [database, name] = *queue.key->name;
  const auto& [type, group] = *queue.kind;
  const std::optional<store::Machine::Content> content = around_.machine().Look(database, name);
  std::optional<size_t> elements = content ? content->size : 0;
  if (content && content->type != type) elements.reset();
  if (type == store::Type::kStream) elements = around_.machine().Undelivered(database, name, group);
  queue.supply.Rebase(batches_.writes_ended(), elements.value_or(0), elements.has_value());
}

Micros WaiterQueues::RoundTripTo(NodeId node) const {
  const raft::Progress* const peer = around_.member().core().ProgressOf(node);
  return peer == nullptr ? 0 : peer->steady_round_trip();
}

// The election timeout alone can be seconds, after large writes.
Micros WaiterQueues::PatienceWith(NodeId node) const {
  constexpr Micros kHeartbeats = 4;
  return std::min(
      around_.member().core().election_timeout_us(),
      kHeartbeats * around_.config().heartbeat_interval_ms * 1000 + 2 * RoundTripTo(node));
}

// Its pop has come, or its call has lapsed. Calls that were open together count once.
void WaiterQueues::NoteAnswer(const Waiter& waiter) {
  constexpr Micros kForgivenAfterUs = 1'000'000;
  const Micros now = around_.now().boot_us;
  Member& member = members_.at(waiter.node);
  const Micros late =
      now - waiter.called_at - Micros{around_.config().heartbeat_interval_ms} * 1000;
  // Distance alone does not cost a node's waiters their places.
  const bool has_delayed = waiter.called_for->key->holder != kNobody
                               ? late > 0
                               : waiter.delays_others && late > 2 * RoundTripTo(waiter.node);
  if (!has_delayed || waiter.called_at < member.delayed_at) return;
  if (now - std::exchange(member.delayed_at, now) > kForgivenAfterUs) member.delays = 0;
  ++member.delays;
}

void WaiterQueues::SetDeadline(Waiter& waiter) {
  waiter.deadline = around_.now().boot_us + PatienceWith(waiter.node);
  deadlines_[{waiter.deadline, waiter.number}] = &waiter;
}

void WaiterQueues::Call(Waiter& waiter, Queue& queue) {
  SetState(waiter, Waiter::State::kCalled);
  waiter.called_for = &queue;
  waiter.delays_others = false;
  waiter.called_at = around_.now().boot_us;
  queue.demanded += waiter.most;
  SetDeadline(waiter);
  if (waiter.node == around_.config().node_id) {
    to_wake_.emplace_back(waiter.node, waiter.client);
  } else {
    members_.at(waiter.node).calls.push_back(waiter.client);
  }
}

void WaiterQueues::CallFor(Queue& queue) {
  while (queue.demanded < queue.supply.least() && !queue.waiting.empty())
    Call(*queue.waiting.begin()->second, queue);
  if (queue.called.empty()) return;
  const Waiter& first = *queue.called.begin()->second;
  if (first.stalled != 0) to_wake_.emplace_back(first.node, first.client);
}

// Must not be called while an entry is applied.
void WaiterQueues::Refresh() {
  if (std::exchange(seen_ended_, batches_.writes_ended()) != batches_.writes_ended()) {
    std::erase_if(written_, [this](Queue* queue) {
      if (queue->supply.HasWriteUpTo(seen_ended_)) {
        Rebase(*queue);
        MarkStale(*queue);
      }
      queue->has_writes = queue->supply.HasWriteUpTo(batches_.writes_added());
      return !queue->has_writes;
    });
  }
  while (!stale_.empty()) {
    may_release_ = !held_.empty() || !held_databases_.empty();
    for (Queue* const queue : std::exchange(stale_, {})) {
      if (queue->needs_count) Rebase(*queue);
      CallFor(*queue);
      queue->is_stale = false;
    }
  }
}

// A pop that runs here may call further waiters. They join the list, so that no chain of moves
// makes the stack deep.
void WaiterQueues::WakeCalled(bool runs) {
  if (std::exchange(is_waking_, true)) return;
  for (; !to_wake_.empty(); to_wake_.pop_front()) {
    const auto [node, client] = to_wake_.front();
    const auto member = members_.find(node);
    if (member == members_.end()) continue;
    const auto found = member->second.waiters.find(client);
    if (found == member->second.waiters.end() || found->second.state != Waiter::State::kCalled)
      continue;
    const uint64_t stalled = std::exchange(found->second.stalled, 0);
    if (stalled == 0 && node != around_.config().node_id) continue;
    if (stalled == 0) call_(client);
    const auto session = sessions_.all().find(stalled == 0 ? client : stalled);
    if (session == sessions_.all().end() || session->second->closed()) continue;
    if (session->second->stall == Stall::kWaiters)
      sessions_.SetStall(*session->second, Stall::kNone);
    sessions_.MarkDirty(*session->second);
    if (runs) run_(*session->second);
  }
  is_waking_ = false;
}

// ---- a turn -------------------------------------------------------------------------------------

void WaiterQueues::Release() {
  const Micros now = around_.now().boot_us;
  size_t released = std::erase_if(held_, [now](Key* key) {
    if (key->IsBusy(key->holder)) return false;
    key->holder = kNobody;
    if (!std::exchange(key->holds_program, false)) return true;
    if (now >= key->rounds_since + kProgramRoundsUs) {
      key->rounds_since = now;
      key->program_rounds = 0;
    }
    ++key->program_rounds;
    return true;
  });
  released += std::erase_if(held_databases_,
                            [this](const auto& one) { return !IsBusy(one.first, one.second); });
  if (released > 0) replies_.Resume(Stall::kWaiters);
}

void WaiterQueues::BeginTurn() {
  FollowTerm();
  Refresh();
  if (std::exchange(may_release_, false)) Release();
  if (!vacated_.empty() && around_.now().boot_us >= drop_vacated_at_) DropVacated();
  WakeCalled(/*runs=*/false);
}

void WaiterQueues::FollowMembers() {
  const raft::Core& core = around_.member().core();
  const Micros now = around_.now().boot_us;
  while (!deadlines_.empty() && deadlines_.begin()->first.first <= now) {
    Waiter& waiter = *deadlines_.extract(deadlines_.begin()).mapped();
    if (waiter.stalled != 0) {  // its pop is here
      SetDeadline(waiter);
      continue;
    }
    waiter.delays_others = true;
    NoteAnswer(waiter);
    members_.at(waiter.node).has_missed_call = true;
    SetState(waiter, Waiter::State::kAway);
  }
  for (auto next = members_.begin(); next != members_.end();) {
    auto& [node, member] = *next++;
    if (node == around_.config().node_id) continue;
    const raft::Progress* const peer = core.ProgressOf(node);
    constexpr uint32_t kMostDelays = 3;
    const bool rests = member.delays >= kMostDelays && around_.wire().IsConnected(node);
    if (rests) around_.wire().SendToPeer(node, WaiterCalls{WaiterCalls::Again::kLater});
    if (rests || peer == nullptr) {
      Forget(node);
      continue;
    }
    const bool is_callable = !member.has_missed_call && around_.wire().IsConnected(node) &&
                             now - peer->last_heard() <= PatienceWith(node);
    if (std::exchange(member.is_callable, is_callable) == is_callable) continue;
    for (auto& [client, waiter] : member.waiters) {
      if (waiter.state == Waiter::State::kWaiting) SetState(waiter, waiter.state);
    }
  }
}

void WaiterQueues::SendCalls() {
  std::erase_if(to_ask_, [this](NodeId node) {
    const bool is_connected = around_.wire().IsConnected(node);
    if (is_connected) around_.wire().SendToPeer(node, WaiterCalls{WaiterCalls::Again::kNow});
    return is_connected;
  });
  if (keys_.empty()) return;
  FollowTerm();
  FollowMembers();
  Refresh();
  WakeCalled(/*runs=*/false);
  for (auto& [node, member] : members_) {
    // A node's link to the leader may be up before the link back.
    if (!member.calls.empty() && around_.wire().IsConnected(node))
      around_.wire().SendToPeer(node, WaiterCalls{.clients = std::exchange(member.calls, {})});
  }
}

bool WaiterQueues::WantsTurn() const {
  return !stale_.empty() || may_release_ ||
         (!written_.empty() && seen_ended_ != batches_.writes_ended());
}

Micros WaiterQueues::NextDeadline() const {
  return deadlines_.empty() ? std::numeric_limits<Micros>::max() : deadlines_.begin()->first.first;
}

}  // namespace kvorum::server
