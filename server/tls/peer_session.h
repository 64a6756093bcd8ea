// SPDX-License-Identifier: Apache-2.0
//
// TLS between nodes: version 1.3 with our ALPN name, and without resumption. The directives about
// the clients' versions and ciphers do not apply, so no pair of configurations can be incompatible.
//
// A node with CAs checks every peer's certificate, but only `verifies` makes a failure fatal. So
// switching to `peer-tls verify` keeps the links that already satisfy it.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "base/status.h"
#include "server/tls/context.h"
#include "server/tls/session.h"

namespace kvorum::server {

// A peer may send so much before it has proved the cluster secret.
inline constexpr size_t kUnprovedPeerBytes = size_t{64} << 10;

// Any thread.
struct PeerContexts {
  using Shared = std::shared_ptr<const PeerContexts>;

  // Fails unless a node with these files could connect to itself.
  static Result<Shared> From(const NodeTls& settings, const TlsFiles& server,
                             const TlsFiles& client, bool verifies);
  // For a node without a certificate. The key is generated once, and stays in memory.
  static Shared SelfSigned();

  TlsContext listener;
  TlsContext dialler;
  std::set<std::string> cas{};  // their fingerprints
};

// `in` and `out` are as in TlsSession. One thread at a time.
class PeerSession {
 public:
  enum class Role : uint8_t { kDialler, kListener };
  // Below AES-GCM's limit of 2^24.5 (RFC 8446, 5.5). OpenSSL never updates a key by itself.
  static constexpr uint64_t kRecordsPerKey = uint64_t{1} << 22;

  PeerSession(const PeerContexts& contexts, Role role, bool verifies,
              uint64_t records_per_key = kRecordsPerKey);

  // Before the handshake: certificates are accepted outside of their validity period too.
  void IgnoreDates();
  bool Handshake(std::string_view& in, std::string& out);
  size_t Decrypt(std::string_view& in, std::span<char> data, std::string& out);
  // Writes one record, so `data` has at most TlsSession::kRecordBytes.
  void Encrypt(std::string_view data, std::string& out);

  // These two need a finished handshake. The channel binding of RFC 9266 is equal at both ends, and
  // differs on any other connection.
  [[nodiscard]] std::string Binding() const;
  // The fingerprint of the CA under which the other end's certificate is valid, or "".
  [[nodiscard]] std::string PeerCa() const;

  // A number that identifies the record of which only a part has arrived. 0: there is none.
  [[nodiscard]] uint64_t partial_record() const { return is_in_record_ ? decrypted_ + 1 : 0; }
  [[nodiscard]] const std::string& fault() const { return session_.fault(); }

 private:
  TlsSession session_;
  uint64_t records_per_key_;
  uint64_t records_sent_ = 0;
  uint64_t decrypted_ = 0;  // bytes
  bool is_in_record_ = false;
};

}  // namespace kvorum::server
