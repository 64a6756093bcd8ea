// SPDX-License-Identifier: Apache-2.0
#include "metrics/http_endpoint.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <span>
#include <utility>

namespace kvorum::metrics {
namespace {

std::string_view Reason(int code) {
  switch (code) {
    case 200:
      return "OK";
    case 400:
      return "Bad Request";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    default:
      return "Service Unavailable";
  }
}

bool TryLater(ssize_t error) { return error == EAGAIN || error == EINTR; }

// An address of either family, and its length.
struct Endpoint {
  sockaddr_storage storage{};
  socklen_t length = 0;

  [[nodiscard]] const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
};

bool Parse(std::string address, uint16_t port, Endpoint* endpoint) {
  if (address.starts_with('@')) {
    sockaddr_un local{};
    local.sun_family = AF_UNIX;
    if (address.size() > sizeof(local.sun_path)) return false;
    // The first byte of an abstract name is 0.
    std::memcpy(local.sun_path + 1, address.data() + 1, address.size() - 1);
    endpoint->length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + address.size());
    std::memcpy(&endpoint->storage, &local, endpoint->length);
    return true;
  }
  if (address.starts_with('[') && address.ends_with(']')) {
    address = address.substr(1, address.size() - 2);
  }
  sockaddr_in four{};
  sockaddr_in6 six{};
  if (::inet_pton(AF_INET, address.c_str(), &four.sin_addr) == 1) {
    four.sin_family = AF_INET;
    four.sin_port = htons(port);
    std::memcpy(&endpoint->storage, &four, endpoint->length = sizeof(four));
    return true;
  }
  if (::inet_pton(AF_INET6, address.c_str(), &six.sin6_addr) != 1) return false;
  six.sin6_family = AF_INET6;
  six.sin6_port = htons(port);
  std::memcpy(&endpoint->storage, &six, endpoint->length = sizeof(six));
  return true;
}

void Close(int& descriptor) {
  if (descriptor >= 0) ::close(std::exchange(descriptor, -1));
}

class PlainStream final : public HttpStream {
 public:
  explicit PlainStream(int socket) : socket_(socket) {}

  ssize_t Receive(std::string& to) override {
    char buffer[4096];
    const ssize_t got = ::recv(socket_, buffer, sizeof(buffer), 0);
    if (got < 0) return -errno;
    to.append(buffer, static_cast<size_t>(got));
    return got;
  }
  ssize_t Send(std::string_view bytes) override {
    const ssize_t sent = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    return sent < 0 ? -errno : sent;
  }

 private:
  int socket_;
};

}  // namespace

HttpEndpoint::Connection::~Connection() {
  stream.reset();  // it may have last words
  ::close(socket);
}

HttpEndpoint::~HttpEndpoint() { Stop(); }

void HttpEndpoint::Handle(const std::string& path, std::function<HttpReply()> handler) {
  handlers_[path] = std::move(handler);
}

HttpReply HttpEndpoint::Answer(std::string_view method, std::string_view path) const {
  if (method != "GET" && method != "HEAD") return {405, "only GET and HEAD\n"};
  const auto it = handlers_.find(path.substr(0, path.find('?')));
  return it == handlers_.end() ? HttpReply{404, "no such page\n"} : it->second();
}

// Only the first line matters: METHOD PATH HTTP/1.x
std::string HttpEndpoint::Respond(std::string_view request) const {
  const std::string_view line = request.substr(0, request.find('\n'));
  const size_t path = line.find(' ');
  const size_t version = path == std::string_view::npos ? path : line.find(' ', path + 1);
  HttpReply reply{400, "this port speaks HTTP\n"};
  std::string_view method;
  if (version != std::string_view::npos && line.substr(version + 1).starts_with("HTTP/1.")) {
    method = line.substr(0, path);
    reply = Answer(method, line.substr(path + 1, version - path - 1));
  }
  std::string text = "HTTP/1.1 " + std::to_string(reply.code) + " ";
  text.append(Reason(reply.code));
  text += "\r\nContent-Type: " + reply.type +
          "\r\nContent-Length: " + std::to_string(reply.body.size()) + "\r\nConnection: close\r\n" +
          reply.headers + "\r\n";
  if (method != "HEAD") text += reply.body;
  return text;
}

