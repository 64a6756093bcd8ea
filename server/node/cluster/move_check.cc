// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/move_check.h"

#include <utility>

#include "server/config/cluster_nodes.h"

namespace kvorum::server {
namespace {

constexpr Micros kMoveCheckUs = 2'000'000;
constexpr Micros kMoveCheckIntervalUs = 250'000;

}  // namespace

MoveCheck::MoveCheck(Surroundings& around, PeerSurvey& survey)
    : around_(around), survey_(survey), committed_at_start_(around.member().core().commit()) {}

MoveCheck::Outcome MoveCheck::Tend(const std::vector<NodeAddress>& recorded) {
  if (found_itself_) return Outcome::kMoved;
  if (found_original_) return Outcome::kCopy;
  const Micros now = around_.now().boot_us;
  if (std::exchange(asked_, recorded.size()) < recorded.size() ||
      around_.machine().applied() < committed_at_start_)
    decide_at_ = now + kMoveCheckUs;
  if (now >= decide_at_) return found_other_ && !has_company_ ? Outcome::kMoved : Outcome::kUnknown;
  for (const NodeAddress& address : recorded) survey_.Ask(address, kMoveCheckIntervalUs);
  return Outcome::kOpen;
}

void MoveCheck::OnReport(const NodeReport& report) {
  const Config& config = around_.config();
  const NodeAddress* const line = config.Find(report.self.id);
  if (line != nullptr) {
    (IsSamePeer(*line, report.self) ? found_itself_ : found_original_) = true;
    return;
  }
  found_other_ = true;
  // The original may be out of this node's reach, and still have its links.
  for (const MemberRow& member : report.members)
    found_original_ |= member.is_connected && member.address.id == config.node_id && !has_company_;
}

}  // namespace kvorum::server
