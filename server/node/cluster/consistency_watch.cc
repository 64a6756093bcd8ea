// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/consistency_watch.h"

#include <algorithm>
#include <string>
#include <vector>

#include "raft/quorum.h"
#include "server/config/limits.h"

namespace kvorum::server {
namespace {

template <class Map>
void KeepNewest(Map& map) {
  while (map.size() > kDigestsKept) map.erase(map.begin());
}

std::string Name(NodeId id) { return "node " + std::to_string(id.value()); }

}  // namespace

void ConsistencyWatch::EntryApplied(Index index) {
  if (index.value() % kDigestEvery != 0) return;
  newest_ = {around_.machine().DigestOfPart(index.value() / kDigestEvery), index};
  own_[index] = newest_.digest;
  KeepNewest(own_);
  const raft::Core& core = around_.member().core();
  std::erase_if(equal_at_,
                [&](const auto& one) { return !core.configuration().Contains(one.first); });
  if (core.IsLeader()) {
    Judge(index);
  } else if (core.leader() != NodeId()) {
    around_.wire().SendToPeer(core.leader(), StateDigest{index, newest_.digest, false});
  }
}

void ConsistencyWatch::OnDigest(NodeId from, const StateDigest& message) {
  if (message.odd) {
    const auto own = own_.find(message.index);
    if (own == own_.end() || own->second == message.digest) return;
    around_.Halt(
        {StatusCode::kCorrupt, "the state of this node differs from that of a majority at index " +
                                   std::to_string(message.index.value()) +
                                   ": its memory or its newest snapshot is corrupt"});
    return;
  }
  const raft::Core& core = around_.member().core();
  if (!core.IsLeader() || !core.configuration().Contains(from)) return;
  reported_[message.index][from] = message.digest;
  KeepNewest(reported_);
  Judge(message.index);
}

void ConsistencyWatch::Forget() {
  own_.clear();
  reported_.clear();
  equal_at_.clear();
}

void ConsistencyWatch::Judge(Index index) {
  const auto own = own_.find(index);
  const auto reported = reported_.find(index);
  if (own == own_.end() || reported == reported_.end()) return;
  bool differs = false;
  for (const auto& [node, digest] : reported->second) {
    if (digest != own->second) {
      differs = true;
    } else if (Index& at = equal_at_[node]; at < index) {
      at = index;
      stats_.compared.Add();
    }
  }
  if (differs) NameOdd(index, reported->second);
}

void ConsistencyWatch::NameOdd(Index index, const Digests& digests) {
  Digests all = digests;
  all[self()] = own_.at(index);
  std::map<uint64_t, std::vector<NodeId>> holders;
  for (const auto& [node, digest] : all) holders[digest].push_back(node);
  // Learners are judged, but do not count as judges. Neither do removed members.
  const raft::Configuration& configuration = around_.member().core().configuration();
  const auto agreed = std::find_if(holders.begin(), holders.end(), [&](const auto& one) {
    return raft::IsQuorum(configuration, one.second);
  });
  if (agreed == holders.end()) {
    stats_.divergences.Add();
    around_.host().Log(Host::Level::kWarning, "the states of the nodes differ at index " +
                                                  std::to_string(index.value()) +
                                                  ", and no majority agrees yet");
    return;
  }
  const uint64_t right = agreed->first;
  for (const auto& [node, digest] : all) {
    if (digest == right) continue;
    stats_.divergences.Add();
    around_.host().Log(Host::Level::kWarning,
                       "the state of " + Name(node) + " differs from a majority's at index " +
                           std::to_string(index.value()) + ": it is told to stop");
    if (node != self()) around_.wire().SendToPeer(node, StateDigest{index, right, true});
  }
  reported_.erase(index);
  if (all.at(self()) != right) OnDigest(self(), {index, right, true});
}

}  // namespace kvorum::server
