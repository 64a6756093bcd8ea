// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_candidates.h"

#include <algorithm>

#include "server/config/cluster_nodes.h"

namespace kvorum::server {

void PeerCandidates::Set(const std::vector<NodeAddress>& addresses) {
  const std::vector<std::shared_ptr<PeerPlace>> before = std::exchange(places_, {});
  for (const NodeAddress& address : addresses) {
    const auto same = [&](const std::shared_ptr<PeerPlace>& place) {
      return place->host() == address.host && place->port() == address.peer_port;
    };
    if (std::ranges::any_of(places_, same)) continue;
    const auto known = std::ranges::find_if(before, same);
    places_.push_back(known != before.end()
                          ? *known
                          : std::make_shared<PeerPlace>(lookups_, address.host, address.peer_port));
  }
}

const std::shared_ptr<PeerPlace>& PeerCandidates::After(
    const std::shared_ptr<PeerPlace>& place) const {
  const auto at = std::ranges::find(places_, place);
  return places_.end() - at < 2 ? first() : *(at + 1);
}

std::vector<NodeAddress> CandidatesOfCaller(const NodeAddress& announced,
                                            const std::string& source_ip) {
  if (announced.peer_port == 0) return {};
  NodeAddress source = announced;
  source.host = source_ip;
  // Another machine's loopback address would lead back to this one.
  if (IsLoopback(announced.host) && !IsLoopback(source_ip)) return {source};
  return {source, announced};
}

}  // namespace kvorum::server
