// SPDX-License-Identifier: Apache-2.0
#include "server/tool/history.h"

#include <algorithm>
#include <iostream>

#include "base/time_text.h"
#include "disk/identity.h"
#include "disk/log_reader.h"
#include "disk/posix_files.h"
#include "disk/snapshot_format.h"
#include "disk/snapshot_store.h"
#include "disk/wal.h"
#include "resp/format.h"
#include "server/tool/commands.h"
#include "store/command/description.h"
#include "store/command/families.h"
#include "store/command/glob.h"
#include "store/command/index.h"
#include "store/command/opcode.h"
#include "store/entry/as_user.h"
#include "store/entry/exec.h"
#include "store/entry/import.h"
#include "store/users/selector.h"

namespace kvorum::server {
namespace {

using Loaded = Result<std::unique_ptr<store::Machine>>;

struct StoppedNode {
  std::unique_ptr<disk::Lock> lock;
  uint64_t cluster_id = 0;
  disk::LogContents log;
};

Status ReadNode(disk::Files& files, const std::string& dir, StoppedNode& node) {
  const auto owner = disk::ReadIdentity(files, dir);
  if (!owner.ok()) return owner.status();
  if (!owner.value()) return {StatusCode::kInvalid, dir + ": no data directory"};
  node.cluster_id = owner.value()->cluster_id;
  auto lock = disk::LockDirectory(files, dir);
  if (lock.status().code() == StatusCode::kBusy)
    return {StatusCode::kBusy, dir + ": a node runs on it: stop it first"};
  if (lock.ok()) node.lock = std::move(lock).value();
  return disk::ReadLog(files, disk::JoinPath(dir, "wal"), nullptr, nullptr, &node.log);
}

std::unique_ptr<store::Machine> MachineOf(uint64_t cluster_id) {
  return std::make_unique<store::Machine>(store::MachineOptions{.hash_seed = cluster_id});
}

Loaded LoadSnapshot(disk::Files& files, const std::string& path) {
  const auto reader = disk::SnapshotReader::OpenFile(files, path);
  if (!reader.ok()) return reader.status();
  std::unique_ptr<store::Machine> machine = MachineOf(reader.value()->cluster_id());
  machine->BeginLoad();
  for (std::string chunk;;) {
    const Result<bool> more = reader.value()->Next(chunk);
    if (!more.ok()) return more.status();
    if (!more.value()) break;
    if (Status status = machine->LoadChunk(chunk); !status.ok()) return status;
  }
  if (Status status = machine->FinishLoad(reader.value()->meta().index); !status.ok())
    return status;
  return machine;
}

// The newest intact snapshot before `end` that the log continues.
Loaded LoadBase(disk::Files& files, const std::string& dir, StoppedNode& node, Index end) {
  std::vector<std::string> names;
  if (const auto all = files.List(dir); all.ok()) names = all.value();
  std::ranges::reverse(names);  // the index comes first in a name
  Status why(StatusCode::kNotFound,
             dir + ": the log was cut, and no snapshot from before that place leads to it");
  for (const std::string& name : names) {
    raft::SnapshotMeta meta;
    if (!disk::ParseSnapshotName(name, &meta) || meta.index < node.log.base.index ||
        meta.index >= end)
      continue;
    Loaded loaded = LoadSnapshot(files, disk::JoinPath(dir, name));
    if (disk::Replaces(meta, node.log.base, node.log.entries)) {
      node.log.entries.clear();
      return loaded;
    }
    if (loaded.ok()) return loaded;
    why = loaded.status();
  }
  if (node.log.base.index != Index()) return why;
  return MachineOf(node.cluster_id);
}

Status ApplyFirst(store::Machine& machine, const raft::Entry& entry, uint64_t count) {
  if (entry.type != raft::EntryType::kBatch) {
    machine.ApplyNoop(entry.index);
    return Status::Ok();
  }
  if (Status status = machine.DemandOf(entry.payload.view()); !status.ok()) return status;
  if (Status status = store::EnvelopeReader::Validate(entry.payload.view()); !status.ok())
    return status;
  store::EnvelopeReader reader(entry.payload.view());
  store::EnvelopeWriter writer;
  for (store::EnvelopeCommand command; writer.count() < count && reader.Next(command);) {
    writer.Add(command.opcode, command.database, nullptr, command.args);
  }
  machine.Apply(entry.index, writer.Finish(reader.log_time(), reader.seed()), nullptr);
  return Status::Ok();
}

// One line, or one for each step of a transaction.
std::vector<std::string> LinesOf(store::EnvelopeCommand& command) {
  std::vector<std::string> lines;
  const auto add = [&](const store::CommandRow* row, uint8_t database, store::Argv argv) {
    if (row == nullptr) return;
    std::string& line = lines.emplace_back("db" + std::to_string(database) + " ");
    line += row->name.substr(0, row->name.find('|'));
    const std::vector<std::string_view> shown = store::WithoutSecrets(*row, argv);
    for (size_t i = 1; i < shown.size(); ++i) line += " " + store::PlainLine(shown[i]);
  };
  store::LookThroughAs(command);
  if (command.opcode != store::Opcode::kExec) {
    add(store::StoreIndex().Find(command.opcode), command.database, command.args);
    return lines;
  }
  std::vector<std::string_view> step;
  for (const std::string_view bytes :
       store::Argv(command.args).subspan(store::kExecWatchesAt + 1)) {
    uint8_t database = 0;
    if (!store::DecodeStep(bytes, database, step)) continue;
    const store::CommandRow* const admin = store::AdminStepRow(step);
    add(admin != nullptr ? admin : store::StoreIndex().FindFor(step), database, step);
  }
  return lines;
}

}  // namespace

Loaded LoadState(const std::string& path, const std::string& before) {
  disk::PosixFiles files("");
  if (!files.List(path).ok()) {
    if (before.empty()) return LoadSnapshot(files, path);
    return Status(StatusCode::kInvalid,
                  "--index needs a data directory: a backup has only one moment");
  }
  const size_t dot = before.find('.');
  const Index end(before.empty() ? UINT64_MAX
                                 : resp::ParseUnsigned(before.substr(0, dot)).value_or(0));
  const uint64_t command =
      dot == std::string::npos ? 1 : resp::ParseUnsigned(before.substr(dot + 1)).value_or(0);
  if (end == Index() || command == 0)
    return Status(StatusCode::kInvalid,
                  "--index takes a place as 'kvorum-tool log' prints it, such as 17.2");
  StoppedNode node;
  if (Status status = ReadNode(files, path, node); !status.ok()) return status;
  Loaded loaded = LoadBase(files, disk::JoinPath(path, "snapshots"), node, end);
  if (!loaded.ok()) return loaded;
  store::Machine& machine = *loaded.value();
  for (const raft::Entry& entry : node.log.entries) {
    if (entry.index <= machine.applied() || entry.index > end) continue;
    if (Status status = ApplyFirst(machine, entry, entry.index == end ? command - 1 : UINT64_MAX);
        !status.ok())
      return status;
  }
  if (before.empty() || machine.applied() == end) return loaded;
  return Status(StatusCode::kNotFound,
                path + ": the log ends at " + std::to_string(machine.applied().value()));
}

Status ListCommands(const ToolArguments& arguments) {
  disk::PosixFiles files("");
  StoppedNode node;
  if (Status status = ReadNode(files, arguments.words[0], node); !status.ok()) return status;
  const store::Glob wanted("*" + store::LowerCase(arguments.Option("--match")) + "*");
  for (const raft::Entry& entry : node.log.entries) {
    if (entry.type != raft::EntryType::kBatch) continue;
    if (Status status = store::EnvelopeReader::Validate(entry.payload.view()); !status.ok())
      return status;
    store::EnvelopeReader reader(entry.payload.view());
    store::EnvelopeCommand command;
    for (int number = 1; reader.Next(command); ++number) {
      for (const std::string& line : LinesOf(command)) {
        if (!wanted.Matches(store::LowerCase(line))) continue;
        std::cout << entry.index.value() << '.' << number << ' ' << TimeText(reader.log_time())
                  << ' ' << line << '\n';
      }
    }
  }
  return Status::Ok();
}

}  // namespace kvorum::server
