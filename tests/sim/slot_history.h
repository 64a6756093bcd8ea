// SPDX-License-Identifier: Apache-2.0
//
// Which shard has owned each slot, by the committed logs. A slot that has migrated is judged
// against one log that is joined from those of its owners.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/slots.h"
#include "tests/check/witness.h"

namespace kvorum::sim {

class Watcher;

// The part of a shard's log in which it has had a slot. The log of a split goes on in its child.
struct Tenure {
  Branch shard{};
  Index first{};  // its ADOPT
  Index last = Index::Max();
  friend auto operator<=>(const Tenure&, const Tenure&) = default;
};
using Tenures = std::vector<Tenure>;

class SlotHistory {
 public:
  void Split(SlotRange range, Branch child) { changes_.push_back({range, child}); }
  // `last`: the newest entry of the source whose changes the target has got.
  void Given(SlotRange range, Branch target, Index last) {
    changes_.push_back({range, target, last});
  }
  // False: these slots were not given to that shard.
  bool Adopted(const SlotSet& slots, Branch shard, Index at);

  [[nodiscard]] Tenures TenuresOf(uint16_t slot) const;

 private:
  struct Change {
    SlotRange range;
    Branch to;
    std::optional<Index> left_at{};  // nothing: a split
    Index adopted_at = Index::Max();
  };
  std::vector<Change> changes_;
};

// Builds `joined`, and translates the positions in `history` to it. Returns what is wrong, or "".
std::string JoinLogs(const Tenures& tenures,
                     const std::function<const Watcher&(Branch)>& watcher_of,
                     check::CommittedLog& joined, check::History& history);

}  // namespace kvorum::sim
