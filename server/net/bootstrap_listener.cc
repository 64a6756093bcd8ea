// SPDX-License-Identifier: Apache-2.0
#include "server/net/bootstrap_listener.h"

#include <array>
#include <chrono>
#include <string>
#include <utility>

#include "server/config/limits.h"
#include "server/config/peer_trust.h"
#include "server/net/listen.h"
#include "server/net/peer_frame.h"

namespace kvorum::server {

using boost::asio::ip::tcp;
using boost::system::error_code;

struct BootstrapListener::Link {
  explicit Link(tcp::socket from) : socket(std::move(from)) {}

  tcp::socket socket;
  ListenerHandshake handshake;
  std::array<char, 512> room{};
  std::string greeting;
};

BootstrapListener::~BootstrapListener() {
  context_.stop();
  if (thread_.joinable()) thread_.join();
}

Status BootstrapListener::Open() {
  std::string note;  // the reactor tells it later
  if (Status status = ListenForPeers(config_, acceptor_, &note); !status.ok()) return status;
  Accept();
  thread_ = std::thread([this] { context_.run(); });
  return Status::Ok();
}

void BootstrapListener::Say(std::string reply) {
  const std::scoped_lock lock(mutex_);
  reply_ = std::move(reply);
}

MemberCall BootstrapListener::TakeCall() {
  const std::scoped_lock lock(mutex_);
  return std::exchange(call_, {});
}

void BootstrapListener::Accept() {
  acceptor_.async_accept([this](const error_code& error, tcp::socket socket) {
    if (error) {
      std::this_thread::sleep_for(std::chrono::microseconds(kAcceptPauseUs));
      return Accept();
    }
    error_code ignored;
    if (links_.size() == kStrangersHeard) {
      if (const auto oldest = links_.front().lock()) oldest->socket.close(ignored);
      links_.pop_front();
    }
    const auto link = std::make_shared<Link>(std::move(socket));
    links_.push_back(link);
    // The first bytes of a connection always fit.
    link->socket.write_some(boost::asio::buffer(link->handshake.challenge()), ignored);
    Read(link);
    Accept();
  });
}

void BootstrapListener::Read(const std::shared_ptr<Link>& link) {
  link->socket.async_read_some(boost::asio::buffer(link->room),
                               [this, link](const error_code& error, size_t got) {
                                 if (!error && Hear(*link, {link->room.data(), got})) Read(link);
                               });
}

// False: the link ends. The reply does not wait for the question, which is read and dropped.
bool BootstrapListener::Hear(Link& link, std::string_view bytes) {
  ListenerHandshake& handshake = link.handshake;
  if (handshake.proved()) return true;
  link.greeting += bytes;
  error_code error;
  const auto secrets = SecretsFor(config_, link.socket.remote_endpoint(error).address());
  Hello hello;
  size_t size = 0;
  std::string why;
  const FrameState state = handshake.Read(link.greeting, secrets, &hello, &size, &why);
  if (state != FrameState::kReady) return state == FrameState::kNeedMore;
  const std::scoped_lock lock(mutex_);
  if (handshake.proved() && hello.kind == LinkKind::kControl)
    call_ = {hello.cluster_id, hello.to, hello.Announced()};
  if (error || hello.kind != LinkKind::kQuestion) return false;
  const bool welcome = handshake.proved() && handshake.keys().back.encrypts;
  std::string answer = handshake.Answer(welcome ? LinkVerdict::kWelcome : LinkVerdict::kRefused);
  if (welcome) {
    FrameSeal back(handshake.keys().back);
    answer += SealedFrame(reply_, back);
  }
  link.socket.write_some(boost::asio::buffer(answer), error);
  return welcome;
}

}  // namespace kvorum::server
