// SPDX-License-Identifier: Apache-2.0
#include "server/node/capacity/save_points.h"

#include <algorithm>

#include "server/config/limits.h"

namespace kvorum::server {

void SavePoints::SaveIfDue() {
  replica::Member& member = around_.member();
  const Config& config = around_.config();
  if (config.save.empty() || member.taker().running()) return;
  const Micros now = around_.now().boot_us;
  // Do not repeat a failed attempt at once.
  if (asked_at_ != 0 && now - asked_at_ < kSaveAgainUs) return;
  const Micros since = std::max(member.taker().stats().finished_at.Get(), around_.started_at());
  const Index saved = member.core().snapshot().index;
  const uint64_t changes = member.applied() - std::min(member.applied(), saved);
  const bool due = std::any_of(config.save.begin(), config.save.end(), [&](const SavePoint& one) {
    return changes >= one.changes && now - since >= Micros{one.seconds} * 1'000'000;
  });
  if (!due) return;
  asked_at_ = now;
  member.RequestSnapshot();
}

void SavePoints::TellIfRunning() {
  const raft::Core& core = around_.member().core();
  if (!around_.member().AnnouncesSnapshot() || around_.now().boot_us < tell_at_) return;
  tell_at_ = around_.now().boot_us + replica::kSnapshotNoticeUs;
  if (!core.configuration().IsVoter(core.id())) return;
  for (const NodeId id : core.voters()) {
    if (id != core.id() && around_.wire().IsConnected(id))
      around_.wire().SendToPeer(id, SnapshotNotice{});
  }
}

void SavePoints::SaveForStop() {
  replica::Member& member = around_.member();
  if (stop_index_ || member.core().IsTransferring()) return;
  const Micros takes = member.SnapshotTakes();
  const bool worth_it = member.WorkToRepeat() > std::max(takes, kLeastWorkSavedUs);
  if (!worth_it || takes > kSaveAtStopUs || member.restoring()) {
    stop_index_ = Index();
  } else if (!member.taker().running()) {
    stop_index_ = member.applied();
    member.RequestSnapshot();
  }
}

bool SavePoints::SavedForStop() const {
  return stop_index_ && around_.member().core().snapshot().index >= *stop_index_;
}

}  // namespace kvorum::server
