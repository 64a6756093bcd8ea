// SPDX-License-Identifier: Apache-2.0
#include "server/tool/cluster_client.h"

#include <algorithm>
#include <set>
#include <sstream>
#include <utility>

#include "base/entropy.h"
#include "resp/format.h"
#include "resp/reply_reader.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/ip_addresses.h"

namespace kvorum::server {
namespace {

// A client that has not logged in may send only ten words.
constexpr size_t kMostIdentities = 8;

uint64_t LeadingNumber(std::string_view text) {
  return resp::ParseUnsigned(text.substr(0, text.find('-'))).value_or(0);
}

// With its colon.
std::string PortOf(const std::string& address) {
  return address.substr(std::min(address.rfind(':'), address.size()));
}

Status OtherServerAt(const std::string& address) {
  return {StatusCode::kInvalid, address + ": another node answers at its address"};
}

// Such an error says nothing about who is there: the server has not looked at the command.
bool IsUnanswered(const Status& status) {
  return MayPass(status) || status.message().starts_with("ERR max number of clients") ||
         status.message().starts_with("DENIED ");
}

// For the reply to RAFT IDENTITY.
bool IsOfOldRelease(const Status& reply) {
  return reply.message().starts_with("ERR unknown subcommand");
}

Status OldRelease() {
  return {StatusCode::kInvalid, "its release is too old for this tool: use its own kvorum-tool"};
}

}  // namespace

Result<std::vector<ShardRow>> AskForShards(BlockingClient& client) {
  const Result<std::string> reply = client.Call(Command{"RAFT", "GROUPS"});
  if (const auto values = ValuesOrError(reply); !values.ok()) return values.status();
  std::vector<ShardRow> shards;
  for (const resp::ReplyView row : resp::ReplyView(reply.value()).Elements()) {
    const auto text = [&row](std::string_view field) { return std::string(row.Field(field)); };
    ShardRow shard{text("group"),
                   text("slots"),
                   text("own") == "1",
                   text("differs_in"),
                   LeadingNumber(text("leader")),
                   {},
                   {}};
    std::istringstream ids(text("nodes"));
    std::istringstream addresses(text("addresses"));
    for (NamedNode node; ids >> node.id; node = {}) {
      addresses >> node.address;
      shard.nodes.push_back(node);
    }
    shard.master = {shard.nodes.empty() ? 0 : shard.nodes.front().id, text("address")};
    shards.push_back(std::move(shard));
  }
  if (shards.empty()) return Status(StatusCode::kInvalid, "the reply is empty");
  return shards;
}

ClusterClient::ClusterClient(Credentials credentials, const std::string& addresses)
    : credentials_(std::move(credentials)) {
  std::istringstream list(addresses);
  for (std::string address; std::getline(list, address, ',');) given_.push_back(address);
  seed_.address = given_.front();
}

// ---- the given addresses ------------------------------------------------------------------------

Result<Connection> ClusterClient::Dial(const Endpoint& endpoint,
                                       std::chrono::seconds timeout) const {
  Credentials credentials = credentials_;
  if (credentials.server_name.empty()) credentials.server_name = endpoint.server_name;
  return Open(credentials, endpoint.address, timeout);
}

Status ClusterClient::LearnIdentity(BlockingClient& client) {
  const auto reply = Demand(client, {"RAFT", "IDENTITY"});
  if (IsUnanswered(reply.status())) return reply.status();
  const std::string error = reply.status().message();
  if (IsOfOldRelease(reply.status())) return OldRelease();
  if (kind_ == Kind::kUnknown)
    kind_ = error.starts_with("ERR unknown command") ? Kind::kUnchecked : Kind::kIdentified;
  if (!reply.ok() || reply.value().empty()) return Status::Ok();
  std::erase(identities_, reply.value()[0]);
  if (identities_.size() == kMostIdentities) identities_.erase(identities_.begin());
  identities_.push_back(reply.value()[0]);
  return Status::Ok();
}

Status ClusterClient::TryGiven(const Endpoint& endpoint, std::chrono::seconds timeout,
                               const Use& use) {
  const bool is_first = kind_ == Kind::kUnknown;
  Result<Checked> entered = Enter(endpoint, timeout);
  const std::string ip = entered.ok() ? entered.value().client->there() : "";
  Status status = entered.ok() ? use(entered.value().client) : entered.status();
  if (status.ok()) {
    seed_ = endpoint;
    seed_ip_ = ip;
    if (entered.value().node_id != 0) routes_[entered.value().node_id] = endpoint;
    return status;
  }
  if (is_first) {
    kind_ = Kind::kUnknown;
    identities_.clear();
  }
  return WithAddress(endpoint.address, status);
}

Status ClusterClient::WithAnyNode(std::chrono::seconds timeout, const Use& use,
                                  std::span<const NamedNode> preferred) {
  for (const NamedNode& node : preferred) {
    Result<Connection> client = Connect(node, timeout);
    if (client.ok() && use(client.value()).ok()) return Status::Ok();
  }
  Status first;
  for (const std::string& address : given_) {
    Status status = TryGiven({address}, timeout, use);
    if (status.ok()) return status;
    if (first.ok()) first = std::move(status);
    // A headless Kubernetes Service also lists pods that are not members yet.
    const std::vector<std::string> ips = IpAddressesOf(HostOf(address));
    for (size_t i = 0; ips.size() > 1 && i < ips.size(); ++i) {
      if (TryGiven({ips[i] + PortOf(address), HostOf(address)}, timeout, use).ok())
        return Status::Ok();
    }
  }
  return first;
}

Result<Connection> ClusterClient::ConnectToAny(std::chrono::seconds timeout) {
  Connection kept;
  const Status status = WithAnyNode(timeout, [&kept](Connection& client) {
    kept = std::move(client);
    return Status::Ok();
  });
  if (!status.ok()) return status;
  return kept;
}

Result<std::vector<ShardRow>> ClusterClient::ListShards(std::chrono::seconds timeout,
                                                        std::span<const NamedNode> preferred) {
  Result<std::vector<ShardRow>> shards = std::vector<ShardRow>();
  const auto ask = [&shards](const Connection& client) {
    shards = AskForShards(*client);
    return shards.status();
  };
  if (Status status = WithAnyNode(timeout, ask, preferred); !status.ok()) return status;
  return shards;
}

// ---- the check ----------------------------------------------------------------------------------

// The first connection has nothing to be compared with.
Result<ClusterClient::Checked> ClusterClient::Enter(const Endpoint& endpoint,
                                                    std::chrono::seconds timeout) {
  Result<Connection> dialled = Dial(endpoint, timeout);
  if (!dialled.ok()) return dialled.status();
  Checked checked{std::move(dialled).value()};
  BlockingClient& client = *checked.client;
  const bool is_first = kind_ == Kind::kUnknown;
  if (!is_first && kind_ != Kind::kUnchecked) {
    Command question{"RAFT", "IDENTITY", "0"};
    if (!identities_.empty()) question.pop_back();
    question.insert(question.end(), identities_.begin(), identities_.end());
    const auto answer = Demand(client, question);
    if (IsUnanswered(answer.status())) return WithAddress(endpoint.address, answer.status());
    if (IsOfOldRelease(answer.status())) return WithAddress(endpoint.address, OldRelease());
    if (answer.ok() && !answer.value().empty()) checked.node_id = LeadingNumber(answer.value()[0]);
    if (checked.node_id == 0) return OtherServerAt(endpoint.address);
  }
  Status status = LogIn(client, credentials_);
  if (status.ok() && (is_first || checked.node_id != 0)) status = LearnIdentity(client);
  if (!status.ok()) return WithAddress(endpoint.address, status);
  if (is_first && !identities_.empty()) checked.node_id = LeadingNumber(identities_.back());
  return checked;
}

// ---- named nodes --------------------------------------------------------------------------------

std::string ClusterClient::AddressFor(const NamedNode& node) const {
  return routes_.contains(node.id) ? routes_.at(node.id).address : node.address;
}

// A node names the address for its clients. From a container, that may be the host's. The other
// routes are guesses, so they need a check that tells Kvorum's nodes apart.
std::vector<ClusterClient::Endpoint> ClusterClient::RoutesTo(const NamedNode& node) const {
  if (node.address == seed_.address && node.id == 0) return {seed_};
  std::vector<Endpoint> routes;
  const auto add = [&routes](Endpoint route) {
    if (std::ranges::count(routes, route.address, &Endpoint::address) == 0)
      routes.push_back(std::move(route));
  };
  if (routes_.contains(node.id)) add(routes_.at(node.id));
  if (node.address.empty() || node.address == ":0") return routes;
  const std::string host = HostOf(node.address);
  if (!IsLoopback(host) || IsThisMachine(seed_ip_)) {
    add({node.address});
  } else if (!identities_.empty()) {
    add({seed_ip_ + PortOf(node.address), host});
  }
  const std::string peer_host = HostOf(node.peer_address);
  if (!identities_.empty() && !peer_host.empty() && peer_host != host &&
      (!IsLoopback(peer_host) || IsThisMachine(seed_ip_))) {
    add({peer_host + PortOf(seed_.address)});
    add({peer_host + PortOf(node.address)});
  }
  return routes;
}

// The connections stay open meanwhile, so that a balancer that counts them moves on.
Result<Connection> ClusterClient::FindBehindBalancer(uint64_t id, std::chrono::seconds timeout) {
  constexpr size_t kTriesForEachNode = 4;
  std::vector<Connection> open;
  for (std::set<uint64_t> seen; open.size() <= kTriesForEachNode * seen.size();) {
    Result<Checked> entered = Enter(seed_, timeout);
    if (!entered.ok() || entered.value().node_id == 0) break;
    if (entered.value().node_id == id) return std::move(entered.value().client);
    seen.insert(entered.value().node_id);
    open.push_back(std::move(entered.value().client));
  }
  return Status(StatusCode::kNotFound, "the given address does not lead to it");
}

// MOVED names no id. 0: it is not known.
uint64_t ClusterClient::IdAt(const std::string& address, std::chrono::seconds timeout) {
  if (kind_ == Kind::kUnchecked || address == seed_.address) return 0;
  const Result<std::vector<ShardRow>> shards = ListShards(timeout);
  if (!shards.ok()) return 0;
  for (const ShardRow& shard : shards.value()) {
    const auto node = std::ranges::find(shard.nodes, address, &NamedNode::address);
    if (node != shard.nodes.end()) return node->id;
  }
  return 0;
}

Result<Connection> ClusterClient::Connect(const NamedNode& node, std::chrono::seconds timeout) {
  if (kind_ == Kind::kUnknown) return ConnectToAny(timeout);
  Status failure;
  bool seed_fails = false;
  for (const Endpoint& route : RoutesTo(node)) {
    Result<Checked> entered = Enter(route, timeout);
    const uint64_t found = entered.ok() ? entered.value().node_id : 0;
    if (entered.ok() && (node.id == 0 || found == 0 || found == node.id)) {
      if (node.id != 0) routes_[node.id] = route;
      return std::move(entered.value().client);
    }
    seed_fails |= !entered.ok() && route.address == seed_.address;
    // A route that leads to another node of the cluster is a load balancer's.
    if (entered.ok() && route.address == seed_.address) continue;
    if (failure.ok()) failure = entered.ok() ? OtherServerAt(route.address) : entered.status();
  }
  const uint64_t id = node.id != 0 ? node.id : IdAt(node.address, timeout);
  if (id != 0 && !seed_fails) {
    Result<Connection> balanced = FindBehindBalancer(id, timeout);
    if (balanced.ok()) routes_[id] = seed_;
    if (balanced.ok()) return balanced;
  }
  if (node.address.empty() || node.address == ":0")
    return failure.ok() ? Status(StatusCode::kNotFound, "its address is not known") : failure;
  if (IsLoopback(HostOf(node.address)) && !IsThisMachine(seed_ip_) && !routes_.contains(node.id))
    return Status(StatusCode::kInvalid, node.address + " is on another machine: run this there");
  return failure.ok() ? OtherServerAt(node.address) : failure;
}

Result<std::vector<std::string>> ClusterClient::Ask(const NamedNode& node, const Command& command) {
  const Result<Connection> client = Connect(node);
  return client.ok() ? Demand(*client.value(), command) : client.status();
}

}  // namespace kvorum::server
