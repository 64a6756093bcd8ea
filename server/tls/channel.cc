// SPDX-License-Identifier: Apache-2.0
#include "server/tls/channel.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "server/tls/openssl.h"

namespace kvorum::server {
namespace {

// The most of one system call. It stays in the processor's cache.
constexpr size_t kStepBytes = size_t{256} << 10;
// The most of one Send, so that a client that reads fast does not keep the thread.
constexpr size_t kSendBytes = size_t{2} << 20;
// More than a step is only unsent if the other end causes alerts and does not read them.
constexpr size_t kMostUnsentBytes = 2 * kStepBytes;

// What OpenSSL has written. Flush empties it before a call of a channel returns.
thread_local std::string outgoing;

char* ReadRoom() {
  thread_local const auto room = std::make_unique_for_overwrite<char[]>(kStepBytes);
  return room.get();
}

void NameSessions(SSL* ssl, std::string_view name) {
  SSL_set_session_id_context(ssl, reinterpret_cast<const unsigned char*>(name.data()),
                             static_cast<unsigned>(name.size()));
}

// With all its bytes: "admin\0x" must not pass for "admin".
std::string TextOf(const ASN1_STRING* value) {
  unsigned char* bytes = nullptr;
  const int size = ASN1_STRING_to_UTF8(&bytes, value);
  std::string text(bytes, bytes + std::max(size, 0));
  OPENSSL_free(bytes);
  return text;
}

}  // namespace

ssize_t SendSome(int socket, TlsChannel* tls, std::string_view bytes) {
  if (tls != nullptr) return tls->Send(bytes);
  const ssize_t sent = ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  return sent < 0 ? -errno : sent;
}

BIO* TlsChannel::NewBio(TlsChannel* channel) {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "kvorum");
    BIO_meth_set_read_ex(made, [](BIO* bio, char* to, size_t most, size_t* got) {
      std::string_view& incoming = static_cast<TlsChannel*>(BIO_get_data(bio))->incoming_;
      *got = incoming.copy(to, most);
      incoming.remove_prefix(*got);
      BIO_clear_retry_flags(bio);
      if (*got == 0) BIO_set_retry_read(bio);
      return *got == 0 ? 0 : 1;
    });
    BIO_meth_set_write_ex(made, [](BIO*, const char* from, size_t size, size_t* taken) {
      outgoing.append(from, size);
      *taken = size;
      return 1;
    });
    BIO_meth_set_ctrl(made,
                      [](BIO*, int what, long, void*) { return what == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  BIO* const bio = BIO_new(method);
  KV_CHECK(bio != nullptr);
  BIO_set_data(bio, channel);
  BIO_set_init(bio, 1);
  return bio;
}

TlsChannel::TlsChannel(const TlsContext& context, int socket)
    : ssl_(SSL_new(context.get())), socket_(socket) {
  KV_CHECK(ssl_ != nullptr);
  BIO* const bio = NewBio(this);
  SSL_set_bio(ssl_, bio, bio);
}

TlsChannel::~TlsChannel() { SSL_free(ssl_); }

std::unique_ptr<TlsChannel> TlsChannel::FromClient(const TlsContext& context, int socket) {
  std::unique_ptr<TlsChannel> channel(new TlsChannel(context, socket));
  SSL_set_accept_state(channel->ssl_);
  NameSessions(channel->ssl_, "client");
  return channel;
}

std::unique_ptr<TlsChannel> TlsChannel::FromAnybody(const TlsContext& context, int socket) {
  std::unique_ptr<TlsChannel> channel = FromClient(context, socket);
  SSL_set_verify(channel->ssl_, SSL_VERIFY_NONE, nullptr);
  NameSessions(channel->ssl_, "anybody");
  return channel;
}

std::unique_ptr<TlsChannel> TlsChannel::ToServer(const TlsContext& context, int socket,
                                                 const std::string& name) {
  std::unique_ptr<TlsChannel> channel(new TlsChannel(context, socket));
  SSL* const ssl = channel->ssl_;
  SSL_set_connect_state(ssl);
  const bool named =
      X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name.c_str()) == 1 ||
      (SSL_set1_host(ssl, name.c_str()) == 1 && SSL_set_tlsext_host_name(ssl, name.c_str()) == 1);
  ERR_clear_error();
  channel->Handshake();
  if (!named) channel->fault_ = "the server's name is no host name";
  (void)channel->Flush();  // the next call meets the same error
  return channel;
}

ssize_t TlsChannel::Receive(size_t most, std::string& to) {
  if (!fault_.empty()) return -EPROTO;
  if (ended_) return 0;
  char* const room = ReadRoom();
  last_read_ = ::recv(socket_, room, std::min(most, kStepBytes), MSG_DONTWAIT);
  if (last_read_ < 0) last_read_ = -errno;
  const size_t before = to.size();
  if (last_read_ > 0) {
    incoming_ = {room, static_cast<size_t>(last_read_)};
    if (!established_) Handshake();
    if (established_) Decrypt(to);  // the last flight of the handshake may bring a request
    incoming_ = {};
  }
  // While bytes of the caller wait, only Send goes on: it must report them.
  if (owed_ == 0 || !outgoing.empty()) (void)Flush();
  if (unsent_.size() > kMostUnsentBytes) fault_ = "the other end does not read";
  if (!fault_.empty()) return -EPROTO;
  if (to.size() > before || ended_) return static_cast<ssize_t>(to.size() - before);
  return last_read_ > 0 ? -EAGAIN : last_read_;
}

void TlsChannel::Handshake() {
  const bool first = !incoming_.empty() && !std::exchange(heard_, true);
  if (first && incoming_[0] != SSL3_RT_HANDSHAKE && incoming_[0] != SSL3_RT_ALERT) {
    fault_ = "it does not speak TLS";
    return;
  }
  const int result = SSL_do_handshake(ssl_);
  if (result != 1) return Stopped(result);
  // A resumed session is not verified again, and gets a new ticket each time.
  established_ = !ClientChainHasExpired(ssl_);
  if (!established_) fault_ = "certificate has expired";
  ERR_clear_error();
}

void TlsChannel::Decrypt(std::string& to) {
  std::array<char, SSL3_RT_MAX_PLAIN_LENGTH> record;
  while (!incoming_.empty()) {
    const int got = SSL_read(ssl_, record.data(), static_cast<int>(record.size()));
    if (got <= 0) return Stopped(got);
    to.append(record.data(), static_cast<size_t>(got));
  }
}

// Finds out why OpenSSL has returned without success.
void TlsChannel::Stopped(int result) {
  const int why = SSL_get_error(ssl_, result);
  if (why == SSL_ERROR_WANT_READ) return;
  if (why == SSL_ERROR_ZERO_RETURN) {
    ended_ = true;
    return;
  }
  fault_ = TakeOpensslError();
  const long verified = SSL_get_verify_result(ssl_);
  if (verified != X509_V_OK) fault_.append(": ").append(X509_verify_cert_error_string(verified));
}

// Sends what waits, with one call. Returns 0, or the errno of a broken socket.
int TlsChannel::Flush() {
  if (unsent_.empty() && outgoing.empty()) return 0;
  const std::string_view bytes = unsent_.empty() ? outgoing : unsent_.append(outgoing);
  const ssize_t sent = SendSome(socket_, nullptr, bytes);
  std::string(bytes.substr(static_cast<size_t>(std::max<ssize_t>(sent, 0)))).swap(unsent_);
  outgoing.clear();
  return sent >= 0 || sent == -EAGAIN ? 0 : static_cast<int>(-sent);
}

ssize_t TlsChannel::Send(std::string_view bytes) {
  KV_CHECK(established_ && owed_ <= bytes.size());
  size_t sent = 0;
  while (fault_.empty() && sent < std::min(bytes.size(), kSendBytes)) {
    if (owed_ == 0) {
      owed_ = std::min(bytes.size() - sent, kStepBytes);
      if (SSL_write(ssl_, bytes.data() + sent, static_cast<int>(owed_)) <= 0)
        fault_ = TakeOpensslError();
    }
    if (const int error = Flush(); error != 0) return -error;
    // The caller keeps a byte as long as any is unsent. So it waits for the socket, and does not
    // close it too early.
    const size_t kept = std::min(owed_, unsent_.size());
    sent += std::exchange(owed_, kept) - kept;
    if (kept > 0) break;
  }
  if (!fault_.empty()) return -EPROTO;
  return sent > 0 ? static_cast<ssize_t>(sent) : -EAGAIN;
}

void TlsChannel::SayGoodbye() {
  if (!established_ || !fault_.empty() || has_unsent()) return;
  if (SSL_shutdown(ssl_) < 0) ERR_clear_error();
  (void)Flush();
}

std::optional<CertificateNames> TlsChannel::PeerNames() const {
  const X509* const peer = SSL_get0_peer_certificate(ssl_);
  if (peer == nullptr || SSL_get_verify_result(ssl_) != X509_V_OK) return std::nullopt;
  CertificateNames names;
  const X509_NAME* const subject = X509_get_subject_name(peer);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at >= 0 && X509_NAME_get_index_by_NID(subject, NID_commonName, at) < 0) {
    names.common_name = TextOf(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  }
  const Owned<GENERAL_NAMES, GENERAL_NAMES_free> others(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(peer, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(others.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(others.get(), i);
    if (name->type == GEN_URI) names.uris.push_back(TextOf(name->d.uniformResourceIdentifier));
  }
  ERR_clear_error();
  return names;
}

}  // namespace kvorum::server
