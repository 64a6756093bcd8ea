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
  // Older releases never record the address of a restored node. It may not have moved at all, and
  // the others may be unable to call it, so it waits for them.
  const raft::Core& core = around_.member().core();
  const bool waits = !core.configuration().addresses.contains(core.id()) &&
                     around_.config().cluster_nodes.size() == 1 && !found_other_ && !has_company_;
  if (std::exchange(asked_, recorded.size()) < recorded.size() || waits ||
      around_.machine().applied() < committed_at_start_)
    decide_at_ = now + kMoveCheckUs;
  if (now >= decide_at_) return found_other_ && !has_company_ ? Outcome::kMoved : Outcome::kUnknown;
  for (const NodeAddress& address : recorded) survey_.Ask(address, kMoveCheckIntervalUs);
  return Outcome::kOpen;
}

// An unchanged `join` leads to nodes of another shard that have stayed, and these call back.
void MoveCheck::CalledBy(NodeId id) {
  const Config& config = around_.config();
  has_company_ |= config.Find(id) == nullptr &&
                  (config.join.empty() || around_.member().core().configuration().Contains(id));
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
