// SPDX-License-Identifier: Apache-2.0
#include "replica/proposals.h"

#include <algorithm>
#include <variant>

namespace kvorum::replica {

std::optional<raft::ProposeError> Proposals::Propose(const Payload& envelope, ProposalId id) {
  const raft::ProposeResult result = member_.core.Propose(envelope);
  if (const auto* error = std::get_if<raft::ProposeError>(&result)) return *error;
  const auto& at = std::get<raft::Proposed>(result);
  proposals_.push_back({id, at.term, at.index, member_.now.boot_us, answer_clock_.Now()});
  return std::nullopt;
}

void Proposals::LoseOldest(Loss loss) {
  member_.stats.proposals_failed.Add();
  member_.seams.clients.Lost(proposals_.front().id, loss);
  proposals_.pop_front();
}

// Terms only grow along a log. So a proposal of an older term can no longer appear behind this
// entry. Nor can a proposal for this very index. The entry's term may even be older than the
// proposal's: a later leader may have had this entry, and not ours (thesis figure 3.7).
void Proposals::LoseDisplacedBy(const raft::Entry& entry) {
  while (!proposals_.empty() && proposals_.front().term != entry.term &&
         (proposals_.front().term < entry.term || proposals_.front().index == entry.index)) {
    LoseOldest(Loss::kNever);
  }
}

std::optional<ProposalId> Proposals::TakeCommitted(Index index) {
  if (proposals_.empty() || proposals_.front().index != index) return std::nullopt;
  const Proposal proposal = proposals_.front();
  proposals_.pop_front();
  member_.stats.proposals_committed.Add();
  member_.stats.commit_us.Observe(member_.now.boot_us - proposal.at);
  return proposal.id;
}

void Proposals::LoseUpTo(const raft::SnapshotMeta& meta) {
  while (!proposals_.empty() &&
         (proposals_.front().index <= meta.index || proposals_.front().term < meta.term)) {
    const bool covered = proposals_.front().index <= meta.index;
    LoseOldest(covered ? Loss::kUnknown : Loss::kNever);
  }
}

std::optional<Micros> Proposals::Expiry() const {
  if (proposals_.empty() || proposals_.front().index <= member_.core.commit()) return std::nullopt;
  return std::max(proposals_.front().waits_from, answer_clock_.progressed_at()) +
         member_.options.indoubt_timeout_us +
         AnswerClock::TimeFor(member_.core.uncommitted_bytes());
}

void Proposals::LoseExpired() {
  for (std::optional<Micros> end = Expiry(); end && *end <= answer_clock_.Now(); end = Expiry()) {
    LoseOldest(Loss::kUnknown);
  }
}

}  // namespace kvorum::replica
