// SPDX-License-Identifier: Apache-2.0
#include "server/node/cross_shard/fences.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {
namespace {

constexpr Micros kFenceAfterSilenceUs = 1'000'000;
constexpr Micros kSilentHeartbeats = 4;

}  // namespace

bool Fences::FollowTerm() {
  const raft::Core& core = around_.member().core();
  if (!core.IsLeader()) {
    requests_.clear();
    return false;
  }
  if (std::exchange(term_, core.term()) != core.term()) {
    first_floor_ = highest_floor_ = core.log().last_index();
    floors_.clear();
    heard_at_.clear();
    requests_.clear();
  }
  return true;
}

Index Fences::FloorOf(NodeId host) const {
  const auto floor = floors_.find(host);
  return floor == floors_.end() ? first_floor_ : floor->second;
}

Index Fences::FloorAbove(const Session& session) {
  if (!FollowTerm()) return {};
  const Index floor =
      FloorOf(IsBoundToTerm(session.source) ? session.remote.node : around_.config().node_id);
  return session.remote.token < floor ? floor : Index();
}

void Fences::Raise(NodeId host) {
  batches_.ProposeOpen();
  floors_[host] = highest_floor_ = around_.member().core().log().last_index() + 1;
}

// The origins of a paused follower's commands may have died, and their clients gone elsewhere.
void Fences::Heard(NodeId member) {
  if (!ownership_.HasShardRecord() || !FollowTerm()) return;
  const Micros now = around_.now().boot_us;
  const Micros heartbeat = Micros{around_.config().heartbeat_interval_ms} * 1000;
  const Micros before = std::exchange(heard_at_.try_emplace(member, now).first->second, now);
  if (now - before >= std::max(kFenceAfterSilenceUs, kSilentHeartbeats * heartbeat)) Raise(member);
}

void Fences::OnFence(NodeId from, const Fence& fence) {
  const NodeId leader = around_.member().core().leader();
  if (fence.done) return around_.wire().SendToPeer(fence.asker, fence);
  if (!FollowTerm()) {
    if (from == fence.asker && leader != NodeId()) around_.wire().SendToPeer(leader, fence);
    return;
  }
  if (fence.token >= FloorOf(fence.host)) Raise(fence.host);
  const auto same = [&](const Request& one) {
    return one.from == from && one.fence.asker == fence.asker && one.fence.host == fence.host &&
           one.fence.token == fence.token;
  };
  if (std::ranges::none_of(requests_, same))
    requests_.push_back({from, fence, FloorOf(fence.host)});
}

void Fences::Propose() {
  if (!ownership_.HasShardRecord() || !FollowTerm() || !around_.member().Serves() ||
      around_.member().core().log().last_index() >= highest_floor_)
    return;
  store::EnvelopeWriter empty;
  batches_.ProposeOwn(empty);
}

void Fences::Confirm() {
  if (requests_.empty() || !FollowTerm()) return;
  std::erase_if(requests_, [this](Request& request) {
    if (around_.machine().applied() < request.floor) return false;
    request.fence.done = true;
    around_.wire().SendToPeer(request.from, request.fence);
    return true;
  });
}

}  // namespace kvorum::server
