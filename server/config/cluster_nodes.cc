// SPDX-License-Identifier: Apache-2.0
#include "server/config/cluster_nodes.h"

#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <charconv>
#include <optional>
#include <utility>
#include <vector>

#include "disk/files.h"
#include "raft/limits.h"
#include "resp/format.h"
#include "server/config/first_groups.h"
#include "server/config/peer_trust.h"

namespace kvorum::server {
namespace {

template <class Number>
bool Parse(std::string_view text, Number& number) {
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  return !text.empty() && error == std::errc() && stop == end && number != 0;
}

std::optional<NodeAddress> ParseNode(std::string_view text) {
  uint64_t id = 0;
  const size_t equals = text.find('=');
  if (equals == std::string_view::npos || !Parse(text.substr(0, equals), id)) return std::nullopt;
  return ParseAddress(NodeId(id), text.substr(equals + 1));
}

std::string Quoted(const NodeAddress& node) {
  return "node " + std::to_string(node.id.value()) + " in cluster-nodes";
}

// A host in one spelling, for comparisons.
std::string PlainHost(std::string_view host) {
  std::string plain(host);
  std::transform(plain.begin(), plain.end(), plain.begin(), resp::ToLower);
  if (plain.size() > 1 && plain.ends_with('.')) plain.pop_back();
  boost::system::error_code error;
  const auto address = boost::asio::ip::make_address(plain, error);
  if (!error) plain = address.to_string();
  // The name localhost stands for these two. Other loopback addresses have ports of their own.
  return plain == "127.0.0.1" || plain == "::1" ? "localhost" : plain;
}

std::string PortFaultOf(const Config& config, const NodeAddress& self) {
  const std::pair<std::string_view, uint16_t> ports[] = {
      {"port", config.port},
      {"proxy-port", config.proxy_port},
      {"tls-port", config.tls_port},
      {"tls-proxy-port", config.tls_proxy_port},
      {"sentinel-port", config.sentinel_port},
      {config.raft_port != 0 ? "peer-port" : "the peer port of cluster-nodes",
       config.raft_port != 0 ? config.raft_port : self.peer_port},
      {"metrics-port", config.metrics_port}};
  for (size_t i = 0; i < std::size(ports); ++i) {
    for (size_t j = i + 1; j < std::size(ports); ++j) {
      if (ports[i].second == 0 || ports[i].second != ports[j].second) continue;
      return std::string(ports[i].first) + " and " + std::string(ports[j].first) + " are both " +
             std::to_string(ports[i].second) +
             (i == 0 && ports[j].first == "tls-port" ? ": for TLS alone, write 'port 0'" : "");
    }
  }
  return {};
}

std::string ShardNumberFaultOf(const Config& config) {
  if (config.shard_number == 1)
    return config.parent_seeds.empty() ? "" : "shard-parent needs a shard-number above 1";
  if (config.parent_seeds.empty()) return "a shard-number above 1 needs shard-parent";
  if (config.cluster_nodes.size() != kSeedsOfLaterShard)
    return "a shard-number above 1 needs three addresses in cluster-nodes";
  for (const NodeAddress& parent : config.parent_seeds) {
    if (IsSeedOrExtra(config, parent))
      return "shard-parent has an address of this shard: " + AddressText(parent);
    if (std::string fault = TrustFaultOf(config, parent.host); !fault.empty()) return fault;
  }
  return {};
}

}  // namespace

bool IsPrintableHost(std::string_view host) {
  return std::ranges::none_of(host, [](unsigned char c) { return c <= ' ' || c == 0x7F; });
}

std::optional<MemberPlace> ParsePlace(NodeId id, std::string_view text) {
  MemberPlace place;
  const size_t mark = text.rfind('#');
  if (mark != std::string_view::npos) {
    if (!disk::ParseHex16(text.substr(mark + 1), &place.incarnation)) return std::nullopt;
    text = text.substr(0, mark);
  }
  const std::optional<NodeAddress> address = ParseAddress(id, text);
  if (!address) return std::nullopt;
  place.address = *address;
  return place;
}

std::vector<NodeAddress> ParseAddresses(const std::map<NodeId, std::string>& places) {
  std::vector<NodeAddress> addresses;
  for (const auto& [id, text] : places) {
    if (const auto place = ParsePlace(id, text)) addresses.push_back(place->address);
  }
  return addresses;
}

std::string PlaceText(const MemberPlace& place) {
  std::string text = AddressText(place.address);
  if (place.incarnation != 0) text += "#" + disk::Hex16(place.incarnation);
  return text;
}

std::optional<NodeAddress> ParseAddress(NodeId id, std::string_view text) {
  NodeAddress node;
  node.id = id;
  const size_t at = text.rfind('@');
  if (at != std::string_view::npos) {
    if (!Parse(text.substr(at + 1), node.peer_port)) return std::nullopt;
    text = text.substr(0, at);
  }
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || !Parse(text.substr(colon + 1), node.port)) {
    return std::nullopt;
  }
  std::string_view host = text.substr(0, colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return std::nullopt;
  }
  if (host.empty() || !IsPrintableHost(host)) return std::nullopt;
  node.host = host;
  return node;
}

