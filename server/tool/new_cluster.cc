// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool restore SOURCE DIR ID, and restore SOURCE --config FILE.
#include <sys/stat.h>
#include <unistd.h>

#include <charconv>
#include <filesystem>
#include <iostream>
#include <sstream>

#include "base/entropy.h"
#include "disk/posix_files.h"
#include "resp/format.h"
#include "server/config/config_load.h"
#include "server/config/service_dir.h"
#include "server/tool/commands.h"
#include "server/tool/data_directory.h"
#include "server/tool/first_state.h"
#include "server/tool/manifest.h"
#include "server/tool/redis_file.h"
#include "server/tool/restore_layout.h"
#include "server/tool/slot_merge.h"

namespace kvorum::server {
namespace {

// A restore that is run again empties the target's snapshot folder.
bool IsSnapshotOfTarget(const std::string& source, const std::filesystem::path& target) {
  std::error_code missing;
  const std::filesystem::path file = std::filesystem::canonical(source, missing);
  return std::filesystem::equivalent(file.parent_path(), target / "snapshots", missing);
}

// The server runs as the owner of its directory, and could not read files of root.
void GiveFilesToOwner(const std::string& target) {
  struct stat folder{};
  if (::geteuid() != 0 || ::stat(target.c_str(), &folder) != 0 || folder.st_uid == 0) return;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator it(target, error), end; it != end;
       it.increment(error)) {
    if (::lchown(it->path().c_str(), folder.st_uid, folder.st_gid) != 0)
      std::cerr << "kvorum-tool: cannot change the owner of " << it->path().string() << '\n';
  }
}

// The file of one shard, if the source is the backup of a whole cluster.
Result<std::string> ChooseSource(const ToolArguments& arguments, NodeId node,
                                 std::optional<Branch> branch) {
  const auto manifest = ReadManifest(arguments.words[0]);
  if (!manifest.ok()) return manifest.status();
  if (!manifest.value()) return arguments.words[0];
  const std::vector<Manifest::Shard>& shards = manifest.value()->shards;
  std::string choices;
  for (const Manifest::Shard& shard : shards) {
    if (shards.size() == 1 ||
        (branch ? shard.branch == *branch : std::ranges::count(shard.nodes, node) > 0))
      return disk::JoinPath(arguments.words[0], shard.file);
    choices += "\n  --shard " + disk::Hex16(shard.branch.value());
  }
  choices +=
      branch
          ? "\nFor a shard that had no slots then, add --slots, or give the file of one of these."
          : "\nOr take all keys with --slots 0-16383.";
  return Status(StatusCode::kInvalid, arguments.words[0] + ": choose one of its shards:" + choices);
}

Result<std::optional<Branch>> GroupOption(const ToolArguments& arguments) {
  uint64_t branch = 0;
  if (!arguments.options.contains("--shard")) return std::optional<Branch>();
  if (disk::ParseHex16(arguments.Option("--shard"), &branch)) return std::optional(Branch(branch));
  return Status(StatusCode::kInvalid, "--shard takes 16 hex digits, as RAFT SHARDS shows them");
}

// `restore` prints 16 hexadecimal digits. Without a letter or 0x, the number is decimal. 0:
// invalid.
uint64_t ParseClusterId(std::string_view text) {
  const bool prefixed = text.starts_with("0x");
  const bool as_printed =
      text.size() == 16 && text.find_first_not_of("0123456789") != std::string_view::npos;
  if (prefixed) text.remove_prefix(2);
  uint64_t id = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, id, prefixed || as_printed ? 16 : 10);
  return parsed.ec == std::errc() && parsed.ptr == end ? id : 0;
}

Result<uint64_t> ClusterIdOption(const ToolArguments& arguments) {
  const uint64_t id = ParseClusterId(arguments.Option("--cluster-id"));
  if (id != 0) return id;
  return Status(StatusCode::kInvalid,
                "--cluster-id takes a positive 64-bit number: decimal, or hexadecimal with 0x");
}

void WarnOfDecimalClusterId(const ToolArguments& arguments) {
  const std::string text = arguments.Option("--cluster-id");
  if (uint64_t as_hex = 0; disk::ParseHex16(text, &as_hex) && as_hex != ParseClusterId(text)) {
    std::cerr << "kvorum-tool: warning: --cluster-id " << text
              << " is read as decimal. For the id that restore printed, write 0x" << text << '\n';
  }
}

// 0: invalid.
NodeId ParseNodeId(std::string_view text) {
  uint64_t id = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, id);
  return NodeId(parsed.ec == std::errc() && parsed.ptr == end ? id : 0);
}

// From --members and --cluster-id. Without them, the target has neither.
Result<RestoreTarget> MembershipIn(const ToolArguments& arguments) {
  RestoreTarget target{.names_cluster = arguments.Has("--cluster-id")};
  if (!arguments.Has("--members") && arguments.Option("--cluster-id", "0") == "0") return target;
  if (!arguments.Has("--members") || !arguments.Has("--cluster-id"))
    return Status(StatusCode::kInvalid, "--members and --cluster-id must be given together");
  const Result<uint64_t> id = ClusterIdOption(arguments);
  if (!id.ok()) return id.status();
  target.cluster_id = id.value();
  std::istringstream list(arguments.Option("--members") + ",");
  for (std::string word; std::getline(list, word, ',');)
    target.members.push_back(ParseNodeId(word));
  if (std::ranges::count(target.members, NodeId()) > 0)
    return Status(StatusCode::kInvalid, "--members takes node ids, with commas");
  return target;
}

