// SPDX-License-Identifier: Apache-2.0
#include "server/net/listen.h"

#include <spdlog/spdlog.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <chrono>
#include <cstring>
#include <fstream>
#include <map>
#include <thread>
#include <utility>
#include "server/config/cluster_nodes.h"
#include "server/config/peer_trust.h"
#include "server/config/supervisor.h"
#include "server/net/local_networks.h"

namespace kvorum::server {

using boost::asio::ip::tcp;
using boost::system::error_code;
using Local = boost::asio::local::stream_protocol;

namespace {

template <typename Endpoint>
Endpoint As(const ClientSocket::endpoint_type& any) {
  Endpoint endpoint;
  endpoint.resize(any.size());
  std::memcpy(endpoint.data(), any.data(), any.size());
  return endpoint;
}

bool ReadEnd(int (*ask)(int, sockaddr*, socklen_t*), int socket, ClientSocket::endpoint_type& end) {
  auto size = static_cast<socklen_t>(end.capacity());
  if (ask(socket, end.data(), &size) != 0) return false;
  end.resize(size);
  return true;
}

std::string AddressText(const tcp::endpoint& endpoint) {
  const std::string host = endpoint.address().to_string();
  return (endpoint.address().is_v6() ? "[" + host + "]" : host) + ":" +
         std::to_string(endpoint.port());
}

// A server that was killed leaves its socket in the folder, where nobody answers.
void RemoveDeadSocket(boost::asio::io_context& context, const std::string& path) {
  struct stat found{};
  if (::lstat(path.c_str(), &found) != 0 || !S_ISSOCK(found.st_mode)) return;
  error_code error;
  Local::socket probe(context);
  probe.connect(Local::endpoint(path), error);
  if (error == boost::asio::error::connection_refused) ::unlink(path.c_str());
}

// At boot, an address may appear after the service has started. systemd does not repeat a start
// that was refused, so the server waits for the address there.
void BindWhenAvailable(tcp::acceptor& acceptor, const tcp::endpoint& endpoint, bool optional,
                       error_code& error) {
  constexpr int kTries = 30;
  for (int tried = 0;; ++tried) {
    acceptor.bind(endpoint, error);
    const bool missing = error == boost::system::errc::address_not_available;
    if (!missing || optional || tried == kTries || !IsSupervised()) return;
    if (tried == 0)
      spdlog::warn("waiting up to {} s for the address {}", kTries, endpoint.address().to_string());
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

// A name that is of no use here must not keep the node from starting: a pod's name resolves only
// some time after its start. Then peers are heard on all addresses, and `note` says why.
tcp::endpoint PeerEndpoint(tcp::acceptor& acceptor, const std::string& host, uint16_t port,
                           std::string* note) {
  error_code error;
  const auto address = boost::asio::ip::make_address(host, error);
  if (!error) return {address, port};
  const auto flags = tcp::resolver::passive | tcp::resolver::address_configured;
  const auto found =
      tcp::resolver(acceptor.get_executor()).resolve(host, std::to_string(port), flags, error);
  if (error || found.empty()) {
    *note = "this node's own host " + host + " does not resolve (" + error.message() +
            "): the peer port listens on all addresses";
    return {tcp::v4(), port};
  }
  tcp::endpoint endpoint = found.begin()->endpoint();
  if (!endpoint.address().is_loopback() || IsLoopback(host)) return endpoint;
  // Debian's /etc/hosts gives the machine's own name an address of loopback.
  *note = "this machine resolves its own name " + host + " to " + endpoint.address().to_string() +
          ", which no other node can reach: the peer port listens on all addresses";
  return {tcp::v4(), port};
}

}  // namespace

Result<std::vector<ClientAcceptor>> ListenForClients(boost::asio::io_context& context,
                                                     const Config& config, uint16_t port) {
  std::vector<ClientAcceptor> acceptors;
  std::string why = "no address to bind";
  for (std::string host : config.bind) {
    const bool optional = host.starts_with('-');
    if (optional) host.erase(0, 1);
    // Redis's words for every address of a family.
    if (host == "*") host = "0.0.0.0";
    if (host == "::*") host = "::";
    error_code error;
    const auto address = boost::asio::ip::make_address(host, error);
    tcp::acceptor acceptor(context);
    const tcp::endpoint endpoint(address, port);
    if (!error) acceptor.open(endpoint.protocol(), error);
    if (!error && address.is_v6()) acceptor.set_option(boost::asio::ip::v6_only(true), error);
    if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
    if (!error) BindWhenAvailable(acceptor, endpoint, optional, error);
    if (!error) acceptor.listen(static_cast<int>(config.tcp_backlog), error);
    if (!error) {
      acceptors.emplace_back(std::move(acceptor));
      continue;
    }
    why = host + ":" + std::to_string(port) + ": " + error.message();
    // An optional address may be missing on this machine. But its port must not be taken.
    if (optional && error != boost::asio::error::address_in_use) continue;
    return Status(StatusCode::kBusy, "cannot listen on " + why);
  }
  if (acceptors.empty()) return Status(StatusCode::kBusy, "cannot listen on " + why);
  return acceptors;
}

Result<ClientAcceptor> ListenOnFile(boost::asio::io_context& context, const Config& config) {
  const std::string& path = config.unixsocket;
  RemoveDeadSocket(context, path);
  error_code error;
  Local::acceptor acceptor(context);
  acceptor.open(Local(), error);
  if (!error) acceptor.bind(Local::endpoint(path), error);
  // Before listen, so that nobody can connect with other rights.
  if (!error && config.unixsocketperm != 0 && ::chmod(path.c_str(), config.unixsocketperm) != 0) {
    error = error_code(errno, boost::system::system_category());
  }
  if (!error && !config.unixsocketgroup.empty() &&
      ::chown(path.c_str(), static_cast<uid_t>(-1), config.unixsocket_gid) != 0) {
    return Status(StatusCode::kInvalid,
                  "unixsocketgroup: this user is not in the group " + config.unixsocketgroup);
  }
  if (!error) acceptor.listen(static_cast<int>(config.tcp_backlog), error);
  if (!error) return ClientAcceptor(std::move(acceptor));
  return Status(StatusCode::kBusy, "cannot listen on " + path + ": " + error.message());
}

Status ListenForPeers(const Config& config, tcp::acceptor& acceptor, std::string* note) {
  const uint16_t port = config.raft_port != 0 ? config.raft_port : config.Self().peer_port;
  const auto binds = [&config](std::initializer_list<std::string_view> any) {
    return std::ranges::find_first_of(config.bind, any) != config.bind.end();
  };
  const bool all_v6 = binds({"::", "::*", "-::", "-::*"});
  const std::string host = binds({"*", "0.0.0.0"}) ? "0.0.0.0" : config.Self().host;
  tcp::endpoint endpoint = PeerEndpoint(acceptor, host, port, note);
  error_code error;
  // One socket takes both families, unless this machine has no IPv6.
  if (all_v6 && endpoint.address().is_unspecified()) {
    acceptor.open(tcp::v6(), error);
    if (!error) acceptor.set_option(boost::asio::ip::v6_only(false), error);
    if (!error) endpoint = {tcp::v6(), port};
    if (error) acceptor.close(error);
  }
  if (!acceptor.is_open()) acceptor.open(endpoint.protocol(), error);
  if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) BindWhenAvailable(acceptor, endpoint, /*optional=*/false, error);
  // After a restart, each of up to a hundred peers dials three links at once.
  constexpr int kPeerBacklog = 512;
  if (!error) acceptor.listen(kPeerBacklog, error);
  if (!error) return Status::Ok();
  return {StatusCode::kBusy, "cannot listen for peers on " + host + ":" + std::to_string(port) +
                                 ": " + error.message()};
}

ClientSocket Adopt(boost::asio::io_context& context, int descriptor) {
  int family = AF_INET;
  socklen_t size = sizeof(family);
  (void)::getsockopt(descriptor, SOL_SOCKET, SO_DOMAIN, &family, &size);
  ClientSocket socket(context);
  error_code error;
  socket.assign({family, 0}, descriptor, error);
  if (error) ::close(descriptor);
  return socket;
}

std::optional<ClientPlace> PlaceOf(int socket) {
  ClientSocket::endpoint_type remote;
  ClientSocket::endpoint_type local;
  if (!ReadEnd(::getpeername, socket, remote) || !ReadEnd(::getsockname, socket, local))
    return std::nullopt;
  if (local.protocol().family() == AF_UNIX) {  // The client's end has no name.
    const std::string name = As<Local::endpoint>(local).path() + ":0";
    return ClientPlace{.remote = name, .local = name, .on_this_machine = true};
  }
  const auto from = As<tcp::endpoint>(remote);
  return ClientPlace{.remote = AddressText(from),
                     .local = AddressText(As<tcp::endpoint>(local)),
                     .on_this_machine = from.address().is_loopback()};
}

std::optional<ClientPlace> PlaceOf(const Arrival& arrival) {
  std::optional<ClientPlace> place = PlaceOf(arrival.socket);
  if (!place || !arrival.claimed) return place;
  place->on_this_machine = false;
  if (!arrival.claimed->empty()) place->remote = *arrival.claimed;
  return place;
}

std::optional<std::string> ReachedHost(const Config& config, int socket) {
  ClientSocket::endpoint_type remote;
  ClientSocket::endpoint_type local;
  if (!config.IsAlone() || config.Self().host != "127.0.0.1" ||
      !config.cluster_announce_ip.empty() || !config.cluster_announce_hostname.empty() ||
      !ReadEnd(::getpeername, socket, remote) || !ReadEnd(::getsockname, socket, local) ||
      local.protocol().family() == AF_UNIX)
    return std::nullopt;
  std::string host = As<tcp::endpoint>(local).address().to_string();
  const auto binds = [&config](const std::string& address) {
    return std::ranges::count(config.bind, address) +
               std::ranges::count(config.bind, "-" + address) >
           0;
  };
  // Not all clients can parse an IPv6 address.
  if (host == "::1" && (binds("127.0.0.1") || binds("0.0.0.0") || binds("*"))) return std::nullopt;
  // A network that is attached later brings a new local address.
  static std::map<std::string, LocalNetworks> by_host;
  if (binds(host) || host.starts_with("127.")) return host;
  if (!by_host.contains(host)) {
    std::ifstream routes("/proc/net/route");
    by_host.try_emplace(
        host, routes,
        ::access("/.dockerenv", F_OK) == 0 || ::access("/run/.containerenv", F_OK) == 0);
  }
  return by_host.at(host).IsDirect(As<tcp::endpoint>(remote).address().to_string(), host) ? host
                                                                                          : "";
}

Preamble PreambleOf(const Config& config, int socket, PortKind kind, bool tls) {
  ClientSocket::endpoint_type remote;
  const bool is_from_balancer =
      kind == PortKind::kProxy && !config.proxy_protocol_from.empty() &&
      ReadEnd(::getpeername, socket, remote) && remote.protocol().family() != AF_UNIX &&
      IsInNetworks(config.proxy_protocol_from, As<tcp::endpoint>(remote).address());
  return {.proxy_header = is_from_balancer, .tls = tls};
}

}  // namespace kvorum::server
