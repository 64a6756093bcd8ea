// SPDX-License-Identifier: Apache-2.0
#include "server/tool/restore_layout.h"

#include <xxhash.h>
#include <algorithm>

#include "disk/posix_files.h"
#include "disk/snapshot_store.h"
#include "server/archive/archive_files.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/cluster_job.h"
#include "server/tool/history.h"
#include "server/tool/manifest.h"

namespace kvorum::server {
namespace {

struct SavedShard {
  std::string path;
  raft::Configuration members{};  // empty in an archive
};

struct SavedCluster {
  std::vector<SavedShard> shards;  // by their first slot
  std::string fingerprint;         // differs between any two states
};

using ShardMembers = std::vector<raft::Configuration::Ids>;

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
  std::ranges::sort(saved.shards, {}, [](const SavedShard& shard) {
    return shard.members.group.slots.ranges.front().first;
  });
  return saved;
}

// After a replacement or a split, the nodes' files no longer list the members. So on the backup's
// own machines, the backup decides.
Result<bool> IsOriginalMachine(const SavedCluster& saved, const Config& config) {
  for (const SavedShard& shard : saved.shards) {
    for (const NodeAddress& member : ParseAddresses(shard.members.addresses)) {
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
        "a configuration with join names no members, and the source lacks this node: list all "
        "present nodes in every file, without join, and add --new-members on every machine");
  ShardMembers shards;
  for (const FirstGroup& line : config.first_groups.empty()
                                    ? std::vector{FirstGroup{.nodes = config.cluster_nodes}}
                                    : config.first_groups) {
    shards.emplace_back();
    for (const NodeAddress& node : line.nodes) shards.back().push_back(node.id);
  }
  return shards;
}

Result<RestoreLayout> PlaceNode(SavedCluster saved, const Config& config, NodeId node,
                                bool new_members) {
  // The node's own data knows later changes than a backup, but only those of its shard.
  const raft::Configuration present =
      new_members || config.auto_id ? raft::Configuration() : LastMembersIn(config.dir);
  const bool has_peers = present.voters.size() > 1 && !present.addresses.empty();
  if (has_peers && saved.shards.size() == 1 && !present.group.InUse())
    saved.shards[0].members = present;
  const Result<bool> is_original = new_members ? false : IsOriginalMachine(saved, config);
  if (!is_original.ok()) return is_original.status();
  ShardMembers original;
  for (const SavedShard& shard : saved.shards) original.push_back(shard.members.voters);
  const Result<ShardMembers> chosen = is_original.value() ? original : ConfiguredMembers(config);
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
    for (const NodeId id : shards[i]) name += std::to_string(i) + ":" + disk::Hex16(id.value());
    if (!raft::Configuration::Has(shards[i], node)) continue;
    layout = {saved.shards[i].path, node, shards[i]};
    for (const NodeAddress& member : ParseAddresses(saved.shards[i].members.addresses)) {
      if (is_original.value() && raft::Configuration::Has(shards[i], member.id))
        layout.addresses[member.id] = AddressText(member);
    }
  }
  if (layout.members.empty())
    return Refusal("this node is no voter in the backup: start it empty after the others");
  if (has_peers && !is_original.value() &&
      (present.voters != layout.members || present.group.InUse() != (shards.size() > 1)))
    return Refusal(
        "this node's data has other members or shards than its configuration: list the present "
        "ones in every file, and add --new-members on every machine");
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
  if (histories.ok()) {
    // Each shard's node reads its own history, so only a time can be common to all.
    SavedCluster archive{
        std::vector(std::max<size_t>(config.first_groups.size(), 1), SavedShard{first}),
        "archive" + arguments.Option("--before")};
    if (config.first_groups.empty())
      archive.fingerprint += arguments.Option("--index") + arguments.Option("--skip");
    return PlaceNode(archive, config, self->id, arguments.Has("--new-members"));
  }
  const Result<SavedCluster> backup = ReadBackup(paths.value());
  if (!backup.ok()) return backup.status();
  if (paths.value().size() == 1 && backup.value().shards[0].members.group.slots != SlotSet())
    return Refusal(
        "this backup has only one of several shards: see docs/backup-and-recovery.md, Replace a "
        "lost shard");
  return PlaceNode(backup.value(), config, self->id, arguments.Has("--new-members"));
}

}  // namespace kvorum::server
