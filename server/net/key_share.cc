// SPDX-License-Identifier: Apache-2.0
#include "server/net/key_share.h"

#include <openssl/err.h>
#include <openssl/evp.h>

#include "base/check.h"

namespace kvorum::server {

void KeyShare::Free::operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }

bool KeyShare::IsAvailable() {
  static const bool is_available =
      std::unique_ptr<EVP_PKEY, Free>(EVP_PKEY_Q_keygen(nullptr, nullptr, "X25519")) != nullptr;
  ERR_clear_error();
  return is_available;
}

KeyShare::KeyShare() : key_(EVP_PKEY_Q_keygen(nullptr, nullptr, "X25519")) {
  KV_CHECK(key_ != nullptr);
  size_t size = public_.size();
  KV_CHECK(EVP_PKEY_get_raw_public_key(key_.get(), reinterpret_cast<unsigned char*>(public_.data()),
                                       &size) == 1);
}

std::optional<KeyShare::Bytes> KeyShare::SharedWith(std::string_view theirs) const {
  const std::unique_ptr<EVP_PKEY, Free> other(EVP_PKEY_new_raw_public_key(
      EVP_PKEY_X25519, nullptr, reinterpret_cast<const unsigned char*>(theirs.data()),
      theirs.size()));
  EVP_PKEY_CTX* const exchange = EVP_PKEY_CTX_new(key_.get(), nullptr);
  Bytes shared{};
  size_t size = shared.size();
  // OpenSSL refuses a result of zeroes.
  const bool agreed =
      other != nullptr && EVP_PKEY_derive_init(exchange) == 1 &&
      EVP_PKEY_derive_set_peer(exchange, other.get()) == 1 &&
      EVP_PKEY_derive(exchange, reinterpret_cast<unsigned char*>(shared.data()), &size) == 1;
  EVP_PKEY_CTX_free(exchange);
  ERR_clear_error();
  return agreed ? std::optional(shared) : std::nullopt;
}

}  // namespace kvorum::server
