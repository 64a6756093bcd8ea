// SPDX-License-Identifier: Apache-2.0
//
// A hash in the form that browsers compare.
#pragma once

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <array>
#include <string>
#include <string_view>

namespace kvorum::server {

inline std::string Sha256InBase64(std::string_view bytes) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), hash.data());
  std::array<unsigned char, 2 * hash.size()> text{};
  return {text.begin(), text.begin() + EVP_EncodeBlock(text.data(), hash.data(), hash.size())};
}

}  // namespace kvorum::server
