// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/commit_notices.h"

#include <algorithm>

namespace kvorum::server {
namespace {

constexpr Micros kWishEveryUs = 1'000'000;
constexpr Micros kWishLastsUs = 3 * kWishEveryUs;

}  // namespace

void CommitNotices::OnWish(NodeId from) {
  wishers_[from].until = around_.now().boot_us + kWishLastsUs;
}

void CommitNotices::Tend(bool has_listeners) {
  if (!wishers_.empty()) Notify();
  if (has_listeners || has_stale_readers_) Wish(has_listeners);
}

void CommitNotices::Wish(bool has_listeners) {
  const raft::Core& core = around_.member().core();
  if (core.IsLeader() || core.leader() == NodeId() ||
      (core.term() == wished_in_ && around_.now().boot_us < wish_again_at_)) {
    return;
  }
  if (!has_listeners) {
    has_stale_readers_ =
        std::ranges::any_of(sessions_.all(), [](const auto& one) { return one.second->readonly; });
    if (!has_stale_readers_) return;
  }
  wished_in_ = core.term();
  wish_again_at_ = around_.now().boot_us + kWishEveryUs;
  around_.wire().SendToPeer(core.leader(), CommitWish{});
}

void CommitNotices::Notify() {
  const raft::Core& core = around_.member().core();
  std::erase_if(wishers_, [&](const auto& one) {
    return core.ProgressOf(one.first) == nullptr || around_.now().boot_us >= one.second.until;
  });
  for (auto& [node, wisher] : wishers_) {
    // A follower that has not got the entry yet will get the commit index with it.
    const raft::Progress& peer = *core.ProgressOf(node);
    if (std::max(wisher.told, peer.told_commit()) >= core.commit() || peer.next() <= core.commit())
      continue;
    wisher.told = core.commit();
    around_.wire().SendToPeer(node, CommitNotice{core.term(), core.commit()});
  }
}

}  // namespace kvorum::server
