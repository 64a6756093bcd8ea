// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool restore SOURCE DIR ID. A backup file is not loaded, unless an option changes its
// data. Nor is a data directory that knows nothing of the outside.
#include <sys/stat.h>
#include <unistd.h>

#include <charconv>
#include <filesystem>
#include <iostream>

#include "base/entropy.h"
#include "base/time_text.h"
#include "disk/inspect.h"
#include "disk/posix_files.h"
#include "resp/format.h"
#include "server/archive/archive_files.h"
#include "server/config/config_load.h"
#include "server/tool/clean_break.h"
#include "server/tool/commands.h"
#include "server/tool/data_directory.h"
#include "server/tool/history.h"
#include "server/tool/manifest.h"
#include "server/tool/redis_file.h"
#include "server/tool/restore_layout.h"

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
Result<std::string> ChooseSource(const ToolArguments& arguments, std::optional<Branch> branch) {
  const auto manifest = ReadManifest(arguments.words[0]);
  if (!manifest.ok()) return manifest.status();
  if (!manifest.value()) return arguments.words[0];
  const NodeId node(resp::ParseUnsigned(arguments.words[2]).value_or(0));
  const std::vector<Manifest::Shard>& shards = manifest.value()->shards;
  std::string choices;
  for (const Manifest::Shard& shard : shards) {
    if (shards.size() == 1 ||
        (branch ? shard.branch == *branch : std::ranges::count(shard.nodes, node) > 0))
      return disk::JoinPath(arguments.words[0], shard.file);
    choices += "\n  --shard " + disk::Hex16(shard.branch.value());
  }
  if (branch) choices += "\nFor a shard that had no slots then, give the file of one of these.";
  return Status(StatusCode::kInvalid, arguments.words[0] + ": choose one of its shards:" + choices);
}

class FirstState {
 public:
  FirstState(disk::Files& files, const ToolArguments& arguments, std::string source)
      : files_(files), arguments_(arguments), source_(std::move(source)) {}

  // Nothing: the source's files will do.
  Result<std::optional<disk::MadeState>> Make(const RestoreTarget& target) {
    const auto folder = ListArchive(files_, source_);
    const bool archive = folder.ok() && !folder.value().empty();
    const bool holds =
        archive || Has("--index") || Has("--before") || Has("--history") || Has("--hold-expiry");
    const bool changes = holds || Has("--reset-users") || Has("--skip");
    if (folder.ok() && !archive) {
      if (target.members.size() > 1) {
        return Status(StatusCode::kInvalid, source_ +
                                                ": restoring several members requires a "
                                                "snapshot file or an archive as the source");
      }
      if (!changes && !target.names_cluster && !target.branch && !MayKnowOutside(source_))
        return {std::nullopt};
    }
    if (target.members.size() > 1 && archive && !Has("--index") && !Has("--before"))
      return Status(StatusCode::kInvalid,
                    source_ + " may grow: give each member the same --index or --before");
    auto source = changes || folder.ok() ? Load(holds) : SourceOfBackup(files_, source_);
    if (!source.ok()) return source.status();
    auto made = MakeCleanBreak(std::move(source).value(), target);
    if (!made.ok()) return made.status();
    group_ = made.value().group;
    return std::optional(std::move(made).value());
  }

  void ReportData() const {
    if (machine_ != nullptr) {
      std::cout << "Its data are as of " << TimeText(machine_->log_time()) << ".\n";
      if (machine_->holds_expiry())
        std::cout << "No key expires until you send RAFT RESUME-EXPIRY.\n";
      if (machine_->users().exists())
        std::cout
            << "It has the users and passwords of that time; --reset-users leaves them out.\n";
    }
  }

  void ReportShard() const {
    if (group_.rejoining == raft::Rejoining::kUnsure) {
      std::cout << "If the cluster was split after this backup, start the nodes with cluster-shard "
                   "lines.\n";
    } else if (group_.Waits()) {
      std::cout << "This is one shard of several. If the others have new addresses, start the "
                   "nodes with cluster-shard lines.\n";
    } else if (!group_.slots.Covers({})) {
      std::cout << "This is a copy of one shard, with slots " << group_.slots.Text()
                << ". To replace a lost shard, restore with --members and --cluster-id.\n";
    }
  }

