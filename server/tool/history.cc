// SPDX-License-Identifier: Apache-2.0
#include "server/tool/history.h"

#include <algorithm>
#include <iostream>
#include <optional>

#include "base/time_text.h"
#include "disk/identity.h"
#include "disk/log_reader.h"
#include "disk/posix_files.h"
#include "disk/snapshot_format.h"
#include "disk/snapshot_store.h"
#include "disk/wal.h"
#include "replica/divider.h"
#include "server/archive/undo_folder.h"
#include "server/tool/archive_reader.h"
#include "server/tool/clean_break.h"
#include "server/tool/commands.h"
#include "server/tool/moment.h"
#include "server/tool/redis_file.h"
#include "server/tool/skip_list.h"
#include "store/command/description.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "store/command/opcode.h"
#include "store/entry/as_user.h"
#include "store/entry/exec.h"
#include "store/entry/import.h"
#include "store/keyspace/glob.h"
#include "store/users/selector.h"

namespace kvorum::server {
namespace {

using Loaded = Result<std::unique_ptr<store::Machine>>;

struct StoppedNode {
  std::unique_ptr<disk::Lock> lock;
  uint64_t cluster_id = 0;
  disk::LogContents log;

  Status VisitLog(const std::function<Status(const raft::Entry&)>& visit) const {
    return log.stored->Visit(log.base.index + 1, log.last_index, visit);
  }
};

Status ReadNode(disk::Files& files, const std::string& dir, StoppedNode& node) {
  const auto owner = disk::ReadIdentity(files, dir);
  if (!owner.ok()) return owner.status();
  if (!owner.value())
    return {StatusCode::kInvalid, dir + ": neither a data directory nor an archive"};
  node.cluster_id = owner.value()->cluster_id;
  auto lock = disk::LockDirectory(files, dir);
  if (lock.status().code() == StatusCode::kBusy)
    return {StatusCode::kBusy, dir + ": a node is using this directory: stop it first"};
  if (lock.ok()) node.lock = std::move(lock).value();
  return disk::ReadLog(files, disk::JoinPath(dir, "wal"),
                       {.snapshots = disk::JoinPath(dir, "snapshots")}, &node.log);
}

std::unique_ptr<store::Machine> MachineOf(uint64_t cluster_id) {
  return std::make_unique<store::Machine>(store::MachineOptions{.hash_seed = cluster_id});
}

Loaded LoadSnapshot(disk::Files& files, const std::string& path) {
  const Result<RestoreSource> source = SourceOfBackup(files, path);
  return source.ok() ? LoadState(source.value()) : source.status();
}

Loaded LoadWithoutKeys(disk::Files& files, const std::string& path) {
  Result<RestoreSource> source = SourceOfBackup(files, path);
  if (!source.ok()) return source.status();
  FrameReader reader(source.value());
  const Result<SnapshotHead> head = SnapshotHead::Read(reader);
  if (!head.ok()) return head.status();
  source.value().next = [&head](std::string& out) {
    store::AppendSnapshotHeader(out, head.value().header);
    if (head.value().group.InUse())
      store::AppendSnapshotState(out, store::SnapshotKind::kGroup, head.value().group);
    store::AppendSnapshotEnd(out, 0);
    return false;
  };
  return LoadState(source.value());
}

// The newest intact snapshot before `end` that the log continues.
Loaded LoadBase(disk::Files& files, const std::string& dir, StoppedNode& node, Index end,
                Loaded (*load)(disk::Files&, const std::string&) = LoadSnapshot) {
  std::vector<std::string> names;
  if (const auto all = files.List(dir); all.ok()) names = all.value();
  std::ranges::reverse(names);  // the index comes first in a name
  Status why(StatusCode::kNotFound,
             dir + ": the log was compacted, and no snapshot covers that position");
  for (const std::string& name : names) {
    raft::SnapshotMeta meta;
    if (!disk::ParseSnapshotName(name, &meta) || meta.index < node.log.base.index ||
        meta.index >= end)
      continue;
    Loaded loaded = load(files, disk::JoinPath(dir, name));
    if (node.log.IsReplacedBy(meta)) {
      node.log.SetBase(meta, /*reset=*/true);
      return loaded;
    }
    if (loaded.ok()) return loaded;
    why = loaded.status();
  }
  if (node.log.base.index != Index()) return why;
  return MachineOf(node.cluster_id);
}

Status ApplyFirst(store::Machine& machine, const raft::Entry& entry, uint64_t count,
                  SkipList& skips) {
  if (entry.type != raft::EntryType::kBatch) {
    if (entry.type == raft::EntryType::kConfig && !raft::DecodeConfiguration(entry.payload.view()))
      return {StatusCode::kCorrupt, "a malformed configuration entry in the Raft log"};
    replica::ApplyWithoutCommands(machine, entry);
    return Status::Ok();
  }
  if (Status status = machine.DemandOf(entry.payload.view()); !status.ok()) return status;
  if (Status status = store::EnvelopeReader::Validate(entry.payload.view()); !status.ok())
    return status;
  const auto skipped = skips.Take(entry.index, entry.payload.view(), count);
  if (!skipped.ok()) return skipped.status();
  machine.Apply(entry.index, entry.payload.view(), nullptr, skipped.value());
  machine.replication().DropBefore(machine.replication().offset());
  return Status::Ok();
}

// The state may be the reason for a restore, so no other command runs.
Status ApplyOnlyTopology(store::Machine& machine, const raft::Entry& entry) {
  SkipList none;
  if (entry.type != raft::EntryType::kBatch) return ApplyFirst(machine, entry, 0, none);
  if (Status status = store::EnvelopeReader::Validate(entry.payload.view()); !status.ok())
    return status;
  if (Status status = machine.DemandOf(entry.payload.view()); !status.ok()) return status;
  using enum store::Opcode;
  constexpr store::Opcode kTopology[] = {kRaiseFeatureLevel, kNoteGroup, kRetire};
  std::vector<uint32_t> skipped;
  store::EnvelopeReader reader(entry.payload.view());
  store::EnvelopeCommand command;
  for (uint32_t number = 0; reader.Next(command); ++number) {
    store::LookThroughAs(command);
    if (std::ranges::count(kTopology, command.opcode) == 0) skipped.push_back(number);
  }
  machine.Apply(entry.index, entry.payload.view(), nullptr, skipped);
  return Status::Ok();
}

// One line, or one for each step of a transaction.
std::vector<std::string> LinesOf(store::EnvelopeCommand& command) {
  std::vector<std::string> lines;
  const auto add = [&](const store::CommandRow* row, uint8_t database, store::Argv argv,
                       std::string_view user = {}) {
    if (row == nullptr) return;
    std::string& line = lines.emplace_back("db" + std::to_string(database) + " ");
    line += row->name.substr(0, row->name.find('|'));
    const std::vector<std::string_view> shown = store::WithoutSecrets(*row, argv);
    for (size_t i = 1; i < shown.size(); ++i) line += " " + store::PlainLine(shown[i]);
    if (!user.empty()) line += " (as " + store::PlainLine(user) + ")";
  };
  store::LookThroughAs(command);
  if (command.opcode != store::Opcode::kExec) {
    add(store::StoreIndex().Find(command.opcode), command.database, command.args);
    return lines;
  }
  std::vector<std::string_view> step;
  if (uint8_t database = 0;
      store::HasConditions(command.args) && store::DecodeConditions(command.args, database, step))
    add(&store::ExecRow(), database, step);
  for (const std::string_view bytes :
       store::Argv(command.args).subspan(store::kExecWatchesAt + 1)) {
    uint8_t database = 0;
    if (!store::DecodeStep(bytes, database, step)) continue;
    const store::CommandRow* const admin = store::AdminStepRow(step);
    add(admin != nullptr ? admin : store::StoreIndex().FindFor(step), database, step,
        store::StepUser(bytes));
  }
  return lines;
}

Status EndsAt(const std::string& path, Index last) {
  return {StatusCode::kNotFound, path + ": the log ends at " + std::to_string(last.value())};
}

Loaded LoadFromNode(disk::Files& files, const std::string& path, Moment moment, SkipList& skips) {
  StoppedNode node;
  if (Status status = ReadNode(files, path, node); !status.ok()) return status;
  if (moment.time) {
    std::optional<raft::Entry> first;
    bool has_earlier = false;
    Status status = node.VisitLog([&](const raft::Entry& entry) {
      if (!first && TimeOfEntry(entry) >= *moment.time) first = entry;
      has_earlier |= !first && TimeOfEntry(entry) != 0;
      return Status::Ok();
    });
    if (!status.ok()) return status;
    if (!first)
      return Status(StatusCode::kNotFound, path + ": there is no entry at or after that time");
    if (node.log.base.index != Index() && !has_earlier)
      return Status(StatusCode::kNotFound, path + ": the log was compacted, and begins at " +
                                               TimeText(TimeOfEntry(*first)));
    moment.Found(*first);
  }
  Loaded loaded = LoadBase(files, disk::JoinPath(path, "snapshots"), node,
                           std::min(moment.entry, skips.FirstEntry()));
  if (!loaded.ok()) return loaded;
  store::Machine& machine = *loaded.value();
  Status status = node.log.stored->Visit(
      machine.applied() + 1, std::min(node.log.last_index, moment.LastEntry()),
      [&](const raft::Entry& entry) {
        return ApplyFirst(machine, entry, moment.CommandsOf(entry.index), skips);
      });
  if (!status.ok()) return status;
  if (moment.entry == Moment::kEnd || machine.applied() == moment.LastEntry()) return loaded;
  return EndsAt(path, machine.applied());
}

Loaded LoadFromArchive(disk::Files& files, const std::string& path, ArchiveReader& archive,
                       Moment moment, SkipList& skips) {
  if (moment.time && moment.allows_idle && archive.LatestTime() < *moment.time) {
    moment.entry = archive.listing().Last() + 1;
  } else if (moment.time) {
    const Result<raft::Entry> first = archive.FirstFrom(*moment.time);
    if (!first.ok()) return first.status();
    moment.Found(first.value());
  }
  const ArchiveListing& listing = archive.listing();
  Index last = moment.entry == Moment::kEnd ? listing.Last() : moment.LastEntry();
  // The state before an entry does not need that entry.
  if (last == moment.entry && moment.command == 1 && listing.LogWith(last) == nullptr &&
      last > Index(1))
    last = last - 1;
  if (last > listing.Last()) return EndsAt(path, listing.Last());
  // A history that is named by its timeline has no first entry, so it begins with a snapshot.
  std::unique_ptr<store::Machine> machine = MachineOf(archive.history().cluster);
  for (size_t i = listing.snapshots.size(); i-- > 0 && machine->applied() == Index();) {
    if (listing.snapshots[i].last >= std::min(moment.entry, skips.FirstEntry())) continue;
    Loaded loaded = LoadSnapshot(files, disk::JoinPath(path, listing.snapshots[i].Name()));
    if (loaded.ok() && loaded.value()->applied() == listing.snapshots[i].last) {
      machine = std::move(loaded).value();
    } else {
      std::cerr << "passing over "
                << (loaded.ok() ? "a renamed snapshot" : loaded.status().message()) << '\n';
    }
  }
  Status status = archive.Visit(machine->applied() + 1, last, [&](const raft::Entry& entry) {
    return ApplyFirst(*machine, entry, moment.CommandsOf(entry.index), skips);
  });
  if (!status.ok()) return status;
  return machine;
}

void PrintLine(Index index, uint64_t number, UnixMs time, const std::string& line) {
  std::cout << index.value() << '.' << number << ' ' << TimeText(time) << ' ' << line << '\n';
}

Status PrintCommands(const raft::Entry& entry, const store::Glob& wanted) {
  if (entry.type != raft::EntryType::kBatch) return Status::Ok();
  if (Status status = store::EnvelopeReader::Validate(entry.payload.view()); !status.ok())
    return status;
  store::EnvelopeReader reader(entry.payload.view());
  store::EnvelopeCommand command;
  for (int number = 1; reader.Next(command); ++number) {
    for (const std::string& line : LinesOf(command)) {
      if (wanted.Matches(store::LowerCase(line)))
        PrintLine(entry.index, number, reader.log_time(), line);
    }
  }
  return Status::Ok();
}

Status NoCommandAt(const LogPosition& position) {
  return {StatusCode::kNotFound, "the log has no command at " + position.Text()};
}

// Calls `visit(command, number, time)` for the command at `position`, or for all of its entry.
template <class Visit>
Status VisitPosition(const raft::Entry& entry, const LogPosition& position, const Visit& visit) {
  if (entry.type != raft::EntryType::kBatch) return NoCommandAt(position);
  if (Status status = store::EnvelopeReader::Validate(entry.payload.view()); !status.ok())
    return status;
  store::EnvelopeReader reader(entry.payload.view());
  if (position.command.value_or(1) > reader.count()) return NoCommandAt(position);
  store::EnvelopeCommand command;
  for (uint64_t number = 1; reader.Next(command); ++number) {
    if (position.command.value_or(number) == number) visit(command, number, reader.log_time());
  }
  return Status::Ok();
}

// The commands at `position`, each with what the log knows of its sender.
Status PrintPosition(const raft::Entry& entry, const LogPosition& position) {
  const auto print = [&entry](store::EnvelopeCommand& command, uint64_t number, UnixMs time) {
    const bool has_user = command.opcode == store::Opcode::kAs;
    const std::string user = has_user ? store::PlainLine(command.args[1]) : "(not recorded)";
    for (const std::string& line : LinesOf(command)) PrintLine(entry.index, number, time, line);
    std::cout << "  user: " << user << '\n';
    if (command.origin) std::cout << "  forwarded by node " << command.origin->node.value() << '\n';
  };
  return VisitPosition(entry, position, print);
}

// log --index.
Status ShowPosition(disk::Files& files, const ToolArguments& arguments,
                    std::optional<ArchiveReader>& archive) {
  if (arguments.options.contains("--match"))
    return {StatusCode::kInvalid, "give --index or --match, not both"};
  const std::optional<LogPosition> position = LogPosition::Parse(arguments.Option("--index"));
  if (!position) return BadIndex();
  if (position->command == 0U)
    return {StatusCode::kInvalid, position->Text() + " is the entry's expiry phase, not a command"};
  const auto print = [&](const raft::Entry& entry) { return PrintPosition(entry, *position); };
  if (archive) return archive->Visit(position->entry, position->entry, print);
  StoppedNode node;
  if (Status status = ReadNode(files, arguments.words[0], node); !status.ok()) return status;
  if (position->entry <= node.log.base.index || position->entry > node.log.last_index)
    return NoCommandAt(*position);
  return node.log.stored->Visit(position->entry, position->entry, print);
}

// A damaged file does not hide the commands behind it.
Status PrintArchive(ArchiveReader& archive, const store::Glob& wanted, Index end = Moment::kEnd) {
  for (const auto& [first, last] : archive.listing().Gaps())
    std::cerr << "entries " << first.value() << " to " << last.value() << " are missing\n";
  Status result;
  Index reached;
  for (const ArchiveFile& log : std::vector(archive.listing().logs)) {
    Status status =
        archive.Visit(std::max(log.first, reached + 1), std::min(log.last, end),
                      [&](const raft::Entry& entry) { return PrintCommands(entry, wanted); });
    if (result.ok()) result = std::move(status);
    reached = std::max(reached, log.last);
  }
  return result;
}

// The small archives in which a node keeps the state before a flush, the oldest first.
std::vector<std::pair<std::string, ArchiveReader>> UndoArchivesOf(disk::Files& files,
                                                                  const std::string& dir) {
  std::vector<std::pair<std::string, ArchiveReader>> archives;
  for (const UndoFolder& folder : ListUndoFolders(dir)) {
    auto archive = ArchiveReader::Open(files, folder.path, "");
    if (archive.ok() && archive.value()) archives.emplace_back(folder.path, *archive.value());
  }
  return archives;
}

Loaded LoadFromDirectory(disk::Files& files, const std::string& path, const Moment& moment,
                         SkipList& skips) {
  Loaded loaded = LoadFromNode(files, path, moment, skips);
  if (loaded.status().code() != StatusCode::kNotFound || !skips.empty()) return loaded;
  for (auto& [folder, archive] : UndoArchivesOf(files, path)) {
    if (moment.time ? archive.FirstFrom(*moment.time).ok()
                    : archive.listing().LogWith(moment.entry) != nullptr)
      return LoadFromArchive(files, folder, archive, moment, skips);
  }
  return loaded;
}

bool MayBeginImport(const raft::Entry& entry) {
  if (!store::EnvelopeReader::Validate(entry.payload.view()).ok()) return false;
  store::EnvelopeReader reader(entry.payload.view());
  for (store::EnvelopeCommand command; reader.Next(command);) {
    store::LookThroughAs(command);
    if (command.opcode == store::Opcode::kReplicaof || command.opcode == store::Opcode::kSlaveof ||
        command.opcode == store::Opcode::kImportFiles || command.opcode == store::Opcode::kImport)
      return true;
  }
  return false;
}

Loaded LoadSource(const std::string& path, const std::string& history, const Moment& moment,
                  SkipList& skips, const KeyFilter& filter) {
  disk::PosixFiles files("");
  auto archive = ArchiveReader::Open(files, path, history);
  if (!archive.ok()) return archive.status();
  if (archive.value()) return LoadFromArchive(files, path, *archive.value(), moment, skips);
  if (files.List(path).ok()) return LoadFromDirectory(files, path, moment, skips);
  if (moment.entry == Moment::kEnd && !moment.time && skips.empty())
    return IsRdbFile(path) ? LoadRdbFile(path, filter) : LoadSnapshot(files, path);
  return Status(StatusCode::kInvalid,
                path + " is neither an archive nor a data directory, which " +
                    (skips.empty() ? "--index and --before need" : "--skip needs"));
}

}  // namespace

Loaded LoadState(const std::string& path, RecoveryPoint point, const KeyFilter& filter) {
  Loaded loaded = LoadSource(path, point.history, point.moment, point.skips, filter);
  if (!loaded.ok()) return loaded;
  if (Status status = point.skips.Finish(); !status.ok()) return status;
  return loaded;
}

Loaded LoadState(const RestoreSource& source) {
  std::unique_ptr<store::Machine> machine = MachineOf(source.cluster_id);
  machine->BeginLoad();
  for (bool has_more = true; has_more;) {
    std::string chunk;
    const Result<bool> more = source.next(chunk);
    if (!more.ok()) return more.status();
    if (Status status = machine->LoadChunk(chunk); !status.ok()) return status;
    has_more = more.value();
  }
  if (Status status = machine->FinishLoad(source.index); !status.ok()) return status;
  return machine;
}

Status DemandNoClientWrites(const std::string& dir) {
  disk::PosixFiles files("");
  StoppedNode node;
  if (Status status = disk::ReadLog(files, disk::JoinPath(dir, "wal"), {}, &node.log);
      !status.ok() || node.log.fresh)
    return status;
  if (node.log.base.index != Index() || node.log.shorter_than_witness)
    return {StatusCode::kInvalid, "its log is not complete, so clients may have written to it"};
  return node.VisitLog([](const raft::Entry& entry) {
    if (entry.type != raft::EntryType::kBatch) return Status::Ok();
    if (Status status = store::EnvelopeReader::Validate(entry.payload.view()); !status.ok())
      return status;
    store::EnvelopeReader reader(entry.payload.view());
    for (store::EnvelopeCommand command; reader.Next(command);) {
      using enum store::Opcode;
      constexpr store::Opcode kFromTheNode[] = {kRaiseFeatureLevel, kAclStart, kAclSave,
                                                kFileEdits};
      const bool is_first_setting = command.opcode == kConfigSet && command.args[1] == "found";
      if (!is_first_setting && std::ranges::count(kFromTheNode, command.opcode) == 0)
        return Status(StatusCode::kInvalid, "a client has written to it, as kvorum-tool log shows");
    }
    return Status::Ok();
  });
}

raft::Configuration LastMembersIn(const std::string& dir) {
  disk::PosixFiles files("");
  StoppedNode node;
  if (!ReadNode(files, dir, node).ok()) return {};
  if (node.log.configurations.empty()) return node.log.base.configuration;
  return raft::DecodeConfiguration(node.log.configurations.back().payload.view())
      .value_or(raft::Configuration());
}

Result<store::GroupState> LastShardsIn(const std::string& dir) {
  disk::PosixFiles files("");
  StoppedNode node;
  if (Status status = ReadNode(files, dir, node); !status.ok()) return status;
  const Loaded loaded =
      LoadBase(files, disk::JoinPath(dir, "snapshots"), node, Moment::kEnd, LoadWithoutKeys);
  if (!loaded.ok()) return loaded.status();
  store::Machine& machine = *loaded.value();
  Status status = node.log.stored->Visit(
      machine.applied() + 1, node.log.last_index,
      [&machine](const raft::Entry& entry) { return ApplyOnlyTopology(machine, entry); });
  if (!status.ok()) return status;
  return machine.group();
}

Result<std::vector<std::string>> StepsAt(const std::string& archive, Index index, uint64_t number) {
  disk::PosixFiles files("");
  auto opened = ArchiveReader::Open(files, archive, "");
  if (!opened.ok()) return opened.status();
  if (!opened.value()) return EndsAt(archive, Index());
  std::vector<std::string> steps;
  const auto keep = [&steps](store::EnvelopeCommand& command, uint64_t /*number*/,
                             UnixMs /*time*/) { steps = LinesOf(command); };
  Status status = opened.value()->Visit(index, index, [&](const raft::Entry& entry) {
    return VisitPosition(entry, {index, number}, keep);
  });
  if (!status.ok()) return status;
  return steps;
}

bool MayKnowOutside(const std::string& dir) {
  disk::PosixFiles files("");
  StoppedNode node;
  if (!ReadNode(files, dir, node).ok()) return true;
  bool imports = false;
  const Status read = node.VisitLog([&imports](const raft::Entry& entry) {
    imports |= entry.type == raft::EntryType::kBatch && MayBeginImport(entry);
    return Status::Ok();
  });
  if (imports || !read.ok()) return true;
  for (const raft::Entry& entry : node.log.configurations) {
    const auto members = raft::DecodeConfiguration(entry.payload.view());
    if (!members || members->group.InUse() || members->group.IsRestored()) return true;
  }
  const std::string snapshots = disk::JoinPath(dir, "snapshots");
  const auto names = files.List(snapshots);
  const raft::Group& group = node.log.base.configuration.group;
  return group.InUse() || group.IsRestored() ||
         (names.ok() && std::ranges::any_of(names.value(), [&](const std::string& name) {
            raft::SnapshotMeta meta;
            return disk::ParseSnapshotName(name, &meta) && meta.index >= node.log.base.index &&
                   KnowsOutside(files, disk::JoinPath(snapshots, name));
          }));
}

Status ListCommands(const ToolArguments& arguments) {
  disk::PosixFiles files("");
  const store::Glob wanted("*" + store::LowerCase(arguments.Option("--match")) + "*");
  auto archive = ArchiveReader::Open(files, arguments.words[0], arguments.Option("--history"));
  if (!archive.ok()) return archive.status();
  if (arguments.options.contains("--index")) return ShowPosition(files, arguments, archive.value());
  if (archive.value()) return PrintArchive(*archive.value(), wanted);
  StoppedNode node;
  if (Status status = ReadNode(files, arguments.words[0], node); !status.ok()) return status;
  for (auto& [folder, undo] : UndoArchivesOf(files, arguments.words[0])) {
    if (Status status = PrintArchive(undo, wanted, node.log.base.index); !status.ok())
      std::cerr << status.message() << '\n';
  }
  return node.VisitLog([&](const raft::Entry& entry) { return PrintCommands(entry, wanted); });
}

}  // namespace kvorum::server
