// SPDX-License-Identifier: Apache-2.0
//
// Makes a change of users, settings, scripts or functions in every group. Each group gets the
// command from a session of its own, with the client's login. The client gets its reply when all
// have answered, or an error that names the groups that may lack the change.
#pragma once

#include <functional>
#include <map>

#include <memory>
#include <vector>
#include "server/node/cluster/group_map.h"
#include "server/node/execute/wait_list.h"
#include "server/node/session/sessions.h"

namespace kvorum::server {

// The node's thread.
class EveryGroup {
 public:
  // `close`: Node::Closed.
  EveryGroup(Surroundings& around, Sessions& sessions, const GroupMap& groups, WaitList& waits,
             std::function<void(Session&)> close)
      : around_(around),
        sessions_(sessions),
        groups_(groups),
        waits_(waits),
        close_(std::move(close)) {}

  [[nodiscard]] static bool IsFor(const Session& session, const store::CommandRow& row);
  Verdict Run(Session& session, const Request& request);
  // Call it once a turn. Closes the senders of waits that have ended.
  void CloseFinished();

 private:
  using Senders = std::map<Branch, Session*>;

  void AddSenders(const Login& login, const OwnedRequest& request, Senders& senders);
  void Reply(const Senders& senders, resp::Reply& reply) const;

  Surroundings& around_;
  Sessions& sessions_;
  const GroupMap& groups_;
  WaitList& waits_;
  std::function<void(Session&)> close_;
  std::vector<std::shared_ptr<Senders>> runs_;  // each is shared with its wait
};

}  // namespace kvorum::server
