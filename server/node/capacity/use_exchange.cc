// SPDX-License-Identifier: Apache-2.0
#include "server/node/capacity/use_exchange.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"
#include "server/node/capacity/headroom.h"

namespace kvorum::server {

namespace {

constexpr Micros kReportHoldsUs = 2'000'000;

}  // namespace

void UseExchange::TellIfDue(bool caught_up, std::optional<uint64_t> overhead) {
  if (around_.now().boot_us < next_) return;
  next_ = around_.now().boot_us + kTellUsesEveryUs;
  KeyUses usage{caught_up ? around_.config().machine_memory : 0, around_.machine().TakeUses()};
  if (usage.keys.empty() && usage.memory == 0) return;
  for (const NodeId peer : neighbours_.ConnectedPeers()) {
    around_.wire().SendToPeer(peer, usage);
    if (caught_up && overhead) around_.wire().SendToPeer(peer, MemoryOverhead{*overhead});
  }
}

void UseExchange::OnKeyUses(NodeId from, const KeyUses& usage) {
  if (usage.memory != 0) {
    memory_[from].limit = usage.memory;
    memory_[from].limit_holds_until = around_.now().boot_us + kReportHoldsUs;
  }
  around_.machine().NoteUses(usage.keys);
}

void UseExchange::OnOverhead(NodeId from, const MemoryOverhead& overhead, int64_t own_common) {
  PeerMemory& memory = memory_[from];
  memory.overhead = std::min(overhead.bytes, memory.limit);
  memory.own_common = own_common;
  memory.overhead_holds_until = around_.now().boot_us + kReportHoldsUs;
}

bool UseExchange::Counts(const PeerMemory& voter) const {
  if (around_.now().boot_us < voter.limit_holds_until) return true;
  const store::Machine& machine = around_.machine();
  return voter.limit != 0 &&
         machine.MemoryBytes() + machine.RoundingBytes() <= UsableMemory({.machine = voter.limit});
}

uint64_t UseExchange::SmallestMemory() const {
  uint64_t least = around_.config().machine_memory;
  ForEachVoter([&](NodeId /*voter*/, const PeerMemory& memory) {
    least = least == 0 ? memory.limit : std::min(least, memory.limit);
  });
  return least;
}

}  // namespace kvorum::server
