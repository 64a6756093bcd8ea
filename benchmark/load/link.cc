// SPDX-License-Identifier: Apache-2.0
#include "benchmark/load/link.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <vector>

#include "benchmark/load/request.h"

namespace kvorum::load {

Link::~Link() {
  if (fd_ >= 0) close(fd_);
}

void Link::LogIn(const Credentials& credentials) {
  credentials_ = &credentials;
  awaits_login_ = true;
  AppendRequest(out_, std::vector<std::string>{"AUTH", credentials.password});
}

bool Link::Open(int epoll, const Address& address) {
  host_ = address.host;
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &found) !=
      0) {
    return false;
  }
  fd_ = socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const int rc = fd_ < 0 ? -1 : connect(fd_, found->ai_addr, found->ai_addrlen);
  const bool begun = fd_ >= 0 && (rc == 0 || errno == EINPROGRESS);
  freeaddrinfo(found);
  if (!begun) return false;
  const int on = 1;
  setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  epoll_ = epoll;
  wants_writable_ = true;
  epoll_event event{};
  event.events = EPOLLIN | EPOLLOUT;
  event.data.ptr = this;
  return epoll_ctl(epoll_, EPOLL_CTL_ADD, fd_, &event) == 0;
}

void Link::Want(bool writable) {
  if (writable == wants_writable_) return;
  wants_writable_ = writable;
  epoll_event event{};
  event.events = writable ? EPOLLIN | EPOLLOUT : EPOLLIN;
  event.data.ptr = this;
  epoll_ctl(epoll_, EPOLL_CTL_MOD, fd_, &event);
}

bool Link::Flush() {
  if (!connected_) {
    int error = 0;
    socklen_t size = sizeof(error);
    getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error != 0) return false;
    sockaddr_storage peer;
    socklen_t peer_size = sizeof(peer);
    if (getpeername(fd_, reinterpret_cast<sockaddr*>(&peer), &peer_size) != 0) return true;
    connected_ = true;
    if (credentials_ != nullptr) tls_ = server::TlsChannel::ToServer(credentials_->tls, fd_, host_);
  }
  if (tls_ != nullptr && !tls_->established()) {
    Want(false);
    return true;
  }
  while (sent_ < out_.size()) {
    const ssize_t n = server::SendSome(fd_, tls_.get(), std::string_view(out_).substr(sent_));
    if (n < 0) {
      if (n == -EINTR) continue;
      if (n != -EAGAIN) return false;
      Want(true);
      return true;
    }
    sent_ += static_cast<size_t>(n);
  }
  out_.clear();
  sent_ = 0;
  Want(false);
  return true;
}

bool Link::FillFromTls() {
  constexpr std::string_view kOk = "+OK\r\n";
  const bool was_established = tls_->established();
  const ssize_t got = tls_->Receive(SIZE_MAX, in_);
  if (got <= 0) return got == -EAGAIN && (was_established || Flush());
  if (!awaits_login_ || in_.size() < kOk.size()) return true;
  if (!in_.starts_with(kOk)) return false;
  awaits_login_ = false;
  DropIn(kOk.size());
  return true;
}

bool Link::Fill() {
  if (tls_ != nullptr) return FillFromTls();
  char buffer[64 << 10];
  while (true) {
    const ssize_t n = recv(fd_, buffer, sizeof(buffer), 0);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return errno == EAGAIN;
    if (n == 0) return false;
    in_.append(buffer, static_cast<size_t>(n));
    if (static_cast<size_t>(n) < sizeof(buffer)) return true;
  }
}

}  // namespace kvorum::load
