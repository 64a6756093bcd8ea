// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool call.
#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <sstream>

#include "resp/format.h"
#include "server/tool/cluster_job.h"
#include "server/tool/commands.h"
#include "server/tool/remote.h"
#include "server/tool/routed_client.h"

namespace kvorum::server {
namespace {

bool RepliesWithPairs(const Command& command) {
  const auto is = [&command](std::string_view name, std::string_view subcommand) {
    return command.size() > 1 && resp::EqualsIgnoreCase(command[0], name) &&
           resp::EqualsIgnoreCase(command[1], subcommand);
  };
  return is("raft", "info") || is("raft", "nodes") || is("raft", "shards") || is("config", "get");
}

// Programs get one value a line, as redis-cli prints into a pipe. At a terminal, or after a node's
// name, a field and its value share a line.
Status PrintValues(const Command& command, const Result<std::vector<std::string>>& values,
                   const std::string& prefix = "") {
  // A node that stops does not reply.
  if (resp::EqualsIgnoreCase(command[0], "shutdown") &&
      values.status().message().find("the server closed the connection") != std::string::npos)
    return Status::Ok();
  if (!values.ok()) return values.status();
  const bool in_pairs = (!prefix.empty() || ::isatty(STDOUT_FILENO) == 1) &&
                        RepliesWithPairs(command) && values.value().size() % 2 == 0;
  std::stringstream text;
  std::ostream& out = prefix.empty() ? std::cout : text;
  for (size_t count = 0; const std::string& value : values.value())
    out << value << (in_pairs && ++count % 2 == 1 ? ' ' : '\n');
  for (std::string line; std::getline(text, line);) std::cout << prefix << line << '\n';
  return Status::Ok();
}

// A node that runs a script or waits for its first members cannot say who it is.
bool AnswersOnlySomeCommands(const std::string& error) {
  return error.find("BUSY") != std::string::npos || error.find("LOADING") != std::string::npos ||
         error.find("no reply") != std::string::npos;
}

using NamedConnections = std::vector<std::pair<std::string, Result<Connection>>>;

// Only an address that the user has given needs no check.
Result<NamedConnections> ConnectToAllNodes(const ToolArguments& arguments) {
  const Credentials credentials = Credentials::From(arguments);
  const auto unchecked = [&credentials](const std::string& address) {
    ClusterClient one(credentials, address);
    one.AskForNoIdentity();
    return one.ConnectToAny(kSurveyTimeout);
  };
  ClusterClient cluster(credentials, arguments.words[0]);
  const Result<ClusterStatus> shards = SurveyCluster(cluster);
  NamedConnections all;
  if (!shards.ok()) {
    if (!AnswersOnlySomeCommands(shards.status().message())) return shards.status();
    for (const std::string& address : cluster.given())
      all.emplace_back(address, unchecked(address));
    all.emplace_back("other nodes", Refusal("no node can list the members"));
    return all;
  }
  for (const ShardStatus& shard : shards.value()) {
    for (const NodeStatus& node : shard.nodes) {
      if (node.Answers()) {
        all.emplace_back(node.Name(), cluster.Connect(node));
      } else if (AnswersOnlySomeCommands(node.problem) &&
                 std::ranges::count(cluster.given(), node.address) > 0) {
        all.emplace_back(node.Name(), unchecked(node.address));
      } else {
        all.emplace_back(node.Name(), Refusal(node.problem));
      }
    }
  }
  return all;
}

// All logins come first, because the command may change the password or the certificates.
Status CallAllNodes(const ToolArguments& arguments, const Command& command) {
  if (arguments.Has("--all-shards") || arguments.Has("--follow"))
    return Refusal("--all-nodes takes neither --all-shards nor --follow");
  const Result<NamedConnections> nodes = ConnectToAllNodes(arguments);
  if (!nodes.ok()) return nodes.status();
  std::string failures;
  for (const auto& [name, client] : nodes.value()) {
    const Status status = client.ok()
                              ? PrintValues(command, Demand(*client.value(), command), name + ": ")
                              : client.status();
    if (!status.ok()) failures += "\n  " + name + ": " + status.message();
  }
  return failures.empty() ? Status::Ok() : Refusal("the command failed at:" + failures);
}

// One attempt for each shard, because the command may not be safe to repeat.
Status CallLeaders(const ToolArguments& arguments, const Command& command) {
  ClusterJob job(arguments);
  if (Status status = job.Begin(); !status.ok()) return status;
  std::string failures;
  for (const ShardStatus& shard : job.shards()) {
    const Status status = PrintValues(command, job.TellLeader(shard, command));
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
  if (arguments.Has("--all-nodes")) return CallAllNodes(arguments, command);
  if (arguments.Has("--all-shards")) return CallLeaders(arguments, command);
  ClusterClient cluster(Credentials::From(arguments), arguments.words[0]);
  // A node that waits for its first members answers only few commands.
  if (!arguments.Has("--follow")) cluster.AskForNoIdentity();
  if (arguments.words[0].find(',') != std::string::npos) {
    const auto ping = [](const Connection& client) {
      return client->Call(Command{"PING"}).status();
    };
    if (Status status = cluster.WithAnyNode(kSurveyTimeout, ping); !status.ok()) return status;
  }
  return PrintValues(command, arguments.Has("--follow")
                                  ? RoutedClient(cluster, cluster.seed()).Demand(0, {command})
                                  : cluster.Ask(cluster.seed(), command));
}

}  // namespace kvorum::server
