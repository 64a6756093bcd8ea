// SPDX-License-Identifier: Apache-2.0
//
// How the members of the group change (thesis chapter 4).
//
//   learners   simple --------------------------------> simple            one entry
//   voters     simple --> joint --- committed by both --> simple          two entries
//
// Joint consensus, not one server at a time (4.1). It is one rule for every change, without special
// cases, and a swap of two nodes never passes through an even number of voters.
//
// A leader refuses changes until an entry of its term is committed. Before that, an unknown change
// of an older leader may still be committed. A majority of one configuration need not meet a
// majority of the other.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/core.h"
#include "raft/limits.h"
#include "raft/quorum.h"

namespace kvorum::raft {
namespace {

// A removed member is still sent the log for so many election timeouts, so that it hears of it.
constexpr Micros kFarewellTimeouts = 5;

void Insert(Configuration::Ids& ids, NodeId id) {
  ids.insert(std::lower_bound(ids.begin(), ids.end(), id), id);
}
void Erase(Configuration::Ids& ids, NodeId id) { std::erase(ids, id); }

void ForgetStrangers(Configuration& configuration) {
  std::erase_if(configuration.addresses,
                [&](const auto& entry) { return !configuration.Contains(entry.first); });
}

}  // namespace

// ---- what is in force ---------------------------------------------------------------------------

const Configuration& Core::ConfigurationAt(Index index) const {
  auto it = configurations_.rbegin();
  while (it + 1 != configurations_.rend() && it->index > index) ++it;
  return it->configuration;
}

bool Core::IsRemoved() const {
  return options_.id <= configuration().removed_up_to && !configuration().Contains(options_.id);
}

bool Core::KeepsUp(NodeId peer) const {
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return false;
  return std::any_of(leader->peers.begin(), leader->peers.end(),
                     [&](const Peer& p) { return p.id == peer && p.keeps_up; });
}

bool Core::IsBusy(NodeId peer) const {
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return false;
  return std::any_of(leader->peers.begin(), leader->peers.end(),
                     [&](const Peer& p) { return p.id == peer && now_ < p.busy_until; });
}

void Core::NoteEntry(const Entry& entry) {
  if (entry.type != EntryType::kConfig) return;
  std::optional<Configuration> configuration = DecodeConfiguration(entry.payload.view());
  KV_CHECK_MSG(configuration.has_value(), "a configuration in the log makes no sense");
  configurations_.push_back({entry.index, std::move(*configuration)});
}

void Core::TruncateFrom(Index index) {
  log_.TruncateFrom(index);
  while (configurations_.back().index >= index) {
    configurations_.pop_back();
    KV_CHECK(!configurations_.empty());
  }
}

void Core::ForgetOldConfigurations() {
  while (configurations_.size() > 1 && configurations_[1].index <= log_.base_index()) {
    configurations_.erase(configurations_.begin());
  }
}

// ---- changing it ----------------------------------------------------------------------------

std::optional<ChangeError> Core::ChangeRefusal() const {
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return ChangeError::kNotLeader;
  if (leader->transfer) return ChangeError::kTransferring;
  if (commit_ < leader->term_start) return ChangeError::kNotReady;
  if (configuration().IsJoint() || configuration_index() > commit_) {
    return ChangeError::kInProgress;
  }
  if (configuration().group.division) return ChangeError::kInProgress;
  return std::nullopt;
}

ChangeResult Core::ProposeChange(const Change& change) {
  if (const std::optional<ChangeError> error = ChangeRefusal()) return *error;
  if (configuration().group.Waits()) return ChangeError::kRejoins;
  Configuration next = configuration();
  if (const std::optional<ChangeError> error = Apply(change, next)) return *error;
  if (next.IsJoint() && !change.force) {
    if (const std::optional<ChangeError> error = QuorumRefusal(next.voters)) return *error;
  }
  AppendConfiguration(next);
  return Proposed{hard_state_.term, log_.last_index()};
}

ChangeResult Core::ProposeRevision(const Configuration& next) {
  if (const std::optional<ChangeError> error = ChangeRefusal()) return *error;
  KV_CHECK(IsValid(next) && next.voters == configuration().voters &&
           next.Members() == configuration().Members());
  AppendConfiguration(next);
  return Proposed{hard_state_.term, log_.last_index()};
}

std::optional<ChangeError> Core::Apply(const Change& change, Configuration& next) const {
  const NodeId id = change.id;
  const bool voter = Configuration::Has(next.voters, id);
  const bool learner = Configuration::Has(next.learners, id);
  const Configuration::Ids before = next.voters;
  switch (change.kind) {
    case Change::Kind::kAdd:
      if (voter || learner) return ChangeError::kMember;
      if (id <= next.removed_up_to) return ChangeError::kRemovedId;
      if (id > std::max(next.removed_up_to, next.Members().back()) + kMostIdsAhead) {
        return ChangeError::kFarId;
      }
      if (change.address.empty() || change.address.size() > kMaxAddressBytes) {
        return ChangeError::kBadAddress;
      }
      for (const auto& [other, address] : next.addresses) {
        if (address == change.address) return ChangeError::kAddressTaken;
      }
      if (next.Members().size() >= kMaxMembers) return ChangeError::kTooMany;
      Insert(next.learners, id);
      if (!change.stays_learner) Insert(next.joining, id);
      next.addresses[id] = change.address;
      return std::nullopt;
    case Change::Kind::kRemove:
      if (!voter && !learner) return ChangeError::kNotMember;
      Erase(next.voters, id);
      Erase(next.learners, id);
      Erase(next.joining, id);
      next.removed_up_to = std::max(next.removed_up_to, id);
      break;
    case Change::Kind::kPromote:
      if (!learner) return voter ? ChangeError::kNotLearner : ChangeError::kNotMember;
      if (!KeepsUp(id) && !change.force) return ChangeError::kLags;
      Erase(next.learners, id);
      Erase(next.joining, id);
      Insert(next.voters, id);
      break;
    case Change::Kind::kDemote:
      if (!voter) return learner ? ChangeError::kNotVoter : ChangeError::kNotMember;
      Erase(next.voters, id);
      Insert(next.learners, id);
      break;
  }
  if (next.voters.empty()) return ChangeError::kLastVoter;
  if (next.voters != before) next.old_voters = before;
  ForgetStrangers(next);
  return std::nullopt;
}

// A majority of these voters must have answered this leader lately, so that they can elect the next
// one among themselves.
std::optional<ChangeError> Core::QuorumRefusal(const Configuration::Ids& voters) const {
  size_t answered = Configuration::Has(voters, options_.id) ? 1 : 0;
  size_t awaited = 0;
  for (const NodeId id : voters) {
    const Progress* progress = ProgressOf(id);
    if (progress == nullptr || now_ - progress->last_heard() > timeout_us_) continue;
    ++(progress->has_answered() ? answered : awaited);
  }
  const size_t needed = Majority(voters.size());
  if (answered >= needed) return std::nullopt;
  return answered + awaited >= needed ? ChangeError::kUnanswered : ChangeError::kQuorum;
}

void Core::AppendOwn(Term term, const Configuration& next) {
  std::string bytes;
  EncodeConfiguration(next, bytes);
  uncommitted_bytes_ += bytes.size();
  Entry entry{term, log_.last_index() + 1, EntryType::kConfig, Payload(bytes)};
  NoteEntry(entry);
  log_.Append(std::move(entry));
}

void Core::AppendConfiguration(const Configuration& next) {
  AppendOwn(hard_state_.term, next);
  SyncPeers(std::get<Leader>(role_));
}

// New members get the log from now on. Removed ones get it for a while, so that they hear of it.
void Core::SyncPeers(Leader& leader) {
  for (const NodeId id : configuration().Members()) {
    if (id == options_.id) continue;
    const bool known = std::any_of(leader.peers.begin(), leader.peers.end(),
                                   [&](const Peer& p) { return p.id == id; });
    if (known) continue;
    Peer peer{.id = id, .progress = Progress(log_.last_index() + 1, now_)};
    peer.round_target = log_.last_index();
    peer.round_began = now_;
    leader.peers.push_back(std::move(peer));
  }
  for (Peer& p : leader.peers) {
    if (!configuration().Contains(p.id) && p.leave_at == 0) {
      p.leave_at = now_ + kFarewellTimeouts * timeout_us_;
    }
  }
}

// The commit index has moved. When the joint configuration is committed, the leader proposes the
// new one (4.3), whoever began the change. When that is committed, a leader that is not part of it
// steps down (4.2.2).
void Core::AdvanceChange() {
  const auto& leader = std::get<Leader>(role_);
  if (commit_ < leader.term_start || commit_ < configuration_index()) return;
  if (configuration().IsJoint()) {
    Configuration next = configuration();
    next.old_voters.clear();
    ForgetStrangers(next);
    AppendConfiguration(next);
  } else if (!configuration().IsVoter(options_.id)) {
    StepDownRemoved(leader);
  }
}

// The successor is the most advanced voter. One that is still loading is asked only if there is no
// other. The lease ends with the role.
void Core::StepDownRemoved(const Leader& leader) {
  const auto rank = [this](const Peer& p) {
    return std::pair(now_ >= p.busy_until, p.progress.match());
  };
  const Peer* best = nullptr;
  for (const Peer& p : leader.peers) {
    if (!Configuration::Has(configuration().voters, p.id)) continue;
    if (best == nullptr || rank(p) > rank(*best)) best = &p;
  }
  if (best != nullptr) SendNow(best->id, TimeoutNow{hard_state_.term});
  BecomeFollower(hard_state_.term, NodeId());
}

// ---- learners -------------------------------------------------------------------------------

// 4.2.1: a learner gets the log in rounds. Each round ends at the last index that the log had when
// the round began. A learner that finishes a round within an election timeout would not hold up the
// group as a voter.
void Core::TickMembership(Leader& leader) {
  std::erase_if(leader.peers, [&](const Peer& p) { return p.leave_at != 0 && now_ >= p.leave_at; });
  NodeId ready;
  for (Peer& p : leader.peers) {
    if (!configuration().IsLearner(p.id)) continue;
    const Micros took = now_ - p.round_began;
    if (p.progress.match() >= p.round_target) {
      p.keeps_up = took <= timeout_us_;
      p.round_target = log_.last_index();
      p.round_began = now_;
    } else if (took > timeout_us_) {
      p.keeps_up = false;
    }
    if (now_ < p.busy_until) p.keeps_up = false;
    const bool heard = now_ - p.progress.last_heard() <= timeout_us_;
    if (ready == NodeId() && p.keeps_up && heard && p.restraint.is_promoted &&
        Configuration::Has(configuration().joining, p.id)) {
      ready = p.id;
    }
  }
  // The proposal may be refused for a reason that passes. The next tick tries again.
  if (ready != NodeId()) ProposeChange({.kind = Change::Kind::kPromote, .id = ready});
}

}  // namespace kvorum::raft
