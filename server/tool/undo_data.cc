// SPDX-License-Identifier: Apache-2.0
#include "server/tool/undo_data.h"

#include <iostream>

#include "server/tool/backup.h"
#include "server/tool/new_file.h"

namespace kvorum::server {
namespace {

Status FetchUndoFile(BlockingClient& client, const std::string& entry, const std::string& name,
                     const std::string& folder, double rate) {
  if (name.find('/') != std::string::npos)
    return {StatusCode::kCorrupt, "the node names a path as a file"};
  NewFile file(disk::JoinPath(folder, name));
  const RateLimit limit(rate);
  Status status = file.Begin();
  while (status.ok()) {
    const auto part =
        Demand(client, {"RAFT", "BACKUP", "UNDO", entry, name, std::to_string(file.size())});
    if (!part.ok()) return part.status();
    if (part.value().empty() || part.value()[0].empty()) return file.Keep();
    status = file.Append(part.value()[0]);
    limit.WaitFor(file.size());
  }
  return status;
}

}  // namespace

Status FetchUndoData(ClusterClient& cluster, const NamedNode& node, std::optional<uint64_t> entry,
                     const std::string& folder, double rate) {
  const auto reached = cluster.Connect(node);
  const auto watcher = cluster.Connect(node);
  if (!reached.ok() || !watcher.ok()) return reached.ok() ? watcher.status() : reached.status();
  BlockingClient& client = *reached.value();
  std::string index = std::to_string(entry.value_or(0));
  auto names = entry ? Demand(client, {"RAFT", "BACKUP", "UNDO", index})
                     : Demand(client, {"RAFT", "BACKUP", "KEEP"});
  if (!entry && !names.ok()) return names.status();
  // A node writes its undo data when it begins a snapshot.
  if (!entry || !names.ok()) {
    const auto snapshot = AwaitSnapshot(client, *watcher.value());
    if (!snapshot.ok()) return snapshot.status();
    if (!entry) index = snapshot.value()[0];
    names = Demand(client, {"RAFT", "BACKUP", "UNDO", index});
    if (!names.ok()) return names.status();
  }
  Status status = disk::PosixFiles("").MakeDir(folder);
  for (const std::string& name : names.value()) {
    if (status.ok()) status = FetchUndoFile(client, index, name, folder, rate);
  }
  return status;
}

// From the named node only, because each node takes its snapshots at other times.
Status SaveRecentLog(const ToolArguments& arguments, double rate) {
  const std::string node = arguments.words[0].substr(0, arguments.words[0].find(','));
  const std::string& folder = arguments.words[1];
  if (folder == "-" || arguments.Has("--all-shards"))
    return {StatusCode::kInvalid, "--recent-log writes one node's log into a directory"};
  ClusterClient cluster(Credentials::From(arguments), node);
  Status status = cluster.ConnectToAny().status();
  if (status.ok()) status = FetchUndoData(cluster, cluster.seed(), std::nullopt, folder, rate);
  if (!status.ok()) return WithAddress(node, status);
  std::cout << folder << ": an archive of the log that " << node
            << " had since its last snapshot\n";
  return Status::Ok();
}

}  // namespace kvorum::server
