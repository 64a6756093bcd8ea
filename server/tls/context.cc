// SPDX-License-Identifier: Apache-2.0
#include "server/tls/context.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <ctime>
#include <string>
#include <string_view>
#include <vector>

#include "base/time_text.h"
#include "server/tls/openssl.h"

namespace kvorum::server {
namespace {

using Certificate = Owned<X509, X509_free>;

// Named here, because a system's openssl.cnf may prefer P-384, which costs eight times as much.
// The first list that OpenSSL accepts applies: the post-quantum group needs 3.5, and FIPS mode may
// lack X25519. A client sends a key share for each group with a star.
constexpr const char* kGroupLists[] = {"*X25519MLKEM768:*X25519:P-256:P-384:P-521",
                                       "X25519:P-256:P-384:P-521", "P-256:P-384:P-521"};
constexpr const char* kCiphers = "ECDHE+AESGCM:ECDHE+CHACHA20";

Status Wrong(const std::string& what, const std::string& why) {
  ERR_clear_error();
  return {StatusCode::kInvalid, what + ": " + why};
}

// Without this function, OpenSSL would ask at the terminal.
int GivePassword(char* to, int room, int /*writing*/, void* password) {
  if (password == nullptr) return -1;
  return static_cast<int>(static_cast<std::string_view*>(password)->copy(to, room));
}

int64_t SecondsOf(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? ::timegm(&parts) : 0;
}

// A renewal is due in the last week or the last fifth of the lifetime, whichever is shorter.
void NoteRenewal(const X509* certificate, const std::string& path, RenewalNotice& first) {
  constexpr int64_t kWeekS = int64_t{7} * 86'400;
  const int64_t until = SecondsOf(X509_get0_notAfter(certificate));
  const int64_t lifetime = until - SecondsOf(X509_get0_notBefore(certificate));
  const int64_t due = until - std::min(kWeekS, lifetime / 5);
  if (due < first.due_s) first = {due, until, path};
}

CertificateFacts FactsOf(const X509* certificate) {
  const Owned<BIGNUM, BN_free> number(
      ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), nullptr));
  char* const digits = BN_bn2hex(number.get());
  KV_CHECK(digits != nullptr);
  CertificateFacts facts{digits, SecondsOf(X509_get0_notAfter(certificate))};
  OPENSSL_free(digits);
  return facts;
}

// Empty: the certificate is valid now.
std::string TimeFaultOf(const X509* certificate) {
  const int64_t now = std::time(nullptr);
  const int64_t from = SecondsOf(X509_get0_notBefore(certificate));
  const int64_t until = SecondsOf(X509_get0_notAfter(certificate));
  if (now < from) return "the certificate is not valid before " + TimeText(from * 1000);
  if (now > until) return "the certificate has expired at " + TimeText(until * 1000);
  return {};
}

Result<std::vector<Certificate>> CertificatesIn(const std::string& path, const std::string& bytes) {
  const auto reader = ReaderOf(bytes);
  std::vector<Certificate> all;
  while (X509* const one = PEM_read_bio_X509_AUX(reader.get(), nullptr, GivePassword, nullptr))
    all.emplace_back(one);
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
    return Wrong(path, "a certificate is damaged or cut off");
  }
  ERR_clear_error();
  if (all.empty()) return Wrong(path, "there is no certificate in PEM format");
  return all;
}

Status UseChain(SSL_CTX* context, const std::string& path, const std::string& bytes,
                CertificateFacts* facts) {
  const auto chain = CertificatesIn(path, bytes);
  if (!chain.ok()) return chain.status();
  X509* const own = chain.value().front().get();
  if (const std::string why = TimeFaultOf(own); !why.empty()) return Wrong(path, why);
  if (SSL_CTX_use_certificate(context, own) != 1) return Wrong(path, TakeOpensslError());
  *facts = FactsOf(own);
  for (const Certificate& link : chain.value()) {
    NoteRenewal(link.get(), path, facts->renewal);
    if (link.get() == own) continue;
    if (SSL_CTX_add1_chain_cert(context, link.get()) != 1) return Wrong(path, TakeOpensslError());
    facts->expires_s = std::min(facts->expires_s, FactsOf(link.get()).expires_s);
  }
  return Status::Ok();
}

