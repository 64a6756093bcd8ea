// SPDX-License-Identifier: Apache-2.0
#include "server/net/tls_greeter.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "server/net/clocks.h"
#include "server/net/proxy_header.h"

namespace kvorum::server {
namespace {

// If younger handshakes were displaced too, none might finish in a crowd.
constexpr Micros kDisplaceableAfterUs = 1'000'000;
constexpr int kLookEveryMs = 250;
constexpr Micros kComplainEveryUs = 60'000'000;
constexpr size_t kMostComplaints = 64;
constexpr size_t kReadBytes = size_t{16} << 10;
constexpr int kEvents = 256;
constexpr uint64_t kWake = 0;  // in the place of a guest's number

// Clients that connect together wait for this thread, and often for their own process too.
Micros PatienceBeside(uint64_t others) {
  constexpr Micros kLeastUs = 5'000'000;
  constexpr Micros kForEachUs = 25'000;
  constexpr Micros kMostUs = 30'000'000;
  return std::min(kLeastUs + kForEachUs * static_cast<Micros>(others), kMostUs);
}

bool Watch(int set, int descriptor, uint32_t events, uint64_t number) {
  epoll_event event{.events = events, .data = {.u64 = number}};
  return ::epoll_ctl(set, EPOLL_CTL_ADD, descriptor, &event) == 0;
}

void Silence(int bell) {
  eventfd_t ignored = 0;
  (void)::eventfd_read(bell, &ignored);
}

std::string HostOf(int socket) {
  sockaddr_storage storage{};
  auto* const address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof(storage);
  std::array<char, NI_MAXHOST> text{'?'};
  if (::getpeername(socket, address, &size) == 0) {
    (void)::getnameinfo(address, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  }
  return text.data();
}

}  // namespace

TlsGreeter::~TlsGreeter() {
  if (thread_.joinable()) {
    stop_ = true;
    (void)::eventfd_write(wake_, 1);
    thread_.Join();
  }
  for (const Guest& guest : new_) ::close(guest.arrival.socket);
  for (const Arrival& arrival : greeted_) ::close(arrival.socket);
  for (const auto& [number, guest] : guests_) ::close(guest.arrival.socket);
  for (const int descriptor : {set_, wake_, bell_}) {
    if (descriptor >= 0) ::close(descriptor);
  }
}

Status TlsGreeter::Start() {
  set_ = ::epoll_create1(EPOLL_CLOEXEC);
  wake_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  bell_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (bell_ < 0 || !Watch(set_, wake_, EPOLLIN, kWake))
    return {StatusCode::kIo, "no descriptors are left for TLS (ulimit -n)"};
  return thread_.Start("kvorum-tls", [this] { Loop(); });
}

void TlsGreeter::Greet(int socket, PortKind kind, Preamble preamble, bool lacks_room) {
  ++held_;
  {
    const std::lock_guard lock(mutex_);
    new_.push_back({.arrival = {socket, kind}, .awaited = preamble, .lacks_room = lacks_room});
  }
  (void)::eventfd_write(wake_, 1);
}

void TlsGreeter::ShrinkTo(size_t room) {
  if (held_ <= room) return;
  shrink_to_ = room;
  (void)::eventfd_write(wake_, 1);
}

std::vector<Arrival> TlsGreeter::TakeGreeted() {
  Silence(bell_);
  const std::lock_guard lock(mutex_);
  held_ -= greeted_.size();
  return std::exchange(greeted_, {});
}

std::vector<std::string> TlsGreeter::TakeComplaints() {
  const std::lock_guard lock(mutex_);
  return std::exchange(complaints_, {});
}

void TlsGreeter::Loop() {
  std::array<epoll_event, kEvents> events{};
  while (!stop_) {
    const int wait_ms = !ready_.empty() ? 0 : guests_.empty() ? -1 : kLookEveryMs;
    const int count = ::epoll_wait(set_, events.data(), kEvents, wait_ms);
    for (int i = 0; i < count; ++i) ready_.insert(uint64_t{events[i].data.u64});
    if (ready_.erase(kWake) > 0) Admit();
    if (!ready_.empty()) Step(*ready_.rbegin());
    while (!guests_.empty()) {
      const auto& [number, guest] = *guests_.begin();
      if (BootMicros() - guest.since < PatienceBeside(guest.ahead + last_number_ - number)) break;
      Drop(number, guest.awaited.proxy_header ? "its PROXY header did not come in time"
                                              : "the handshake was not finished in time");
    }
  }
}

void TlsGreeter::DisplaceOldest() {
  Drop(guests_.begin()->first, "maxclients was reached, and a newer client took its place");
}

void TlsGreeter::Admit() {
  Silence(wake_);
  std::vector<Guest> arrivals;
  {
    const std::lock_guard lock(mutex_);
    arrivals.swap(new_);
  }
  for (Guest& guest : arrivals) {
    const int socket = guest.arrival.socket;
    const int on = 1;
    (void)::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    const uint64_t number = ++last_number_;
    guests_[number] = {std::move(guest.arrival), guest.awaited, HostOf(socket), BootMicros(),
                       guests_.size()};
    if (guest.lacks_room && BootMicros() - guests_.begin()->second.since < kDisplaceableAfterUs) {
      Drop(number, "");
    } else if (!Watch(set_, socket, EPOLLIN | EPOLLOUT | EPOLLET, number)) {
      Drop(number, "no memory");
    } else if (guest.lacks_room) {
      DisplaceOldest();
    }
  }
  const size_t room = shrink_to_.exchange(SIZE_MAX);
  while (guests_.size() > room) DisplaceOldest();
}

// It peeks, so that the bytes after the header stay in the socket.
bool TlsGreeter::ReadProxyHeader(uint64_t number) {
  Guest& guest = guests_.at(number);
  const int socket = guest.arrival.socket;
  std::array<char, kMaxProxyHeaderBytes> bytes{};
  const ssize_t got = ::recv(socket, bytes.data(), bytes.size(), MSG_PEEK | MSG_DONTWAIT);
  const bool has_left = got == 0 || (got < 0 && errno != EAGAIN);
  const ProxyHeader header =
      ParseProxyHeader({bytes.data(), got < 0 ? 0 : static_cast<size_t>(got)});
  if (!has_left && header.state == ProxyHeader::State::kIncomplete) {
    ready_.erase(number);
    return false;
  }
  if (header.state != ProxyHeader::State::kComplete ||
      std::cmp_not_equal(::recv(socket, bytes.data(), header.bytes, MSG_DONTWAIT), header.bytes)) {
    Drop(number, has_left ? "" : "proxy-protocol-from lists it, but it sent no valid PROXY header");
    return false;
  }
  guest.awaited.proxy_header = false;
  guest.arrival.claimed = header.client;
  if (!header.client.empty()) guest.address = header.client.substr(0, header.client.rfind(':'));
  return true;
}

bool TlsGreeter::ShakeHands(uint64_t number) {
  Arrival& arrival = guests_.at(number).arrival;
  if (arrival.tls == nullptr)
    arrival.tls = TlsChannel::FromClient(certificates_.context(), arrival.socket);
  TlsChannel& tls = *arrival.tls;
  const ssize_t got = tls.Receive(kReadBytes, arrival.input);
  if (got <= 0 && got != -EAGAIN) {
    Drop(number, tls.fault());
    return false;
  }
  // A client of TLS 1.2 waits for the server's last flight before it sends a request.
  if (!tls.established() || (tls.has_unsent() && arrival.input.empty())) {
    if (tls.last_read() < 0) ready_.erase(number);
    return false;
  }
  handshakes_.Add();
  return true;
}

void TlsGreeter::Step(uint64_t number) {
  const Preamble awaited = guests_.at(number).awaited;
  if (awaited.proxy_header && !ReadProxyHeader(number)) return;
  if (awaited.tls && !ShakeHands(number)) return;
  Arrival& arrival = guests_.at(number).arrival;
  (void)::epoll_ctl(set_, EPOLL_CTL_DEL, arrival.socket, nullptr);
  {
    const std::lock_guard lock(mutex_);
    greeted_.push_back(std::move(arrival));
  }
  (void)::eventfd_write(bell_, 1);
  ready_.erase(number);
  guests_.erase(number);
}

// `why` is empty for a client that has just left, as the probe of a load balancer does.
void TlsGreeter::Drop(uint64_t number, const std::string& why) {
  const Guest& guest = guests_.at(number);
  if (!why.empty()) {
    if (guest.awaited.tls) failures_.Add();
    const Micros now = BootMicros();
    const auto [last, first] = complained_at_.try_emplace(why, now);
    if (first || now - last->second >= kComplainEveryUs) {
      last->second = now;
      std::string line = (guest.awaited.tls ? "TLS client at " : "client at ") + guest.address +
                         " refused: " + why;
      const std::lock_guard lock(mutex_);
      if (complaints_.size() < kMostComplaints) complaints_.push_back(std::move(line));
    }
  }
  ::close(guest.arrival.socket);
  --held_;
  ready_.erase(number);
  guests_.erase(number);
}

}  // namespace kvorum::server
