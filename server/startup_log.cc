// SPDX-License-Identifier: Apache-2.0
#include "server/startup_log.h"

#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "server/config/cluster_nodes.h"
#include "server/config/version.h"
#include "server/status_page.h"

namespace kvorum::server {
namespace {

std::string TlsOptionsOfCli(const TlsSettings& tls) {
  return " --tls --cacert " + (tls.ca_cert_file.empty() ? "CA.crt" : tls.ca_cert_file) +
         (tls.auth_clients == ClientAuth::kYes ? " --cert CLIENT.crt --key CLIENT.key" : "");
}

void NameHttpPages(const Config& config) {
  if (config.metrics_port == 0 || config.metrics_bind.empty()) return;
  std::string host = config.metrics_bind.front();
  std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
  if (host.starts_with('-')) host.erase(0, 1);
  if (host.find_first_not_of("*:.0") == std::string::npos) host = config.Self().host;
  const std::string url = (config.metrics_tls ? "https://" : "http://") +
                          AddressText({NodeId(), host, config.metrics_port}) + "/";
  spdlog::info("metrics: {}metrics; status page: {}", url,
               HasStatusPage(config) ? url : "off, see metrics-page");
}

}  // namespace

void Welcome(const Config& config, const Booted& booted) {
  spdlog::info("Kvorum {} (Redis {} commands), pid {}", VersionWithCommit(), kRedisVersion,
               getpid());
  spdlog::info("node {}, data in {}{}", config.node_id.value(),
               std::filesystem::absolute(config.dir).lexically_normal().string(),
               booted.fresh ? " (new)" : "");
  if (!config.config_file.empty())
    spdlog::info("configuration from {}",
                 std::filesystem::absolute(config.config_file).lexically_normal().string());
  if (!booted.note.empty()) spdlog::warn("recovery: {}", booted.note);
  if (booted.restart.has_rebooted)
    spdlog::info("the machine has restarted: if a voter is missing, an election takes longer");
  spdlog::info("state at index {}, log to index {}, term {}", booted.machine->applied().value(),
               booted.restart.last_index().value(), booted.restart.hard_state.term.value());
}

// Clients are sent to the address that the other nodes know.
void InviteClients(const Config& config, bool needs_password) {
  const NodeAddress* self = &config.Self();
  const std::string login = needs_password ? " --askpass" : "";
  const auto invite = [&](uint16_t port, uint16_t proxy_port, const std::string& options) {
    // Any node of a cluster may reply MOVED.
    if (port != 0)
      spdlog::info("ready for clients: redis-cli -h {} -p {}{}{}", self->host, port, options,
                   self->peer_port != 0 ? " -c" : "");
    if (proxy_port != 0)
      spdlog::info("{}: redis-cli -h {} -p {}{}",
                   port == 0 ? "ready for clients" : "proxy port, for standalone clients",
                   self->host, proxy_port, options);
    return port != 0 || proxy_port != 0;
  };
  NameHttpPages(config);
  if (self->peer_port != 0)
    spdlog::info("peer-tls is {}; requests wait until a leader is known",
                 kPeerTlsNames[static_cast<size_t>(config.peer_tls)]);
  const bool plain = invite(config.port, config.proxy_port, login);
  const bool tls =
      invite(config.tls_port, config.tls_proxy_port, TlsOptionsOfCli(config.tls) + login);
  if (!plain && !tls)
    spdlog::info("ready for clients: redis-cli -s {}{}", config.unixsocket, login);
  const auto local = [](std::string_view host) {
    return IsLoopback(host.substr(host.starts_with('-') ? 1 : 0));
  };
  if (std::all_of(config.bind.begin(), config.bind.end(), local) && !IsLoopback(self->host)) {
    spdlog::warn(
        "only this machine can connect: bind has only loopback addresses, but clients "
        "are redirected to {}",
        self->host);
  }
}

}  // namespace kvorum::server
