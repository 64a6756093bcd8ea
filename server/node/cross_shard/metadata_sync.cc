// SPDX-License-Identifier: Apache-2.0
#include "server/node/cross_shard/metadata_sync.h"

#include <algorithm>
#include <utility>

#include "store/command/opcode.h"
#include "store/merge_shared.h"

namespace kvorum::server {
namespace {

constexpr Micros kWaitForDownShardUs = 1'000'000;
// A change for all shards needs less time to arrive by itself.
constexpr Micros kLookEveryUs = 200'000;

OwnedRequest RequestOf(std::vector<std::string> argv) {
  return {.argv = std::move(argv), .form = store::Opcode::kMergeShared};
}

}  // namespace

MetadataSync::MetadataSync(Surroundings& around, const ShardMapCache& groups, InnerClients& inner,
                           const std::set<Branch>& shards, uint64_t agreed)
    : around_(around),
      groups_(groups),
      inner_(inner),
      began_at_(around.now().boot_us),
      found_{.agreed = agreed} {
  const store::SharedChanges& own = around.machine().shared_changes();
  std::ranges::transform(own.kinds, newest_.begin(), &store::StampedItems::latest);
  for (const Branch shard : shards)
    askers_[shard] = inner.Ask({}, shard, RequestOf(store::MergeCommand({}, own.Hashes())));
}

void MetadataSync::Merge() {
  for (const auto& [shard, asker] : std::exchange(askers_, {})) {
    const std::optional<store::SharedChanges> theirs = store::ChangesInReply(asker->output);
    if (!theirs) {
      missed_.insert(shard);
      continue;
    }
    if (theirs->Hashes() == store::SharedHashes()) alike_.insert(shard);
    for (size_t kind = 0; kind < store::kSharedKinds; ++kind)
      found_.kinds[kind].Merge(theirs->kinds[kind]);
  }
  merger_ = inner_.Ask({}, std::nullopt, RequestOf(store::MergeCommand(found_)));
}

bool MetadataSync::Advance() {
  if (merger_ != nullptr) {
    if (merger_->output.starts_with('-')) failure_ = merger_->output;
    return !merger_->output.empty();
  }
  const Micros waited = around_.now().boot_us - began_at_;
  const Micros patience = Micros{around_.config().election_park_timeout_ms} * 1000;
  // The other shards may be starting together with this node.
  const bool is_starting = around_.UptimeUs() < patience;
  const auto is_settled = [&](const auto& asker) {
    const bool may_answer = is_starting || groups_.IsUp(groups_.all_records().at(asker.first));
    return !asker.second->output.empty() ||
           waited >= std::max(may_answer ? patience : 0, kWaitForDownShardUs);
  };
  if (std::ranges::all_of(askers_, is_settled)) Merge();
  return false;
}

OwnedRequest MetadataSync::PushFor(Branch shard, bool all) const {
  const store::SharedChanges& own = around_.machine().shared_changes();
  store::SharedChanges push;
  for (size_t kind = 0; kind < store::kSharedKinds; ++kind)
    push.kinds[kind] = own.kinds[kind].Since(!all && alike_.contains(shard) ? newest_[kind] : 0);
  return RequestOf(store::MergeCommand(push));
}

void SharedRepair::Tend() {
  if (pull_ && !pull_->Advance()) return;
  pull_.reset();
  const Micros now = around_.now().boot_us;
  if (!ownership_.KnowsRemoteNodes() || now < look_at_) return;
  look_at_ = now + kLookEveryUs;
  const std::set<Branch> before = std::exchange(differing_, {});
  const store::Machine& machine = around_.machine();
  if (!around_.member().Serves() || !around_.member().KnowsFeatureLevel() || groups_.IsIsolated() ||
      groups_.IsSuperseded())
    return;
  std::set<Branch> shards;
  for (const auto& [branch, record] : groups_.records()) {
    const std::optional<store::SharedHashes> theirs = groups_.LeadershipOf(branch).stamped;
    const store::SharedChanges& own = machine.shared_changes();
    if (branch == groups_.branch() || !theirs || (*theirs == own.Hashes() && own.exists()) ||
        !groups_.IsUp(record))
      continue;
    (before.contains(branch) ? shards : differing_).insert(branch);
  }
  if (!shards.empty()) pull_.emplace(around_, groups_, inner_, shards, 0);
}

}  // namespace kvorum::server
