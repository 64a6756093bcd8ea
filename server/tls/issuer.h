// SPDX-License-Identifier: Apache-2.0
//
// Creates a CA, and certificates that it signs, for kvorum-tool init, and the certificate of a
// node that has none. All keys are P-256.
#pragma once

#include <span>
#include <string>

#include "base/status.h"

namespace kvorum::server {

struct PemPair {
  std::string certificate;
  std::string key;
};

Result<PemPair> CreateCa();
Result<PemPair> CreateSelfSigned(const std::string& common_name);
// `hosts` are names or IP addresses. Without any, the certificate is only for a client.
Result<PemPair> IssueCertificate(const PemPair& ca, const std::string& common_name,
                                 std::span<const std::string> hosts);

}  // namespace kvorum::server
