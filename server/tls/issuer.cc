// SPDX-License-Identifier: Apache-2.0
#include "server/tls/issuer.h"

#include <arpa/inet.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <algorithm>
#include <array>
#include <map>
#include <vector>

#include "base/entropy.h"
#include "server/tls/openssl.h"

namespace kvorum::server {
namespace {

using OwnedX509 = Owned<X509, X509_free>;
using OwnedKey = Owned<EVP_PKEY, EVP_PKEY_free>;
using OwnedBio = Owned<BIO, BIO_free>;

constexpr int kCertificateDays = 5 * 365;

struct CertificateOrder {
  std::string common_name;
  int days;
  std::map<int, std::string> extensions;
  X509* issuer = nullptr;  // null: it signs itself
  EVP_PKEY* issuer_key = nullptr;
};

std::string ContentOf(const OwnedBio& bio) {
  char* data = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(bio.get(), &data));
  return {data, size};
}

std::vector<OwnedX509> ReadBundle(const std::string& pem) {
  const OwnedBio reader = ReaderOf(pem);
  std::vector<OwnedX509> all;
  while (X509* const one = PEM_read_bio_X509(reader.get(), nullptr, nullptr, nullptr))
    all.emplace_back(one);
  ERR_clear_error();
  return all;
}

struct Signer {
  OwnedX509 certificate;
  OwnedKey key;

  // Follows each certificate that an intermediate CA has signed.
  [[nodiscard]] std::string Chain() const {
    return X509_self_signed(certificate.get(), 0) == 1 ? "" : PemOf(certificate.get());
  }
};

Result<Signer> SignerOf(const PemPair& ca) {
  OwnedKey key(PEM_read_bio_PrivateKey(ReaderOf(ca.key).get(), nullptr, nullptr, nullptr));
  for (OwnedX509& one : ReadBundle(ca.certificate)) {
    const bool fits = key != nullptr && X509_check_private_key(one.get(), key.get()) == 1;
    ERR_clear_error();
    if (fits && X509_cmp_current_time(X509_get0_notAfter(one.get())) > 0)
      return Signer{std::move(one), std::move(key)};
  }
  return Status(StatusCode::kInvalid, "ca.key is not the key of a valid CA in ca.crt");
}

bool IsSignedBy(const OwnedX509& certificate, const OwnedX509& ca) {
  const bool is_signed = X509_verify(certificate.get(), X509_get0_pubkey(ca.get())) == 1;
  ERR_clear_error();
  return is_signed;
}

bool SetNameAndKey(X509* made, const std::string& common_name, EVP_PKEY* key) {
  const std::string name = common_name.substr(0, ub_common_name);
  return X509_NAME_add_entry_by_txt(X509_get_subject_name(made), "CN", MBSTRING_UTF8,
                                    reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1,
                                    0) == 1 &&
         X509_set_pubkey(made, key) == 1;
}

bool FillAndSign(X509* made, EVP_PKEY* key, const CertificateOrder& order) {
  X509* const issuer = order.issuer != nullptr ? order.issuer : made;
  // It is valid since yesterday, because a node's clock may be behind this one.
  bool ok = X509_set_version(made, X509_VERSION_3) == 1 &&
            ASN1_INTEGER_set_uint64(X509_get_serialNumber(made), Entropy() | 1) == 1 &&
            X509_time_adj_ex(X509_getm_notBefore(made), -1, 0, nullptr) != nullptr &&
            X509_time_adj_ex(X509_getm_notAfter(made), order.days, 0, nullptr) != nullptr &&
            X509_set_issuer_name(made, X509_get_subject_name(issuer)) == 1;
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
  for (const auto& [id, value] : order.extensions) {
    const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str()));
    ok = ok && extension != nullptr && X509_add_ext(made, extension.get(), -1) == 1;
  }
  EVP_PKEY* const signer = order.issuer != nullptr ? order.issuer_key : key;
  const bool has_own_digest =
      EVP_PKEY_is_a(signer, "ED25519") == 1 || EVP_PKEY_is_a(signer, "ED448") == 1;
  return ok && X509_sign(made, signer, has_own_digest ? nullptr : EVP_sha256()) > 0;
}

using OwnedNames = Owned<GENERAL_NAMES, GENERAL_NAMES_free>;

OwnedNames AlternativeNamesOf(const X509* certificate) {
  return OwnedNames(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
}

bool AddHost(X509* certificate, const std::string& host) {
  const Owned<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> ip(a2i_IPADDRESS(host.c_str()));
  OwnedNames names = AlternativeNamesOf(certificate);
  if (names == nullptr) names.reset(GENERAL_NAMES_new());
  GENERAL_NAME* const name = a2i_GENERAL_NAME(nullptr, nullptr, nullptr,
                                              ip != nullptr ? GEN_IPADD : GEN_DNS, host.c_str(), 0);
  if (name == nullptr) return false;
  bool is_new = true;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i)
    is_new &= GENERAL_NAME_cmp(sk_GENERAL_NAME_value(names.get(), i), name) != 0;
  if (!is_new || sk_GENERAL_NAME_push(names.get(), name) == 0) {
    GENERAL_NAME_free(name);
    return !is_new;
  }
  return X509_add1_ext_i2d(certificate, NID_subject_alt_name, names.get(), 0, X509V3_ADD_REPLACE) ==
         1;
}

