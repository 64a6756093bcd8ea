// SPDX-License-Identifier: Apache-2.0
//
// The addresses at which one peer may be reachable, in the order in which its links try them:
//
//   1. the configured one: from cluster-nodes or RAFT ADD
//   2. the source IP of the peer's own authenticated link: it bridges stale DNS and a moved node
//   3. the host in the peer's hello: it is meant for clients, and may lead elsewhere behind NAT
//
// A link stays at an address while that works. After the last one it starts over, so a wrong
// address costs one attempt. The handshake ensures that only the right node accepts the link.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/config/config.h"
#include "server/net/peer_place.h"

namespace kvorum::server {

// Loop's thread only.
class PeerCandidates {
 public:
  explicit PeerCandidates(std::shared_ptr<LoopHandle> lookups) : lookups_(std::move(lookups)) {}

  // `addresses` is not empty. Duplicates are dropped, and known addresses keep their DNS results.
  void Set(const std::vector<NodeAddress>& addresses);
  [[nodiscard]] const std::shared_ptr<PeerPlace>& first() const { return places_.front(); }
  // The first candidate if `place` is the last one, or is no longer a candidate.
  [[nodiscard]] const std::shared_ptr<PeerPlace>& After(
      const std::shared_ptr<PeerPlace>& place) const;

 private:
  std::shared_ptr<LoopHandle> lookups_;
  std::vector<std::shared_ptr<PeerPlace>> places_;
};

// Candidates 2 and 3 of a peer that has connected from `source_ip`. Empty: it has no peer port.
[[nodiscard]] std::vector<NodeAddress> CandidatesOfCaller(const NodeAddress& announced,
                                                          const std::string& source_ip);

}  // namespace kvorum::server
