// SPDX-License-Identifier: Apache-2.0
#include "server/tool/restore_layout.h"

#include <xxhash.h>
#include <algorithm>

#include "disk/posix_files.h"
#include "disk/snapshot_store.h"
#include "server/archive/archive_files.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/archived_cluster.h"
#include "server/tool/cluster_job.h"
#include "server/tool/history.h"
#include "server/tool/manifest.h"

namespace kvorum::server {
namespace {

struct SavedShard {
  std::string path;
  raft::Configuration members;
  std::string history{};  // in an archive
};

struct SavedCluster {
  std::vector<SavedShard> shards;  // by their first slot
  std::string fingerprint;         // differs between any two states
};

using ShardMembers = std::vector<raft::Configuration>;  // by their first slot

Result<SavedCluster> ReadBackup(const std::vector<std::string>& paths) {
  disk::PosixFiles files("");
  SavedCluster saved;
  for (const std::string& path : paths) {
    const auto file = disk::SnapshotReader::OpenFile(files, path);
    if (!file.ok()) return file.status();
    const raft::SnapshotMeta& meta = file.value()->meta();
    saved.shards.push_back({path, meta.configuration});
    for (const uint64_t number :
         {file.value()->cluster_id(), meta.index.value(), meta.term.value()})
      saved.fingerprint += disk::Hex16(number);
  }
  return saved;
}

Result<SavedCluster> ReadArchivedCluster(const std::string& dir, const ToolArguments& arguments) {
  const auto shards = FindArchivedShards(dir, arguments);
  if (!shards.ok()) return shards.status();
  SavedCluster saved{{}, arguments.Option("--index") + " " + arguments.Option("--skip")};
  for (const ArchivedShard& shard : shards.value()) {
    saved.shards.push_back({dir, shard.members, shard.history});
    saved.fingerprint += shard.history + disk::Hex16(shard.last.value());
  }
  return saved;
}

Result<bool> HasThisMachine(const ShardMembers& shards, const Config& config) {
  for (const raft::Configuration& shard : shards) {
    for (const NodeAddress& member : ParseAddresses(shard.addresses)) {
      if (config.auto_id || !IsSamePeer(member, config.Self())) continue;
      if (member.id == config.node_id) return true;
      return Refusal("in the backup, this address belongs to node " +
                     std::to_string(member.id.value()) +
                     ": restore and start it with that node's configuration");
    }
  }
  return false;
}

Result<ShardMembers> ConfiguredMembers(const Config& config) {
  if (!config.join.empty())
    return Refusal(
        "this node was no member at the time of the source: add it after the restore. Or list all "
        "nodes in cluster-nodes or cluster-shard lines of every file, remove join and learner, and "
        "add --new-members on every machine");
  ShardMembers shards;
  for (const FirstGroup& line : config.first_groups.empty()
                                    ? std::vector{FirstGroup{.nodes = config.cluster_nodes}}
                                    : config.first_groups) {
    shards.emplace_back();
    for (const NodeAddress& node : line.nodes) shards.back().voters.push_back(node.id);
  }
  return shards;
}

// After a replacement or a split, the nodes' files no longer list the members. So the newest record
// of all shards decides, if it includes this machine. Otherwise the configuration does.
Result<ShardMembers> ChooseMembers(const SavedCluster& saved, const Config& config) {
  const raft::Configuration own =
      config.auto_id ? raft::Configuration() : LastMembersIn(config.dir);
  const bool has_peers = own.voters.size() > 1 && !own.addresses.empty();
  ShardMembers recorded;
  for (const SavedShard& shard : saved.shards) recorded.push_back(shard.members);
  if (has_peers && recorded.size() == 1 && own.group.slots.Covers({})) recorded = {own};
  const Result<bool> is_recorded = HasThisMachine(recorded, config);
  if (!is_recorded.ok()) return is_recorded.status();
  if (is_recorded.value()) return recorded;

  Result<ShardMembers> configured = ConfiguredMembers(config);
  if (!configured.ok() || !has_peers) return configured;
  if (!raft::Configuration::Has(own.voters, config.Self().id) ||
      std::ranges::count(configured.value(), own.voters, &raft::Configuration::voters) == 0 ||
      own.group.slots.Covers({}) == (configured.value().size() > 1))
    return Refusal(
        "this node's data has other members or shards than its configuration: list the present "
        "ones in every file, and add --new-members on every machine");
  return configured;
}

Result<RestoreLayout> PlaceNode(const SavedCluster& saved, const Config& config, NodeId node,
                                bool new_members) {
  const Result<ShardMembers> chosen =
      new_members ? ConfiguredMembers(config) : ChooseMembers(saved, config);
  if (!chosen.ok()) return chosen.status();
  const ShardMembers& shards = chosen.value();
  if (shards.size() != saved.shards.size()) {
    return Refusal("the source has " + std::to_string(saved.shards.size()) +
                   " shards, and the configuration " + std::to_string(shards.size()) +
                   ": kvorum-tool init --shards writes files that fit");
  }
  std::string name = saved.fingerprint;
  RestoreLayout layout{.node = node};
  for (size_t i = 0; i < shards.size(); ++i) {
    const raft::Configuration::Ids& voters = shards[i].voters;
    for (const NodeId id : voters) name += std::to_string(i) + ":" + disk::Hex16(id.value());
    if (!raft::Configuration::Has(voters, node)) continue;
    layout = {.source = saved.shards[i].path,
              .node = node,
              .members = voters,
              .history = saved.shards[i].history};
    for (const NodeAddress& member : ParseAddresses(shards[i].addresses)) {
      if (raft::Configuration::Has(voters, member.id))
        layout.addresses[member.id] = AddressText(member);
    }
  }
  if (layout.members.empty())
    return Refusal("this node is no voter in the backup: start it empty after the others");
  layout.cluster_id =
      config.cluster_id != 0 ? config.cluster_id : XXH3_64bits(name.data(), name.size()) | 1;
  return layout;
}

}  // namespace

Result<RestoreLayout> DeriveLayout(const ToolArguments& arguments, const Config& config) {
  const NodeAddress* const self = config.auto_id ? FindSeed(config, config.Self()) : &config.Self();
  if (self == nullptr) return Refusal("this node is no seed: start it empty after the others");
  const auto paths = SourcesIn(arguments.words[0]);
  if (!paths.ok()) return paths.status();
  const std::string& first = paths.value().front();
  disk::PosixFiles files("");
  const auto histories = ListArchive(files, first);
  if (histories.ok() && histories.value().empty())
    return RestoreLayout{first, self->id, {self->id}, {}, config.cluster_id};
  Result<SavedCluster> read =
      histories.ok() ? ReadArchivedCluster(first, arguments) : ReadBackup(paths.value());
  if (!read.ok()) return read.status();
  SavedCluster& saved = read.value();
  std::ranges::sort(saved.shards, {}, [](const SavedShard& shard) {
    const SlotSet& slots = shard.members.group.slots;
    return slots.empty() ? 0 : slots.ranges.front().first;
  });
  if (saved.shards.size() == 1 && !saved.shards[0].members.group.slots.Covers({}))
    return Refusal(
        "this backup has only one of several shards: see docs/backup-and-recovery.md, Replace a "
        "lost shard");
  if (saved.shards.size() == 1 && config.first_groups.size() > 1)
    return Refusal("the source has one shard: replace the cluster-shard lines with cluster-nodes");
  if (config.first_groups.size() > saved.shards.size())
    return Refusal("the source has " + std::to_string(saved.shards.size()) +
                   " shards, and the configuration " + std::to_string(config.first_groups.size()) +
                   ": remove the cluster-shard lines of shards that had no slots, and add their "
                   "ranges to another line");
  return PlaceNode(saved, config, self->id, arguments.Has("--new-members"));
}

}  // namespace kvorum::server