// The shard's own file comes first, because it knows the shard's earlier restores.
Status ChooseSlots(const ToolArguments& arguments, StateRecipe& recipe, RestoreTarget& target) {
  const Result<SlotSet> slots = SlotsIn(arguments.Option("--slots"));
  const auto saved = slots.ok() ? ReadSavedCluster(arguments) : slots.status();
  if (!saved.ok()) return saved.status();
  if (!saved.value())
    return {StatusCode::kInvalid,
            "--slots needs a backup file, a backup directory with its manifest, or an archive"};
  recipe.parts = saved.value()->shards;
  target.slots = slots.value();
  if (!target.branch && (!slots.value().Covers({}) || !target.members.empty())) {
    return {StatusCode::kInvalid,
            "--slots needs --shard, to replace a lost shard. Only --slots 0-16383 without "
            "--members makes a single node"};
  }
  if (target.branch && recipe.maxmemory)
    return {StatusCode::kInvalid,
            "a lost shard takes the settings of the others: leave out --maxmemory"};
  if (!target.branch) target.place.emplace();
  std::ranges::stable_partition(recipe.parts, [&target](const SavedShard& shard) {
    return shard.members.group.branch == target.branch;
  });
  if (const SlotSet lacking = saved.value()->Lacking(slots.value()); !lacking.empty())
    std::cerr << "warning: the source lacks the slots " << lacking.Text()
              << ", which will be empty\n";
  return Status::Ok();
}

Result<Config> ReadNodeConfig(const ToolArguments& arguments) {
  std::vector<std::string> line{std::filesystem::path(".") / arguments.Option("--config")};
  if (arguments.Has("--dir")) line.push_back("--dir=" + arguments.Option("--dir"));
  std::vector<std::string> environment;
  for (char** variable = environ; *variable != nullptr; ++variable)
    environment.emplace_back(*variable);
  Config config;
  CommandLine ignored;
  if (Status status = LoadConfig(line, environment, &config, &ignored); !status.ok()) return status;
  if (config.cluster_id != 0 && arguments.Option("--layout", "backup") != "backup")
    return Status(
        StatusCode::kInvalid,
        "another layout needs a cluster id of its own: remove cluster-id from the configuration");
  if (arguments.Has("--cluster-id")) {
    const Result<uint64_t> id = ClusterIdOption(arguments);
    if (!id.ok()) return id.status();
    WarnOfDecimalClusterId(arguments);
    config.cluster_id = id.value();
  }
  if (!config.dir_given)
    return Status(StatusCode::kInvalid, "the configuration has no dir: add --dir");
  const Result<std::string> other = OtherDirOfService(config);
  if (!arguments.Has("--dir") && other.ok() && !other.value().empty()) {
    return Status(StatusCode::kInvalid, "dir is " + config.dir +
                                            ", but the systemd service has its data in " +
                                            other.value() + ": choose one with --dir");
  }
  return config;
}

Status RestoreInto(const std::filesystem::path& draft, const RestoreLayout& layout,
                   StateRecipe recipe) {
  RestoreTarget target = layout.target;
  target.names_cluster = target.cluster_id != 0;
  if (!target.names_cluster) target.cluster_id = Entropy() | 1;
  const SavedShard& first_part = layout.parts.front();
  recipe.source = first_part.path;
  recipe.parts = layout.parts;
  if (!first_part.history.empty()) recipe.point.history = first_part.history;
  disk::PosixFiles files("");
  FirstState first(files, std::move(recipe));
  const disk::Identity identity{target.cluster_id, layout.node, Entropy() | 1};
  const auto restored = disk::Restore(files, first_part.path, draft, identity, target.members, [&] {
    auto made = first.Make(target);
    if (made.ok() && made.value()) made.value()->addresses = layout.addresses;
    return made;
  });
  if (!restored.ok()) return restored.status();
  std::cout << "The new cluster " << disk::Hex16(target.cluster_id)
            << " has everything up to index " << restored.value().index.value() << ".\n";
  std::cerr << "RAFT INFO shows that id in decimal, as " << target.cluster_id << ".\n";
  first.ReportData();
  if (!target.names_cluster) first.ReportShard();
  return Status::Ok();
}

void PrintPlan(const RestoreLayout& layout, const std::string& source, const std::string& dir) {
  const SavedShard& part = layout.parts.front();
  std::cout << "Plan: restore ";
  if (layout.target.slots) {
    std::cout << "the slots " << layout.target.slots->Text() << " of " << source;
  } else {
    std::cout << (part.history.empty() ? "" : "history " + part.history + " of ") << part.path;
  }
  std::cout << " into " << dir << ", as node " << layout.node.value() << " of the members";
  for (const NodeId id : layout.target.members) std::cout << ' ' << id.value();
  std::cout << ".\n";
  if (!layout.machines.empty())
    std::cout << "The cluster needs the same restore on these nodes:\n" << layout.machines;
}

}  // namespace

