// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool backup: fetches a new snapshot (server/commands/backup.cc), and verifies it.
#include "server/tool/backup.h"

#include <iostream>

#include "resp/format.h"
#include "resp/reply_reader.h"
#include "server/tool/backup_check.h"
#include "server/tool/commands.h"
#include "server/tool/new_file.h"
#include "server/tool/remote.h"
#include "server/tool/state.h"
#include "server/tool/undo_data.h"

namespace kvorum::server {
namespace {

using std::chrono::steady_clock;

constexpr std::chrono::seconds kProgressEvery{2};

// Followers first. The given address comes last, because the others may not be in reach from here.
Result<std::vector<NamedNode>> NodesToAsk(ClusterClient& cluster) {
  std::vector<NamedNode> nodes;
  const Status status = cluster.WithAnyNode(kBackupPatience, [&nodes](const Connection& client) {
    const Result<std::string> reply = client->Call(Command{"RAFT", "NODES"});
    if (const auto values = ValuesOrError(reply); !values.ok()) return values.status();
    for (const resp::ReplyView row : resp::ReplyView(reply.value()).Elements()) {
      if (row.Field("role") != "follower") continue;
      nodes.push_back({resp::ParseUnsigned(row.Field("id")).value_or(0),
                       std::string(row.Field("address")), std::string(row.Field("peer_address"))});
    }
    return Status::Ok();
  });
  if (!status.ok()) return status;
  nodes.push_back(cluster.seed());
  return nodes;
}

Status Download(BlockingClient& client, BlockingClient& watcher, double rate, NewFile& file) {
  const auto snapshot = AwaitSnapshot(client, watcher);
  if (!snapshot.ok()) return snapshot.status();
  const RateLimit limit(rate);
  auto told = steady_clock::now();
  for (;;) {
    const auto part = ReadBackupPart(client, snapshot.value(), file.size());
    if (!part.ok() || part.value().bytes.empty()) return part.status();
    if (Status status = file.Append(part.value().bytes); !status.ok()) return status;
    if (steady_clock::now() - told >= kProgressEvery) {
      told = steady_clock::now();
      std::cerr << file.size() << " of " << part.value().file_size << " bytes\n";
    }
    limit.WaitFor(file.size());
  }
}

// Returns the slots that the backup has.
Result<SlotSet> BackupFrom(const ToolArguments& arguments, ClusterClient& cluster,
                           const NamedNode& node, double rate, NewFile& file) {
  const auto client = cluster.Connect(node, kBackupPatience);
  if (!client.ok()) return client.status();
  const std::string address = cluster.AddressFor(node);
  const auto watcher = cluster.Connect(node, kBackupPatience);
  if (!watcher.ok()) return watcher.status();
  if (Status status = Download(*client.value(), *watcher.value(), rate, file); !status.ok())
    return file.failed() ? status : Status(status.code(), address + ": " + status.message());
  const Result<CheckedBackup> backup = CheckBackup(file.draft());
  if (!backup.ok()) return backup.status();
  if (Status status = file.Keep(); !status.ok()) return status;
  if (!arguments.Has("--no-report")) ReportBackup(cluster, node);
  file.report() << arguments.words[1] << ": " << backup.value().keys << " keys at index "
                << backup.value().meta.index.value() << ", " << file.size() << " bytes from "
                << address << ", verified\n"
                << MissingSlots(backup.value().slots);
  return backup.value().slots;
}

}  // namespace

Result<std::vector<std::string>> AwaitSnapshot(BlockingClient& client, BlockingClient& watcher) {
  const std::string ping[] = {"RAFT", "NODES"};
  const std::string backup[] = {"RAFT", "BACKUP"};
  Status status = client.Call(ping).status();
  if (status.ok()) status = client.Send(RequestOf(backup));
  while (status.ok() && !client.Speaks(kProgressEvery)) status = watcher.Call(ping).status();
  auto values = ValuesOrError(status.ok() ? client.NextReply() : status);
  if (values.ok() && values.value().size() != 2)
    return Status(StatusCode::kCorrupt, "the reply names no snapshot");
  return values;
}

Result<BackupBytes> ReadBackupPart(BlockingClient& client, const std::vector<std::string>& snapshot,
                                   uint64_t offset) {
  auto part = Demand(client, {"RAFT", "BACKUP", snapshot[0], snapshot[1], std::to_string(offset)});
  if (!part.ok()) return part.status();
  if (part.value().size() != 2) return Status(StatusCode::kCorrupt, "the reply has no bytes");
  return BackupBytes{std::move(part.value()[0]), std::move(part.value()[1])};
}

void ReportBackup(ClusterClient& cluster, const NamedNode& node) {
  if (const auto client = cluster.Connect(node, kBackupPatience); client.ok())
    (void)Demand(*client.value(), {"RAFT", "BACKUP", "DONE"});
}

Status TakeBackup(const ToolArguments& arguments) {
  const int64_t rate = resp::ParseMemory(arguments.Option("--rate", "64mb")).value_or(0);
  if (rate <= 0) return {StatusCode::kInvalid, "--rate takes bytes per second, such as 64mb"};
  if (arguments.Has("--recent-log")) return SaveRecentLog(arguments, static_cast<double>(rate));
  if (arguments.options.contains("--all-shards"))
    return BackUpAllShards(arguments, static_cast<double>(rate));
  ClusterClient cluster(Credentials::From(arguments), arguments.words[0]);
  const auto nodes = NodesToAsk(cluster);
  if (!nodes.ok()) return nodes.status();
  NewFile file(arguments.words[1]);
  Status status;
  for (const NamedNode& node : nodes.value()) {
    if (Status begun = file.Begin(); !begun.ok()) return begun;
    if (!status.ok()) std::cerr << status.message() << "; asking " << node.address << '\n';
    const Result<SlotSet> slots =
        BackupFrom(arguments, cluster, node, static_cast<double>(rate), file);
    if (slots.ok())
      return DemandAllSlots(slots.value(), arguments, "Back up to a directory with --all-shards");
    status = slots.status();
    if (file.failed()) break;
  }
  return status;
}

}  // namespace kvorum::server