std::string AddressText(const NodeAddress& node) {
  const bool v6 = node.host.find(':') != std::string::npos;
  std::string text = (v6 ? "[" + node.host + "]" : node.host) + ":" + std::to_string(node.port);
  if (node.peer_port != 0) text += "@" + std::to_string(node.peer_port);
  return text;
}

bool ShareAPort(const NodeAddress& a, const NodeAddress& b) {
  return PlainHost(a.host) == PlainHost(b.host) &&
         (a.port == b.port || a.peer_port == b.peer_port || a.port == b.peer_port ||
          a.peer_port == b.port);
}

bool IsSameAddress(const NodeAddress& a, const NodeAddress& b) {
  return a.port == b.port && IsSamePeer(a, b);
}

bool IsSamePeer(const NodeAddress& a, const NodeAddress& b) {
  return a.peer_port == b.peer_port && (a.host == b.host || PlainHost(a.host) == PlainHost(b.host));
}

bool HasPeer(std::span<const NodeAddress> addresses, const NodeAddress& peer) {
  return std::ranges::any_of(addresses,
                             [&](const NodeAddress& one) { return IsSamePeer(one, peer); });
}

std::vector<NodeAddress> OtherAutoAddresses(const Config& config) {
  std::vector<NodeAddress> others;
  if (!config.auto_id) return others;
  for (const auto* const list : {&config.cluster_nodes, &config.extra_nodes}) {
    for (const NodeAddress& node : *list) {
      if (!IsSamePeer(node, config.Self()) && !HasPeer(others, node)) others.push_back(node);
    }
  }
  return others;
}

bool IsSeedOrExtra(const Config& config, const NodeAddress& address) {
  return IsSamePeer(config.Self(), address) || HasPeer(config.cluster_nodes, address) ||
         HasPeer(config.extra_nodes, address);
}

const NodeAddress* FindSeed(const Config& config, const NodeAddress& address) {
  const auto found = std::ranges::find_if(
      config.cluster_nodes, [&](const NodeAddress& seed) { return IsSameAddress(seed, address); });
  return found == config.cluster_nodes.end() ? nullptr : &*found;
}

std::string AutoIdFaultOf(const Config& config) {
  if (!config.auto_id) {
    if (config.node_address) return "node-address needs node-id auto";
    if (!config.extra_nodes.empty()) return "cluster-extra-nodes needs node-id auto";
    if (config.shard_number > 1) return "shard-number needs node-id auto";
    if (!config.parent_seeds.empty()) return "shard-parent needs node-id auto";
    return config.forget_after_s != 0 ? "cluster-forget-after needs node-id auto" : "";
  }
  if (!config.node_address || config.cluster_nodes.empty())
    return "node-id auto needs node-address and cluster-nodes";
  if (!config.join.empty() || !config.first_groups.empty())
    return "node-id auto cannot be combined with join or cluster-shard";
  const NodeAddress* const seed = FindSeed(config, *config.node_address);
  if (seed != nullptr && config.learner) return "learner: the nodes of cluster-nodes are voters";
  for (const NodeAddress& other : config.cluster_nodes) {
    if (other.peer_port == 0) return "node-id auto needs the peer ports in cluster-nodes";
    if (&other != seed && ShareAPort(other, *config.node_address))
      return "node-address shares a port with another address of cluster-nodes";
  }
  return ShardNumberFaultOf(config);
}

