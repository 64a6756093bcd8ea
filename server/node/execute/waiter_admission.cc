// SPDX-License-Identifier: Apache-2.0
//
// Which writes wait for called waiters, and what the admitted ones do to the queues
// (server/node/execute/waiter_queues.h).
#include <algorithm>
#include <bitset>

#include "absl/container/flat_hash_map.h"
#include "server/node/execute/waiter_queues.h"
#include "store/command/keys.h"
#include "store/command/opcode.h"
#include "store/entry/exec.h"

namespace kvorum::server {
namespace {

bool IsProgram(const store::CommandRow& row) {
  return store::IsScript(row) || &row == &store::ExecRow();
}

// The databases that the write, or a step of it, changes as a whole.
std::bitset<store::kDatabases> WholeDatabasesOf(const Request& request,
                                                const store::CommandRow& row) {
  std::bitset<store::kDatabases> all;
  store::ForEachStep(
      row, request.argv, request.database,
      [&](const store::CommandRow& step, store::Argv /*words*/, uint8_t database) {
        if (step.opcode == store::Opcode::kFlushdb) all.set(database);
        if (step.opcode == store::Opcode::kFlushall || step.opcode == store::Opcode::kSwapdb)
          all.set();
      });
  return all;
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

// Visits the effects on awaited keys. A write of other keys is not parsed.
void WaiterQueues::ForEachEffect(const Request& request, const store::CommandRow& row,
                                 absl::FunctionRef<void(Key&, const KeyEffect&)> visit) {
  const auto visit_step = [&](const store::CommandRow& step, store::Argv words, uint8_t database) {
    store::KeyList names;
    if (step.route == store::Route::kWrite) store::KeysOf(step, words, names);
    std::optional<store::KeyEffects> effects;
    const bool any = step.reach == store::Reach::kOtherDatabase;
    const auto end = static_cast<uint8_t>(any ? store::kDatabases : database + 1);
    for (uint8_t in = any ? 0 : database; in < end; ++in) {
      for (const std::string_view name : names) {
        Key* const key = Find(in, name);
        if (key == nullptr) continue;
        // Only the two keys of a move differ, so a command with more is parsed once.
        if (!effects || names.size() <= 2)
          effects =
              around_.machine().EffectsOn(name, step, words, database, around_.member().log_time());
        for (const KeyEffect& effect : *effects) visit(*key, effect);
      }
    }
  };
  store::ForEachStep(row, request.argv, request.database, visit_step);
}

void WaiterQueues::ForEachQueue(Key& key, const KeyEffect& effect,
                                absl::FunctionRef<void(Queue&)> visit) {
  if (effect.group) {
    const auto found = key.queues.find({store::Type::kStream, std::string(*effect.group)});
    if (found != key.queues.end()) visit(found->second);
    return;
  }
  for (auto& [kind, queue] : key.queues) {
    if (!effect.IsPush() || effect.type == kind.first) visit(queue);
  }
}

// ---- before a write joins the log ---------------------------------------------------------------

WaiterQueues::Admission WaiterQueues::Decide(Session& session, const Request& request,
                                             const store::CommandRow& row) {
  FollowTerm();
  Refresh();
  const std::optional<Demand> demand = WaitingDemandOf(row, request.argv);
  Member* const member = demand ? MemberOf(session) : nullptr;
  Waiter* const waiter = demand ? WaiterOf(session) : nullptr;
  if (member != nullptr) member->has_missed_call = false;
  if (waiter != nullptr) waiter->stalled = session.id;
  if (waiter != nullptr && waiter->state == Waiter::State::kCalled) {
    NoteAnswer(*waiter);
    waiter->called_at = kAnswered;
    return DecideCalled(*waiter);
  }

  const uint64_t number = session.retries.Arrival(request.sequence).value_or(++last_number_);
  absl::InlinedVector<std::pair<Key*, bool>, 2> busy;  // with Key::holds_program
  absl::flat_hash_map<const Key*, size_t> added;
  bool waits = false;
  ForEachEffect(request, row, [&](Key& key, const KeyEffect& effect) {
    const auto flush = held_databases_.find(key.name->first);
    waits |= key.holder < number || (flush != held_databases_.end() && flush->second < number);
    const size_t pushed = added[&key] += effect.IsPush() ? effect.count : 0;
    const bool is_limited = IsProgram(row) || effect.IsPush();
    if (is_limited && IsCrowded(key)) return;
    ForEachQueue(key, effect, [&](Queue& queue) {
      if (queue.IsBusy(number) && queue.supply.MayLoseTo(effect, pushed))
        busy.emplace_back(&key, is_limited);
    });
  });
  const auto whole = WholeDatabasesOf(request, row);
  for (uint8_t database = 0; whole.any() && database < store::kDatabases; ++database) {
    if (!whole[database] || !IsBusy(database, number)) continue;
    uint64_t& holder = held_databases_.try_emplace(database, number).first->second;
    holder = std::min(holder, number);
    waits = true;
  }
  if (busy.empty() && !waits) return Admission::kNow;
  if (member != nullptr && waiter == nullptr && !HasSurplus(request.database, *demand))
    return Admission::kSentBack;
  session.retries.SetArrival(request.sequence, number);
  for (const auto& [key, is_limited] : busy) {
    if (key->holder == kNobody) held_.push_back(key);
    key->holder = std::min(key->holder, number);
    key->holds_program |= is_limited;
  }
  return Admission::kLater;
}

WaiterQueues::Admission WaiterQueues::DecideCalled(Waiter& waiter) {
  bool finds_element = false;
  for (const Queue* const queue : waiter.queues) {
    Waiter& first = *queue->called.begin()->second;
    first.delays_others |= first.node != waiter.node;
    if (&first != &waiter || (queue != waiter.called_for && queue->IsBusy(waiter.number)))
      return Admission::kLater;
    finds_element |= queue->supply.least() > 0;
  }
  if (finds_element) return Admission::kNow;
  waiter.stalled = 0;
  SetState(waiter, Waiter::State::kWaiting);
  return Admission::kSentBack;
}

void WaiterQueues::Excuse(const Session& session) {
  if (Waiter* const waiter = WaiterOf(session)) {
    waiter->stalled = 0;
    SetState(*waiter, Waiter::State::kAway);
  }
}

// With a long backlog, a worker that comes back must get a job without joining the queue.
bool WaiterQueues::HasSurplus(uint8_t database, const Demand& demand) {
  return std::ranges::any_of(demand.keys, [&](std::string_view name) {
    const Key* const key = Find(database, name);
    if (key == nullptr) return false;
    const auto found = key->queues.find({demand.type, std::string(demand.group.value_or(""))});
    return found != key->queues.end() && found->second.supply.least() > found->second.demanded;
  });
}

// ---- after it has joined ------------------------------------------------------------------------

// XREADGROUP reads all its streams. The others take from the first key that has something.
void WaiterQueues::FollowCalled(Waiter& waiter, uint8_t database, const Demand& demand) {
  for (Queue* const queue : waiter.queues) {
    if (queue->supply.least() == 0) continue;
    AddEffect(*queue, {KeyEffect::Kind::kTakes, waiter.most});
    if (demand.type != store::Type::kStream) break;
  }
  SetState(waiter, Waiter::State::kAway);
  if (Key* const key = demand.destination ? Find(database, *demand.destination) : nullptr) {
    const KeyEffect push{KeyEffect::Kind::kAdds, 1, store::Type::kList};
    ForEachQueue(*key, push, [&](Queue& queue) { AddEffect(queue, push); });
  }
}

void WaiterQueues::Follow(const Session& session, const Request& request,
                          const store::CommandRow& row) {
  const std::optional<Demand> demand = WaitingDemandOf(row, request.argv);
  Waiter* const waiter = demand ? WaiterOf(session) : nullptr;
  if (waiter != nullptr) waiter->stalled = 0;
  if (waiter != nullptr && waiter->state == Waiter::State::kCalled) {
    FollowCalled(*waiter, request.database, *demand);
  } else {
    if (waiter != nullptr) SetState(*waiter, Waiter::State::kAway);
    ForEachEffect(request, row, [&](Key& key, const KeyEffect& effect) {
      if (IsProgram(row) && !effect.IsPush() && IsCrowded(key)) return;
      ForEachQueue(key, effect, [&](Queue& queue) { AddEffect(queue, effect); });
    });
    if (const auto whole = WholeDatabasesOf(request, row); whole.any()) {
      for (auto& [name, key] : keys_) {
        if (whole[name.first])
          ForEachQueue(key, {}, [this](Queue& queue) { AddEffect(queue, {}); });
      }
    }
  }
  Refresh();
  WakeCalled(/*runs=*/true);
}

}  // namespace kvorum::server
