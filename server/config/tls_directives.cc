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

std::string SetProtocols(Config& config, Words words) {
  bool two = false;
  bool three = false;
  std::istringstream in(Joined(words));
  for (std::string word; in >> word;) {
    if (resp::EqualsIgnoreCase(word, "tlsv1.2")) {
      two = true;
    } else if (resp::EqualsIgnoreCase(word, "tlsv1.3")) {
      three = true;
    } else {
      return "argument(s) must be one of the following: TLSv1.2, TLSv1.3";
    }
  }
  config.tls.protocols = two && three ? "TLSv1.2 TLSv1.3"
                         : two        ? "TLSv1.2"
                         : three      ? "TLSv1.3"
                                      : "";
  return {};
}

using C = Config;
using T = TlsSettings;

constexpr Directive kDirectives[] = {
    Number<&C::tls_port, 0, 65535>("tls-port", "Like port, with TLS. 0: off."),
    Number<&C::tls_proxy_port, 0, 65535>("tls-proxy-port", "Like proxy-port, with TLS. 0: off."),
    YesNo<&C::metrics_tls>("metrics-tls",
                           "metrics-port speaks HTTPS, and asks for no certificate."),
    Text<&T::cert_file>("tls-cert-file", "This node's certificate, and the chain behind it. PEM.",
                        kRuntime),
    Text<&T::key_file>("tls-key-file", "The private key of that certificate. PEM.", kRuntime),
    {.name = "tls-key-file-pass",
     .doc = "The password of an encrypted key.",
     .set = SetText<&T::key_file_pass>,
     .get = GetText<&T::key_file_pass>,
     .runtime = true,
     .secret = true},
    Text<&T::ca_cert_file>("tls-ca-cert-file",
                           "The authorities that sign certificates of clients. PEM.", kRuntime),
    Text<&T::ca_cert_dir>("tls-ca-cert-dir", "A folder with files of such authorities.", kRuntime),
    {"tls-auth-clients", "Whether clients must show a certificate: yes, no or optional.",
     SetClientAuth, GetClientAuth, kRuntime},
    Number<&C::tls_reload_s, 0, INT32_MAX>(
        "tls-auto-reload-interval",
        "Changed certificates are looked for so often, s. 0: only at SIGHUP.", kRuntime),
    {.name = "tls-protocols",
     .doc = "TLSv1.2, TLSv1.3. Empty: both.",
     .set = SetProtocols,
     .get = GetText<&T::protocols>,
     .runtime = true,
     .list = true},
    Text<&T::ciphers>("tls-ciphers",
                      "For TLS 1.2, in OpenSSL's words. Empty: ECDHE+AESGCM:ECDHE+CHACHA20.",
                      kRuntime),
    Text<&T::ciphersuites>("tls-ciphersuites", "For TLS 1.3. Empty: those of OpenSSL.", kRuntime),
    YesNo<&T::prefer_server_ciphers>("tls-prefer-server-ciphers",
                                     "The server's order of ciphers counts, not the client's.",
                                     kRuntime),
    YesNo<&T::session_caching>("tls-session-caching",
                               "Clients may resume a session, with a shorter handshake.", kRuntime),
    Number<&T::session_cache_size, 0, INT32_MAX>(
        "tls-session-cache-size",
        "Sessions that are kept for clients without tickets. 0: no limit.", kRuntime),
    Number<&T::session_cache_timeout_s, 0, INT32_MAX>(
        "tls-session-cache-timeout", "A session can be resumed for so long, s.", kRuntime),
    Number<&C::announce_tls_port, 0, 65535>(
        "cluster-announce-tls-port", "The port that clients with TLS are told. 0: tls-port."),
    Number<&C::announce_tls_proxy_port, 0, 65535>(
        "cluster-announce-tls-proxy-port", "The proxy port that they are told. 0: tls-proxy-port."),
    YesNo<&C::tls_cluster>(
        "tls-cluster",
        "Links between nodes must be encrypted at any feature level. Needs no certificate."),
    YesNo<&C::tls_replication>("tls-replication", "REPLICAOF uses TLS. Includes tls-cluster."),
};

}  // namespace

std::vector<Directive> TlsDirectives() { return {std::begin(kDirectives), std::end(kDirectives)}; }

std::string TlsFaultOf(const Config& config) {
  if (!config.UsesTls()) return {};
  const TlsSettings& tls = config.tls;
  if (tls.cert_file.empty() || tls.key_file.empty())
    return "TLS needs tls-cert-file and tls-key-file";
  const bool clients = config.tls_port != 0 || config.tls_proxy_port != 0;
  if (clients && tls.auth_clients != ClientAuth::kNo && tls.ca_cert_file.empty() &&
      tls.ca_cert_dir.empty()) {
    return "certificates of clients cannot be checked: give tls-ca-cert-file or tls-ca-cert-dir, "
           "or write 'tls-auth-clients no'";
  }
  return {};
}

}  // namespace kvorum::server