 private:
  [[nodiscard]] bool Has(const char* option) const { return arguments_.options.contains(option); }

  // An archive does not say. Assuming the lowest id makes the restored shard wait, which is safe.
  NodeId HighestNode() {
    if (const auto backup = SourceOfBackup(files_, source_); backup.ok())
      return backup.value().highest_node;
    const auto owner = disk::ReadIdentity(files_, source_);
    return owner.ok() && owner.value() ? owner.value()->node : NodeId(1);
  }

  Result<RestoreSource> Load(bool holds) {
    static constexpr size_t kStepBytes = size_t{1} << 20;
    auto state = LoadState(source_, arguments_);
    if (!state.ok()) return state.status();
    machine_ = std::move(state).value();
    if (holds && machine_->import().hides_data())
      return Status(StatusCode::kInvalid, "this state contains an unfinished import");
    if (holds) machine_->HoldExpiry();
    if (Has("--reset-users")) machine_->ForgetUsers();
    machine_->BeginSnapshot();
    return RestoreSource{machine_->options().hash_seed, std::max(machine_->applied(), Index(1)),
                         HighestNode(), [this](std::string& out) -> Result<bool> {
                           return machine_->SnapshotStep(kStepBytes, out);
                         }};
  }

  disk::Files& files_;
  const ToolArguments& arguments_;
  std::string source_;
  std::unique_ptr<store::Machine> machine_;
  raft::Group group_;
};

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
  const std::string text = arguments.Option("--cluster-id");
  const uint64_t id = ParseClusterId(text);
  if (id == 0) {
    return Status(StatusCode::kInvalid,
                  "--cluster-id takes a positive 64-bit number: decimal, or hexadecimal with 0x");
  }
  if (uint64_t as_hex = 0; disk::ParseHex16(text, &as_hex) && as_hex != id) {
    std::cerr << "kvorum-tool: warning: --cluster-id " << text
              << " is read as decimal. For the id that restore printed, write 0x" << text << '\n';
  }
  return id;
}

// Adds --members and --cluster-id to the command line for disk::RunTool.
Status AppendMembership(const ToolArguments& arguments, std::vector<std::string>& line) {
  const bool has_members = arguments.options.contains("--members");
  if (!has_members && arguments.Option("--cluster-id", "0") == "0") return Status::Ok();
  if (!has_members || !arguments.options.contains("--cluster-id"))
    return {StatusCode::kInvalid, "--members and --cluster-id must be given together"};
  const Result<uint64_t> id = ClusterIdOption(arguments);
  if (!id.ok()) return id.status();
  line.insert(line.end(), {"--members", arguments.Option("--members"), "--cluster-id",
                           std::to_string(id.value())});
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
  if (arguments.Has("--cluster-id")) {
    const Result<uint64_t> id = ClusterIdOption(arguments);
    if (!id.ok()) return id.status();
    config.cluster_id = id.value();
  }
  if (!config.dir_given)
    return Status(StatusCode::kInvalid, "the configuration has no dir: add --dir");
  return config;
}

Status RestoreInto(const std::filesystem::path& draft, const RestoreLayout& layout,
                   ToolArguments arguments) {
  if (!layout.history.empty()) arguments.options["--history"] = layout.history;
  disk::PosixFiles files("");
  FirstState first(files, arguments, layout.source);
  const uint64_t cluster = layout.cluster_id != 0 ? layout.cluster_id : Entropy() | 1;
  const auto restored = disk::Restore(
      files, layout.source, draft, {cluster, layout.node, Entropy() | 1}, layout.members, [&] {
        auto made = first.Make({cluster, layout.cluster_id != 0, layout.members});
        if (made.ok() && made.value()) made.value()->addresses = layout.addresses;
        return made;
      });
  if (!restored.ok()) return restored.status();
  std::cout << "The new cluster " << disk::Hex16(cluster) << " has everything up to index "
            << restored.value().index.value() << ".\n";
  first.ReportData();
  if (layout.cluster_id == 0) first.ReportShard();
  return Status::Ok();
}

}  // namespace

