// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/message_level.h"

#include <algorithm>
#include <variant>

#include "server/node/session/login.h"
#include "store/command/opcode.h"

namespace kvorum::sim {
namespace {

// A decoder rejects opcodes above the last one of its release.
store::FeatureLevel LevelOfForm(store::Opcode form) {
  if (form <= store::Opcode::kShortOfMemory) return store::kFirstFeatureLevel;
  if (form <= store::Opcode::kAclStart) return store::kUsersLevel;
  if (form <= store::Opcode::kImport) return store::kImportLevel;
  if (form <= store::Opcode::kResumeExpiry) return store::kReplicasLevel;
  if (form <= store::Opcode::kNoteGroup) return store::kGroupsLevel;
  if (form <= store::Opcode::kSharedFunctionRestore) return store::kStampsLevel;
  if (form <= store::Opcode::kRetire) return store::kMigrationLevel;
  return store::kFeatureLevel;
}

// There is no catch-all overload, so a new kind of message does not compile without a level.
struct MessageLevel {
  using Level = store::FeatureLevel;
  static constexpr Level kAny = store::kFirstFeatureLevel;

  Level operator()(const raft::Message& message) const {
    if (const auto* const query = std::get_if<raft::SpaceQuery>(&message))
      return query->wanted_bytes ? store::kWantedSpaceLevel : store::kSpaceReportLevel;
    if (const auto* const report = std::get_if<raft::SpaceReport>(&message))
      return report->cuttable_bytes ? store::kWantedSpaceLevel : store::kSpaceReportLevel;
    const auto* const request = std::get_if<raft::Heartbeat>(&message);
    const auto* const reply = std::get_if<raft::HeartbeatReply>(&message);
    if (reply != nullptr && reply->priority == 0 && reply->fitness != raft::Fitness::kUnknown)
      return store::kFitnessLevel;
    const bool has_lease = (request != nullptr && request->lease_us != 0) ||
                           (reply != nullptr && reply->lease_until != 0);
    return has_lease ? store::kLongLeasesLevel : kAny;
  }
  Level operator()(const server::Forward& forward) const {
    Level level = forward.has_logins ? store::kUsersLevel : kAny;
    for (const server::ForwardedCommand& command : forward.commands) {
      level = std::max(level, LevelOfForm(command.form));
      if (command.token != Index()) level = std::max(level, store::kFencedRelayLevel);
      if (command.caller) level = std::max(level, store::kOneServerLevel);
      if (!forward.has_logins) continue;
      const server::Login login = server::Login::Decode(command.login);
      if (login.far || login.version != 0) level = std::max(level, store::kStampsLevel);
    }
    return level;
  }
  Level operator()(const server::Relayed& relayed) const {
    return std::max(store::kGroupsLevel, (*this)(relayed.forward));
  }
  Level operator()(const server::RelayReplies& all) const {
    for (const server::RelayedReply& reply : all.replies) {
      if (reply.state > server::VisitState::kEnded) return store::kFencedRelayLevel;
    }
    return store::kGroupsLevel;
  }
  Level operator()(const server::RelayLeft& left) const {
    return left.recall ? store::kFencedRelayLevel : store::kGroupsLevel;
  }
  Level operator()(const server::GroupNews& news) const {
    return news.report ? store::kFencedRelayLevel : store::kGroupsLevel;
  }
  Level operator()(const server::Published& published) const {
    return published.far_event ? store::kFencedRelayLevel : kAny;
  }
  Level operator()(const server::Busy& busy) const {
    return busy.term != Term() ? store::kCorrectedLevel : kAny;
  }
  Level operator()(const server::ForwardReply&) const { return kAny; }
  Level operator()(const server::ForwardClose& close) const {
    return close.may_read ? store::kDroppedForwardsLevel : kAny;
  }
  Level operator()(const server::StateDigest&) const { return kAny; }
  Level operator()(const server::FeatureAbility&) const { return kAny; }
  Level operator()(const server::KeyUses&) const { return kAny; }
  Level operator()(const server::MemoryOverhead&) const { return store::kOverheadLevel; }
  Level operator()(const server::UseQuery&) const { return store::kWarmUpLevel; }
  Level operator()(const server::UseAnswer&) const { return store::kWarmUpLevel; }
  Level operator()(const server::Waiters&) const { return store::kWaiterQueuesLevel; }
  Level operator()(const server::WaiterCalls&) const { return store::kWaiterQueuesLevel; }
  Level operator()(const server::TlsPorts&) const { return store::kEncryptedLevel; }
  Level operator()(const server::OnBranch&) const { return store::kGroupsLevel; }
  Level operator()(const server::ClientQuery&) const { return store::kClientSurveyLevel; }
  Level operator()(const server::ClientAnswer&) const { return store::kClientSurveyLevel; }
  Level operator()(const server::SilentNodes&) const { return store::kBoundsLevel; }
  Level operator()(const server::VoteWish&) const { return store::kVoteWishLevel; }
  Level operator()(const server::CommitWish&) const { return store::kCommitNoticeLevel; }
  Level operator()(const server::CommitNotice&) const { return store::kCommitNoticeLevel; }
  Level operator()(const server::ShardMap&) const { return store::kRejoinLevel; }
  Level operator()(const server::NewAddress&) const { return store::kRejoinLevel; }
  Level operator()(const server::RivalAddress&) const { return store::kRivalsLevel; }
  Level operator()(const server::SnapshotNotice&) const { return store::kLongLogLevel; }
  Level operator()(const server::LinkProbe&) const { return store::kLongLogLevel; }
  Level operator()(const server::SlotPiece&) const { return store::kMigrationLevel; }
  Level operator()(const server::SlotAck&) const { return store::kMigrationLevel; }
  Level operator()(const server::LastBackup&) const { return store::kLastBackupLevel; }
  Level operator()(const server::UpgradeHold&) const { return store::kUpgradeHoldLevel; }
  Level operator()(const server::EntryMessage& one) const {
    return one.message.origin ? store::kSlotEpochLevel : store::kOneServerLevel;
  }
  Level operator()(const server::NumberedMessage&) const { return store::kNumberedMessagesLevel; }
  Level operator()(const server::MessageReceipt&) const { return store::kNumberedMessagesLevel; }
  Level operator()(const server::SubscriberQuery&) const { return store::kOneServerLevel; }
  Level operator()(const server::SubscriberReport&) const { return store::kOneServerLevel; }
  Level operator()(const server::Fence&) const { return store::kFencedRelayLevel; }
  Level operator()(const server::SplitRiskReport&) const { return store::kSplitRisksLevel; }
};

}  // namespace

store::FeatureLevel LowestLevelToDecode(const server::PeerMessage& message) {
  return std::visit(MessageLevel(), message);
}

}  // namespace kvorum::sim