uint16_t NamedPortOf(const Config& config) {
  for (const uint16_t port :
       {config.port, config.tls_port, config.proxy_port, config.tls_proxy_port}) {
    if (port != 0) return port;
  }
  return Config().port;  // an address needs one, though clients of a Unix socket never use it
}

bool IsLoopback(std::string_view host) {
  return host.starts_with("127.") || host == "localhost" || host == "::1";
}

raft::Configuration BootstrapOf(const Config& config, bool alone) {
  raft::Configuration bootstrap;
  if (!config.join.empty()) return bootstrap;
  bootstrap.group = FirstGroupOf(config);
  for (const NodeAddress& node : config.cluster_nodes) {
    if (alone && node.id != config.node_id) continue;
    bootstrap.voters.push_back(node.id);
    bootstrap.addresses[node.id] = AddressText(node);
  }
  return bootstrap;
}

std::string SetClusterNodes(Config& config, std::span<const std::string_view> words) {
  std::vector<NodeAddress> nodes;
  for (std::string_view word : words) {
    while (!word.empty()) {
      const size_t comma = std::min(word.find(','), word.size());
      const std::string_view text = word.substr(0, comma);
      word.remove_prefix(std::min(comma + 1, word.size()));
      if (text.empty()) continue;
      std::optional<NodeAddress> node = ParseNode(text);
      if (!node) return "'" + std::string(text) + "' is not of the form id=host:port@peer-port";
      nodes.push_back(std::move(*node));
    }
  }
  std::sort(nodes.begin(), nodes.end(),
            [](const NodeAddress& a, const NodeAddress& b) { return a.id < b.id; });
  config.cluster_nodes = std::move(nodes);
  return {};
}

std::string GetClusterNodes(const Config& config) {
  std::string text;
  for (const NodeAddress& node : config.cluster_nodes) {
    text += (text.empty() ? "" : " ") + std::to_string(node.id.value()) + "=" + AddressText(node);
  }
  return text;
}

std::string ClusterFaultOf(const Config& config) {
  const NodeAddress* self =
      config.node_address ? &*config.node_address : config.Find(config.node_id);
  if (self == nullptr) {
    return "node-id " + std::to_string(config.node_id.value()) + " is not in cluster-nodes";
  }
  if (config.cluster_nodes.size() > raft::kMaxMembers) {
    return "cluster-nodes names " + std::to_string(config.cluster_nodes.size()) +
           " nodes, at most " + std::to_string(raft::kMaxMembers) + " are possible";
  }
  if (config.port == 0 && config.tls_port == 0) {
    if (self->peer_port != 0) return "port is 0: a member of a cluster needs port or tls-port";
    if (config.proxy_port == 0 && config.tls_proxy_port == 0 && config.unixsocket.empty()) {
      return "port is 0, and no client could connect: give tls-port or unixsocket";
    }
  } else if (config.port != self->port && config.tls_port != self->port) {
    return (config.port != 0 ? "port (" : "tls-port (") + std::to_string(NamedPortOf(config)) +
           (config.auto_id ? ") is not the port of node-address"
                           : ") is not what cluster-nodes says of node " +
                                 std::to_string(config.node_id.value())) +
           " (" + std::to_string(self->port) + ")";
  }
  for (const NodeAddress& node : config.cluster_nodes) {
    if (AddressText(node).size() > raft::kMaxAddressBytes) return Quoted(node) + " is too long";
    if (config.cluster_nodes.size() > 1 && node.peer_port == 0) {
      return Quoted(node) + " has no peer port";
    }
    for (const NodeAddress& other : config.cluster_nodes) {
      if (&other <= &node) continue;
      if (other.id == node.id) return Quoted(node) + " is listed twice";
      if (ShareAPort(node, other)) {
        return Quoted(node) + " has a port of node " + std::to_string(other.id.value());
      }
    }
  }
  if (std::string fault = PortFaultOf(config, *self); !fault.empty()) return fault;
  for (const NodeAddress& node : config.cluster_nodes) {
    if (&node == self) continue;
    if (std::string fault = TrustFaultOf(config, node.host); !fault.empty()) return fault;
  }
  return {};
}

}  // namespace kvorum::server
