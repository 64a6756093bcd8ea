// SPDX-License-Identifier: Apache-2.0
//
// Shares the node's execution time among its sessions (docs/decisions/0047-admission.md).
//
// The node visits a session when it has new work, and when the session is first in a queue. Each
// visit may run a few cheap requests. More is admitted only while the resource is free and nobody
// waits for it, or as the quantum of a session that has waited. Requests outside a visit never
// wait: those are pops for waiters, reads inside an entry, and requests during a long script.
//
// Short turns and a narrow window cost throughput, so they apply only while there are light
// clients.
#pragma once

#include <array>
#include <limits>
#include <map>
#include <string_view>

#include "base/ids.h"
#include "server/node/scheduling/cost_model.h"
#include "server/node/scheduling/fair_queue.h"
#include "server/node/scheduling/send_window.h"
#include "server/node/scheduling/write_window.h"

namespace kvorum::server {

struct WriteCost {
  RequestCost own;
  Nanos reads_ns = 0;  // of the session's earlier reads, which run in the same entry
  uint32_t bytes = 0;
  bool is_in_window = false;

  [[nodiscard]] Nanos ns() const { return own.ns + reads_ns; }
};

// The node's thread.
class Scheduler {
 public:
  explicit Scheduler(const SchedulerFacts& facts) : facts_(facts) {}

  // ---- visits -----------------------------------------------------------------------------------
  // `confirms`: this node confirms the reads of another one.
  void BeginTurn(bool confirms = false);
  // Others wait for this turn's end, so it admits only cheap requests. That has no effect if the
  // turn before has left clients waiting for the same reason.
  void Yield() { yields_ = may_yield_; }
  void BeginVisit(Account& account) {
    EndVisit();
    visited_ = &account;
    allowances_ = {};
    if (free_left_ <= 0) allowances_[0].light = kCrowdedLightNs;
    light_at_start_ = allowances_[0].light;
  }
  // Begins the visit of the next session that waits for the resource. nullptr: none may go now.
  Account* VisitNext(Resource resource);
  void EndVisit() {
    if (visited_ == nullptr) return;
    const Nanos used = light_at_start_ - allowances_[0].light;
    free_left_ -= std::max<Nanos>(used - kCrowdedLightNs, 0);
    if (used != 0 && visited_->heavy_until <= now_) {
      light_seen_at_ = now_;
      turn_left_ += kVisitNs;
    }
    visited_ = nullptr;
  }

  // ---- requests ---------------------------------------------------------------------------------
  [[nodiscard]] const CostModel& model() const { return model_; }
  [[nodiscard]] bool IsLight(const Account& account, const RequestCost& cost) const {
    return account.heavy_until <= now_ && cost.ns < kQuantumNs;
  }
  // False: the session is in the resource's queue now.
  [[nodiscard]] bool Admit(Account& account, Resource resource, Nanos cost) {
    if (&account != visited_) return true;
    if (account.WaitsFor(resource)) return false;
    Allowance& allowance = allowances_[static_cast<size_t>(resource)];
    if (cost > allowance.light) return AdmitHeavy(account, resource, cost);
    allowance.light -= cost;
    return true;
  }
  // A read or a local command has run.
  void NoteRun(Account& account, const RequestCost& expected, Micros took, size_t reply_bytes) {
    if (took > 0 || expected.ns > 0 || reply_bytes > kSmallBufferBytes)
      NoteTimedRun(account, expected, took, reply_bytes);
  }
  void NoteProposed(const Account& account, WriteCost& cost);
  void NoteApplied(Account& account, const WriteCost& cost, Micros took);
  void NoteLost(const WriteCost& cost);
  void NoteCommit(Micros latency, Micros unread) { window_.NoteCommit(latency, unread); }

  // ---- links ------------------------------------------------------------------------------------
  // The window for commands to a node of another shard. Without an id: to this shard's leader.
  [[nodiscard]] SendWindow& WindowTo(NodeId host = {}) {
    return links_.try_emplace(host, facts_).first->second;
  }

  // ---- the queues -------------------------------------------------------------------------------
  void NoteGivenUp(Account& account);
  void NoteDroppedPipeline() { QueueOf(Resource::kLog).NoteDroppedPipeline(); }
  void Forget(Account& account);
  [[nodiscard]] bool empty() const { return queues_[0].empty() && queues_[1].empty(); }
  // `takes_writes`: see Batches::TakesWaiting.
  [[nodiscard]] bool WantsTurn(bool takes_writes) const;
  [[nodiscard]] Micros NextWakeup() const;  // the greatest Micros: none
  [[nodiscard]] size_t Waiting(Resource resource) const;
  // Between two turns. Returns what is wrong, or "". `has_writes`: some are proposed and not
  // applied. `has_sent`: some commands are at other nodes.
  [[nodiscard]] std::string_view BrokenInvariant(bool has_writes, bool has_sent) const;

 private:
  // For one resource, in the present visit.
  struct Allowance {
    Nanos light = kLightNs;
    Nanos quantum = 0;
    bool is_charged = false;
  };

  [[nodiscard]] FairQueue& QueueOf(Resource resource) {
    return queues_[static_cast<size_t>(resource)];
  }
  [[nodiscard]] const FairQueue& QueueOf(Resource resource) const {
    return queues_[static_cast<size_t>(resource)];
  }
  Account* VisitNextOfLinks();
  [[nodiscard]] bool IsFree(Resource resource) const;
  void NoteWeight(Account& account, Nanos cost);
  bool AdmitHeavy(Account& account, Resource resource, Nanos cost);
  void NoteTimedRun(Account& account, const RequestCost& expected, Micros took, size_t reply_bytes);

  const SchedulerFacts& facts_;
  Account* visited_ = nullptr;
  std::array<Allowance, 2> allowances_;
  Micros now_ = 0;  // of this turn
  Micros light_seen_at_ = 0;
  Micros has_heavy_until_ = 0;
  Nanos turn_left_ = 0;
  Nanos free_left_ = 0;
  Nanos light_at_start_ = 0;  // of this visit
  bool yields_ = false;
  bool may_yield_ = true;
  WriteWindow window_;
  std::array<FairQueue, 2> queues_{FairQueue(Resource::kTurn, facts_),
                                   FairQueue(Resource::kLog, facts_)};
  std::map<NodeId, SendWindow> links_;
  CostModel model_;
};

}  // namespace kvorum::server
