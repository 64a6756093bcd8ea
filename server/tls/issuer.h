// SPDX-License-Identifier: Apache-2.0
//
// Creates a CA, and certificates that it signs, for kvorum-tool init, and the certificate of a
// node that has none. All keys are P-256.
#pragma once

#include <openssl/types.h>

#include <span>
#include <string>
#include <vector>

#include "base/status.h"

namespace kvorum::server {

struct PemPair {
  std::string certificate;
  std::string key;
};

[[nodiscard]] std::string PemOf(const X509* certificate);

Result<PemPair> CreateCa();
Result<PemPair> CreateSelfSigned(const std::string& common_name);

// `ca` may have a bundle of certificates, as during a rotation. The one that fits its key signs.
// `hosts` are names or IP addresses. Without any, the certificate is only for a client.
Result<PemPair> IssueCertificate(const PemPair& ca, const std::string& common_name,
                                 std::span<const std::string> hosts);
// The same names and key, with a new lifetime. A CA of the bundle must have signed `certificate`.
Result<std::string> RenewCertificate(const PemPair& ca, const std::string& certificate,
                                     const std::string& further_host = "");
// Whether the key of `ca` has signed `certificate`, and can sign more.
[[nodiscard]] bool HasSigned(const PemPair& ca, const std::string& certificate);

// The DNS names and IP addresses for which the certificate is valid.
[[nodiscard]] std::vector<std::string> HostsOf(const std::string& certificate);

// Without any private key that the text has too.
[[nodiscard]] std::string OnlyCertificates(const std::string& pem);

}  // namespace kvorum::server
