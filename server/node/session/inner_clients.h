// SPDX-License-Identifier: Apache-2.0
//
// Sessions without a socket, through which a node sends commands to its own shard or to another.
// They are routed like a client of the proxy port, and their owner reads their output.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/node/session/sessions.h"

namespace kvorum::server {

// The node's thread.
class InnerClients {
  struct Release {
    InnerClients* owner;
    void operator()(Session* session) const { owner->released_.push_back(session); }
  };

 public:
  // The session is closed at the end of the turn in which this is destroyed.
  using Handle = std::unique_ptr<Session, Release>;

  // `close`: Node::Closed.
  InnerClients(Surroundings& around, Sessions& sessions, std::function<void(Session&)> close)
      : around_(around), sessions_(sessions), close_(std::move(close)) {}

  // An empty login is the node itself. `only`: the shard for commands without keys.
  Handle Open(const Login& login, std::optional<Branch> only) {
    Session& session = sessions_.Open(Source::kFanOut, PortKind::kProxy);
    session.peer_address = "node-" + std::to_string(around_.config().node_id.value()) + ":0";
    session.authenticated = true;
    session.login = login;
    session.across.only = only;
    return {&session, Release{this}};
  }
  void Send(Session& session, OwnedRequest request) {
    request.mute = false;
    request.sequence = ++session.last_sequence;
    sessions_.PutBack(session, std::move(request));
  }
  // A session for one command.
  Handle Ask(const Login& login, std::optional<Branch> only, OwnedRequest request) {
    Handle session = Open(login, only);
    Send(*session, std::move(request));
    return session;
  }
  // Call it once a turn.
  void CloseReleased() {
    for (Session* const session : std::exchange(released_, {})) close_(*session);
  }

 private:
  Surroundings& around_;
  Sessions& sessions_;
  std::function<void(Session&)> close_;
  std::vector<Session*> released_;
};

}  // namespace kvorum::server