// The old state stays in place until the new one is complete beside it.
Status RestoreByConfig(const ToolArguments& arguments) {
  if (IsRdbFile(arguments.words[0]))
    return {StatusCode::kInvalid, "this is an RDB file: start a node with --import, or use --to"};
  const Result<Config> config = ReadNodeConfig(arguments);
  const Result<RestoreLayout> layout =
      config.ok() ? DeriveLayout(arguments, config.value()) : config.status();
  if (!layout.ok()) return layout.status();
  const std::filesystem::path dir = config.value().dir;
  DataDirectory directory(dir);
  auto lock = directory.Lock();
  if (!lock.ok()) return lock.status();
  if (directory.HasRunIn(layout.value().cluster_id)) {
    return {StatusCode::kInvalid,
            "the new cluster would have the id of this directory's cluster, whose other nodes "
            "would disrupt it: give a new --cluster-id NUMBER on every machine, or in every file"};
  }
  const std::string& history = layout.value().history;
  std::cout << "Plan: restore " << (history.empty() ? "" : "history " + history + " of ")
            << layout.value().source << " into " << dir.string() << ", as node "
            << layout.value().node.value() << " of the members";
  for (const NodeId id : layout.value().members) std::cout << ' ' << id.value();
  std::cout << ".\n";
  if (directory.HasState())
    std::cout << "The present data moves to " << directory.aside().string() << ".\n";
  Status status = directory.HasState() ? arguments.Confirm() : Status::Ok();
  const std::filesystem::path draft = dir / "restore.partial";
  std::error_code ignored;
  std::filesystem::remove_all(draft, ignored);
  // A directory is locked anew when it is read as the source.
  const bool is_in_place = std::filesystem::equivalent(dir, layout.value().source, ignored);
  if (is_in_place) lock.value().reset();
  if (status.ok()) status = RestoreInto(draft, layout.value(), arguments);
  if (is_in_place) lock = directory.Lock();
  if (status.ok()) status = lock.ok() ? directory.Replace(draft) : lock.status();
  std::filesystem::remove_all(draft, ignored);
  GiveFilesToOwner(dir);
  if (status.ok()) std::cout << "Start the node once all nodes of the old cluster are stopped.\n";
  return status;
}

int BeginCluster(const ToolArguments& arguments) {
  if (arguments.words.size() > 1 && IsSnapshotOfTarget(arguments.words[0], arguments.words[1])) {
    std::cerr << "kvorum-tool: " << arguments.words[0]
              << " is inside the target: restore into another directory\n";
    return 1;
  }
  if (IsRdbFile(arguments.words[0])) {
    std::cerr << "kvorum-tool: this is an RDB file: start a node with --import, or use --to\n";
    return 1;
  }
  const Result<std::optional<Branch>> branch = GroupOption(arguments);
  const Result<std::string> source =
      branch.ok() ? ChooseSource(arguments, branch.value()) : branch.status();
  if (!source.ok()) {
    std::cerr << "kvorum-tool: " << source.status().message() << '\n';
    return 1;
  }
  std::vector<std::string> line{"restore", source.value(), arguments.words[1], arguments.words[2]};
  if (const Status status = AppendMembership(arguments, line); !status.ok()) {
    std::cerr << "kvorum-tool: " << status.message() << '\n';
    return 2;
  }
  disk::PosixFiles files("");
  FirstState first(files, arguments, source.value());
  const auto make = [&](uint64_t cluster, const raft::Configuration::Ids& members) {
    return first.Make(
        {cluster, arguments.options.contains("--cluster-id"), members, branch.value()});
  };
  const int code = disk::RunTool(files, line, std::cout, std::cerr, make);
  if (code != 0) return code;
  GiveFilesToOwner(arguments.words[1]);
  first.ReportData();
  first.ReportShard();
  return 0;
}

}  // namespace kvorum::server