Result<PemPair> CreatePair(const CertificateOrder& order) {
  const OwnedKey key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const OwnedX509 made(X509_new());
  const OwnedBio key_pem(BIO_new(BIO_s_mem()));
  if (key == nullptr || made == nullptr ||
      !SetNameAndKey(made.get(), order.common_name, key.get()) ||
      !FillAndSign(made.get(), key.get(), order) ||
      PEM_write_bio_PrivateKey(key_pem.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) !=
          1)
    return Status(StatusCode::kInvalid, "cannot create a certificate: " + TakeOpensslError());
  return PemPair{PemOf(made.get()), ContentOf(key_pem)};
}

}  // namespace

std::string PemOf(const X509* certificate) {
  const OwnedBio pem(BIO_new(BIO_s_mem()));
  KV_CHECK(PEM_write_bio_X509(pem.get(), certificate) == 1);
  return ContentOf(pem);
}

Result<PemPair> CreateCa() {
  return CreatePair({.common_name = "kvorum-ca-" + std::to_string(Entropy() % 1'000'000),
                     .days = 10 * 365,
                     .extensions = {{NID_basic_constraints, "critical,CA:TRUE"},
                                    {NID_key_usage, "critical,keyCertSign"},
                                    {NID_subject_key_identifier, "hash"}}});
}

Result<PemPair> CreateSelfSigned(const std::string& common_name) {
  return CreatePair({.common_name = common_name,
                     .days = 10 * 365,
                     .extensions = {{NID_basic_constraints, "critical,CA:FALSE"}}});
}

Result<PemPair> IssueCertificate(const PemPair& ca, const std::string& common_name,
                                 std::span<const std::string> hosts) {
  const Result<Signer> signer = SignerOf(ca);
  if (!signer.ok()) return signer.status();
  CertificateOrder order{
      .common_name = common_name,
      .days = kCertificateDays,
      .extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                     {NID_authority_key_identifier, "keyid"},
                     {NID_ext_key_usage, hosts.empty() ? "clientAuth" : "serverAuth,clientAuth"}},
      .issuer = signer.value().certificate.get(),
      .issuer_key = signer.value().key.get()};
  for (const std::string& host : hosts) {
    const Owned<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> ip(a2i_IPADDRESS(host.c_str()));
    std::string& names = order.extensions[NID_subject_alt_name];
    names.append(names.empty() ? "" : ",").append(ip != nullptr ? "IP:" : "DNS:").append(host);
  }
  Result<PemPair> pair = CreatePair(order);
  if (pair.ok()) pair.value().certificate += signer.value().Chain();
  return pair;
}

Result<std::string> RenewCertificate(const PemPair& ca, const std::string& certificate,
                                     const std::string& further_host) {
  const Result<Signer> signer = SignerOf(ca);
  if (!signer.ok()) return signer.status();
  const std::vector<OwnedX509> chain = ReadBundle(certificate);
  if (chain.empty() ||
      std::ranges::none_of(ReadBundle(ca.certificate),
                           [&chain](const OwnedX509& one) { return IsSignedBy(chain[0], one); }))
    return Status(StatusCode::kInvalid, "it is no certificate of a CA in ca.crt");
  X509* const own = chain[0].get();
  X509_EXTENSION_free(
      X509_delete_ext(own, X509_get_ext_by_NID(own, NID_authority_key_identifier, -1)));
  if ((!further_host.empty() && !AddHost(own, further_host)) ||
      !FillAndSign(own, nullptr,
                   {.days = kCertificateDays,
                    .extensions = {{NID_authority_key_identifier, "keyid"}},
                    .issuer = signer.value().certificate.get(),
                    .issuer_key = signer.value().key.get()}))
    return Status(StatusCode::kInvalid, "cannot sign it: " + TakeOpensslError());
  return PemOf(own) + signer.value().Chain();
}

std::vector<std::string> HostsOf(const std::string& certificate) {
  const std::vector<OwnedX509> chain = ReadBundle(certificate);
  const OwnedNames names = chain.empty() ? nullptr : AlternativeNamesOf(chain[0].get());
  std::vector<std::string> hosts;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_DNS && name->type != GEN_IPADD) continue;
    const ASN1_STRING* const value = name->type == GEN_DNS ? name->d.dNSName : name->d.iPAddress;
    const std::string bytes(reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
                            static_cast<size_t>(ASN1_STRING_length(value)));
    std::array<char, INET6_ADDRSTRLEN> text{};
    if (name->type == GEN_DNS) {
      hosts.push_back(bytes);
    } else if ((bytes.size() == 4 || bytes.size() == 16) &&
               ::inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data(), text.data(),
                           text.size()) != nullptr) {
      hosts.emplace_back(text.data());
    }
  }
  return hosts;
}

std::string OnlyCertificates(const std::string& pem) {
  if (pem.find("PRIVATE KEY") == std::string::npos) return pem;
  std::string certificates;
  for (const OwnedX509& one : ReadBundle(pem)) certificates += PemOf(one.get());
  return certificates;
}

bool HasSigned(const PemPair& ca, const std::string& certificate) {
  const Result<Signer> signer = SignerOf(ca);
  const std::vector<OwnedX509> chain = ReadBundle(certificate);
  return signer.ok() && !chain.empty() && IsSignedBy(chain[0], signer.value().certificate);
}

}  // namespace kvorum::server