Status UseKey(SSL_CTX* context, const TlsSettings& settings, const std::string& bytes) {
  std::string_view password = settings.key_file_pass;
  const Owned<EVP_PKEY, EVP_PKEY_free> key(
      PEM_read_bio_PrivateKey(ReaderOf(bytes).get(), nullptr, GivePassword, &password));
  if (key == nullptr) {
    const bool locked = bytes.find("ENCRYPTED") != std::string::npos;
    return Wrong(settings.key_file,
                 locked ? "the key is encrypted, and tls-key-file-pass does not open it"
                        : "there is no whole private key in PEM format");
  }
  if (X509_check_private_key(SSL_CTX_get0_certificate(context), key.get()) != 1 ||
      SSL_CTX_use_PrivateKey(context, key.get()) != 1) {
    return Wrong(settings.key_file,
                 "the key does not fit the certificate in " + settings.cert_file);
  }
  return Status::Ok();
}

// Bytes that are not printable are escaped.
std::string SubjectOf(const X509* certificate) {
  std::array<char, 256> text{};
  X509_NAME_oneline(X509_get_subject_name(certificate), text.data(), static_cast<int>(text.size()));
  return text.data();
}

// Bundles keep authorities that have expired. So one valid authority is enough.
Status UseAuthorities(SSL_CTX* context, const TlsFiles& files, CertificateFacts* first,
                      std::string* trusted) {
  constexpr size_t kMostNamed = 20;  // a system's bundle has more than a hundred
  size_t count = 0;
  Status invalid;
  RenewalNotice renewal;
  for (const auto& [path, bytes] : files.authorities) {
    const auto all = CertificatesIn(path, bytes);
    if (!all.ok()) return all.status();
    for (const Certificate& one : all.value()) {
      if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), one.get()) != 1)
        return Wrong(path, TakeOpensslError());
      const std::string why = TimeFaultOf(one.get());
      if (++count <= kMostNamed) {
        *trusted += (count == 1 ? "" : ", ") + SubjectOf(one.get()) + " (" + path;
        *trusted += why.empty() ? ")" : "; unusable: " + why + ")";
      }
      const CertificateFacts facts = FactsOf(one.get());
      if (!why.empty()) {
        invalid = Wrong(path, why);
        continue;
      }
      if (first->serial.empty() || facts.expires_s < first->expires_s) *first = facts;
      NoteRenewal(one.get(), path, renewal);
    }
  }
  first->renewal = renewal;
  if (count > kMostNamed) *trusted += ", and " + std::to_string(count - kMostNamed) + " more";
  return first->serial.empty() ? invalid : Status::Ok();
}

// If the file has no chain, OpenSSL builds and verifies one from the CAs in each handshake. With
// several CAs it must still do so, because the right chain may depend on the date.
void BuildChainOnce(SSL_CTX* context) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, static_cast<void*>(&chain));
  const auto* const cas = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  if (sk_X509_num(chain) <= 0 && sk_X509_OBJECT_num(cas) == 1) SSL_CTX_build_cert_chain(context, 0);
}

