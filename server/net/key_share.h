// SPDX-License-Identifier: Apache-2.0
//
// One end's half of an X25519 exchange (RFC 7748), for one link. The private key is wiped with the
// object, so nobody can compute the key of a recorded link later.
#pragma once

#include <openssl/types.h>

#include <array>
#include <memory>
#include <optional>
#include <string_view>

namespace kvorum::server {

class KeyShare {
 public:
  using Bytes = std::array<char, 32>;

  // False in FIPS mode, if that lacks X25519.
  [[nodiscard]] static bool IsAvailable();

  // Draws a private key from the system's randomness.
  KeyShare();

  [[nodiscard]] std::string_view public_key() const { return {public_.data(), public_.size()}; }
  // The shared secret. Nothing: `theirs` is a point with which everybody knows the result.
  [[nodiscard]] std::optional<Bytes> SharedWith(std::string_view theirs) const;

 private:
  struct Free {
    void operator()(EVP_PKEY* key) const;
  };

  std::unique_ptr<EVP_PKEY, Free> key_;
  Bytes public_{};
};

}  // namespace kvorum::server
