// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool restore SOURCE DIR ID. disk/restore.h copies files without loading them. Here the
// state is loaded if the new cluster must begin with another one than the source's last.
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <iostream>

#include "disk/inspect.h"
#include "disk/posix_files.h"
#include "disk/snapshot_store.h"
#include "server/archive/archive_files.h"
#include "server/tool/commands.h"
#include "server/tool/history.h"
#include "server/tool/redis_file.h"

namespace kvorum::server {
namespace {

// 0: the source is neither a data directory nor a backup.
uint64_t ClusterOfSource(disk::Files& files, const std::string& source) {
  if (const auto owner = disk::ReadIdentity(files, source); owner.ok() && owner.value())
    return owner.value()->cluster_id;
  const auto backup = disk::SnapshotReader::OpenFile(files, source);
  return backup.ok() ? backup.value()->cluster_id() : 0;
}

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

// Null: the source's files will do.
Result<std::unique_ptr<store::Machine>> FirstState(disk::Files& files,
                                                   const ToolArguments& arguments, uint64_t cluster,
                                                   size_t members) {
  const std::string& source = arguments.words[0];
  const auto has = [&](const char* option) { return arguments.options.contains(option); };
  const auto folder = ListArchive(files, source);
  const bool archive = folder.ok() && !folder.value().empty();
  const bool holds =
      archive || has("--index") || has("--before") || has("--history") || has("--hold-expiry");
  const bool changes = holds || has("--reset-users") || has("--skip");
  // Under another id the nodes see by themselves that the stream for replicas is not theirs.
  if (!changes && ClusterOfSource(files, source) != cluster) return {nullptr};
  if (members > 1 && folder.ok() && !archive)
    return Status(
        StatusCode::kInvalid,
        source +
            ": restoring several members requires a snapshot file or an archive as the source");
  if (members > 1 && archive && !has("--index") && !has("--before"))
    return Status(StatusCode::kInvalid,
                  source + " may grow: give each member the same --index or --before");
  auto state = LoadState(source, arguments);
  if (!state.ok()) return state;
  store::Machine& machine = *state.value();
  if (!changes && !machine.replication().on()) return {nullptr};
  if (holds && machine.import().hides_data())
    return Status(StatusCode::kInvalid, "this state contains an unfinished import");
  machine.replication().End();
  if (holds) machine.HoldExpiry();
  if (has("--reset-users")) machine.ForgetUsers();
  return state;
}

}  // namespace

int BeginCluster(const ToolArguments& arguments) {
  static constexpr size_t kStepBytes = size_t{1} << 20;
  if (arguments.words.size() > 1 && IsSnapshotOfTarget(arguments.words[0], arguments.words[1])) {
    std::cerr << "kvorum-tool: " << arguments.words[0]
              << " is inside the target: restore into another directory\n";
    return 1;
  }
  if (IsRdbFile(arguments.words[0])) {
    std::cerr << "kvorum-tool: this is an RDB file: start a node with --import, or use --to\n";
    return 1;
  }
  std::vector<std::string> line{"restore"};
  line.insert(line.end(), arguments.words.begin(), arguments.words.end());
  for (const char* option : {"--members", "--cluster-id"}) {
    if (arguments.options.contains(option))
      line.insert(line.end(), {option, arguments.Option(option)});
  }
  disk::PosixFiles files("");
  std::unique_ptr<store::Machine> machine;
  const auto make = [&](uint64_t cluster,
                        size_t members) -> Result<std::optional<disk::MadeState>> {
    auto state = FirstState(files, arguments, cluster, members);
    if (!state.ok()) return state.status();
    machine = std::move(state).value();
    if (machine == nullptr) return {std::nullopt};
    machine->BeginSnapshot();
    const store::GroupRecord& own = machine->group().own;
    return std::optional(disk::MadeState{
        std::max(machine->applied(), Index(1)),
        [&machine](std::string& out) { return machine->SnapshotStep(kStepBytes, out); },
        {own.branch, own.epoch, own.slots, std::nullopt}});
  };
  const int code = disk::RunTool(files, line, std::cout, std::cerr, make);
  if (code == 0) GiveFilesToOwner(arguments.words[1]);
  if (code != 0 || machine == nullptr) return code;
  if (machine->holds_expiry()) std::cout << "No key expires until you send RAFT RESUME-EXPIRY.\n";
  if (machine->users().exists())
    std::cout << "It has the users and passwords of that time; --reset-users leaves them out.\n";
  return code;
}

}  // namespace kvorum::server
