// SPDX-License-Identifier: Apache-2.0
#include "server/tool/restore_layout.h"

#include <xxhash.h>
#include <algorithm>
#include <filesystem>

#include "disk/identity.h"
#include "resp/format.h"
#include "server/config/cluster_id.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/cluster_job.h"
#include "server/tool/data_directory.h"
#include "server/tool/history.h"

namespace kvorum::server {
namespace {

using ShardMembers = std::vector<raft::Configuration>;  // by their first slot

constexpr const char* kOtherLayouts =
    "--layout present restores into the shards that the nodes' data has, and --layout config into "
    "those of their files";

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
  std::vector<FirstGroup> lines = config.first_groups;
  if (lines.empty()) lines.push_back({.nodes = config.cluster_nodes});
  for (const FirstGroup& line : lines) {
    shards.emplace_back().group.slots = line.slots;
    for (const NodeAddress& node : line.nodes) shards.back().voters.push_back(node.id);
  }
  return shards;
}

// The data that tells the present layout. A restored shard knows none until it has met the others.
std::string PresentDataIn(const std::string& dir) {
  std::string present = dir;
  for (const std::filesystem::path& replaced : DataDirectory(dir).ReplacedStates()) {
    if (!LastMembersIn(present).group.Waits()) break;
    present = replaced;
  }
  return present;
}

// After a split or a replacement, the files of each shard may list only its own nodes. Then each
// shard would become a cluster with all slots, so only the one with the first slot may.
Result<ShardMembers> ConfiguredForOneCluster(const Config& config) {
  Result<ShardMembers> shards = ConfiguredMembers(config);
  if (!shards.ok() || shards.value().size() > 1 || config.auto_id) return shards;
  const Result<store::GroupState> known = LastShardsIn(PresentDataIn(config.dir));
  if (!known.ok()) return shards;
  for (const auto& [branch, record] : known.value().others) {
    const auto is_listed = [&record](NodeId id) { return record.members.contains(id); };
    if (!record.slots.Has(0) || std::ranges::any_of(shards.value()[0].voters, is_listed)) continue;
    return Refusal("this node's configuration leaves out the shard of the slots " +
                   record.slots.Text() +
                   ", whose machines would restore a second cluster: use --layout present on every "
                   "machine, or list all nodes in every file. If those machines are gone, restore "
                   "into an empty directory");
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

  Result<ShardMembers> configured = ConfiguredForOneCluster(config);
  if (!configured.ok() || !has_peers) return configured;
  if (!raft::Configuration::Has(own.voters, config.Self().id) ||
      std::ranges::count(configured.value(), own.voters, &raft::Configuration::voters) == 0 ||
      own.group.slots.Covers({}) == (configured.value().size() > 1))
    return Refusal(
        "this node's data has other members or shards than its configuration: list the present "
        "ones in every file, and add --new-members on every machine. Or choose another layout: " +
        std::string(kOtherLayouts));
  return configured;
}

bool IsInLines(const Config& config, NodeId id) {
  return std::ranges::count(config.shard_seeds, id, &NodeAddress::id) > 0;
}

// The machines of a retired shard are usually gone, and its slots would have no owner. A node with
// a line for that shard waits for it.
Status CheckRetired(const SavedCluster& saved, const ShardMembers& shards, const Config& config) {
  if (shards.size() < 2) return Status::Ok();
  const Result<store::GroupState> known = LastShardsIn(config.dir);
  if (!known.ok()) return Status::Ok();
  store::GroupRecords records = known.value().others;
  records[known.value().own.branch] = known.value().own;
  for (size_t i = 0; i < shards.size(); ++i) {
    const raft::Group& group = saved.shards[i].members.group;
    const auto record = records.find(group.branch);
    if (record == records.end() || !record->second.retired) continue;
    for (const NodeId id : shards[i].voters) {
      if (!record->second.members.contains(id) || IsInLines(config, id)) continue;
      return Refusal("the source has the slots " + group.slots.Text() + " on node " +
                     std::to_string(id.value()) + ", whose shard was retired since. " +
                     kOtherLayouts +
                     ". If you restore that shard's machines too, add --layout backup");
    }
  }
  return Status::Ok();
}

// Until the members change for the first time, only the cluster id tells who they are.
bool BeganAsConfigured(const std::string& dir, Config config) {
  disk::PosixFiles files("");
  const auto identity = disk::ReadIdentity(files, dir);
  config.cluster_id = 0;
  return identity.ok() && identity.value() && identity.value()->cluster_id == ClusterIdOf(config);
}

// The voters of other shards are not known, so each machine lists the learners too.
Result<ShardMembers> PresentMembers(const Config& config) {
  const std::string dir = PresentDataIn(config.dir);
  const raft::Configuration own = config.auto_id ? raft::Configuration() : LastMembersIn(dir);
  const Result<store::GroupState> known = LastShardsIn(dir);
  if (own.voters.empty() && known.ok() && !config.auto_id && BeganAsConfigured(dir, config))
    return ConfiguredMembers(config);
  if (own.voters.empty() || !known.ok())
    return Refusal(config.dir +
                   " does not tell the present layout: use --layout config on every machine");
  ShardMembers shards{own};
  for (const auto& [branch, record] : known.value().others) {
    raft::Configuration& shard = shards.emplace_back();
    shard.group.slots = record.slots;
    shard.addresses = record.members;
    for (const auto& [id, address] : record.members) shard.voters.push_back(id);
  }
  if (own.group.slots.empty())
    return Refusal("this node's shard has no slots: restore the others, and add it again");
  std::erase_if(shards, [](const raft::Configuration& shard) { return shard.group.slots.empty(); });
  std::ranges::sort(shards, {},
                    [](const auto& shard) { return shard.group.slots.ranges.front().first; });
  SlotSet unowned;
  size_t owned = 0;
  for (const raft::Configuration& shard : shards) {
    unowned = unowned.Minus(shard.group.slots);
    owned += shard.group.slots.size();
  }
  if (!unowned.empty() || owned != SlotSet().size())
    return Refusal(config.dir +
                   " does not know one owner for each slot: use --layout config on every machine");
  for (const FirstGroup& line : config.first_groups) {
    const auto is_needed = [&shards](const NodeAddress& node) {
      return std::ranges::any_of(shards,
                                 [&node](const auto& shard) { return shard.Contains(node.id); });
    };
    if (std::ranges::none_of(line.nodes, is_needed))
      return Refusal(
          "the nodes would wait for the cluster-shard line of node " +
          std::to_string(line.nodes.front().id.value()) +
          ", which has no slots now: remove that line, and add its ranges to another one");
  }
  return shards;
}

// `slots` has those of each shard.
std::string DescribeShards(const ShardMembers& shards, const std::vector<SlotSet>& slots,
                           const Config& config) {
  std::string text;
  for (size_t i = 0; i < shards.size(); ++i) {
    std::vector<NodeAddress> known = ParseAddresses(shards[i].addresses);
    for (const auto* const list : {&config.shard_seeds, &config.cluster_nodes})
      known.insert(known.end(), list->begin(), list->end());
    text += "  slots " + slots[i].Text() + ":";
    for (const NodeId id : shards[i].voters) {
      const auto node = std::ranges::find(known, id, &NodeAddress::id);
      text += " " + std::to_string(id.value());
      if (node != known.end()) text += "=" + node->host + ":" + std::to_string(node->port);
    }
    text += "\n";
  }
  return text;
}

// Returns the index of the node's shard.
Result<size_t> JoinShard(const ShardMembers& shards, RestoreLayout& layout) {
  for (size_t i = 0; i < shards.size(); ++i) {
    const raft::Configuration::Ids& voters = shards[i].voters;
    if (!raft::Configuration::Has(voters, layout.node)) continue;
    layout.target.members = voters;
    for (const NodeAddress& member : ParseAddresses(shards[i].addresses)) {
      if (raft::Configuration::Has(voters, member.id))
        layout.addresses[member.id] = AddressText(member);
    }
    return i;
  }
  return Refusal("this node is no voter in the backup: start it empty after the others");
}

uint64_t IdOf(const std::string& name) { return XXH3_64bits(name.data(), name.size()) | 1; }

Status CheckShardCount(const SavedCluster& saved, size_t configured, const std::string& advice) {
  if (configured == saved.shards.size()) return Status::Ok();
  return Refusal("the source has " + std::to_string(saved.shards.size()) +
                 " shards, and the configuration " + std::to_string(configured) + ": " + advice +
                 ". Or choose another layout: " + kOtherLayouts);
}

Status KeepLayout(const SavedCluster& saved, const Config& config, const ToolArguments& arguments,
                  RestoreLayout& layout) {
  if (saved.shards.size() == 1 && config.first_groups.size() > 1)
    return Refusal(
        "the source has one shard: replace the cluster-shard lines with cluster-nodes, or add "
        "--layout config");
  if (config.first_groups.size() > saved.shards.size())
    return CheckShardCount(saved, config.first_groups.size(),
                           "remove the cluster-shard lines of shards that had no slots, and add "
                           "their ranges to another line");
  const Result<ShardMembers> chosen =
      arguments.Has("--new-members") ? ConfiguredMembers(config) : ChooseMembers(saved, config);
  if (!chosen.ok()) return chosen.status();
  const ShardMembers& shards = chosen.value();
  Status status =
      CheckShardCount(saved, shards.size(), "kvorum-tool init --shards writes files that fit");
  if (status.ok() && !arguments.Has("--layout")) status = CheckRetired(saved, shards, config);
  const Result<size_t> own = status.ok() ? JoinShard(shards, layout) : status;
  if (!own.ok()) return own.status();
  std::string name = saved.fingerprint;
  std::vector<SlotSet> slots;
  for (size_t i = 0; i < shards.size(); ++i) {
    for (const NodeId id : shards[i].voters)
      name += std::to_string(i) + ":" + disk::Hex16(id.value());
    slots.push_back(saved.shards[i].members.group.slots);
  }
  layout.parts = {saved.shards[own.value()]};
  layout.machines = DescribeShards(shards, slots, config);
  layout.target.cluster_id = config.cluster_id != 0 ? config.cluster_id : IdOf(name);
  return Status::Ok();
}

// The cluster id depends on the layout and on all options that change the state, so machines that
// have chosen differently never form a cluster.
Status ChangeLayout(const SavedCluster& saved, const Config& config, const ToolArguments& arguments,
                    RestoreLayout& layout) {
  const Result<ShardMembers> chosen = arguments.Option("--layout") == "present"
                                          ? PresentMembers(config)
                                          : ConfiguredForOneCluster(config);
  const Result<size_t> own = chosen.ok() ? JoinShard(chosen.value(), layout) : chosen.status();
  if (!own.ok()) return own.status();
  const ShardMembers& shards = chosen.value();
  std::string name = saved.fingerprint + " layout " + std::to_string(config.cluster_id);
  NewPlace place;
  std::vector<SlotSet> slots;
  for (const raft::Configuration& shard : shards) {
    slots.push_back(shard.group.slots);
    name += ";" + shard.group.slots.Text() + ":";
    raft::Configuration::Ids members = shard.Members();
    std::ranges::sort(members);
    for (const NodeId id : members) name += disk::Hex16(id.value());
    if (&shard != &shards[own.value()])
      place.seeds.addresses.insert(shard.addresses.begin(), shard.addresses.end());
  }
  name += " " + std::to_string(resp::ParseMemory(arguments.Option("--maxmemory")).value_or(-1)) +
          (arguments.Has("--hold-expiry") ? " held" : "") +
          (arguments.Has("--reset-users") ? " reset" : "");
  place.seeds.cluster_id = IdOf(name);
  if (shards.size() > 1) {
    place.group = {.branch = Branch(IdOf(name + " " + slots[own.value()].Text())),
                   .epoch = 1,
                   .slots = slots[own.value()],
                   .rejoining = raft::Rejoining::kAsks};
  }
  layout.parts = saved.shards;
  layout.machines = DescribeShards(shards, slots, config);
  layout.target.cluster_id = place.seeds.cluster_id;
  layout.target.slots = slots[own.value()];
  layout.target.place = std::move(place);
  return Status::Ok();
}

}  // namespace

Result<RestoreLayout> DeriveLayout(const ToolArguments& arguments, const Config& config) {
  const std::string choice = arguments.Option("--layout", "backup");
  const bool changes = choice != "backup";
  if (changes && choice != "present" && choice != "config")
    return Refusal("--layout takes backup, present or config");
  if (!changes && arguments.Has("--maxmemory"))
    return Refusal("--maxmemory needs --layout present or --layout config");
  if (changes && arguments.Has("--new-members"))
    return Refusal("--layout " + choice + " decides on the members: leave out --new-members");
  const NodeAddress* const self = config.auto_id ? FindSeed(config, config.Self()) : &config.Self();
  if (self == nullptr) return Refusal("this node is no seed: start it empty after the others");
  const auto saved = ReadSavedCluster(arguments);
  if (!saved.ok()) return saved.status();
  RestoreLayout layout{.node = self->id};
  if (!saved.value()) {
    if (changes)
      return Refusal(
          "--layout needs a backup file, a backup directory with its manifest, or an archive");
    layout.parts = {{arguments.words[0], {}}};
    layout.target = {.cluster_id = config.cluster_id, .members = {self->id}};
    return layout;
  }
  if (const SlotSet lacking = saved.value()->Lacking({}); !lacking.empty())
    return Refusal("this backup has only one of several shards, and lacks the slots " +
                   lacking.Text() + ": see docs/recover/lost-shard.md");
  const Status status = changes ? ChangeLayout(*saved.value(), config, arguments, layout)
                                : KeepLayout(*saved.value(), config, arguments, layout);
  if (!status.ok()) return status;
  return layout;
}

}  // namespace kvorum::server
