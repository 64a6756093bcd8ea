// SPDX-License-Identifier: Apache-2.0
//
// What a TLS context is made of, and what people want to know of it. Plain values, without OpenSSL.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::server {

// Whether a client must show a certificate.
enum class ClientAuth : uint8_t { kNo, kOptional, kYes };

// The values of peer-tls.
enum class PeerTls : uint8_t { kRequire, kVerify };
inline constexpr std::string_view kPeerTlsNames[] = {"require", "verify"};

// The directives of the same names, with tls- before them.
struct TlsSettings {
  std::string cert_file;
  std::string key_file;
  std::string key_file_pass;
  std::string ca_cert_file;
  std::string ca_cert_dir;
  ClientAuth auth_clients = ClientAuth::kYes;
  std::string protocols;     // "TLSv1.2", "TLSv1.3" or both; empty: both
  std::string ciphers;       // of TLS 1.2; empty: those with ECDHE and AEAD
  std::string ciphersuites;  // of TLS 1.3; empty: OpenSSL's
  bool prefer_server_ciphers = false;
  bool session_caching = true;
  uint32_t session_cache_size = 20'480;
  uint32_t session_cache_timeout_s = 300;
};

// The certificates of a node.
struct NodeTls {
  TlsSettings server;
  TlsSettings client;  // for the connections that the node opens
  bool has_tls_port = false;
};

// Times are in seconds since 1970.
struct RenewalNotice {
  int64_t due_s = INT64_MAX;
  int64_t expires_s = 0;
  std::string file;
};

struct CertificateFacts {
  std::string serial;       // hexadecimal; empty: there is no such certificate
  int64_t expires_s = 0;    // since 1970
  RenewalNotice renewal{};  // of the first certificate of its chain or bundle that is due
};

struct TlsFacts {
  CertificateFacts own;        // it expires with the first certificate of its chain
  CertificateFacts client;     // tls-client-cert-file
  CertificateFacts authority;  // the one that expires first
  std::string trusted;         // the CAs and their files, for the server log
  std::string peer_fault;      // why peer links cannot use the files
  bool reload_failed = false;  // the files have changed, and cannot be used
};

}  // namespace kvorum::server
