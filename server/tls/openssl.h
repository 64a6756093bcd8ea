// SPDX-License-Identifier: Apache-2.0
//
// Owners for objects of OpenSSL, and its errors as text. For this folder only.
#pragma once

#include <openssl/bio.h>
#include <openssl/err.h>

#include <memory>
#include <string>

namespace kvorum::server {

template <auto Function>
struct FreeWith {
  void operator()(auto* object) const { Function(object); }
};
template <class Object, auto Free>
using Owned = std::unique_ptr<Object, FreeWith<Free>>;

// The bytes must outlive it.
inline Owned<BIO, BIO_free> ReaderOf(const std::string& bytes) {
  return Owned<BIO, BIO_free>(BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())));
}

// The first error of this thread. Forgets all: OpenSSL would blame the next connection for them.
inline std::string TakeOpensslError() {
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown error";
}

}  // namespace kvorum::server
