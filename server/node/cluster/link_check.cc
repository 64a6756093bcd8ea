// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/link_check.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace kvorum::server {
namespace {

// A probe is sent after so many commits in a row have each taken this long.
constexpr int kSlowCommits = 10;
constexpr Micros kSlowCommitUs = 50'000;
constexpr size_t kPaddingBytes = size_t{1} << 20;
// Fewer bytes in flight fill no link: such commits are slow for another reason.
constexpr size_t kLeastQueuedBytes = size_t{32} << 10;
// Beyond the factor by which a leader's link is shared among its followers.
constexpr size_t kFasterBy = 2;
constexpr Micros kProbeLostUs = 30'000'000;
// With bursts of writes, the second probe comes only with the next burst.
constexpr Micros kSuspicionUs = 60'000'000;
// After a probe that finds nothing, at least. The padding takes no more than 5% of a link.
constexpr Micros kProbeAgainUs = 2'000'000;
constexpr Micros kRestPerPadding = 20;

}  // namespace

void LinkCheck::Tend() {
  const Micros now = around_.now().boot_us;
  if (now < look_at_) return;
  look_at_ = now + kSlowCommitUs;
  probe_.reset();
  const raft::Core& core = around_.member().core();
  const bool is_slow = core.commit() < std::exchange(proposed_, core.log().last_index());
  slow_looks_ =
      around_.member().Serves() ? std::clamp(slow_looks_ + (is_slow ? 1 : -1), 0, kSlowCommits) : 0;
  if (!around_.member().Serves()) suspected_until_ = 0;
  if (slow_looks_ == kSlowCommits) Send();
}

void LinkCheck::Send() {
  const raft::Core& core = around_.member().core();
  const Micros now = around_.now().boot_us;
  std::vector<NodeId> ids = core.voters();
  std::erase_if(ids, [&](NodeId id) {
    const raft::Progress* const peer = core.ProgressOf(id);
    return peer == nullptr || now - peer->last_heard() > core.election_timeout_us();
  });
  // Otherwise commits need this node's link under any leader.
  if (ids.size() <= core.voters().size() / 2) return;
  std::ranges::stable_sort(ids, std::greater(),
                           [&](NodeId id) { return core.ProgressOf(id)->match(); });
  const raft::Progress& first = *core.ProgressOf(ids[0]);
  if (first.inflight_bytes() < kLeastQueuedBytes || core.IsBusy(ids[0])) return;
  // A large entry that has just arrived still counts as in flight, but no longer fills the link.
  if (std::exchange(probed_match_, first.match()) == first.match() && now < suspected_until_)
    return;
  probe_ = Probe{now, ids[0], first.inflight_bytes()};
  look_at_ = now + kProbeLostUs;
  around_.wire().SendToPeer(ids[0], LinkProbe{static_cast<uint64_t>(now), ids[1], ""});
}

void LinkCheck::OnProbe(NodeId from, const LinkProbe& probe) {
  if (!probe.IsReport()) {
    const NodeId leader = around_.member().core().leader();
    around_.wire().SendToPeer(leader, LinkProbe{probe.id, NodeId(), ""});
    if (probe.next != NodeId() && from == leader)
      around_.wire().SendToPeer(probe.next,
                                LinkProbe{probe.id, NodeId(), std::string(kPaddingBytes, 0)});
    return;
  }
  if (!probe_ || probe.id != static_cast<uint64_t>(probe_->sent_at)) return;
  (from == probe_->first ? probe_->first_at : probe_->second_at) = around_.now().boot_us;
  if (probe_->first_at == 0 || probe_->second_at == 0) return;
  Judge(*probe_);
  probe_.reset();
}

void LinkCheck::Judge(const Probe& probe) {
  const raft::Core& core = around_.member().core();
  const raft::Progress* const first = core.ProgressOf(probe.first);
  if (first == nullptr) return;
  // Distance, long commands and a lack of processor time delay heartbeats as much.
  const Micros queued_us =
      probe.first_at - probe.sent_at - std::max(first->beat().mean(), first->round_trip());
  const auto padding_us =
      static_cast<size_t>(std::max<Micros>(probe.second_at - probe.first_at, 0));
  const size_t their_us = padding_us * probe.queued_bytes / kPaddingBytes * core.progress_count();
  const bool is_slower =
      queued_us >= kSlowCommitUs && static_cast<size_t>(queued_us) > kFasterBy * their_us;
  look_at_ = is_slower
                 ? 0
                 : around_.now().boot_us +
                       std::max(kProbeAgainUs, kRestPerPadding * static_cast<Micros>(padding_us));
  const Micros now = around_.now().boot_us;
  if (is_slower && now < suspected_until_) around_.member().HandOverForLink();
  suspected_until_ = is_slower ? now + kSuspicionUs : 0;
}

}  // namespace kvorum::server
