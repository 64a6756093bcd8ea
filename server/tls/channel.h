// SPDX-License-Identifier: Apache-2.0
//
// TLS on a socket, with the system calls of a plain one: one read for what has arrived, one write
// for the replies. OpenSSL never sees the socket. It reads from and writes to buffers of the
// calling thread.
//
//   Receive   socket -> the thread's buffer -> OpenSSL -> the caller's string
//   Send      the caller's bytes -> OpenSSL -> the thread's buffer -> socket
//                                                                  -> unsent_, if the socket is
//                                                                  full
//
// Receive decrypts all that it has read. OpenSSL then keeps at most a part of a record, whose rest
// wakes the caller. So an edge-triggered set needs no special case. Decision: 0017.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/tls/context.h"
#include "server/tls/session.h"

namespace kvorum::server {

// The names in a certificate that one of the authorities has signed.
struct CertificateNames {
  std::string common_name;        // empty if the subject has none, or several
  std::vector<std::string> uris;  // among the subject's alternative names
};

// Borrows its socket, and never waits for it. One thread at a time.
class TlsChannel {
 public:
  static std::unique_ptr<TlsChannel> FromClient(const TlsContext& context, int socket);
  // Asks for no certificate. Its sessions cannot be resumed with FromClient.
  static std::unique_ptr<TlsChannel> FromAnybody(const TlsContext& context, int socket);
  // The server's certificate must be for `name`, a host name or an address.
  static std::unique_ptr<TlsChannel> ToServer(const TlsContext& context, int socket,
                                              const std::string& name);

  // Reads once, at most `most` bytes, goes on with the handshake, and appends the data to `to`.
  // Returns how many bytes it has appended; 0 at the end of the stream; or -errno. -EAGAIN also
  // stands for records without data, and -EPROTO for a fault().
  ssize_t Receive(size_t most, std::string& to);
  // Returns how many of the bytes have left, or -errno. The next call must begin with the others:
  // some of them may be encrypted already. It may stop before the socket is full.
  ssize_t Send(std::string_view bytes) { return Send({&bytes, 1}); }
  // The same for the bytes of several pieces. Whole records of a long one are not copied first.
  ssize_t Send(std::span<const std::string_view> pieces);
  // Tells the other end that nothing was cut off, if the socket takes it at once.
  void SayGoodbye();

  [[nodiscard]] bool established() const { return established_; }
  // What the last Receive has read from the socket: bytes, 0 or -errno.
  [[nodiscard]] ssize_t last_read() const { return last_read_; }
  // The other end has said goodbye, maybe right behind data. The socket need not report anything.
  [[nodiscard]] bool ended() const { return session_.ended(); }
  // The socket was full. The next Receive or Send goes on.
  [[nodiscard]] bool has_unsent() const { return !unsent_.empty(); }
  // Why the channel has failed, for people. No byte of the other end is in it.
  [[nodiscard]] const std::string& fault() const { return session_.fault(); }
  // Nothing: the other end has shown no certificate.
  [[nodiscard]] std::optional<CertificateNames> PeerNames() const;
  // In PEM format, or empty.
  [[nodiscard]] std::string PeerCertificate() const;

 private:
  TlsChannel(const TlsContext& context, int socket) : session_(context), socket_(socket) {}

  void Handshake(std::string_view& incoming);
  void Decrypt(std::string_view incoming, std::string& to);
  void Encrypt(std::span<const std::string_view> pieces, size_t skipped, size_t count);
  int Flush();

  TlsSession session_;
  const int socket_;
  std::string unsent_;
  size_t owed_ = 0;  // bytes of the caller that are encrypted, and not reported as sent
  ssize_t last_read_ = 0;
  bool established_ = false;
};

// Sends through `tls`, or without it if it is null. Returns the same as TlsChannel::Send.
ssize_t SendSome(int socket, TlsChannel* tls, std::string_view bytes);

}  // namespace kvorum::server
