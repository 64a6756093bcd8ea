// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool backup --all-shards: snapshots of all shards at one moment
// (server/commands/backup.cc). The files of an earlier backup stay until the new manifest is there.
#include <algorithm>
#include <deque>
#include <iostream>
#include <thread>

#include "base/entropy.h"
#include "disk/snapshot_store.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/backup.h"
#include "server/tool/backup_check.h"
#include "server/tool/manifest.h"
#include "server/tool/new_file.h"

namespace kvorum::server {
namespace {

constexpr int kMomentTries = 10;
constexpr int kFirstHoldMs = 200;
constexpr int kLongestHoldMs = 2'000;
constexpr std::chrono::milliseconds kBetweenMoments{500};
constexpr std::chrono::milliseconds kAwaitSnapshots{20};

struct ShardDownload {
  std::string group;
  NamedNode leader;
  Connection client{};
  std::vector<std::string> snapshot{};  // index and term
  std::string name{};
  std::unique_ptr<NewFile> file{};
  bool done = false;
};
using ShardDownloads = std::deque<ShardDownload>;

// Another try may work, unless the node refuses the request itself.
Status AtNode(const NamedNode& node, const Status& status) {
  return {MayPass(status) ? StatusCode::kBusy : StatusCode::kInvalid,
          WithAddress(node.address, status).message()};
}

Result<ShardDownloads> FindLeaders(ClusterClient& cluster) {
  const auto rows = cluster.ListShards(kBackupPatience);
  if (!rows.ok()) return AtNode({}, rows.status());
  ShardDownloads shards;
  for (const ShardRow& row : rows.value()) {
    if (row.slots.empty()) continue;
    auto leader = cluster.Connect(row.master, kBackupPatience);
    if (!leader.ok()) return AtNode({}, leader.status());
    shards.push_back({row.id, row.master, std::move(leader).value()});
  }
  return shards;
}

// All leaders get the request before any reply is awaited.
Status TellLeaders(ShardDownloads& shards, const std::vector<std::string>& argv) {
  Status first;
  for (ShardDownload& shard : shards) (void)shard.client->Send(RequestOf(argv));
  for (ShardDownload& shard : shards) {
    auto reply = ValuesOrError(shard.client->NextReply());
    if (!reply.ok() && first.ok()) first = AtNode(shard.leader, reply.status());
    if (reply.ok() && reply.value().size() == 2) shard.snapshot = std::move(reply).value();
  }
  return first;
}

Status FixMoment(ShardDownloads& shards, int hold_ms) {
  const Status marked = TellLeaders(shards, {"RAFT", "BACKUP", "MARK", std::to_string(hold_ms)});
  const Status unmarked = TellLeaders(shards, {"RAFT", "BACKUP", "UNMARK"});
  return marked.ok() ? unmarked : marked;
}

// In turns, because a node keeps only a snapshot that is being read.
Status DownloadAll(ShardDownloads& shards, double rate) {
  const RateLimit limit(rate);
  for (uint64_t bytes = 0; !std::ranges::all_of(shards, &ShardDownload::done);) {
    const uint64_t before = bytes;
    for (ShardDownload& shard : shards) {
      if (shard.done) continue;
      const auto part = ReadBackupPart(*shard.client, shard.snapshot, shard.file->size());
      if (part.status().message().starts_with("TRYAGAIN")) continue;
      if (!part.ok())
        return {StatusCode::kBusy, shard.leader.address + ": " + part.status().message()};
      if (Status status = shard.file->Append(part.value().bytes); !status.ok()) return status;
      shard.done = part.value().bytes.empty();
      bytes += part.value().bytes.size();
    }
    if (bytes == before) std::this_thread::sleep_for(kAwaitSnapshots);
    limit.WaitFor(bytes);
  }
  return Status::Ok();
}

// GROUP-RUN.snap.partial, or its lock.
bool IsShardDraft(std::string_view name) {
  constexpr size_t kDigits = 16;
  const size_t dot = name.find('.');
  uint64_t ignored = 0;
  return dot == 2 * kDigits + 1 && disk::ParseHex16(name.substr(0, kDigits), &ignored) &&
         (name.substr(dot) == ".snap.partial" || name.substr(dot) == ".snap.partial.lock");
}

class ClusterBackup {
 public:
  ClusterBackup(const ToolArguments& arguments, double rate)
      : arguments_(arguments),
        cluster_(Credentials::From(arguments), arguments.words[0]),
        rate_(rate),
        manifest_file_(PathOf(kManifestName)) {}

  Status Run() {
    Status status = files_.MakeDir(arguments_.words[1]);
    if (status.ok()) status = manifest_file_.Begin();
    if (!status.ok()) return status;
    RemoveOldDrafts();
    for (int tries = 1;; ++tries) {
      status = Try(std::min(kFirstHoldMs * tries, kLongestHoldMs));
      if (status.code() != StatusCode::kBusy || tries == kMomentTries) return status;
      std::cerr << status.message() << "; trying again\n";
      std::this_thread::sleep_for(kBetweenMoments);
    }
  }

