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

#include "server/node/context/surroundings.h"
#include "server/node/scheduling/cost_model.h"
#include "server/node/scheduling/fair_queue.h"
#include "server/node/scheduling/write_window.h"

namespace kvorum::server {

// The least cost of a request, for parsing it and for what is too short to be timed.
inline constexpr Nanos kRequestNs = 400;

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
  explicit Scheduler(Surroundings& around) : around_(around) {}

  // ---- visits -----------------------------------------------------------------------------------
  void BeginTurn();
  void BeginVisit(Session& session) {
    EndVisit();
    visited_ = ServesClient(session.source) && !session.killed() ? &session : nullptr;
    allowances_ = {};
    const bool is_crowded =
        free_left_ <= 0 || (!queues_[0].empty() && session.account.heavy_until > now_);
    if (is_crowded && now_ < has_tiny_until_) allowances_[0].light = kCrowdedLightNs;
    light_at_start_ = allowances_[0].light;
  }
  // Begins the visit of the next session that waits for the resource. nullptr: none may go now.
  Session* VisitNext(Resource resource);
  void EndVisit() {
    if (visited_ == nullptr) return;
    const Nanos used = light_at_start_ - allowances_[0].light;
    free_left_ -= std::max<Nanos>(used - kCrowdedLightNs, 0);
    if (used != 0 && visited_->account.heavy_until <= now_) {
      light_seen_at_ = now_;
      if (used > 0 && used < kCrowdedLightNs) has_tiny_until_ = now_ + kLightLastsUs;
      turn_left_ += kVisitNs;
    }
    visited_ = nullptr;
  }

  // ---- requests ---------------------------------------------------------------------------------
  [[nodiscard]] RequestCost Expect(const Session& session, Resource resource,
                                   const store::CommandRow& row, const Request& request) const {
    return model_.Expect(session.account.costs, resource, row, request);
  }
  [[nodiscard]] bool IsLight(const Session& session, const RequestCost& cost) const {
    return session.account.heavy_until <= now_ && cost.ns < kQuantumNs;
  }
  // False: the session is in the resource's queue now.
  [[nodiscard]] bool Admit(Session& session, Resource resource, Nanos cost) {
    if (&session != visited_) return true;
    if (session.account.WaitsFor(resource)) return false;
    Allowance& allowance = allowances_[static_cast<size_t>(resource)];
    if (cost > allowance.light) return AdmitHeavy(session, resource, cost);
    allowance.light -= cost;
    return true;
  }
  // A read or a local command has run.
  void NoteRun(Session& session, const RequestCost& expected, Micros took, size_t reply_bytes) {
    if (took > 0 || expected.ns > 0 || reply_bytes > kSmallBufferBytes)
      NoteTimedRun(session, expected, took, reply_bytes);
  }
  void NoteProposed(const Session& session, WriteCost& cost);
  void NoteApplied(Session& session, const WriteCost& cost, Micros took);
  void NoteLost(const WriteCost& cost);
  void NoteCommit(Micros latency, Micros unread) { window_.NoteCommit(latency, unread); }

  // ---- the queues -------------------------------------------------------------------------------
  void NoteGivenUp(Session& session);
  void NoteDroppedPipeline() { QueueOf(Resource::kLog).NoteDroppedPipeline(); }
  void Forget(Session& session);
  [[nodiscard]] bool empty() const { return queues_[0].empty() && queues_[1].empty(); }
  // `takes_writes`: see Batches::TakesWaiting.
  [[nodiscard]] bool WantsTurn(bool takes_writes) const;
  [[nodiscard]] Micros NextWakeup() const;  // the greatest Micros: none

 private:
  static constexpr Nanos kLightNs = 50'000;
  static constexpr Micros kLightLastsUs = 250'000;
  // Hundreds of short pipelines add up, so they share this much in each turn. Then only a few
  // requests of each session skip the queue. This applies only while some client needs no more.
  static constexpr Nanos kFreePerTurnNs = 500'000;
  static constexpr Nanos kCrowdedLightNs = 3'000;
  // Many light clients make a turn long, so the others get this much more for each of them.
  static constexpr Nanos kVisitNs = 10'000;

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
  [[nodiscard]] bool IsFree(Resource resource) const;
  void NoteWeight(Session& session, Nanos cost);
  bool AdmitHeavy(Session& session, Resource resource, Nanos cost);
  void NoteTimedRun(Session& session, const RequestCost& expected, Micros took, size_t reply_bytes);

  Surroundings& around_;
  Session* visited_ = nullptr;
  std::array<Allowance, 2> allowances_;
  Micros now_ = 0;  // of this turn
  Micros light_seen_at_ = 0;
  Micros has_heavy_until_ = 0;
  Micros has_tiny_until_ = 0;
  Nanos turn_left_ = 0;
  Nanos free_left_ = 0;
  Nanos light_at_start_ = 0;  // of this visit
  WriteWindow window_;
  std::array<FairQueue, 2> queues_{FairQueue(Resource::kTurn), FairQueue(Resource::kLog)};
  CostModel model_;
};

}  // namespace kvorum::server
