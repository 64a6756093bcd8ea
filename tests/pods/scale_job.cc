// SPDX-License-Identifier: Apache-2.0
#include "tests/pods/scale_job.h"

#include <algorithm>

#include "base/node_name.h"

namespace kvorum::pods {
namespace {

size_t SlotsOf(const std::pair<const int, Release::Shard>& shard) {
  return shard.second.members.group.slots.size();
}

}  // namespace

bool ScaleJob::IsDone() const {
  const std::map<int, Shard> shards = release_.Shards();
  const auto is_changing = [](const auto& shard) {
    return SlotsOf(shard) == 0 || shard.second.members.group.division;
  };
  return std::ssize(shards) == shards_ && std::ranges::none_of(shards, is_changing);
}

void ScaleJob::Step() {
  if (world_.now().boot_us < next_step_at_) return;
  next_step_at_ = world_.now().boot_us + rng_.Between(0, kSecond);
  const std::map<int, Shard> shards = release_.Shards();
  if (shards.empty() || !world_.failure().empty()) return;
  const Shard& last = shards.rbegin()->second;
  if (last.number < shards_) return Split(last);
  const SlotSet& slots = last.members.group.slots;
  if (last.number > shards_ && slots.empty()) return Tell(last, "RAFT RETIRE");
  if (last.number > shards_) {
    const int to = static_cast<int>(rng_.Between(1, last.number - 1));
    return Migrate(last, shards.at(to), slots.ranges.front());
  }
  const auto [least, most] = std::ranges::minmax_element(shards, {}, SlotsOf);
  if (SlotsOf(*least) > 0) return;
  SlotRange range = std::ranges::max(most->second.members.group.slots.ranges, {}, &SlotRange::size);
  range.first = static_cast<uint16_t>(range.first + range.size() / 2);
  Migrate(most->second, least->second, range);
}

// The tool, too, asks each learner for its id and number.
void ScaleJob::Split(const Shard& last) {
  std::string command = "RAFT SPLIT";
  for (const Pod* const pod : release_.Set(last.number + 1).Pods()) {
    if (pod->node() != nullptr && last.members.IsLearner(pod->config().node_id))
      command += " " + std::to_string(pod->config().node_id.value());
  }
  command += " EMPTY SHARD " + std::to_string(last.number + 1);
  Tell(last, command + (rng_.OneIn(1, 4) ? " FORCE" : ""));
}

void ScaleJob::Migrate(const Shard& from, const Shard& to, SlotRange range) {
  const Pod* const target = release_.LeaderOf(to);
  if (target == nullptr) return;
  Tell(from, "CLUSTER MIGRATESLOTS SLOTSRANGE " + std::to_string(range.first) + " " +
                 std::to_string(range.last) + " NODE " +
                 ClusterNodeName(target->cluster_id(), target->config().node_id));
}

void ScaleJob::Tell(const Shard& shard, const std::string& command) {
  Pod* const leader = release_.LeaderOf(shard);
  if (leader == nullptr) return;
  leader->Send(
      command,
      [&world = world_, command](const std::string& reply) {
        world.Trace(command + ": " + reply.substr(0, reply.find('\r')));
      },
      server::PortKind::kCluster);
}

}  // namespace kvorum::pods