Status HttpEndpoint::Listen(std::string address, uint16_t port, bool v6_only) {
  const bool optional = address.starts_with('-');
  if (optional) address.erase(0, 1);
  if (address == "*") address = "0.0.0.0";
  if (address == "::*") address = "::";
  const std::string where = "cannot serve metrics on " + address + ":" + std::to_string(port);
  Endpoint endpoint;
  if (!Parse(address, port, &endpoint)) return {StatusCode::kInvalid, where + ": not an address"};
  int listener = ::socket(endpoint.get()->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const int yes = 1;
  (void)::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
  if (v6_only) (void)::setsockopt(listener, IPPROTO_IPV6, IPV6_V6ONLY, &yes, sizeof(yes));
  if (listener >= 0 && ::bind(listener, endpoint.get(), endpoint.length) == 0 &&
      ::listen(listener, SOMAXCONN) == 0) {
    listeners_.push_back(listener);
    return Status::Ok();
  }
  const int error = errno;
  Close(listener);
  if (optional && error != EADDRINUSE) return Status::Ok();
  return {StatusCode::kBusy, where + ": " + std::strerror(error)};
}

// "::" alone also takes IPv4.
Status HttpEndpoint::Start(const std::vector<std::string>& addresses, uint16_t port) {
  for (const std::string& address : addresses) {
    if (Status status = Listen(address, port, addresses.size() > 1); !status.ok()) return status;
  }
  if (listeners_.empty()) return {StatusCode::kBusy, "cannot serve metrics: no address to bind"};
  if (::pipe2(stop_, O_CLOEXEC) != 0)
    return {StatusCode::kBusy, std::string("cannot serve metrics: ") + std::strerror(errno)};
  return thread_.Start("kvorum-http", [this] { Serve(); });
}

void HttpEndpoint::Stop() {
  Close(stop_[1]);
  thread_.Join();
  Close(stop_[0]);
  for (int listener : std::exchange(listeners_, {})) Close(listener);
}

void HttpEndpoint::Serve() {
  std::vector<pollfd> polled;
  for (;;) {
    polled = {{stop_[0], POLLIN, 0}};
    for (const int listener : listeners_) polled.push_back({listener, POLLIN, 0});
    for (const Connection& connection : connections_) {
      const short wanted =
          connection.reply.empty() && !connection.stream->WantsToWrite() ? POLLIN : POLLOUT;
      polled.push_back({connection.socket, wanted, 0});
    }
    const int look_again_ms = connections_.empty() ? -1 : 1'000;
    if (::poll(polled.data(), polled.size(), look_again_ms) < 0 && errno != EINTR) break;
    if (polled[0].revents != 0) break;
    size_t next = 1 + listeners_.size();
    for (auto it = connections_.begin(); it != connections_.end();) {
      const bool ready = polled[next++].revents != 0;
      const bool goes_on = !ready || (it->reply.empty() ? Read(*it) : Write(*it));
      if (goes_on && !it->IsLate()) {
        ++it;
        continue;
      }
      it = connections_.erase(it);
    }
    // Accept a few at a time, so that each new connection is read before it can be the oldest.
    for (const pollfd& listener : std::span(polled).subspan(1, listeners_.size())) {
      for (size_t i = 0; listener.revents != 0 && i < kMaxConnections / 4 && Accept(listener.fd);)
        ++i;
    }
  }
  connections_.clear();
}

bool HttpEndpoint::Accept(int listener) {
  const int socket = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
  const bool no_descriptors = socket < 0 && !TryLater(errno);
  if ((socket >= 0 && connections_.size() == kMaxConnections) ||
      (no_descriptors && !connections_.empty())) {
    connections_.pop_front();
  } else if (no_descriptors) {
    (void)::poll(nullptr, 0, 100);  // no descriptors: the listener stays ready, so wait a little
  }
  if (socket < 0) return false;
  connections_.emplace_back(socket, wrap_ ? wrap_(socket) : std::make_unique<PlainStream>(socket));
  return true;
}

bool HttpEndpoint::Read(Connection& connection) const {
  std::string& request = connection.request;
  const ssize_t got = connection.stream->Receive(request);
  if (got <= 0) return TryLater(-got);
  const bool whole = request.find("\r\n\r\n") != std::string::npos;
  if (!whole) return request.size() <= kMaxRequestBytes;
  connection.reply = Respond(request);
  return Write(connection);
}

bool HttpEndpoint::Write(Connection& connection) {
  const ssize_t sent = connection.stream->Send(connection.reply);
  if (sent < 0) return TryLater(-sent);
  connection.reply.erase(0, static_cast<size_t>(sent));
  return !connection.reply.empty();
}

}  // namespace kvorum::metrics
