// SPDX-License-Identifier: Apache-2.0
#include "server/tool/undo_data.h"

#include <iostream>
#include <thread>

#include "resp/reply_reader.h"
#include "server/tool/backup.h"
#include "server/tool/new_file.h"
#include "server/tool/seeds.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

Status FetchUndoFile(BlockingClient& client, const std::string& entry, const std::string& name,
                     const std::string& folder, double rate) {
  if (name.find('/') != std::string::npos)
    return {StatusCode::kCorrupt, "the node names a path as a file"};
  NewFile file(disk::JoinPath(folder, name));
  const auto began = std::chrono::steady_clock::now();
  Status status = file.Begin();
  while (status.ok()) {
    const auto part =
        Demand(client, {"RAFT", "BACKUP", "UNDO", entry, name, std::to_string(file.size())});
    if (!part.ok()) return part.status();
    if (part.value().empty() || part.value()[0].empty()) return file.Keep();
    status = file.Append(part.value()[0]);
    std::this_thread::sleep_until(
        began + std::chrono::duration<double>(static_cast<double>(file.size()) / rate));
  }
  return status;
}

}  // namespace

Result<std::vector<ShardAddresses>> ListShards(const Credentials& credentials,
                                               const std::string& addresses) {
  const size_t comma = addresses.find(',');
  const auto seed =
      AskSeed(credentials, addresses.substr(0, comma), {"RAFT", "GROUPS"}, kBackupPatience);
  if (!seed.ok())
    return comma == std::string::npos ? seed.status()
                                      : ListShards(credentials, addresses.substr(comma + 1));
  std::vector<ShardAddresses> shards;
  for (const resp::ReplyView row : resp::ReplyView(seed.value().reply).Elements()) {
    shards.push_back({std::string(row.Field("slots"))});
    for (const std::string_view word : store::WordsOf(row.Field("addresses"))) {
      const std::string& address = shards.back().nodes.emplace_back(word);
      // The wrong server would get the password.
      if (IsLoopbackElsewhere(address, *seed.value().client))
        return Status(StatusCode::kInvalid, address + " is on another machine: run this there");
    }
    if (shards.back().nodes.empty())
      return Status(StatusCode::kInvalid, "this needs release 0.5.0 or newer");
  }
  return shards;
}

Status FetchUndoData(const Credentials& credentials, const std::string& node,
                     std::optional<uint64_t> entry, const std::string& folder, double rate) {
  const auto reached = Reach(credentials, node);
  const auto watcher = Reach(credentials, node);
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
  const Status status =
      FetchUndoData(Credentials::From(arguments), node, std::nullopt, folder, rate);
  if (!status.ok()) return WithAddress(node, status);
  std::cout << folder << ": an archive of the log that " << node
            << " had since its last snapshot\n";
  return Status::Ok();
}

}  // namespace kvorum::server
