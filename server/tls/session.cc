// SPDX-License-Identifier: Apache-2.0
#include "server/tls/session.h"

#include <openssl/ssl.h>

#include <algorithm>
#include <utility>

#include "server/tls/openssl.h"

namespace kvorum::server {

static_assert(TlsSession::kRecordBytes == SSL3_RT_MAX_PLAIN_LENGTH);

BIO* TlsSession::NewBio() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "kvorum");
    BIO_meth_set_read_ex(made, [](BIO* bio, char* to, size_t most, size_t* got) {
      std::string_view& incoming = *static_cast<TlsSession*>(BIO_get_data(bio))->in_;
      *got = incoming.copy(to, most);
      incoming.remove_prefix(*got);
      BIO_clear_retry_flags(bio);
      if (*got == 0) BIO_set_retry_read(bio);
      return *got == 0 ? 0 : 1;
    });
    BIO_meth_set_write_ex(made, [](BIO* bio, const char* from, size_t size, size_t* taken) {
      static_cast<TlsSession*>(BIO_get_data(bio))->out_->append(from, size);
      *taken = size;
      return 1;
    });
    BIO_meth_set_ctrl(made,
                      [](BIO*, int what, long, void*) { return what == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  BIO* const bio = BIO_new(method);
  KV_CHECK(bio != nullptr);
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  return bio;
}

TlsSession::TlsSession(const TlsContext& context, uint64_t bytes_per_key)
    : ssl_(SSL_new(context.get())), bytes_per_key_(bytes_per_key) {
  KV_CHECK(ssl_ != nullptr);
  BIO* const bio = NewBio();
  SSL_set_bio(ssl_, bio, bio);
}

TlsSession::~TlsSession() { SSL_free(ssl_); }

template <class Call>
int TlsSession::Run(std::string_view& in, std::string& out, Call call) {
  in_ = &in;
  out_ = &out;
  const int result = call(ssl_);
  in_ = nullptr;
  out_ = nullptr;
  return result;
}

bool TlsSession::Handshake(std::string_view& in, std::string& out) {
  const bool first = !in.empty() && !std::exchange(heard_, true);
  if (first && in[0] != SSL3_RT_HANDSHAKE && in[0] != SSL3_RT_ALERT) {
    const bool is_proxy = in.starts_with("PROXY ") || in.starts_with({"\r\n\r\n\0\r\nQUIT\n", 12});
    Fail(is_proxy ? "it sends a PROXY header, and is not in proxy-protocol-from"
                  : "it does not speak TLS");
    return false;
  }
  const int result = Run(in, out, SSL_do_handshake);
  if (result != 1) Stopped(result);
  ERR_clear_error();
  return result == 1;
}

size_t TlsSession::Decrypt(std::string_view& in, std::span<char> data, std::string& out) {
  if (in.empty() && SSL_pending(ssl_) == 0) return 0;
  const int got = Run(in, out, [data](SSL* ssl) {
    return SSL_read(ssl, data.data(), static_cast<int>(std::min(data.size(), kRecordBytes)));
  });
  if (got <= 0) Stopped(got);
  return static_cast<size_t>(std::max(got, 0));
}

bool TlsSession::UpdateKey() {
  bytes_with_key_ = 0;
  if (SSL_key_update(ssl_, SSL_KEY_UPDATE_NOT_REQUESTED) != 1) Fail(TakeOpensslError());
  return fault_.empty();
}

void TlsSession::Encrypt(std::string_view data, std::string& out) {
  constexpr size_t kOverheadBytes = 32;  // the cipher blocks for a record's end and its tag
  if (bytes_with_key_ >= bytes_per_key_ && SSL_version(ssl_) == TLS1_3_VERSION &&
      SSL_is_init_finished(ssl_) == 1 && !UpdateKey())
    return;
  bytes_with_key_ += data.size() + kOverheadBytes;
  std::string_view nothing;
  const int taken = Run(nothing, out, [data](SSL* ssl) {
    return SSL_write(ssl, data.data(), static_cast<int>(data.size()));
  });
  if (taken <= 0) fault_ = TakeOpensslError();
}

void TlsSession::Shutdown(std::string& out) {
  std::string_view nothing;
  if (Run(nothing, out, SSL_shutdown) < 0) ERR_clear_error();
}

// Finds out why OpenSSL has returned without success.
void TlsSession::Stopped(int result) {
  const int why = SSL_get_error(ssl_, result);
  if (why == SSL_ERROR_WANT_READ) return;
  if (why == SSL_ERROR_ZERO_RETURN) {
    ended_ = true;
    return;
  }
  // A session that accepts any certificate also has a verification result, which is not the cause.
  const bool is_rejected = ERR_GET_REASON(ERR_peek_last_error()) == SSL_R_CERTIFICATE_VERIFY_FAILED;
  fault_ = TakeOpensslError();
  if (is_rejected)
    fault_.append(": ").append(X509_verify_cert_error_string(SSL_get_verify_result(ssl_)));
}

}  // namespace kvorum::server