 private:
  [[nodiscard]] std::string PathOf(const std::string& name) const {
    return disk::JoinPath(arguments_.words[1], name);
  }

  // A killed run leaves drafts with other names than this run's. No other run is writing here,
  // because this one holds the manifest's lock.
  void RemoveOldDrafts() {
    const auto names = files_.List(arguments_.words[1]);
    if (!names.ok()) return;
    for (const std::string& name : names.value()) {
      if (IsShardDraft(name)) (void)files_.Remove(PathOf(name));
    }
  }

  Status Try(int hold_ms) {
    auto found = FindLeaders(cluster_);
    if (!found.ok()) return found.status();
    ShardDownloads& shards = found.value();
    if (Status status = FixMoment(shards, hold_ms); !status.ok()) return status;
    for (ShardDownload& shard : shards) {
      uint64_t branch = 0;
      if (shard.snapshot.empty() || !disk::ParseHex16(shard.group, &branch))
        return {StatusCode::kCorrupt, shard.leader.address + ": the reply names no snapshot"};
      shard.name = shard.group + "-" + disk::Hex16(run_) + ".snap";
      shard.file = std::make_unique<NewFile>(PathOf(shard.name));
      if (Status status = shard.file->Begin(); !status.ok()) return status;
    }
    if (Status status = DownloadAll(shards, rate_); !status.ok()) return status;
    manifest_ = {};
    unsaved_ = {};
    report_.clear();
    for (const ShardDownload& shard : shards) {
      if (Status status = Verify(shard); !status.ok()) return status;
    }
    if (!unsaved_.ranges.empty())
      return {StatusCode::kBusy, "no known shard has the slots " + unsaved_.Text()};
    return Publish(shards);
  }

  Status Verify(const ShardDownload& shard) {
    const Result<CheckedBackup> backup = CheckBackup(shard.file->draft());
    if (!backup.ok()) return backup.status();
    if (backup.value().has_unfinished_import)
      return {StatusCode::kInvalid, "this state contains an unfinished import"};
    const raft::Configuration& members = backup.value().meta.configuration;
    const SlotSet& slots = members.group.slots;
    if (members.group.division || slots.empty() || !slots.Minus(unsaved_).ranges.empty())
      return {StatusCode::kBusy, "the slots " + slots.Text() + " have no single owner"};
    unsaved_ = unsaved_.Minus(slots);
    cluster_id_ = backup.value().cluster_id;
    std::string line = "cluster-group " + slots.Text();
    for (const auto& [id, text] : members.addresses) {
      const std::optional<MemberPlace> place = ParsePlace(id, text);
      line += " " + std::to_string(id.value()) + "=" + (place ? AddressText(place->address) : text);
    }
    manifest_.shards.push_back({members.group.branch, shard.name, members.Members(), line});
    report_ += PathOf(shard.name) + ": slots " + slots.Text() + ", " +
               std::to_string(backup.value().keys) + " keys at index " +
               std::to_string(backup.value().meta.index.value()) + ", verified\n";
    return Status::Ok();
  }

  Status Publish(ShardDownloads& shards) {
    const auto earlier = ReadManifest(arguments_.words[1]);
    Status status = manifest_file_.Append(manifest_.Text(cluster_id_));
    for (ShardDownload& shard : shards) {
      if (status.ok()) status = shard.file->Keep();
    }
    if (status.ok()) status = manifest_file_.Keep();
    if (!status.ok()) return status;
    if (earlier.ok() && earlier.value()) {
      for (const Manifest::Shard& old : earlier.value()->shards)
        (void)files_.Remove(PathOf(old.file));
    }
    for (const ShardDownload& shard : shards) {
      if (!arguments_.Has("--no-report")) ReportBackup(cluster_, shard.leader);
    }
    std::cout << report_ << arguments_.words[1] << ": all slots at one moment\n";
    return Status::Ok();
  }

  const ToolArguments& arguments_;
  ClusterClient cluster_;
  double rate_;
  disk::PosixFiles files_{""};
  NewFile manifest_file_;
  uint64_t run_ = Entropy();  // keeps the names apart from those of the earlier backup
  Manifest manifest_;
  SlotSet unsaved_;
  uint64_t cluster_id_ = 0;
  std::string report_;
};

}  // namespace

Status BackUpAllShards(const ToolArguments& arguments, double rate) {
  if (arguments.words[1] == "-")
    return {StatusCode::kInvalid, "--all-shards writes a directory, not standard output"};
  return ClusterBackup(arguments, rate).Run();
}

}  // namespace kvorum::server
