// SPDX-License-Identifier: Apache-2.0
#include "server/tls/channel.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "server/tls/issuer.h"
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

std::unique_ptr<TlsChannel> TlsChannel::FromClient(const TlsContext& context, int socket) {
  std::unique_ptr<TlsChannel> channel(new TlsChannel(context, socket));
  SSL_set_accept_state(channel->session_.ssl());
  NameSessions(channel->session_.ssl(), "client");
  return channel;
}

std::unique_ptr<TlsChannel> TlsChannel::FromAnybody(const TlsContext& context, int socket) {
  std::unique_ptr<TlsChannel> channel = FromClient(context, socket);
  SSL_set_verify(channel->session_.ssl(), SSL_VERIFY_NONE, nullptr);
  NameSessions(channel->session_.ssl(), "anybody");
  return channel;
}

std::unique_ptr<TlsChannel> TlsChannel::ToServer(const TlsContext& context, int socket,
                                                 const std::string& name) {
  std::unique_ptr<TlsChannel> channel(new TlsChannel(context, socket));
  SSL* const ssl = channel->session_.ssl();
  SSL_set_connect_state(ssl);
  const bool named =
      X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name.c_str()) == 1 ||
      (SSL_set1_host(ssl, name.c_str()) == 1 && SSL_set_tlsext_host_name(ssl, name.c_str()) == 1);
  ERR_clear_error();
  std::string_view nothing;
  channel->Handshake(nothing);
  if (!named) channel->session_.Fail("the server's name is no host name");
  (void)channel->Flush();  // the next call meets the same error
  return channel;
}

ssize_t TlsChannel::Receive(size_t most, std::string& to) {
  if (!fault().empty()) return -EPROTO;
  if (ended()) return 0;
  char* const room = ReadRoom();
  last_read_ = ::recv(socket_, room, std::min(most, kStepBytes), MSG_DONTWAIT);
  if (last_read_ < 0) last_read_ = -errno;
  const size_t before = to.size();
  if (last_read_ > 0) {
    std::string_view incoming(room, static_cast<size_t>(last_read_));
    if (!established_) Handshake(incoming);
    if (established_)
      Decrypt(incoming, to);  // the last flight of the handshake may bring a request
  }
  // While bytes of the caller wait, only Send goes on: it must report them.
  if (owed_ == 0 || !outgoing.empty()) (void)Flush();
  if (unsent_.size() > kMostUnsentBytes) session_.Fail("the other end does not read");
  if (!fault().empty()) return -EPROTO;
  if (to.size() > before || ended()) return static_cast<ssize_t>(to.size() - before);
  return last_read_ > 0 ? -EAGAIN : last_read_;
}

void TlsChannel::Handshake(std::string_view& incoming) {
  if (!session_.Handshake(incoming, outgoing)) return;
  // A resumed session is not verified again, and gets a new ticket each time.
  established_ = !ClientChainHasExpired(session_.ssl());
  if (!established_) session_.Fail("certificate has expired");
}

void TlsChannel::Decrypt(std::string_view incoming, std::string& to) {
  std::array<char, TlsSession::kRecordBytes> record;
  // Otherwise the string would move for nearly each record.
  if (incoming.size() > record.size() && to.capacity() < 2 * record.size())
    to.reserve(to.size() + incoming.size());
  while (const size_t got = session_.Decrypt(incoming, record, outgoing))
    to.append(record.data(), got);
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

// A record costs more than a copy of its bytes, so short pieces share one with their neighbours.
void TlsChannel::Encrypt(std::span<const std::string_view> pieces, size_t skipped, size_t count) {
  std::array<char, TlsSession::kRecordBytes> record;
  size_t gathered = 0;
  for (std::string_view piece : pieces) {
    const size_t start = std::min(skipped, piece.size());
    skipped -= start;
    piece = piece.substr(start, count);
    while (!piece.empty() && fault().empty()) {
      size_t taken = piece.size() == count ? count : piece.size() - piece.size() % record.size();
      if (gathered == 0 && taken > 0) {
        session_.Encrypt(piece.substr(0, taken), outgoing);
      } else {
        taken = piece.copy(record.data() + gathered, record.size() - gathered);
        gathered += taken;
        if (gathered == record.size() || taken == count)
          session_.Encrypt({record.data(), std::exchange(gathered, 0)}, outgoing);
      }
      piece.remove_prefix(taken);
      count -= taken;
    }
  }
}

ssize_t TlsChannel::Send(std::span<const std::string_view> pieces) {
  size_t size = 0;
  for (const std::string_view piece : pieces) size += piece.size();
  KV_CHECK(established_ && owed_ <= size);
  size_t sent = 0;
  while (fault().empty() && sent < std::min(size, kSendBytes)) {
    if (owed_ == 0) {
      owed_ = std::min(size - sent, kStepBytes);
      Encrypt(pieces, sent, owed_);
    }
    if (const int error = Flush(); error != 0) return -error;
    // The caller keeps a byte as long as any is unsent. So it waits for the socket, and does not
    // close it too early.
    const size_t kept = std::min(owed_, unsent_.size());
    sent += std::exchange(owed_, kept) - kept;
    if (kept > 0) break;
  }
  if (!fault().empty()) return -EPROTO;
  return sent > 0 ? static_cast<ssize_t>(sent) : -EAGAIN;
}

void TlsChannel::SayGoodbye() {
  if (!established_ || !fault().empty() || has_unsent()) return;
  session_.Shutdown(outgoing);
  (void)Flush();
}

std::string TlsChannel::PeerCertificate() const {
  const X509* const peer = SSL_get0_peer_certificate(session_.ssl());
  return peer == nullptr ? "" : PemOf(peer);
}

std::optional<CertificateNames> TlsChannel::PeerNames() const {
  const X509* const peer = SSL_get0_peer_certificate(session_.ssl());
  if (peer == nullptr || SSL_get_verify_result(session_.ssl()) != X509_V_OK) return std::nullopt;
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
