// SPDX-License-Identifier: Apache-2.0
//
// Outcomes of writes. The member remembers each proposal with its term and index until its log
// tells the outcome:
//
// - The same term is applied at that index. The write took effect, and its replies are real, even
//   if this member no longer leads.
// - An entry of a newer term is applied, at any index. The write will never take effect, because
//   terms only grow along a log.
// - A snapshot has replaced that part of the log, or the in-doubt timeout has passed. The outcome
//   stays unknown. The timeout is for proposals that may be lost. A committed one is certain to be
//   applied here, however long the commands before it take.
#pragma once

#include <deque>
#include <optional>

#include "replica/answer_clock.h"
#include "replica/context.h"

namespace kvorum::replica {

class Proposals {
 public:
  Proposals(const Context& member, const AnswerClock& answer_clock)
      : member_(member), answer_clock_(answer_clock) {}

  // After an error nothing was proposed.
  std::optional<raft::ProposeError> Propose(const Payload& envelope, ProposalId id);

  // `entry` is about to be applied. Tells the clients which proposals can no longer take effect.
  void LoseDisplacedBy(const raft::Entry& entry);
  // Call it after LoseDisplacedBy. Nothing: nobody here waits for the entry at `index`.
  std::optional<ProposalId> TakeCommitted(Index index);
  // A snapshot replaces the log up to its index.
  void LoseUpTo(const raft::SnapshotMeta& meta);
  // Once a turn.
  void LoseExpired();

  // When the oldest proposal is given up, on the answer clock. Nothing: there is none, or its index
  // is committed. Then the entry there will tell the outcome when it is applied.
  [[nodiscard]] std::optional<Micros> Expiry() const;
  [[nodiscard]] size_t size() const { return proposals_.size(); }
  [[nodiscard]] bool empty() const { return proposals_.empty(); }

 private:
  struct Proposal {
    ProposalId id;
    Term term;
    Index index;
    Micros at;
    Micros waits_from;  // as answer_clock_ shows it
  };

  void LoseOldest(Loss loss);

  Context member_;
  const AnswerClock& answer_clock_;
  std::deque<Proposal> proposals_;  // index ascends
};

}  // namespace kvorum::replica
