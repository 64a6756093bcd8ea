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

std::string FirstReachable(const Credentials& credentials, const std::string& addresses) {
  const size_t comma = addresses.find(',');
  const std::string first = addresses.substr(0, comma);
  if (comma == std::string::npos) return addresses;
  const auto client = Reach(credentials, first, std::chrono::seconds(3));
  return client.ok() && client.value()->Call(Command{"PING"}).ok()
             ? first
             : FirstReachable(credentials, addresses.substr(comma + 1));
}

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
    if (!status.ok())
      failures += "\n  " + shard.Name() + ": " +
                  (shard.Leader() == nullptr ? "no leader" : status.message());
  }
  return failures.empty() ? Status::Ok() : Refusal("the command failed in:" + failures);
}

}  // namespace

Status CallNode(const ToolArguments& arguments) {
  const Command command(arguments.words.begin() + 1, arguments.words.end());
  if (arguments.Has("--all-shards")) return CallLeaders(arguments, command);
  const Credentials credentials = Credentials::From(arguments);
  const std::string node = FirstReachable(credentials, arguments.words[0]);
  return PrintValues(arguments.Has("--follow")
                         ? RoutedClient(credentials, node).Demand(0, {command})
                         : DemandAt(credentials, node, command));
}

}  // namespace kvorum::server
