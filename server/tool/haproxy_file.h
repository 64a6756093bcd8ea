// SPDX-License-Identifier: Apache-2.0
//
// The haproxy.cfg of init. Only the file knows how the balancer reaches a node, so a change of the
// members keeps the line of each voter that stays, and copies one for a voter that joins.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "server/config/config.h"
#include "server/tool/survey.h"

namespace kvorum::server {

// For nodes with the usual ports.
[[nodiscard]] std::string HaproxyFile(const std::string& bind, std::span<const NodeAddress> nodes,
                                      bool proxy_protocol);

struct ListedNode {
  NodeAddress address;
  bool votes = true;
  ReplyFields settings{};  // empty: the node has not told them

  // 0: the node has no such port.
  [[nodiscard]] uint16_t ProxyPort(bool tls) const;
  [[nodiscard]] uint16_t MetricsPort() const;
};

struct HaproxyUpdate {
  std::string head;     // empty: the file has other edits than those of its server lines
  std::string servers;  // the lines that it should have
  std::string warnings;
};

// `former`: the nodes that the file may list although they are no members any more.
[[nodiscard]] HaproxyUpdate UpdatedHaproxyFile(const std::string& text,
                                               std::span<const ListedNode> members,
                                               std::span<const NodeAddress> former);
// Lines about the settings of the members that the file does not fit.
[[nodiscard]] std::string HaproxyWarnings(const std::string& text,
                                          std::span<const ListedNode> members);

}  // namespace kvorum::server
