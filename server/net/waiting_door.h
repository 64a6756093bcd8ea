// SPDX-License-Identifier: Apache-2.0
//
// The peer port of a node that waits for the others before it begins (server/net/founding.h). Every
// question (server/net/peer_question.h) gets the same reply, and all other links are closed. A
// thread of its own answers, because the main thread asks.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <deque>
#include <memory>
#include <string_view>
#include <thread>

#include "base/status.h"
#include "server/config/config.h"

namespace kvorum::server {

class WaitingDoor {
 public:
  // Both are borrowed.
  WaitingDoor(const Config& config, std::string_view reply) : config_(config), reply_(reply) {}
  ~WaitingDoor();
  WaitingDoor(const WaitingDoor&) = delete;
  WaitingDoor& operator=(const WaitingDoor&) = delete;

  Status Open();

 private:
  struct Link;

  void Accept();
  void Read(const std::shared_ptr<Link>& link);
  [[nodiscard]] bool Hear(Link& link, std::string_view bytes) const;

  const Config& config_;
  std::string_view reply_;
  boost::asio::io_context context_{1};
  boost::asio::ip::tcp::acceptor acceptor_{context_};
  std::deque<std::weak_ptr<Link>> links_;  // the oldest first
  std::thread thread_;
};

}  // namespace kvorum::server
