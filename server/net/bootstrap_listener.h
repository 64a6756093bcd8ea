// SPDX-License-Identifier: Apache-2.0
//
// The peer port of a node that waits for the others before it begins (server/startup/phase.h).
// Every question (server/net/peer_question.h) gets the same reply, and all other links are closed.
// A thread of its own answers, because the main thread asks.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/thread.h"
#include "server/net/peer_credentials.h"
#include "server/startup/phase.h"

namespace kvorum::server {

class BootstrapListener {
 public:
  BootstrapListener(PeerCredentials credentials, std::string_view reply)
      : credentials_(credentials), reply_(reply) {}
  ~BootstrapListener();
  BootstrapListener(const BootstrapListener&) = delete;
  BootstrapListener& operator=(const BootstrapListener&) = delete;

  Status Open();
  void Say(std::string reply);
  // Returns the newest call of a member, and forgets it.
  MemberCall TakeCall();

 private:
  struct Link;

  void Accept();
  static void Write(const std::shared_ptr<Link>& link);
  void Read(const std::shared_ptr<Link>& link);
  [[nodiscard]] bool Hear(Link& link, std::string_view bytes);

  PeerCredentials credentials_;
  std::mutex mutex_;  // for the next two
  std::string reply_;
  MemberCall call_;
  boost::asio::io_context context_{1};
  boost::asio::ip::tcp::acceptor acceptor_{context_};
  std::deque<std::weak_ptr<Link>> links_;  // the oldest first
  Thread thread_;
};

}  // namespace kvorum::server
