// SPDX-License-Identifier: Apache-2.0
#include "server/tool/routed_client.h"

#include <numeric>
#include <thread>

#include "resp/reply_reader.h"
#include "store/keyspace/group_state.h"

namespace kvorum::server {

std::string RoutedClient::PresentAddress() const {
  return moved_to_.empty() ? cluster_->AddressFor(first_.value_or(cluster_->seed())) : moved_to_;
}

Result<BlockingClient*> RoutedClient::Connect(uint8_t database) {
  Route& connection = routes_[moved_to_];
  // A server may close a connection that was idle. Nothing else makes it speak unasked.
  if (connection.client == nullptr || connection.client->Speaks({})) {
    auto reached = !moved_to_.empty() ? cluster_->Connect({.address = moved_to_})
                   : first_           ? cluster_->Connect(*first_)
                                      : cluster_->ConnectToAny();
    if (!reached.ok()) return reached.status();
    connection = {std::move(reached).value()};
  }
  if (connection.database != database) {
    const auto selected = server::Demand(*connection.client, {"SELECT", std::to_string(database)});
    if (!selected.ok()) return selected.status();
    connection.database = database;
  }
  return connection.client.get();
}

Result<std::vector<std::string>> RoutedClient::Pipeline(uint8_t database,
                                                        const std::vector<Command>& commands) {
  constexpr size_t kMostRedirections = 10 + store::kMaxGroups;
  constexpr std::chrono::milliseconds kElectionPause{100};
  std::vector<std::string> replies(commands.size());
  std::vector<size_t> open(commands.size());
  std::iota(open.begin(), open.end(), 0);
  for (size_t tries = 0; !open.empty(); ++tries) {
    if (tries == kMostRedirections)
      return Status(StatusCode::kBusy, "the leader changes too often");
    const Result<BlockingClient*> client = Connect(database);
    if (MayPass(client.status()) && !moved_to_.empty() && tries + 2 < kMostRedirections) {
      // The leader may have died. The given node will name its successor. A load balancer may lead
      // the next connection to the leader.
      std::this_thread::sleep_for(kElectionPause);
      moved_to_.clear();
      routes_.erase(moved_to_);
      continue;
    }
    if (!client.ok()) return client.status();
    std::string requests;
    for (const size_t i : open) requests += RequestOf(commands[i]);
    Status status = client.value()->Send(requests);
    std::string next = moved_to_;
    for (const size_t i : std::exchange(open, {})) {
      Result<std::string> reply = status.ok() ? client.value()->NextReply() : status;
      if (!reply.ok()) {
        routes_.erase(moved_to_);
        return WithAddress(PresentAddress(), reply.status());
      }
      replies[i] = std::move(reply).value();
      if (!replies[i].starts_with("-MOVED")) continue;
      const std::string line = resp::ValuesIn(replies[i])[0];
      next = line.substr(line.rfind(' ') + 1);
      // Redis Cluster may leave out the host, which is then that of the sender.
      if (next.starts_with(':')) next.insert(0, HostOf(PresentAddress()));
      open.push_back(i);
    }
    moved_to_ = next;
  }
  return replies;
}

Result<std::vector<std::string>> RoutedClient::Demand(uint8_t database,
                                                      const std::vector<Command>& commands) {
  const auto replies = Pipeline(database, commands);
  if (!replies.ok()) return replies.status();
  for (const std::string& reply : replies.value()) {
    if (reply.starts_with('-')) return ErrorOf(resp::ValuesIn(reply)[0]);
  }
  return resp::ValuesIn(replies.value().back());
}

}  // namespace kvorum::server
