// SPDX-License-Identifier: Apache-2.0
//
// The leader's part in changing the feature level (store/keyspace/feature.h). Members repeat the
// level that they allow. The leader forgets it after a while, or when the link breaks, because the
// member may come back as an older release.
//
// A raise waits for every member, also for learners and for those that are down. But a shard below
// the minimum serves no data, so its *conversion* waits only for a majority and for the members
// that answer: first a raise, and then the entry that turns the modules on.
#pragma once

#include <map>
#include <optional>
#include <string_view>

#include "replica/context.h"
#include "store/keyspace/feature.h"

namespace kvorum::replica {

class FeaturePoll {
 public:
  explicit FeaturePoll(Context& member) : member_(member) {}

  void Told(NodeId id, store::FeatureLevel level) { told_[id] = {level, member_.now.boot_us}; }
  void Forget(NodeId id) { told_.erase(id); }
  // This member has stopped leading in its term, so its proposal may never be committed.
  void Abandon() {
    if (!member_.core.IsLeader()) told_.clear();
    proposed_ = Index();
  }
  // For a leader that has applied an entry of its term.
  void ProposeIfDue(UnixMs log_time);

  // Nothing: the member has not told its level lately.
  [[nodiscard]] std::optional<store::FeatureLevel> Of(NodeId id) const;
  // The level in force, or the proposed one.
  [[nodiscard]] store::FeatureLevel Demanded() const;

 private:
  struct Answer {
    store::FeatureLevel level = 0;
    Micros at = 0;
  };

  [[nodiscard]] store::FeatureLevel Allowed() const;
  bool Propose(std::string_view envelope, store::FeatureLevel level);

  Context& member_;
  std::map<NodeId, Answer> told_;
  Index proposed_;
  store::FeatureLevel proposed_level_ = store::kFirstFeatureLevel;
};

}  // namespace kvorum::replica
