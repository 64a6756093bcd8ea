// SPDX-License-Identifier: Apache-2.0
//
// One end of a TLS connection, without a socket. Each call removes the bytes that it has used from
// `in`, and appends the bytes for the other end to `out`.
#pragma once

#include <openssl/types.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "server/tls/context.h"

namespace kvorum::server {

// One thread at a time.
class TlsSession {
 public:
  static constexpr size_t kRecordBytes = size_t{16} << 10;  // the most data in one record
  // Below AES-GCM's limit of 2^24.5 full records (RFC 8446, 5.5). TLS 1.2 cannot update a key.
  static constexpr uint64_t kBytesPerKey = uint64_t{kRecordBytes} << 22;

  // The caller chooses the role through ssl().
  explicit TlsSession(const TlsContext& context, uint64_t bytes_per_key = kBytesPerKey);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // True: the handshake has finished.
  bool Handshake(std::string_view& in, std::string& out);
  // Fills `data` from at most one record, and returns how many bytes that were. After 0, either
  // `in` is empty, or the session has ended or failed.
  size_t Decrypt(std::string_view& in, std::span<char> data, std::string& out);
  void Encrypt(std::string_view data, std::string& out);
  // The next record gets a new key. The other end is not asked for an update, because nobody may
  // read its answer. False: the session has failed.
  bool UpdateKey();
  void Shutdown(std::string& out);
  void Fail(std::string_view why) { fault_ = why; }

  [[nodiscard]] SSL* ssl() const { return ssl_; }
  // The other end has sent close_notify.
  [[nodiscard]] bool ended() const { return ended_; }
  // Why the session has failed, or empty. It contains no byte of the other end.
  [[nodiscard]] const std::string& fault() const { return fault_; }

 private:
  BIO* NewBio();
  template <class Call>
  int Run(std::string_view& in, std::string& out, Call call);
  void Stopped(int result);

  SSL* const ssl_;
  const uint64_t bytes_per_key_;
  uint64_t bytes_with_key_ = 0;
  std::string_view* in_ = nullptr;  // both only during Run
  std::string* out_ = nullptr;
  std::string fault_;
  bool heard_ = false;  // any byte
  bool ended_ = false;
};

}  // namespace kvorum::server