// The old state stays in place until the new one is complete beside it.
Status RestoreByConfig(const ToolArguments& arguments) {
  if (IsRdbFile(arguments.words[0]))
    return {StatusCode::kInvalid, "this is an RDB file: start a node with --import, or use --to"};
  const Result<StateRecipe> recipe = StateRecipe::From(arguments);
  const Result<Config> config = recipe.ok() ? ReadNodeConfig(arguments) : recipe.status();
  const Result<RestoreLayout> layout =
      config.ok() ? DeriveLayout(arguments, config.value()) : config.status();
  if (!layout.ok()) return layout.status();
  const std::filesystem::path dir = config.value().dir;
  DataDirectory directory(dir);
  auto lock = directory.Lock();
  if (!lock.ok()) return lock.status();
  if (directory.HasRunIn(layout.value().target.cluster_id)) {
    return {StatusCode::kInvalid,
            "the new cluster would have the id of this directory's cluster, whose other nodes "
            "would disrupt it: give a new --cluster-id NUMBER on every machine"};
  }
  PrintPlan(layout.value(), arguments.words[0], dir);
  const bool has_state = directory.HasState();
  if (has_state) std::cout << "The present data moves to " << directory.aside().string() << ".\n";
  Status status = has_state ? arguments.Confirm() : Status::Ok();
  const std::filesystem::path draft = dir / "restore.partial";
  std::error_code ignored;
  std::filesystem::remove_all(draft, ignored);
  // A directory is locked anew when it is read as the source.
  const bool is_in_place = std::filesystem::equivalent(dir, arguments.words[0], ignored);
  if (is_in_place) lock.value().reset();
  if (status.ok()) status = RestoreInto(draft, layout.value(), recipe.value());
  if (is_in_place) lock = directory.Lock();
  if (status.ok()) status = lock.ok() ? directory.Replace(draft) : lock.status();
  std::filesystem::remove_all(draft, ignored);
  GiveFilesToOwner(dir);
  if (!status.ok()) return status;
  std::cout << (has_state
                    ? "Start the node once all nodes of the old cluster are stopped.\n"
                    : "Start the node once no old node runs at the new cluster's addresses.\n");
  return status;
}

Status CheckNewNode(const ToolArguments& arguments) {
  if (ParseNodeId(arguments.words[2]) == NodeId())
    return {StatusCode::kInvalid, "the node id must be a positive number"};
  return MembershipIn(arguments).status();
}

Status RestoreNewNode(const ToolArguments& arguments) {
  const std::string& dir = arguments.words[1];
  if (IsSnapshotOfTarget(arguments.words[0], dir))
    return {StatusCode::kInvalid,
            arguments.words[0] + " is inside the target: restore into another directory"};
  if (IsRdbFile(arguments.words[0]))
    return {StatusCode::kInvalid, "this is an RDB file: start a node with --import, or use --to"};
  const Result<std::optional<Branch>> branch = GroupOption(arguments);
  Result<StateRecipe> recipe = branch.ok() ? StateRecipe::From(arguments) : branch.status();
  if (!recipe.ok()) return recipe.status();
  const NodeId node = ParseNodeId(arguments.words[2]);
  RestoreTarget target = MembershipIn(arguments).value();
  target.branch = branch.value();
  WarnOfDecimalClusterId(arguments);
  if (arguments.Has("--slots")) {
    if (Status status = ChooseSlots(arguments, recipe.value(), target); !status.ok()) return status;
    recipe.value().source = recipe.value().parts.front().path;
  } else if (recipe.value().maxmemory) {
    return {StatusCode::kInvalid, "--maxmemory needs --slots 0-16383"};
  } else {
    const Result<std::string> file = ChooseSource(arguments, node, target.branch);
    if (!file.ok()) return file.status();
    recipe.value().source = file.value();
  }
  const bool is_alone = target.members.empty();
  if (is_alone) target.members = {node};
  if (is_alone) target.cluster_id = Entropy() | 1;
  disk::PosixFiles files("");
  FirstState first(files, recipe.value());
  const auto restored =
      disk::Restore(files, recipe.value().source, dir, {target.cluster_id, node, Entropy() | 1},
                    target.members, [&] { return first.Make(target); });
  if (!restored.ok()) return restored.status();
  GiveFilesToOwner(dir);
  std::cout << "node " << node.value() << " of a new cluster, " << disk::Hex16(target.cluster_id)
            << ", with everything up to index " << restored.value().index.value()
            << ".\nStart it with --dir " << dir << " --node-id " << node.value()
            << (is_alone ? ", and other nodes with empty directories and --join.\n"
                         : ", and the other members in the same way: this line must say the same "
                           "index there.\n");
  first.ReportData();
  first.ReportShard();
  return Status::Ok();
}

}  // namespace kvorum::server
