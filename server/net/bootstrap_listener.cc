// SPDX-License-Identifier: Apache-2.0
#include "server/net/bootstrap_listener.h"

#include <array>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <string>
#include <utility>

#include "server/config/limits.h"
#include "server/net/listen.h"

namespace kvorum::server {

using boost::asio::ip::tcp;
using boost::system::error_code;

struct BootstrapListener::Link {
  Link(tcp::socket from, PeerChannel::Options options)
      : socket(std::move(from)),
        silence(socket.get_executor(), PeerChannel::kSilence),
        channel(std::move(options)) {}

  tcp::socket socket;
  boost::asio::steady_timer silence;
  PeerChannel channel;
  std::array<char, 4096> room{};
  std::string output;  // of the write under way
};

BootstrapListener::~BootstrapListener() {
  context_.stop();
  thread_.Join();
}

Status BootstrapListener::Open() {
  std::string note;  // the reactor tells it later
  if (Status status = ListenForPeers(credentials_.config, acceptor_, &note); !status.ok())
    return status;
  Accept();
  return thread_.Start("kvorum-boot", [this] { context_.run(); });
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
    std::erase_if(links_, [](const std::weak_ptr<Link>& link) { return link.expired(); });
    if (links_.size() == kStrangersHeard) {
      if (const auto oldest = links_.front().lock()) oldest->socket.close(ignored);
      links_.pop_front();
    }
    socket.set_option(tcp::no_delay(true), ignored);
    PeerChannel::Options options = credentials_.For(socket.native_handle());
    const auto link = std::make_shared<Link>(std::move(socket), std::move(options));
    links_.push_back(link);
    link->silence.async_wait([weak = links_.back()](const error_code&) {
      const std::shared_ptr<Link> silent = weak.lock();
      if (silent == nullptr) return;
      silent->channel.AnnounceTls();
      Write(silent);
    });
    Read(link);
    Accept();
  });
}

void BootstrapListener::Write(const std::shared_ptr<Link>& link) {
  if (!link->output.empty() || link->channel.queued() == 0) return;
  link->output = link->channel.TakeOutput();
  boost::asio::async_write(link->socket, boost::asio::buffer(link->output),
                           [link](const error_code& error, size_t) {
                             link->output.clear();
                             if (!error) Write(link);
                           });
}

void BootstrapListener::Read(const std::shared_ptr<Link>& link) {
  link->socket.async_read_some(boost::asio::buffer(link->room),
                               [this, link](const error_code& error, size_t got) {
                                 if (!error && Hear(*link, {link->room.data(), got})) Read(link);
                                 Write(link);
                               });
}

// False: the link ends. The reply does not wait for the question, which is read and dropped.
bool BootstrapListener::Hear(Link& link, std::string_view bytes) {
  PeerChannel& channel = link.channel;
  if (channel.is_open()) return true;
  const PeerChannel::Event event = channel.Next(bytes);
  if (event != PeerChannel::Event::kHello) return event == PeerChannel::Event::kNone;
  const Hello& hello = channel.hello();
  const std::scoped_lock lock(mutex_);
  if (channel.is_proved() && hello.kind == LinkKind::kControl)
    call_ = {hello.cluster_id, hello.to, hello.Announced()};
  if (hello.kind != LinkKind::kQuestion) return false;
  channel.Answer(LinkVerdict::kWelcome);
  if (channel.is_open()) channel.SendBody(reply_);
  return channel.is_open();
}

}  // namespace kvorum::server
