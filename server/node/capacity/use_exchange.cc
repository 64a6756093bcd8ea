// SPDX-License-Identifier: Apache-2.0
#include "server/node/capacity/use_exchange.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {

void UseExchange::TellIfDue() {
  if (around_.now().boot_us < next_) return;
  next_ = around_.now().boot_us + kTellUsesEveryUs;
  KeyUses usage{around_.config().machine_memory, around_.machine().TakeUses()};
  if (usage.keys.empty() && usage.memory == 0) return;
  for (const NodeId peer : neighbours_.ConnectedPeers()) around_.wire().SendToPeer(peer, usage);
}

void UseExchange::OnKeyUses(NodeId from, const KeyUses& usage) {
  memory_[from] = usage.memory;
  around_.machine().NoteUses(usage.keys);
}

uint64_t UseExchange::SmallestMemory() const {
  uint64_t least = around_.config().machine_memory;
  const raft::Configuration& configuration = around_.member().core().configuration();
  for (const auto& [node, bytes] : memory_) {
    if (!configuration.IsVoter(node) || bytes == 0) continue;
    least = least == 0 ? bytes : std::min(least, bytes);
  }
  return least;
}

}  // namespace kvorum::server
