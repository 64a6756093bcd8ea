// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/slot_history.h"

#include <algorithm>

#include "tests/sim/watcher.h"

namespace kvorum::sim {
namespace {

Index JoinedIndex(size_t tenure, Index index) { return index + (uint64_t{tenure} << 32); }

}  // namespace

bool SlotHistory::Adopted(const SlotSet& slots, Branch shard, Index at) {
  const auto gift = std::ranges::find_if(changes_, [&](const Change& change) {
    return change.left_at && change.adopted_at == Index::Max() && change.to == shard &&
           SlotSet::Of(change.range) == slots;
  });
  if (gift != changes_.end()) gift->adopted_at = at;
  return gift != changes_.end();
}

Tenures SlotHistory::TenuresOf(uint16_t slot) const {
  Tenures tenures(1);
  for (const Change& change : changes_) {
    if (!change.range.Has(slot)) continue;
    if (change.left_at) {
      tenures.back().last = *change.left_at;
      tenures.push_back({.first = change.adopted_at});
    }
    tenures.back().shard = change.to;
  }
  return tenures;
}

std::string JoinLogs(const Tenures& tenures,
                     const std::function<const Watcher&(Branch)>& watcher_of,
                     check::CommittedLog& joined, check::History& history) {
  for (size_t i = 0; i < tenures.size(); ++i) {
    for (const auto& [index, entry] : watcher_of(tenures[i].shard).log()) {
      if (index < tenures[i].first || index > tenures[i].last) continue;
      for (check::LogCommand& command : (joined[JoinedIndex(i, index)] = entry).commands) {
        if (command.looked_at != Index()) command.looked_at = JoinedIndex(i, command.looked_at);
        if (command.argv[0] != "EVICT") continue;
        command.argv[1] =
            std::to_string(JoinedIndex(i, Index(std::stoull(command.argv[1]))).value());
      }
    }
  }
  // A position does not name its log. It must fit what that shard had committed meanwhile.
  for (check::Op& op : history) {
    if (!op.Known() || op.position == Index()) continue;
    std::vector<Index> fitting;
    for (size_t i = 0; i < tenures.size(); ++i) {
      const Watcher& watcher = watcher_of(tenures[i].shard);
      if (op.position >= std::max(tenures[i].first, watcher.CommittedAt(op.invoked - 1)) &&
          op.position <= std::min(tenures[i].last, watcher.CommittedAt(op.returned)))
        fitting.push_back(JoinedIndex(i, op.position));
    }
    if (fitting.empty()) return "no owner's present state has answered " + check::Describe(op);
    op.position = fitting.size() == 1 ? fitting.front() : Index();
  }
  return {};
}

}  // namespace kvorum::sim
