// SPDX-License-Identifier: Apache-2.0
//
// A group divides: its log forks, and some of its learners go on as a group of their own.
//
//   the old group    ... | CUT c | c+1 ... | GIVE or KEEP | ...
//   the founders     ... | CUT c |                                 nothing more comes
//   the new group    ... | CUT c | FOUND c+1 | ...                 only behind a committed GIVE
//
// All four entries are configurations. CUT closes a range of slots. The old group alone decides, so
// it never waits for a node that may be dead. It gives the range away only when the cut is on the
// disks of all founders. Why one entry is not enough: docs/decisions/0021-groups.md.
//
// A slot migration ends with the same entries, but without founders or a fork
// (docs/decisions/0037-slot-migration.md).
#include <algorithm>

#include "base/check.h"
#include "raft/core.h"

namespace kvorum::raft {

std::optional<ChangeError> Core::CutRefusal(const Configuration::Ids& founders,
                                            SlotRange range) const {
  if (const std::optional<ChangeError> error = ChangeRefusal()) return error;
  const Configuration& now = configuration();
  const auto joins = [&](NodeId id) { return Configuration::Has(now.joining, id); };
  if (founders.empty() || !std::ranges::includes(now.learners, founders) ||
      std::ranges::any_of(founders, joins)) {
    return ChangeError::kNotFounder;
  }
  if (!MaySplit(now.group, range)) return ChangeError::kBadRange;
  return std::nullopt;
}

ChangeResult Core::ProposeCut(const Configuration::Ids& founders, SlotRange range) {
  if (const std::optional<ChangeError> error = CutRefusal(founders, range)) return *error;
  Configuration next = configuration();
  const Index cut = log_.last_index() + 1;
  next.group.division =
      Division{cut, BranchBehind(next.group.branch, cut, term()), range, founders};
  AppendConfiguration(next);
  return Proposed{term(), cut};
}

// A founder gets nothing from behind the cut until KEEP is committed. A configuration with another
// one behind it is committed, so only the two newest matter.
Index Core::LastIndexFor(NodeId peer) const {
  const Group& newest = configuration().group;
  if (newest.IsFounder(peer)) return newest.division->cut;
  if (configuration_index() <= commit_) return log_.last_index();
  const Group& before = ConfigurationAt(configuration_index() - 1).group;
  const bool founded = before.branch != newest.branch;
  return before.IsFounder(peer) && !founded ? before.division->cut : log_.last_index();
}

bool Core::MayDecideDivision() const {
  return configuration().group.division && IsReadyLeader() && !IsTransferring() &&
         configuration_index() <= commit_;
}

// A majority is not enough. A founder without the cut could get it only from the old group, and a
// snapshot may have replaced that part of its log.
bool Core::FoundersHaveCut() const {
  const Division& division = *configuration().group.division;
  const auto has_cut = [&](NodeId id) { return ProgressOf(id)->match() >= division.cut; };
  return std::ranges::all_of(division.founders, has_cut);
}

void Core::ProposeGive(uint64_t receiver_epoch) {
  KV_CHECK(MayDecideDivision());
  Configuration next = configuration();
  const Division division = *std::exchange(next.group.division, std::nullopt);
  next.group.slots = next.group.slots.Without(division.range);
  next.group.epoch = std::max(next.group.epoch, receiver_epoch) + 1;
  for (const NodeId id : division.founders) {
    std::erase(next.learners, id);
    next.addresses.erase(id);
    // Removed members get the log a little longer. Founders must not.
    std::erase_if(std::get<Leader>(role_).peers, [id](const Peer& p) { return p.id == id; });
  }
  AppendConfiguration(next);
}

void Core::ProposeKeep() {
  KV_CHECK(MayDecideDivision());
  Configuration next = configuration();
  next.group.division.reset();
  AppendConfiguration(next);
}

// FOUND has the same bytes, index and term on all founders, so no leader has to send it.
bool Core::Found(Branch branch) {
  const Configuration& old = configuration();
  if (!old.group.IsFounder(id()) || old.group.division->branch != branch) return false;
  const Division division = *old.group.division;
  KV_CHECK_MSG(log_.last_index() == division.cut, "a founder has entries from behind the cut");
  Configuration first(division.founders);
  first.removed_up_to = old.removed_up_to;
  first.addresses = old.addresses;
  std::erase_if(first.addresses, [&](const auto& one) { return !first.Contains(one.first); });
  first.group = {branch, old.group.epoch + 1, SlotSet::Of(division.range), std::nullopt};

  CommitTo(division.cut);  // the new group exists only behind a committed cut
  AppendOwn(log_.last_term(), first);
  send_now_.clear();
  send_durable_.clear();

  // The new group has no leader and no lease, so its first election begins at once.
  BecomeFollower(term(), NodeId());
  auto& follower = std::get<Follower>(role_);
  follower.leader_lost = true;
  follower.evidence_until = now_ + timeout_us_;
  follower.deadline = now_ + Rank(NodeId()) * options_.evidence_stagger_us;
  // The promise of a start stays: this member may have founded before, and lost FOUND in a crash.
  promise_until_ = std::min(promise_until_, former_promise_until_);
  TickFollower(follower);
  return true;
}

}  // namespace kvorum::raft
