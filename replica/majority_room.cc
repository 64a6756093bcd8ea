// SPDX-License-Identifier: Apache-2.0
#include "replica/majority_room.h"

#include <algorithm>
#include <utility>

#include "raft/quorum.h"

namespace kvorum::replica {
namespace {

// The leader subtracts its own entries from a report, so only other files make it outdated.
constexpr Micros kReportLastsUs = 1'000'000;

}  // namespace

void MajorityRoom::OnReport(NodeId from, const raft::SpaceReport& report) {
  const auto voter = voters_.find(from);
  if (voter == voters_.end() || report.term != term_) return;
  voter->second.report = report;
  voter->second.cuttable = report.cuttable_bytes.value_or(voter->second.cuttable);
  judge_at_ = 0;
}

// The figures are out of date until the end of this turn, and no large write may use them.
void MajorityRoom::Forget(NodeId peer) {
  if (voters_.erase(peer) == 0) return;
  certain_bytes_ = 0;
  judge_at_ = 0;
}

void MajorityRoom::Tend() {
  const raft::Core& core = member_.core;
  const bool asks = core.IsLeader();
  if (std::exchange(term_, core.term()) != core.term() || !asks) {
    voters_.clear();
    certain_bytes_ = bytes_ = hoped_bytes_ = bytes_after_cut_ = kUnknown;
    judge_at_ = 0;
  }
  if (!asks || (judged_index_ == core.log().last_index() && member_.now.boot_us < judge_at_))
    return;
  judged_index_ = core.log().last_index();
  judge_at_ = member_.now.boot_us + member_.options.raft.heartbeat_us;
  if (member_.now.boot_us > wanted_until_) wanted_bytes_ = 0;
  const raft::Configuration& members = core.configuration();
  std::erase_if(voters_, [&](const auto& one) { return !members.IsVoter(one.first); });
  for (const NodeId id : members.voters) Update(id);
  for (const NodeId id : members.old_voters) Update(id);
  Judge();
}

uint64_t MajorityRoom::BytesAfter(Index index) const {
  const raft::Log& log = member_.core.log();
  return member_.seams.disk.stored().Size(index, log.durable_index()).disk +
         log.BytesAfter(std::max(index, log.durable_index()));
}

bool MajorityRoom::IsHeard(NodeId id) const {
  const raft::Progress* const peer = member_.core.ProgressOf(id);
  return id == member_.core.id() || (peer != nullptr && member_.Hears(*peer));
}

void MajorityRoom::Update(NodeId id) {
  Voter& voter = voters_[id];
  const raft::Progress* const peer = member_.core.ProgressOf(id);
  if (peer == nullptr) return;
  bool is_fresh = false;
  if (voter.report) {
    const uint64_t reported = voter.report->entry_bytes;
    voter.room = reported - std::min(reported, BytesAfter(voter.report->last_index));
    is_fresh = voter.room > reported / 2 && !voter.report->may_rise && voter.room >= wanted_bytes_;
  }
  const Micros pause = is_fresh ? kReportLastsUs : member_.options.raft.heartbeat_us;
  const bool may_be_full = peer->fitness() <= raft::Fitness::kUnknown;
  if (may_be_full) voter.cuttable = 0;  // it hears of no write that waits
  if (may_be_full || !peer->has_answered() || !IsHeard(id) ||
      member_.now.boot_us < voter.asked_at + pause) {
    return;
  }
  voter.asked_at = member_.now.boot_us;
  raft::SpaceQuery query{term_, /*is_needed=*/false};
  if (member_.machine.feature_level() >= store::kWantedSpaceLevel)
    query.wanted_bytes = wanted_bytes_;
  member_.seams.transport.Send(id, query);
}

// A missing majority is no matter of space.
void MajorityRoom::Judge() {
  const raft::Configuration& members = member_.core.configuration();
  const bool has_majority = raft::QuorumValue(members, [this](NodeId id) { return IsHeard(id); });
  const auto of_majority = [&](bool hopes, bool cuts) {
    return raft::QuorumValue(members, [&](NodeId id) -> uint64_t {
      if (!IsHeard(id)) return has_majority ? 0 : kUnknown;
      const Voter& voter = voters_.at(id);
      if (!hopes || !voter.report) return voter.room;
      const uint64_t bytes = voter.report->entry_bytes;
      if (voter.report->may_rise) return kUnknown;
      return bytes + std::min(cuts ? voter.cuttable : 0, kUnknown - bytes);
    });
  };
  bytes_ = of_majority(/*hopes=*/false, /*cuts=*/false);
  hoped_bytes_ = of_majority(/*hopes=*/true, /*cuts=*/false);
  bytes_after_cut_ = of_majority(/*hopes=*/true, /*cuts=*/true);
  certain_bytes_ = raft::QuorumValue(members, [this](NodeId id) -> uint64_t {
    const Voter& voter = voters_.at(id);
    return id == member_.core.id() || (voter.report && IsHeard(id)) ? voter.room : 0;
  });
}

}  // namespace kvorum::replica
