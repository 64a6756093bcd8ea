// SPDX-License-Identifier: Apache-2.0
#include "server/net/blocking_client.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include "resp/reply_reader.h"

namespace kvorum::server {
namespace {

constexpr size_t kReadBytes = size_t{64} << 10;

bool Ready(int socket, short event, std::chrono::milliseconds within) {
  pollfd polled{socket, event, 0};
  for (;;) {
    const int count = ::poll(&polled, 1, static_cast<int>(within.count()));
    if (count >= 0 || errno != EINTR) return count > 0;
  }
}

// Returns 0 or an errno.
int ConnectTo(int socket, const addrinfo& address, std::chrono::milliseconds patience) {
  if (::connect(socket, address.ai_addr, address.ai_addrlen) == 0) return 0;
  if (errno != EINPROGRESS) return errno;
  if (!Ready(socket, POLLOUT, patience)) return ETIMEDOUT;
  int error = 0;
  socklen_t size = sizeof(error);
  (void)::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

ssize_t ReadPlain(int socket, std::string& to) {
  std::array<char, kReadBytes> bytes;
  const ssize_t got = ::recv(socket, bytes.data(), bytes.size(), 0);
  if (got < 0) return -errno;
  to.append(bytes.data(), static_cast<size_t>(got));
  return got;
}

}  // namespace

std::string RequestOf(std::span<const std::string> argv) {
  std::string request = "*" + std::to_string(argv.size()) + "\r\n";
  for (const std::string& arg : argv) {
    request.append("$").append(std::to_string(arg.size())).append("\r\n");
    request.append(arg).append("\r\n");
  }
  return request;
}

BlockingClient::~BlockingClient() {
  if (tls_ != nullptr) tls_->SayGoodbye();
  if (socket_ >= 0) ::close(socket_);
}

Status BlockingClient::Connect(const std::string& host, uint16_t port) {
  const addrinfo wanted{.ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  int error = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &wanted, &found);
  if (error != 0) return {StatusCode::kIo, ::gai_strerror(error)};
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    if (socket_ >= 0) ::close(socket_);
    socket_ = ::socket(one->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    error = socket_ < 0 ? errno : ConnectTo(socket_, *one, patience_);
    if (error != 0) continue;
    const int on = 1;
    (void)::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    std::array<char, NI_MAXHOST> text{};
    (void)::getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0,
                        NI_NUMERICHOST);
    there_ = text.data();
    return Status::Ok();
  }
  return FailureOf(error);
}

Status BlockingClient::StartTls(const TlsContext& context, const std::string& name) {
  tls_ = TlsChannel::ToServer(context, socket_, name);
  while (!tls_->established() || tls_->has_unsent()) {
    if (Status status = Await(tls_->has_unsent() ? POLLOUT : POLLIN); !status.ok()) return status;
    const ssize_t got = tls_->Receive(kReadBytes, input_);
    if (got <= 0 && got != -EAGAIN) return FailureOf(static_cast<int>(-got));
  }
  return Status::Ok();
}

Status BlockingClient::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    if (Status status = Await(POLLOUT); !status.ok()) return status;
    const ssize_t sent = SendSome(socket_, tls_.get(), bytes);
    if (sent == -EAGAIN) continue;
    if (sent < 0) {
      // A server that refuses this client's certificate has said why before it hung up.
      if (tls_ != nullptr) (void)tls_->Receive(kReadBytes, input_);
      return FailureOf(static_cast<int>(-sent));
    }
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return Status::Ok();
}

bool BlockingClient::Speaks(std::chrono::milliseconds within) const {
  return !input_.empty() || Ready(socket_, POLLIN, within);
}

Status BlockingClient::Receive() {
  for (;;) {
    const ssize_t got =
        tls_ != nullptr ? tls_->Receive(kReadBytes, input_) : ReadPlain(socket_, input_);
    has_heard_ |= got > 0;
    if (got > 0) return Status::Ok();
    if (got != -EAGAIN) return FailureOf(static_cast<int>(-got));
    if (Status status = Await(POLLIN); !status.ok()) return status;
  }
}

Result<std::string> BlockingClient::Take(size_t size) {
  while (input_.size() < size) {
    if (Status status = Receive(); !status.ok()) return status;
  }
  std::string bytes = input_.substr(0, size);
  input_.erase(0, size);
  return bytes;
}

Result<std::string> BlockingClient::Call(std::span<const std::string> argv) {
  if (Status status = Send(RequestOf(argv)); !status.ok()) return status;
  return NextReply();
}

Result<std::string> BlockingClient::NextReply() {
  using State = resp::ReplyScanner::State;
  for (resp::ReplyScanner scanner;;) {
    const State state = scanner.Scan(input_);
    if (state == State::kComplete) return Take(scanner.length());
    if (state == State::kInvalid)
      return Status(StatusCode::kCorrupt, "the reply is not valid RESP2");
    if (Status status = Receive(); !status.ok()) return status;
  }
}

Status BlockingClient::Await(short event) const {
  return Ready(socket_, event, patience_) ? Status::Ok() : Status(StatusCode::kBusy, "no reply");
}

// `error` is an errno, or 0 for the end of the stream.
Status BlockingClient::FailureOf(int error) const {
  if (tls_ != nullptr && !tls_->fault().empty()) return {StatusCode::kIo, "TLS: " + tls_->fault()};
  if (error == 0 || error == ECONNRESET) {
    const std::string hint = has_heard_ ? "" : " (is TLS used on only one side?)";
    return {StatusCode::kNotFound, "the server closed the connection" + hint};
  }
  return {StatusCode::kIo, std::generic_category().message(error)};
}

}  // namespace kvorum::server
