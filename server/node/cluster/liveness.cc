// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/liveness.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {

void Liveness::ReportIfDue() {
  if (around_.now().boot_us < report_at_) return;
  report_at_ = around_.now().boot_us + kReportSilenceEveryUs;
  std::map<NodeId, Peer> before = std::exchange(peers_, {});
  silent_.clear();
  for (const NodeAddress& address : neighbours_.Peers()) {
    if (groups_.far_nodes().contains(address.id)) continue;
    Peer& peer = peers_[address.id] = std::move(before[address.id]);
    if (++peer.silent_s > kFailedAfterS) silent_.push_back(address.id);
    const bool names_self = std::ranges::count(peer.silent, around_.config().node_id) > 0;
    peer.unheard_s = names_self ? peer.unheard_s + 1 : 0;
  }
  for (const auto& [id, far] : groups_.far_nodes()) {
    if (far.silent_s > kFailedAfterS) silent_.push_back(id);
  }
  SilentNodes report{silent_};
  if (around_.member().lag().is_severe()) report.nodes.push_back(around_.config().node_id);
  for (const auto& [id, peer] : peers_) {
    const bool is_connected = around_.wire().IsConnected(id);
    if (!is_connected && FindLive(id) == nullptr) continue;
    SilentNodes told = report;
    // One of the links may still work. Then that peer must not wait for replies on the other.
    if (!is_connected) told.nodes.push_back(id);
    around_.wire().SendToPeer(id, std::move(told));
  }
}

// A report from before a silence is outdated.
void Liveness::Heard(NodeId from) {
  const auto peer = peers_.find(from);
  if (peer == peers_.end()) return;
  peer->second.refuses = false;
  if (std::exchange(peer->second.silent_s, 0) >= kSilentAfterS) peer->second = {};
}

void Liveness::Refused(NodeId by) {
  const auto peer = peers_.find(by);
  if (peer != peers_.end() && !std::exchange(peer->second.refuses, true))
    peer->second.refused_at = around_.now().boot_us;
}

void Liveness::OnReport(NodeId from, SilentNodes report) {
  if (const auto peer = peers_.find(from); peer != peers_.end()) {
    if (std::ranges::count(report.nodes, around_.config().node_id) == 0) peer->second.unheard_s = 0;
    peer->second.silent = std::move(report.nodes);
  }
}

const Liveness::Peer* Liveness::FindLive(NodeId id) const {
  const auto peer = peers_.find(id);
  return peer != peers_.end() && peer->second.silent_s < kSilentAfterS ? &peer->second : nullptr;
}

template <class Predicate>
bool Liveness::IsMajority(Predicate counts) const {
  const raft::Configuration::Ids& voters = around_.member().core().configuration().voters;
  return static_cast<size_t>(std::ranges::count_if(voters, counts)) > voters.size() / 2;
}

bool Liveness::IsLinked(NodeId id) const {
  return id == around_.config().node_id || (around_.wire().IsConnected(id) && !HasFailed(id));
}

bool Liveness::Lags(NodeId id) const {
  if (id == around_.config().node_id) return around_.member().lag().is_severe();
  const Peer* const peer = FindLive(id);
  return peer != nullptr && id != around_.member().core().leader() &&
         std::ranges::count(peer->silent, id) > 0;
}

bool Liveness::HasFailed(NodeId id) const {
  if (Lags(id)) return true;
  const NodeId self = around_.config().node_id;
  return id != self && IsMajority([&](NodeId voter) {
           if (voter == self) return std::ranges::count(silent_, id) > 0;
           const Peer* const peer = FindLive(voter);
           return peer != nullptr && std::ranges::count(peer->silent, id) > 0;
         });
}

bool Liveness::IsSilent(NodeId id) const { return peers_.contains(id) && FindLive(id) == nullptr; }

// A report may be from before a restart, a pause or a partition. So it must have stood for so many
// of this node's own reports that the member would have heard them.
bool Liveness::IsUnheardBy(NodeId id) const {
  const Peer* const peer = FindLive(id);
  return peer != nullptr && peer->unheard_s >= kSilentAfterS;
}

bool Liveness::MajorityRefuses() const {
  return !IsMajority([this](NodeId voter) {
    const auto peer = peers_.find(voter);
    return peer == peers_.end() || !peer->second.refuses;
  });
}

std::vector<NodeId> Liveness::Absent() const {
  constexpr Micros kRefusesForUs = 300'000;
  const raft::Core& core = around_.member().core();
  const Micros patience = std::max({Micros{around_.config().election_park_timeout_ms} * 1000,
                                    kOrdinaryElectionTimeouts * core.election_timeout_us(),
                                    kFailedAfterS * kReportSilenceEveryUs});
  std::vector<NodeId> absent;
  for (const auto& [id, peer] : peers_) {
    const bool is_gone = peer.silent_s > patience / kReportSilenceEveryUs + kFailedAfterS ||
                         (peer.refuses && around_.now().boot_us - peer.refused_at >= kRefusesForUs);
    if (core.IsLeader() ? is_gone : IsSilent(id) || !around_.wire().IsConnected(id))
      absent.push_back(id);
  }
  return absent;
}

bool Liveness::HearsMajority() const {
  return IsMajority([this](NodeId voter) {
    return voter == around_.config().node_id || FindLive(voter) != nullptr;
  });
}

}  // namespace kvorum::server
