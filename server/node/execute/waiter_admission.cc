// SPDX-License-Identifier: Apache-2.0
//
// Which writes wait for called waiters, and what the admitted ones do to the queues
// (server/node/execute/waiter_queues.h).
#include <algorithm>

#include "server/node/execute/waiter_queues.h"
#include "store/entry/exec.h"

namespace kvorum::server {
namespace {

bool IsProgram(const store::CommandRow& row) {
  return store::IsScript(row) || &row == &store::ExecRow();
}

bool Concerns(const KeyEffect& effect, const std::pair<store::Type, std::string>& kind) {
  if (effect.group) return kind.first == store::Type::kStream && kind.second == *effect.group;
  return !effect.IsPush() || effect.type == kind.first;
}

}  // namespace

WaiterQueues::Key* WaiterQueues::Find(uint8_t database, std::string_view name) {
  const auto found = keys_.find(NameOrder::View(database, name));
  return found == keys_.end() ? nullptr : &found->second;
}

WaiterQueues::Member* WaiterQueues::MemberOf(const Session& session) {
  const auto found =
      members_.find(IsBoundToTerm(session.source) ? session.remote.node : around_.config().node_id);
  return found == members_.end() ? nullptr : &found->second;
}

WaiterQueues::Waiter* WaiterQueues::WaiterOf(const Session& session) {
  Member* const member = MemberOf(session);
  if (member == nullptr) return nullptr;
  const auto found =
      member->waiters.find(IsBoundToTerm(session.source) ? session.remote.client : session.id);
  return found == member->waiters.end() ? nullptr : &found->second;
}

bool WaiterQueues::IsCrowded(const Key& key) const {
  return key.program_rounds >= kMostProgramRounds &&
         around_.now().boot_us < key.rounds_since + kProgramRoundsUs;
}

// ---- before a write joins the log ---------------------------------------------------------------

WaiterQueues::Admission WaiterQueues::Decide(Session& session, const Request& request,
                                             const store::CommandRow& row) {
  FollowTerm();
  Refresh();
  const std::optional<Demand> demand = DemandOf(row, request.argv);
  Member* const member = demand ? MemberOf(session) : nullptr;
  Waiter* const waiter = demand ? WaiterOf(session) : nullptr;
  if (member != nullptr) member->has_missed_call = false;
  if (waiter != nullptr) waiter->stalled = session.id;
  if (waiter != nullptr && waiter->state == Waiter::State::kCalled) {
    NoteAnswer(*waiter);
    waiter->called_at = kAnswered;
    return DecideCalled(*waiter);
  }

  absl::InlinedVector<Key*, 2> busy;
  bool is_behind = false;  // another write that waits
  ForEachEffect(row, request.argv, request.database,
                [&](uint8_t database, std::string_view name, KeyEffect effect) {
                  Key* const key = Find(database, name);
                  if (key == nullptr) return;
                  is_behind |= key->holds || holds_all_;
                  if (IsProgram(row) && IsCrowded(*key)) return;
                  for (const auto& [kind, queue] : key->queues) {
                    if (Concerns(effect, kind) && queue.IsBusy() && queue.supply.MayLoseTo(effect))
                      busy.push_back(key);
                  }
                });
  if (ChangesAllKeys(row, request.argv) && std::ranges::any_of(active_, &Key::IsBusy)) {
    holds_all_ = true;
    return Admission::kLater;
  }
  if (busy.empty() && !is_behind) return Admission::kNow;
  if (member != nullptr && waiter == nullptr && !HasSurplus(request.database, *demand))
    return Admission::kSentBack;
  for (Key* const key : busy) {
    key->holds = true;
    key->holds_program |= IsProgram(row);
  }
  return Admission::kLater;
}

WaiterQueues::Admission WaiterQueues::DecideCalled(Waiter& waiter) {
  const auto has_older = [&](const Ordered& some) {
    return !some.empty() && some.begin()->first < waiter.number;
  };
  bool finds_element = false;
  for (const Queue* const queue : waiter.queues) {
    const bool may_be_due = queue->supply.is_open() && has_older(queue->waiting);
    if (has_older(queue->called) || (queue != waiter.called_for && may_be_due))
      return Admission::kLater;
    finds_element |= queue->supply.least() > 0;
  }
  if (finds_element) return Admission::kNow;
  waiter.stalled = 0;
  SetState(waiter, Waiter::State::kWaiting);
  return Admission::kSentBack;
}

// With a long backlog, a worker that comes back must get a job without joining the queue.
bool WaiterQueues::HasSurplus(uint8_t database, const Demand& demand) {
  return std::ranges::any_of(demand.keys, [&](std::string_view name) {
    const Key* const key = Find(database, name);
    if (key == nullptr) return false;
    const auto found = key->queues.find({demand.type, std::string(demand.group)});
    return found != key->queues.end() && found->second.supply.least() > found->second.demanded;
  });
}

// ---- after it has joined ------------------------------------------------------------------------

void WaiterQueues::AddEffect(Key& key, KeyEffect effect) {
  Activate(key);
  for (auto& [kind, queue] : key.queues) {
    if (Concerns(effect, kind)) queue.supply.Add(batches_.writes_added(), effect);
  }
}

// XREADGROUP reads all its streams. The others take from the first key that has something.
void WaiterQueues::FollowCalled(Waiter& waiter, uint8_t database, const Demand& demand) {
  for (Queue* const queue : waiter.queues) {
    if (queue->supply.least() == 0) continue;
    queue->supply.Add(batches_.writes_added(), {KeyEffect::Kind::kTakes, waiter.most});
    if (demand.type != store::Type::kStream) break;
  }
  SetState(waiter, Waiter::State::kAway);
  if (Key* const key = demand.destination ? Find(database, *demand.destination) : nullptr) {
    AddEffect(*key, {KeyEffect::Kind::kAdds, 1, store::Type::kList});
    CallFor(*key);
  }
}

void WaiterQueues::Follow(const Session& session, const Request& request,
                          const store::CommandRow& row) {
  const std::optional<Demand> demand = DemandOf(row, request.argv);
  Waiter* const waiter = demand ? WaiterOf(session) : nullptr;
  if (waiter != nullptr) waiter->stalled = 0;
  if (waiter != nullptr && waiter->state == Waiter::State::kCalled) {
    FollowCalled(*waiter, request.database, *demand);
  } else {
    if (waiter != nullptr) SetState(*waiter, Waiter::State::kAway);
    // A transaction may take back what it has pushed, so nobody is called before its last step.
    absl::InlinedVector<Key*, 2> changed;
    ForEachEffect(row, request.argv, request.database,
                  [&](uint8_t database, std::string_view name, KeyEffect effect) {
                    Key* const key = Find(database, name);
                    if (key == nullptr || (IsProgram(row) && !effect.IsPush() && IsCrowded(*key)))
                      return;
                    AddEffect(*key, effect);
                    changed.push_back(key);
                  });
    if (ChangesAllKeys(row, request.argv)) {
      for (auto& [name, key] : keys_) AddEffect(key, {});
    }
    for (Key* const key : changed) CallFor(*key);
  }
  Refresh();
  WakeCalled(/*runs=*/true);
}

}  // namespace kvorum::server
