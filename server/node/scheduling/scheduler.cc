// SPDX-License-Identifier: Apache-2.0
#include "server/node/scheduling/scheduler.h"

#include <algorithm>
#include <utility>

#include "raft/limits.h"

namespace kvorum::server {

void Scheduler::BeginTurn(bool confirms) {
  now_ = facts_.Time();
  const bool has_light = now_ - light_seen_at_ < kLightLastsUs;
  turn_left_ = has_light ? kShortTurnNs : confirms ? kConfirmingTurnNs : kLongTurnNs;
  free_left_ = kFreePerTurnNs;
  may_yield_ = !std::exchange(yields_, false) || QueueOf(Resource::kTurn).empty();
  window_.SetWide(!has_light);
}

// A node that has stopped leading must route its waiting writes elsewhere.
bool Scheduler::IsFree(Resource resource) const {
  if (resource == Resource::kTurn) return turn_left_ > 0 && !yields_;
  const std::optional<size_t> uncommitted = facts_.UncommittedBytes();
  if (!uncommitted) return true;
  if (*uncommitted >= 2 * raft::kMaxInflightBytes) return false;
  // One short write may follow a long one at once.
  return (!window_.IsFull() && window_.PacedUntil() <= facts_.Time()) ||
         (window_.newest() >= kQuantumNs && QueueOf(resource).NextIsShort());
}

Account* Scheduler::VisitNext(Resource resource) {
  if (resource == Resource::kLink) return VisitNextOfLinks();
  FairQueue& queue = QueueOf(resource);
  if (queue.empty() || !IsFree(resource)) return nullptr;
  Account& account = queue.TakeNext();
  BeginVisit(account);
  allowances_[static_cast<size_t>(resource)] = {
      .light = 0,
      .quantum = resource == Resource::kTurn ? std::min(kQuantumNs, turn_left_) : kQuantumNs};
  return &account;
}

Account* Scheduler::VisitNextOfLinks() {
  for (auto& [host, window] : links_) {
    Account* const account = window.VisitNext();
    if (account == nullptr) continue;
    BeginVisit(*account);
    return account;
  }
  return nullptr;
}

// A client with one short request at a time counts as light, but only beside heavier ones. A load
// of such clients alone keeps its throughput.
void Scheduler::NoteWeight(Account& account, Nanos cost) {
  Micros& heavy_until = account.heavy_until;
  const Workload work = facts_.WorkloadOf(account);
  if (cost >= kQuantumNs || work.in_flight > 0 || work.unparsed_bytes > 0) {
    has_heavy_until_ = heavy_until = now_ + kHeavyLastsUs;
  } else if (has_heavy_until_ <= now_) {
    heavy_until = now_ + 1;
  }
}

bool Scheduler::AdmitHeavy(Account& account, Resource resource, Nanos cost) {
  Allowance& allowance = allowances_[static_cast<size_t>(resource)];
  FairQueue& queue = QueueOf(resource);
  NoteWeight(account, cost);
  if (allowance.quantum <= 0 && !(queue.empty() && IsFree(resource))) {
    queue.Join(account, cost, allowance.is_charged);
    account.has_waited_for_log |= resource == Resource::kLog;
    account.is_behind_itself |=
        resource == Resource::kLog && facts_.WorkloadOf(account).in_flight > 0;
    return false;
  }
  allowance = {.light = 0, .quantum = allowance.quantum - cost, .is_charged = true};
  queue.Charge(account, cost);
  if (resource == Resource::kTurn) turn_left_ -= cost;
  return true;
}

void Scheduler::NoteTimedRun(Account& account, const RequestCost& expected, Micros took,
                             size_t reply_bytes) {
  const Nanos measured = took * kNsPerUs + static_cast<Nanos>(reply_bytes) / kSentBytesPerNs;
  account.used += took * kNsPerUs;
  const Nanos charged = model_.Learn(account.costs, expected, measured);
  if (&account != visited_) return;
  Allowance& allowance = allowances_[static_cast<size_t>(Resource::kTurn)];
  if (charged > kLightNs) NoteWeight(account, charged);
  const Nanos excess = measured - expected.ns;
  turn_left_ -= excess;
  (allowance.is_charged ? allowance.quantum : allowance.light) -= excess;
  if (allowance.is_charged) QueueOf(Resource::kTurn).Charge(account, charged - expected.ns);
}

// Light writes stay outside the window, or they could keep it full for ever.
void Scheduler::NoteProposed(const Account& account, WriteCost& cost) {
  cost.is_in_window =
      &account == visited_ && allowances_[static_cast<size_t>(Resource::kLog)].is_charged;
  if (cost.is_in_window) window_.Add(cost.ns(), cost.bytes, facts_.Time());
}

void Scheduler::NoteApplied(Account& account, const WriteCost& cost, Micros took) {
  account.used += took * kNsPerUs;
  const Nanos charged = model_.Learn(account.costs, cost.own, took * kNsPerUs);
  if (!cost.is_in_window) return;
  window_.Remove(cost.ns(), cost.bytes, charged + cost.reads_ns);
  QueueOf(Resource::kLog).Charge(account, charged - cost.own.ns);
}

void Scheduler::NoteLost(const WriteCost& cost) {
  if (cost.is_in_window) window_.Remove(cost.ns(), cost.bytes, 0);
}

void Scheduler::NoteGivenUp(Account& account) {
  for (FairQueue& queue : queues_) queue.NoteGivenUp(account);
}

void Scheduler::Forget(Account& account) {
  for (FairQueue& queue : queues_) queue.Leave(account);
  SendWindow::Withdraw(account);
  if (visited_ == &account) EndVisit();
}

bool Scheduler::WantsTurn(bool takes_writes) const {
  return !QueueOf(Resource::kTurn).empty() ||
         std::ranges::any_of(links_, [](const auto& link) { return link.second.WantsTurn(); }) ||
         (!QueueOf(Resource::kLog).empty() && takes_writes && IsFree(Resource::kLog));
}

// A full window opens with a commit, which begins a turn anyway.
Micros Scheduler::NextWakeup() const {
  const bool is_paced =
      !QueueOf(Resource::kLog).empty() && !window_.IsFull() && window_.PacedUntil() > facts_.Time();
  return is_paced ? window_.PacedUntil() : std::numeric_limits<Micros>::max();
}

size_t Scheduler::Waiting(Resource resource) const {
  if (resource != Resource::kLink) return QueueOf(resource).size();
  size_t count = 0;
  for (const auto& [host, window] : links_) count += window.queue().size();
  return count;
}

std::string_view Scheduler::BrokenInvariant(bool has_writes, bool has_sent) const {
  if (visited_ != nullptr) return "a visit outlasts its turn";
  if (!std::ranges::all_of(queues_, &FairQueue::IsConsistent)) return "a queue is inconsistent";
  if (!has_writes && !window_.empty()) return "the log's window is not empty without writes";
  for (const auto& [host, window] : links_) {
    if (!window.queue().IsConsistent()) return "the queue of a link is inconsistent";
    if (!has_sent && window.open_bytes() != 0)
      return "a link's window is not empty without commands";
  }
  return "";
}

}  // namespace kvorum::server
