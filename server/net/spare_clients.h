// SPDX-License-Identifier: Apache-2.0
//
// The few connections above maxclients, through which an operator can end a connection leak. The
// dispatcher lets them only log in and administer. They become ordinary clients when there is room.
//
// The leak would fill these places, too. So a new connection displaces the one that has been idle
// for longest. Users with all rights go later, and those that have administered go last.
#pragma once

#include <vector>

#include "server/net/connection.h"
#include "server/node/node.h"

namespace kvorum::server {

// The reactor's thread.
class SpareClients {
 public:
  explicit SpareClients(Node& node) : node_(node) {}

  // Call these for every client connection. Opened may close this one or another one.
  void Opened(Connection& connection);
  void Closed(const Connection& connection);
  // Once a turn.
  void Tend();

 private:
  struct Client {
    Connection* connection;
    Session* session;
  };

  void Promote();
  static void TurnAway(Client client);

  Node& node_;
  std::vector<Client> clients_;  // the oldest first
};

}  // namespace kvorum::server
