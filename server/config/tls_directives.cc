// SPDX-License-Identifier: Apache-2.0
//
// The directives about encryption, with the names that they have in Redis and Valkey.
#include <sstream>
#include <string>
#include <vector>

#include "server/config/directive_rows.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kClientAuthNames[] = {"no", "optional", "yes"};  // by ClientAuth

std::string SetClientAuth(Config& config, Words words) {
  for (size_t i = 0; i < std::size(kClientAuthNames); ++i) {
    if (!resp::EqualsIgnoreCase(words[0], kClientAuthNames[i])) continue;
    config.tls.auth_clients = static_cast<ClientAuth>(i);
    return {};
  }
  return "argument(s) must be one of the following: no, yes, optional";
}
std::string GetClientAuth(const Config& config) {
  return std::string(kClientAuthNames[static_cast<size_t>(config.tls.auth_clients)]);
}

std::string SetPeerTls(Config& config, Words words) {
  constexpr std::string_view kRequire[] = {"require"};
  return SetChoice<&Config::peer_tls, kPeerTlsNames>(
      config, resp::EqualsIgnoreCase(words[0], "prefer") ? Words(kRequire) : words);
}

std::string SetProtocols(Config& config, Words words) {
  constexpr std::string_view kFault = "argument(s) must be one of the following: TLSv1.2, TLSv1.3";
  bool obsolete = false;
  bool two = false;
  bool three = false;
  std::istringstream in(Joined(words));
  for (std::string word; in >> word;) {
    if (resp::EqualsIgnoreCase(word, "tlsv1.2")) {
      two = true;
    } else if (resp::EqualsIgnoreCase(word, "tlsv1.3")) {
      three = true;
    } else if (resp::EqualsIgnoreCase(word, "tlsv1") || resp::EqualsIgnoreCase(word, "tlsv1.1")) {
      obsolete = true;
    } else {
      return std::string(kFault);
    }
  }
  if (obsolete && !two && !three) return std::string(kFault);
  config.tls.protocols = two && three ? "TLSv1.2 TLSv1.3"
                         : two        ? "TLSv1.2"
                         : three      ? "TLSv1.3"
                                      : "";
  return {};
}

using T = TlsSettings;

