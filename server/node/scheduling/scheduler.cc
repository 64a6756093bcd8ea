// SPDX-License-Identifier: Apache-2.0
#include "server/node/scheduling/scheduler.h"

#include <algorithm>

#include "raft/limits.h"

namespace kvorum::server {
namespace {

constexpr Micros kHeavyLastsUs = 1'000'000;

}  // namespace

void Scheduler::BeginTurn() {
  constexpr Nanos kShortTurnNs = 100'000;
  constexpr Nanos kLongTurnNs = 3'000'000;
  now_ = around_.now().boot_us;
  const bool has_light = now_ - light_seen_at_ < kLightLastsUs;
  turn_left_ = has_light ? kShortTurnNs : kLongTurnNs;
  free_left_ = kFreePerTurnNs;
  window_.SetWide(!has_light);
}

// A node that has stopped leading must route its waiting writes elsewhere.
bool Scheduler::IsFree(Resource resource) const {
  if (resource == Resource::kTurn) return turn_left_ > 0;
  const raft::Core& core = around_.member().core();
  if (!core.IsLeader()) return true;
  if (core.uncommitted_bytes() >= 2 * raft::kMaxInflightBytes) return false;
  // One short write may follow a long one at once.
  return (!window_.IsFull() && window_.PacedUntil() <= around_.now().boot_us) ||
         (window_.newest() >= kQuantumNs && QueueOf(resource).NextIsShort());
}

Session* Scheduler::VisitNext(Resource resource) {
  FairQueue& queue = QueueOf(resource);
  if (queue.empty() || !IsFree(resource)) return nullptr;
  Session& session = queue.TakeNext(around_.now().boot_us);
  BeginVisit(session);
  // The writes of a quantum must be parsed, too.
  allowances_[static_cast<size_t>(Resource::kTurn)].light = kQuantumNs;
  allowances_[static_cast<size_t>(resource)] = {
      .light = 0,
      .quantum = resource == Resource::kTurn ? std::min(kQuantumNs, turn_left_) : kQuantumNs};
  return &session;
}

// A client with one short request at a time counts as light, but only beside heavier ones. A load
// of such clients alone keeps its throughput.
void Scheduler::NoteWeight(Session& session, Nanos cost) {
  Micros& heavy_until = session.account.heavy_until;
  if (cost >= kQuantumNs || session.queue.in_flight() > 0 || !session.Unparsed().empty()) {
    has_heavy_until_ = heavy_until = now_ + kHeavyLastsUs;
  } else if (has_heavy_until_ <= now_) {
    heavy_until = now_ + 1;
  }
}

bool Scheduler::AdmitHeavy(Session& session, Resource resource, Nanos cost) {
  Allowance& allowance = allowances_[static_cast<size_t>(resource)];
  FairQueue& queue = QueueOf(resource);
  NoteWeight(session, cost);
  if (allowance.quantum <= 0 && !(queue.empty() && IsFree(resource))) {
    queue.Join(session, cost, allowance.is_charged, around_.now().boot_us);
    session.account.has_waited_for_log |= resource == Resource::kLog;
    session.account.is_behind_itself |= resource == Resource::kLog && session.queue.in_flight() > 0;
    return false;
  }
  allowance = {.light = 0, .quantum = allowance.quantum - cost, .is_charged = true};
  queue.Charge(session, cost);
  if (resource == Resource::kTurn) turn_left_ -= cost;
  return true;
}

void Scheduler::NoteTimedRun(Session& session, const RequestCost& expected, Micros took,
                             size_t reply_bytes) {
  // Sending the reply takes time, too.
  constexpr Nanos kSentBytesPerNs = 8;
  const Nanos measured = took * kNsPerUs + static_cast<Nanos>(reply_bytes) / kSentBytesPerNs;
  session.account.used += took * kNsPerUs;
  const Nanos charged = model_.Learn(session.account.costs, expected, measured);
  if (&session != visited_) return;
  Allowance& allowance = allowances_[static_cast<size_t>(Resource::kTurn)];
  if (charged > kLightNs) NoteWeight(session, charged);
  const Nanos excess = measured - expected.ns;
  turn_left_ -= excess;
  (allowance.is_charged ? allowance.quantum : allowance.light) -= excess;
  if (allowance.is_charged) QueueOf(Resource::kTurn).Charge(session, charged - expected.ns);
}

// Light writes stay outside the window, or they could keep it full for ever.
void Scheduler::NoteProposed(const Session& session, WriteCost& cost) {
  cost.is_in_window =
      &session == visited_ && allowances_[static_cast<size_t>(Resource::kLog)].is_charged;
  if (cost.is_in_window) window_.Add(cost.ns(), cost.bytes, around_.now().boot_us);
}

void Scheduler::NoteApplied(Session& session, const WriteCost& cost, Micros took) {
  session.account.used += took * kNsPerUs;
  const Nanos charged = model_.Learn(session.account.costs, cost.own, took * kNsPerUs);
  if (!cost.is_in_window) return;
  window_.Remove(cost.ns(), cost.bytes, charged + cost.reads_ns);
  QueueOf(Resource::kLog).Charge(session, charged - cost.own.ns);
}

void Scheduler::NoteLost(const WriteCost& cost) {
  if (cost.is_in_window) window_.Remove(cost.ns(), cost.bytes, 0);
}

void Scheduler::NoteGivenUp(Session& session) {
  for (FairQueue& queue : queues_) queue.NoteGivenUp(session, around_.now().boot_us);
}

void Scheduler::Forget(Session& session) {
  for (FairQueue& queue : queues_) queue.Leave(session);
  if (visited_ == &session) EndVisit();
}

bool Scheduler::WantsTurn(bool takes_writes) const {
  return !QueueOf(Resource::kTurn).empty() ||
         (!QueueOf(Resource::kLog).empty() && takes_writes && IsFree(Resource::kLog));
}

// A full window opens with a commit, which begins a turn anyway.
Micros Scheduler::NextWakeup() const {
  const bool is_paced = !QueueOf(Resource::kLog).empty() && !window_.IsFull() &&
                        window_.PacedUntil() > around_.now().boot_us;
  return is_paced ? window_.PacedUntil() : std::numeric_limits<Micros>::max();
}

}  // namespace kvorum::server
