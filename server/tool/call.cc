// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool call.
#include <iostream>

#include "server/tool/cluster_job.h"
#include "server/tool/commands.h"
#include "server/tool/remote.h"
#include "server/tool/routed_client.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::seconds kChoiceTimeout{3};

// One value a line, as redis-cli prints into a pipe.
Status PrintValues(const Result<std::vector<std::string>>& values) {
  if (!values.ok()) return values.status();
  for (const std::string& value : values.value()) std::cout << value << '\n';
  return Status::Ok();
}

// One attempt for each shard, because the command may not be safe to repeat.
Status CallLeaders(const ToolArguments& arguments, const Command& command) {
  ClusterJob job(arguments);
  if (Status status = job.Begin(); !status.ok()) return status;
  std::string failures;
  for (const ShardStatus& shard : job.shards()) {
    const Status status = PrintValues(job.TellLeader(shard, command));
    if (status.ok()) continue;
    const bool has_leader = shard.Leader() != nullptr;
    failures += "\n  " + shard.Name() + ": " + (has_leader ? status.message() : "no leader");
    for (const NodeStatus& node : shard.nodes) {
      if (!has_leader && !node.Answers()) failures += "\n    " + node.Name() + ": " + node.problem;
    }
  }
  return failures.empty() ? Status::Ok() : Refusal("the command failed in:" + failures);
}

}  // namespace

Status CallNode(const ToolArguments& arguments) {
  const Command command(arguments.words.begin() + 1, arguments.words.end());
  if (arguments.Has("--all-shards")) return CallLeaders(arguments, command);
  ClusterClient cluster(Credentials::From(arguments), arguments.words[0]);
  // A node that waits for its first members answers only few commands.
  if (!arguments.Has("--follow")) cluster.AskForNoIdentity();
  if (arguments.words[0].find(',') != std::string::npos) {
    const auto ping = [](const Connection& client) {
      return client->Call(Command{"PING"}).status();
    };
    if (Status status = cluster.WithAnyNode(kChoiceTimeout, ping); !status.ok()) return status;
  }
  return PrintValues(arguments.Has("--follow")
                         ? RoutedClient(cluster, cluster.seed()).Demand(0, {command})
                         : cluster.Ask(cluster.seed(), command));
}

}  // namespace kvorum::server
