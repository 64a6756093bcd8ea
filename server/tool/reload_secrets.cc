// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool reload-secrets: no node reloads unless all can.
#include <algorithm>
#include <array>
#include <iostream>

#include "server/tool/cluster_job.h"
#include "server/tool/commands.h"

namespace kvorum::server {
namespace {

// False also if the user may not ask.
bool LacksSecretFiles(Connection& client) {
  return std::ranges::all_of(
      std::array{"requirepass-file", "cluster-secret-file"}, [&client](const char* directive) {
        const auto pair = Demand(*client, {"CONFIG", "GET", directive});
        return pair.ok() && pair.value().size() == 2 && pair.value()[1].empty();
      });
}

}  // namespace

Status ReloadSecrets(const ToolArguments& arguments) {
  ClusterJob job(arguments);
  Status status = job.Begin();
  if (status.ok()) status = job.DemandAllNodes();
  if (!status.ok()) return status;
  std::vector<std::pair<std::string, Connection>> nodes;
  for (const auto& [shard, node] : job.Members()) {
    auto client = job.cluster().Connect(node);
    status = client.ok() ? Demand(*client.value(), {"RAFT", "RELOAD-SECRETS", "DRYRUN"}).status()
                         : client.status();
    if (!status.ok())
      return Refusal("nothing is reloaded. " + node.Name() + ": " + status.message());
    if (LacksSecretFiles(client.value())) {
      std::cerr << "warning: " << node.Name()
                << " has neither requirepass-file nor cluster-secret-file, so it reloads nothing\n";
    }
    nodes.emplace_back(node.Name(), std::move(client).value());
  }
  // All at once, because the first reload may revoke this tool's password on the other nodes.
  for (const auto& [name, client] : nodes)
    (void)client->Send(RequestOf(Command{"RAFT", "RELOAD-SECRETS"}));
  for (const auto& [name, client] : nodes) {
    const auto changed = ValuesOrError(client->NextReply());
    if (!changed.ok()) {
      status = Refusal(name + ": " + changed.status().message());
      continue;
    }
    std::cout << name << (changed.value().empty() ? ": unchanged" : ": reloaded");
    for (const std::string& directive : changed.value()) std::cout << ' ' << directive;
    std::cout << '\n';
  }
  return status;
}

}  // namespace kvorum::server
