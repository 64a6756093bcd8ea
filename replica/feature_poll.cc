// SPDX-License-Identifier: Apache-2.0
#include "replica/feature_poll.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "raft/quorum.h"
#include "replica/limits.h"
#include "store/command/opcode.h"
#include "store/entry/envelope.h"

namespace kvorum::replica {
namespace {

// The form EDITED stays in this shard.
std::string EncodeModulesOn(UnixMs log_time) {
  constexpr std::string_view kArgv[] = {"config", "edited", "builtin-modules", "yes"};
  store::EnvelopeWriter writer;
  writer.Add(store::Opcode::kConfigSet, 0, nullptr, kArgv);
  return writer.Finish(log_time, 0);
}

}  // namespace

std::optional<store::FeatureLevel> FeaturePoll::Of(NodeId id) const {
  if (id == member_.core.id()) return member_.options.feature_can;
  const auto found = told_.find(id);
  if (found == told_.end() || member_.now.boot_us - found->second.at > kFeatureToldHoldsUs)
    return std::nullopt;
  return found->second.level;
}

store::FeatureLevel FeaturePoll::Demanded() const {
  const store::FeatureLevel level = member_.machine.feature_level();
  return proposed_ > member_.machine.applied() ? std::max(level, proposed_level_) : level;
}

// A member that answers without naming a level has no higher one than that in force.
store::FeatureLevel FeaturePoll::Allowed() const {
  const raft::Configuration& members = member_.core.configuration();
  const store::FeatureLevel in_force = member_.machine.feature_level();
  store::FeatureLevel allowed = member_.options.feature_can;
  std::vector<NodeId> present;
  for (const NodeId id : members.Members()) {
    const std::optional<store::FeatureLevel> told = Of(id);
    const raft::Progress* const peer = member_.core.ProgressOf(id);
    const bool answers = told || (peer != nullptr && member_.Hears(*peer));
    if (answers) present.push_back(id);
    allowed = std::min(allowed, told.value_or(answers ? in_force : store::kMinimumLevel));
  }
  return raft::IsQuorum(members, present) ? allowed : 0;
}

// The entry stands behind the configuration in force. If that is not committed in the end and is
// undone, the entry is undone with it.
void FeaturePoll::ProposeIfDue(UnixMs log_time) {
  const store::Machine& machine = member_.machine;
  const store::FeatureLevel level = machine.feature_level();
  if (proposed_ > machine.applied() ||
      (machine.meets_minimum() && member_.options.feature_can <= level))
    return;
  const store::FeatureLevel allowed = Allowed();
  if (allowed < store::kMinimumLevel) return;
  if (allowed > level) {
    if (Propose(store::EncodeFeatureRaise(allowed, log_time, member_.options.raft.seed), allowed)) {
      member_.Tell("feature-level-proposed",
                   {{"level", uint64_t{allowed}}, {"index", proposed_.value()}});
    }
  } else if (!machine.meets_minimum() && Propose(EncodeModulesOn(log_time), level)) {
    member_.seams.clients.Warn("turning on JSON, Bloom filters and search, which is final");
  }
}

bool FeaturePoll::Propose(std::string_view envelope, store::FeatureLevel level) {
  const raft::ProposeResult result = member_.core.Propose(Payload(envelope));
  const auto* const at = std::get_if<raft::Proposed>(&result);
  if (at == nullptr) return false;
  proposed_ = at->index;
  proposed_level_ = level;
  return true;
}

}  // namespace kvorum::replica
