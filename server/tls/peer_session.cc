// SPDX-License-Identifier: Apache-2.0
#include "server/tls/peer_session.h"

#include <openssl/sha.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <utility>

#include "server/tls/issuer.h"
#include "server/tls/openssl.h"

namespace kvorum::server {
namespace {

// A list of one name, with its length in front.
constexpr std::string_view kPeerAlpn = "\15kvorum-peer/5";
static_assert(kPeerAlpn[0] == kPeerAlpn.size() - 1);
constexpr const char* kPeerCiphersuites = "TLS_AES_256_GCM_SHA384:TLS_AES_128_GCM_SHA256";

// Sanitized nodes update their keys often, so that their tests cover it.
#ifdef KVORUM_SANITIZED
constexpr uint64_t kMostRecordsPerKey = 64;
#else
constexpr uint64_t kMostRecordsPerKey = PeerSession::kRecordsPerKey;
#endif

const unsigned char* AlpnBytes() {
  return reinterpret_cast<const unsigned char*>(kPeerAlpn.data());
}

int SelectAlpn(SSL* /*ssl*/, const unsigned char** chosen, unsigned char* size,
               const unsigned char* offered, unsigned int offered_size, void* /*argument*/) {
  unsigned char* found = nullptr;
  if (SSL_select_next_proto(&found, size, offered, offered_size, AlpnBytes(), kPeerAlpn.size()) !=
      OPENSSL_NPN_NEGOTIATED)
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  *chosen = found;
  return SSL_TLSEXT_ERR_OK;
}

std::string FingerprintOf(const X509* certificate) {
  std::string hash(SHA256_DIGEST_LENGTH, '\0');
  KV_CHECK(X509_digest(certificate, EVP_sha256(), reinterpret_cast<unsigned char*>(hash.data()),
                       nullptr) == 1);
  return hash;
}

// The context serves both roles.
Result<TlsContext> PeerContextOf(const TlsSettings& settings, const TlsFiles& files) {
  Result<TlsContext> context = TlsContext::ForServer({.cert_file = settings.cert_file,
                                                      .key_file = settings.key_file,
                                                      .key_file_pass = settings.key_file_pass,
                                                      .protocols = "TLSv1.3",
                                                      .ciphersuites = kPeerCiphersuites,
                                                      .session_caching = false},
                                                     files);
  if (!context.ok()) return context;
  // Unlike clients, peers are few and never idle.
  SSL_CTX_clear_mode(context.value().get(), SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_alpn_select_cb(context.value().get(), SelectAlpn, nullptr);
  KV_CHECK(SSL_CTX_set_alpn_protos(context.value().get(), AlpnBytes(), kPeerAlpn.size()) == 0);
  return context;
}

// This finds a key that TLS 1.3 cannot use, a missing key usage and an unknown CA in one way.
Status ConnectToSelf(const PeerContexts& contexts, const NodeTls& settings, bool verifies) {
  constexpr size_t kMostFlightBytes = kUnprovedPeerBytes - 4096;
  PeerSession dialler(contexts, PeerSession::Role::kDialler, verifies);
  PeerSession listener(contexts, PeerSession::Role::kListener, verifies);
  std::string flight;
  for (PeerSession* const end : {&dialler, &listener, &dialler, &listener}) {
    const std::string received = std::exchange(flight, {});
    std::string_view in = received;
    const bool is_finished = end->Handshake(in, flight);
    if (end->fault().empty() && received.size() <= kMostFlightBytes) continue;
    const bool blames_client = end == &listener && !dialler.PeerCa().empty();
    return {StatusCode::kInvalid,
            (blames_client ? settings.client.cert_file + " is no valid client"
                           : settings.server.cert_file + " is no valid server") +
                " certificate for peer links: " +
                (is_finished ? "its chain is too long" : end->fault())};
  }
  return Status::Ok();
}

}  // namespace

Result<PeerContexts::Shared> PeerContexts::From(const NodeTls& settings, const TlsFiles& server,
                                                const TlsFiles& client, bool verifies) {
  const Result<TlsContext> listener = PeerContextOf(settings.server, server);
  if (!listener.ok()) return listener.status();
  const Result<TlsContext> dialler =
      client == server ? listener : PeerContextOf(settings.client, client);
  if (!dialler.ok()) return dialler.status();
  PeerContexts contexts{listener.value(), dialler.value()};
  const auto* const cas = X509_STORE_get0_objects(SSL_CTX_get_cert_store(contexts.listener.get()));
  for (int i = 0; i < sk_X509_OBJECT_num(cas); ++i)
    contexts.cas.insert(FingerprintOf(X509_OBJECT_get0_X509(sk_X509_OBJECT_value(cas, i))));
  if (Status status = ConnectToSelf(contexts, settings, verifies); !status.ok()) return status;
  return std::make_shared<const PeerContexts>(std::move(contexts));
}

PeerContexts::Shared PeerContexts::SelfSigned() {
  static const Shared contexts = [] {
    const PemPair pair = CreateSelfSigned("kvorum-peer").value();
    const TlsContext context =
        PeerContextOf({.cert_file = "(generated)"}, {pair.certificate, pair.key, {}}).value();
    return std::make_shared<const PeerContexts>(PeerContexts{context, context});
  }();
  return contexts;
}

PeerSession::PeerSession(const PeerContexts& contexts, Role role, bool verifies,
                         uint64_t records_per_key)
    : session_(role == Role::kDialler ? contexts.dialler : contexts.listener),
      records_per_key_(std::min(records_per_key, kMostRecordsPerKey)) {
  SSL* const ssl = session_.ssl();
  role == Role::kDialler ? SSL_set_connect_state(ssl) : SSL_set_accept_state(ssl);
  if (verifies) {
    SSL_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  } else if (role == Role::kDialler || contexts.cas.empty()) {
    SSL_set_verify(ssl, SSL_VERIFY_NONE, nullptr);
  } else {
    SSL_set_verify(ssl, SSL_VERIFY_PEER, [](int /*is_valid*/, X509_STORE_CTX*) { return 1; });
  }
}

void PeerSession::IgnoreDates() {
  X509_VERIFY_PARAM_set_flags(SSL_get0_param(session_.ssl()), X509_V_FLAG_NO_CHECK_TIME);
}

bool PeerSession::Handshake(std::string_view& in, std::string& out) {
  if (session_.Handshake(in, out)) {
    const unsigned char* name = nullptr;
    unsigned int size = 0;
    SSL_get0_alpn_selected(session_.ssl(), &name, &size);
    if (std::string_view(reinterpret_cast<const char*>(name), size) == kPeerAlpn.substr(1))
      return true;
    session_.Fail("not a Kvorum peer (wrong ALPN protocol)");
  }
  if (session_.ended()) session_.Fail("the other end closed the connection");
  return false;
}

size_t PeerSession::Decrypt(std::string_view& in, std::span<char> data, std::string& out) {
  const bool has_input = !in.empty();
  const size_t got = session_.Decrypt(in, data, out);
  decrypted_ += got;
  // A key update has no data, but is always sent together with the next record.
  is_in_record_ = got == 0 && (is_in_record_ || has_input);
  if (session_.ended()) session_.Fail("the other end closed the connection");
  return got;
}

void PeerSession::Encrypt(std::string_view data, std::string& out) {
  if (++records_sent_ % records_per_key_ == 0 && !session_.UpdateKey()) return;
  session_.Encrypt(data, out);
}

std::string PeerSession::Binding() const {
  constexpr std::string_view kLabel = "EXPORTER-Channel-Binding";
  std::string binding(32, '\0');
  KV_CHECK(SSL_export_keying_material(session_.ssl(),
                                      reinterpret_cast<unsigned char*>(binding.data()),
                                      binding.size(), kLabel.data(), kLabel.size(), nullptr, 0,
                                      /*use_context=*/0) == 1);
  return binding;
}

std::string PeerSession::PeerCa() const {
  const auto* const chain = SSL_get0_verified_chain(session_.ssl());
  const int length = sk_X509_num(chain);
  if (length <= 0 || SSL_get_verify_result(session_.ssl()) != X509_V_OK) return {};
  return FingerprintOf(sk_X509_value(chain, length - 1));
}

}  // namespace kvorum::server