Status UseOptions(SSL_CTX* context, const TlsSettings& settings) {
  SSL_CTX_set_min_proto_version(context,
                                settings.protocols == "TLSv1.3" ? TLS1_3_VERSION : TLS1_2_VERSION);
  SSL_CTX_set_max_proto_version(context,
                                settings.protocols == "TLSv1.2" ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  // A quiet client costs a third of the memory then. Keeping the buffers is not measurably faster.
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  if (std::ranges::none_of(kGroupLists, [context](const char* groups) {
        ERR_clear_error();
        return SSL_CTX_set1_groups_list(context, groups) == 1;
      })) {
    return Wrong("key exchange groups", TakeOpensslError());
  }
  if (SSL_CTX_set_cipher_list(
          context, settings.ciphers.empty() ? kCiphers : settings.ciphers.c_str()) != 1) {
    return Wrong("tls-ciphers", TakeOpensslError());
  }
  if (!settings.ciphersuites.empty() &&
      SSL_CTX_set_ciphersuites(context, settings.ciphersuites.c_str()) != 1) {
    return Wrong("tls-ciphersuites", TakeOpensslError());
  }
  return Status::Ok();
}

// A session keeps only the client's own certificate. So it also gets the time at which the first
// certificate of the verified chain expires. Tickets and resumed sessions inherit that.
int VerifyAndNoteExpiry(X509_STORE_CTX* store, void* /*argument*/) {
  if (X509_verify_cert(store) != 1) return 0;
  int64_t expires_s = INT64_MAX;
  const auto* const chain = X509_STORE_CTX_get0_chain(store);
  for (int i = 0; i < sk_X509_num(chain); ++i)
    expires_s = std::min(expires_s, SecondsOf(X509_get0_notAfter(sk_X509_value(chain, i))));
  const auto* const ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  return SSL_SESSION_set1_ticket_appdata(SSL_get_session(ssl), &expires_s, sizeof(expires_s));
}

void UseServerOptions(SSL_CTX* context, const TlsSettings& settings) {
  int verify = settings.auth_clients == ClientAuth::kNo ? SSL_VERIFY_NONE : SSL_VERIFY_PEER;
  if (settings.auth_clients == ClientAuth::kYes) verify |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_CTX_set_verify(context, verify, nullptr);
  SSL_CTX_set_cert_verify_callback(context, VerifyAndNoteExpiry, nullptr);
  if (settings.prefer_server_ciphers) SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
  if (!settings.session_caching) SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(context, settings.session_caching ? 1 : 0);
  SSL_CTX_set_session_cache_mode(
      context, settings.session_caching ? SSL_SESS_CACHE_SERVER : SSL_SESS_CACHE_OFF);
  SSL_CTX_sess_set_cache_size(context, settings.session_cache_size);
  SSL_CTX_set_timeout(context, settings.session_cache_timeout_s);
}

}  // namespace

bool ClientChainHasExpired(const SSL* ssl) {
  void* noted = nullptr;
  size_t size = 0;
  int64_t expires_s = INT64_MAX;
  SSL_SESSION_get0_ticket_appdata(SSL_get_session(ssl), &noted, &size);
  if (size == sizeof(expires_s)) std::memcpy(&expires_s, noted, size);
  return std::time(nullptr) >= expires_s;
}

TlsContext::TlsContext() : context_(SSL_CTX_new(TLS_method()), SSL_CTX_free) {
  KV_CHECK(context_ != nullptr);
}

Status TlsContext::Fill(const TlsSettings& settings, const TlsFiles& files) {
  Status status = UseOptions(get(), settings);
  if (!settings.cert_file.empty()) {
    if (status.ok()) status = UseChain(get(), settings.cert_file, files.chain, &facts_.own);
    if (status.ok()) status = UseKey(get(), settings, files.key);
  }
  if (status.ok()) status = UseAuthorities(get(), files, &facts_.authority, &facts_.trusted);
  if (status.ok() && !settings.cert_file.empty()) BuildChainOnce(get());
  ERR_clear_error();
  return status;
}

Result<TlsContext> TlsContext::ForServer(const TlsSettings& settings, const TlsFiles& files) {
  TlsContext context;
  if (Status status = context.Fill(settings, files); !status.ok()) return status;
  UseServerOptions(context.get(), settings);
  return context;
}

Result<TlsContext> TlsContext::ForClient(const TlsSettings& settings) {
  const Result<TlsFiles> files = ReadTlsFiles(settings);
  if (!files.ok()) return files.status();
  TlsContext context;
  if (Status status = context.Fill(settings, files.value()); !status.ok()) return status;
  if (files.value().authorities.empty()) SSL_CTX_set_default_verify_paths(context.get());
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  return context;
}

}  // namespace kvorum::server