constexpr Directive kDirectives[] = {
    Number<&Config::tls_port, 0, 65535>("tls-port", "Like port, with TLS. 0: off."),
    Number<&Config::tls_proxy_port, 0, 65535>("tls-proxy-port",
                                              "Like proxy-port, with TLS. 0: off."),
    YesNo<&Config::metrics_tls>(
        "metrics-tls", "Serve metrics-port over HTTPS. No client certificate is required."),
    Text<&T::cert_file>("tls-cert-file", "This node's certificate and its chain, in PEM format.",
                        kRuntime),
    Text<&T::key_file>("tls-key-file", "Private key of tls-cert-file, in PEM format.", kRuntime),
    {.name = "tls-key-file-pass",
     .doc = "Password of tls-key-file.",
     .set = SetText<&T::key_file_pass>,
     .get = GetText<&T::key_file_pass>,
     .runtime = true,
     .secret = true},
    Text<&T::ca_cert_file>("tls-ca-cert-file",
                           "CA certificates for verifying clients and peers, in PEM format.",
                           kRuntime),
    Text<&T::ca_cert_dir>("tls-ca-cert-dir",
                          "Directory of CA certificates for verifying clients and peers.",
                          kRuntime),
    {"tls-auth-clients", "Whether clients need a certificate (mutual TLS): yes, no or optional.",
     SetClientAuth, GetClientAuth, kRuntime},
    Number<&Config::tls_reload_s, 0, INT32_MAX>(
        "tls-auto-reload-interval",
        "Seconds between checks for rotated certificates. 0: only on SIGHUP.", kRuntime),
    {.name = "tls-protocols",
     .doc = "Allowed versions: TLSv1.2, TLSv1.3. Empty: both. Older ones in the list are ignored.",
     .set = SetProtocols,
     .get = GetText<&T::protocols>,
     .runtime = true,
     .list = true},
    Text<&T::ciphers>("tls-ciphers",
                      "OpenSSL cipher list for TLS 1.2. Empty: ECDHE+AESGCM:ECDHE+CHACHA20.",
                      kRuntime),
    Text<&T::ciphersuites>("tls-ciphersuites",
                           "Cipher suites for TLS 1.3. Empty: OpenSSL's default.", kRuntime),
    YesNo<&T::prefer_server_ciphers>("tls-prefer-server-ciphers",
                                     "Use the server's order of ciphers instead of the client's.",
                                     kRuntime),
    YesNo<&T::session_caching>("tls-session-caching",
                               "Allow TLS session resumption, which shortens handshakes.",
                               kRuntime),
    Number<&T::session_cache_size, 0, INT32_MAX>(
        "tls-session-cache-size",
        "Maximum number of TLS sessions that the server caches for clients that do not use session "
        "tickets. 0: no limit.",
        kRuntime),
    Number<&T::session_cache_timeout_s, 0, INT32_MAX>(
        "tls-session-cache-timeout", "Seconds for which a TLS session can be resumed.", kRuntime),
    Number<&Config::announce_tls_port, 0, 65535>(
        "cluster-announce-tls-port",
        "TLS port of this node in redirects and CLUSTER replies. 0: use the value of tls-port."),
    Number<&Config::announce_tls_proxy_port, 0, 65535>(
        "cluster-announce-tls-proxy-port",
        "TLS proxy port of this node in SENTINEL and ROLE replies. 0: use the value of "
        "tls-proxy-port."),
    {"peer-tls",
     "Nodes always use TLS with each other. require: with any certificate. verify: only with a "
     "certificate from a trusted CA. prefer means require.",
     SetPeerTls, GetChoice<&Config::peer_tls, kPeerTlsNames>, kRuntime},
    YesNo<&Config::tls_cluster>("tls-cluster",
                                "MIGRATE uses TLS. For TLS between nodes, see peer-tls."),
    YesNo<&Config::tls_replication>(
        "tls-replication",
        "Connect with TLS to the source of REPLICAOF and the target of MIGRATE."),
};

}  // namespace

std::vector<Directive> TlsDirectives() { return {std::begin(kDirectives), std::end(kDirectives)}; }

TlsSettings TlsAsClient(const Config& config) {
  TlsSettings settings = config.tls;
  if (config.tls_client_cert_file.empty()) return settings;
  settings.cert_file = config.tls_client_cert_file;
  settings.key_file = config.tls_client_key_file;
  settings.key_file_pass = config.tls_client_key_file_pass;
  return settings;
}

NodeTls NodeTlsOf(const Config& config) {
  return {config.tls, TlsAsClient(config), config.UsesTls()};
}

std::string TlsFaultOf(const Config& config) {
  const TlsSettings& tls = config.tls;
  const bool has_ca = !tls.ca_cert_file.empty() || !tls.ca_cert_dir.empty();
  const bool has_certificate = !tls.cert_file.empty() && !tls.key_file.empty();
  if (config.peer_tls == PeerTls::kVerify && (!has_certificate || !has_ca))
    return "peer-tls verify needs tls-cert-file, tls-key-file, and tls-ca-cert-file or "
           "tls-ca-cert-dir";
  if (!config.UsesTls()) return {};
  if (!has_certificate) return "TLS needs tls-cert-file and tls-key-file";
  const bool clients = config.tls_port != 0 || config.tls_proxy_port != 0;
  if (clients && tls.auth_clients != ClientAuth::kNo && !has_ca) {
    return "certificates of clients cannot be checked: give tls-ca-cert-file or tls-ca-cert-dir, "
           "or write 'tls-auth-clients no'";
  }
  return {};
}

}  // namespace kvorum::server
