// SPDX-License-Identifier: Apache-2.0
#include "server/node/capacity/use_exchange.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {

void UseExchange::TellIfDue(std::optional<uint64_t> overhead) {
  if (around_.now().boot_us < next_) return;
  next_ = around_.now().boot_us + kTellUsesEveryUs;
  KeyUses usage{around_.config().machine_memory, around_.machine().TakeUses()};
  if (usage.keys.empty() && usage.memory == 0) return;
  const bool understood = around_.machine().feature_level() >= store::kOverheadLevel;
  for (const NodeId peer : neighbours_.ConnectedPeers()) {
    around_.wire().SendToPeer(peer, usage);
    if (overhead && understood) around_.wire().SendToPeer(peer, MemoryOverhead{*overhead});
  }
}

void UseExchange::OnKeyUses(NodeId from, const KeyUses& usage) {
  memory_[from].limit = usage.memory;
  around_.machine().NoteUses(usage.keys);
}

void UseExchange::OnOverhead(NodeId from, const MemoryOverhead& overhead) {
  constexpr Micros kHoldsUs = 2'000'000;
  PeerMemory& memory = memory_[from];
  memory.overhead = std::min(overhead.bytes, memory.limit);
  memory.overhead_holds_until = around_.now().boot_us + kHoldsUs;
}

uint64_t UseExchange::SmallestMemory() const {
  uint64_t least = around_.config().machine_memory;
  ForEachVoter([&](NodeId /*voter*/, const PeerMemory& memory) {
    least = least == 0 ? memory.limit : std::min(least, memory.limit);
  });
  return least;
}

}  // namespace kvorum::server
