// SPDX-License-Identifier: Apache-2.0
#include "server/tls/issuer.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <map>

#include "base/entropy.h"
#include "server/tls/openssl.h"

namespace kvorum::server {
namespace {

using OwnedX509 = Owned<X509, X509_free>;
using OwnedKey = Owned<EVP_PKEY, EVP_PKEY_free>;
using OwnedBio = Owned<BIO, BIO_free>;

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

bool FillAndSign(X509* made, EVP_PKEY* key, const CertificateOrder& order) {
  X509* const issuer = order.issuer != nullptr ? order.issuer : made;
  const std::string name = order.common_name.substr(0, ub_common_name);
  // It is valid since yesterday, because a node's clock may be behind this one.
  bool ok = X509_set_version(made, X509_VERSION_3) == 1 &&
            ASN1_INTEGER_set_uint64(X509_get_serialNumber(made), Entropy() | 1) == 1 &&
            X509_time_adj_ex(X509_getm_notBefore(made), -1, 0, nullptr) != nullptr &&
            X509_time_adj_ex(X509_getm_notAfter(made), order.days, 0, nullptr) != nullptr &&
            X509_NAME_add_entry_by_txt(X509_get_subject_name(made), "CN", MBSTRING_UTF8,
                                       reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1,
                                       0) == 1 &&
            X509_set_issuer_name(made, X509_get_subject_name(issuer)) == 1 &&
            X509_set_pubkey(made, key) == 1;
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
  for (const auto& [id, value] : order.extensions) {
    const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str()));
    ok = ok && extension != nullptr && X509_add_ext(made, extension.get(), -1) == 1;
  }
  return ok && X509_sign(made, order.issuer != nullptr ? order.issuer_key : key, EVP_sha256()) > 0;
}

Result<PemPair> CreatePair(const CertificateOrder& order) {
  const OwnedKey key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const OwnedX509 made(X509_new());
  const OwnedBio certificate_pem(BIO_new(BIO_s_mem()));
  const OwnedBio key_pem(BIO_new(BIO_s_mem()));
  if (key == nullptr || made == nullptr || !FillAndSign(made.get(), key.get(), order) ||
      PEM_write_bio_X509(certificate_pem.get(), made.get()) != 1 ||
      PEM_write_bio_PrivateKey(key_pem.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) !=
          1)
    return Status(StatusCode::kInvalid, "cannot create a certificate: " + TakeOpensslError());
  return PemPair{ContentOf(certificate_pem), ContentOf(key_pem)};
}

}  // namespace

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
  const auto reader = [](const std::string& pem) {
    return OwnedBio(BIO_new_mem_buf(pem.c_str(), -1));
  };
  const OwnedX509 issuer(
      PEM_read_bio_X509(reader(ca.certificate).get(), nullptr, nullptr, nullptr));
  const OwnedKey key(PEM_read_bio_PrivateKey(reader(ca.key).get(), nullptr, nullptr, nullptr));
  if (issuer == nullptr || key == nullptr || X509_check_private_key(issuer.get(), key.get()) != 1)
    return Status(StatusCode::kInvalid,
                  "cannot use the CA's certificate and key: " + TakeOpensslError());
  CertificateOrder order{
      .common_name = common_name,
      .days = 5 * 365,
      .extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                     {NID_authority_key_identifier, "keyid"},
                     {NID_ext_key_usage, hosts.empty() ? "clientAuth" : "serverAuth,clientAuth"}},
      .issuer = issuer.get(),
      .issuer_key = key.get()};
  for (const std::string& host : hosts) {
    const Owned<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> ip(a2i_IPADDRESS(host.c_str()));
    std::string& names = order.extensions[NID_subject_alt_name];
    names.append(names.empty() ? "" : ",").append(ip != nullptr ? "IP:" : "DNS:").append(host);
  }
  return CreatePair(order);
}

}  // namespace kvorum::server
