// SPDX-License-Identifier: Apache-2.0
//
// Finds the leader through the member that `join` names.
#pragma once

#include <optional>
#include <string>

#include "server/startup/phase.h"

namespace kvorum::server {

inline constexpr Micros kJoinTimeoutUs = 10'000'000;

class LeaderLookup {
 public:
  // `member` is a valid address, with a client port, a peer port or both.
  explicit LeaderLookup(const std::string& member);

  [[nodiscard]] const std::optional<NodeAddress>& leader() const { return leader_; }
  // Until there is a leader.
  [[nodiscard]] Question Next() const;
  // kInvalid: another lookup would fail too.
  Status Hear(const Answer& answer);

 private:
  NodeAddress member_;
  bool knows_ports_;
  std::optional<NodeAddress> leader_;
};

}  // namespace kvorum::server
