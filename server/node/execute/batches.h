// SPDX-License-Identifier: Apache-2.0
//
// Writes on their way through the log. All writes of a turn, whoever sent them, become one entry.
#pragma once

#include <deque>
#include <limits>
#include <optional>

#include "base/rng.h"
#include "server/node/capacity/room.h"
#include "server/node/execute/batch_sink.h"
#include "server/node/push/subscriber_log.h"
#include "store/entry/envelope.h"

namespace kvorum::server {

// The node's thread.
class Batches final : public OwnEntries {
 public:
  Batches(Surroundings& around, Scheduler& scheduler, Replies& replies, const Room& room,
          BatchSink& sink, SubscriberLog& subscribers, uint64_t seed)
      : around_(around),
        scheduler_(scheduler),
        replies_(replies),
        room_(room),
        sink_(sink),
        subscribers_(subscribers),
        rng_(seed) {}

  void BeginTurn();
  // Tells the scheduler how long a commit takes. Call it before the turn's requests.
  void TimeCommits();
  void EndTurn(Micros took) { last_turn_ = {took, around_.now().boot_us + took}; }
  [[nodiscard]] bool log_has_room() const { return log_has_room_; }
  // Whether a write that waits for the log would get on now, here or at another leader.
  [[nodiscard]] bool TakesWaiting() const {
    return log_has_room_ || !around_.member().core().IsLeader();
  }
  [[nodiscard]] bool empty() const { return batches_.empty() && writer_.count() == 0; }

  // Clients' writes wait until then, for a backup of all shards (server/commands/backup.cc).
  struct Hold {
    uint64_t client = 0;
    Term term;
    Micros until = 0;
  };
  void SetHold(const Hold& hold);
  // Whether writes have waited since that client's SetHold.
  [[nodiscard]] bool IsHeldBy(uint64_t client) const { return IsHeld() && hold_.client == client; }
  [[nodiscard]] bool IsHeld() const {
    return around_.now().boot_us < hold_.until && hold_.term == around_.member().core().term();
  }
  // The hold has ended in this turn.
  [[nodiscard]] bool WantsTurn() const { return was_held_ && !IsHeld(); }
  [[nodiscard]] Micros HeldUntil() const {
    return IsHeld() ? hold_.until : std::numeric_limits<Micros>::max();
  }

  // Leader only. Whether the log may hold a change of users, or a larger capture rule, that is not
  // applied. No write is admitted meanwhile: its user may have lost the right by then, and the
  // check of another rule must include this one.
  [[nodiscard]] bool AdmissionMayChange() const {
    return open_.changes_admission || !around_.member().KnowsFeatureLevel() ||
           (admission_change_.term == around_.member().core().term() &&
            admission_change_.index > around_.machine().applied());
  }
  // Proposes the open batch if a command that takes `run_ns` does not fit into it.
  void MakeRoom(Nanos run_ns);
  void AddWrite(Session& session, const Request& request, const store::CommandRow& row,
                WriteCost cost);
  void ProposeOpen();
  // So many writes were added since the start, and so many of them are applied or lost.
  [[nodiscard]] uint64_t writes_added() const { return writes_added_; }
  [[nodiscard]] uint64_t writes_ended() const { return writes_ended_; }

  std::optional<replica::ProposalId> ProposeOwn(store::EnvelopeWriter& writer) override;
  [[nodiscard]] bool IsUnderWay(replica::ProposalId own) const override {
    return !batches_.empty() && batches_.front().id <= own;
  }
  [[nodiscard]] uint64_t GrowthInFlight() const override { return growth_; }

  // The outcomes, as in replica::Clients.
  store::ReplySink* Applying(replica::ProposalId id);
  void Applied(replica::ProposalId id);
  void Lost(replica::ProposalId id, replica::Loss loss);

 private:
  void EndLost(const Batch& batch);
  void Requeue(Batch& batch);

  Surroundings& around_;
  Scheduler& scheduler_;
  Replies& replies_;
  const Room& room_;
  BatchSink& sink_;
  SubscriberLog& subscribers_;
  Rng rng_;
  raft::Proposed admission_change_;  // the newest entry with such a change
  store::EnvelopeWriter writer_;
  struct {
    Micros took = 0;
    Micros ended_at = 0;
  } last_turn_;
  Batch open_{.id = 1};            // its id is that of the next proposal
  std::deque<Batch> batches_;      // proposed; id ascends
  replica::ProposalId timed_ = 0;  // the newest batch whose commit was noticed
  size_t turn_bytes_ = 0;          // proposed in this turn
  uint64_t growth_ = 0;            // of open_ and batches_
  uint64_t writes_added_ = 0;
  uint64_t writes_ended_ = 0;
  Hold hold_;
  bool was_held_ = false;  // in this turn
  bool log_has_room_ = true;
};

}  // namespace kvorum::server
