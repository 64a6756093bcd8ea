// SPDX-License-Identifier: Apache-2.0
//
// The forms of RAFT BACKUP with which kvorum-tool fetches undo data (server/undo_service.h).
//
//   RAFT BACKUP FLUSHES                the rows of FlushRecords
//   RAFT BACKUP KEEP                   the next snapshot leaves undo data, even without a flush
//   RAFT BACKUP UNDO entry             the files of the undo data that may have this log entry
//   RAFT BACKUP UNDO entry file from   bytes of one of them; none at its end
#include <algorithm>
#include <memory>

#include "server/commands/fields.h"
#include "server/commands/local_call.h"
#include "server/commands/subcommands.h"
#include "server/node/backup/flush_records.h"
#include "server/node/execute/wait_list.h"

namespace kvorum::server {
namespace {

using UndoValues = Result<std::vector<std::string>>;

void ListFlushes(LocalCall& call) {
  if (!IsAtReadPoint(call)) return;
  call.reply.Array(call.node.flushes().rows().size());
  for (const auto& row : call.node.flushes().rows()) {
    call.reply.Array(row.size());
    for (const uint64_t number : row) call.reply.Integer(Signed(number));
  }
}

UndoValues ReadUndoData(disk::Files& files, const std::string& folder,
                        const std::optional<std::string>& name, uint64_t offset) {
  constexpr size_t kUndoPartBytes = size_t{1} << 20;
  UndoValues names = files.List(folder);
  if (!names.ok() || !name) return names;
  // The client's text must not become a path.
  if (std::ranges::count(names.value(), *name) == 0)
    return Status(StatusCode::kNotFound, "the undo data has no such file");
  const auto file = files.Open(disk::JoinPath(folder, *name), disk::OpenMode::kRead);
  if (!file.ok()) return file.status();
  std::vector<std::string> part(1);
  const Result<size_t> read = file.value()->ReadAt(offset, kUndoPartBytes, part.front());
  if (!read.ok()) return read.status();
  return part;
}

void SendUndoData(LocalCall& call) {
  const bool names_file = call.argv.size() == 6;
  const std::optional<uint64_t> entry = resp::ParseUnsigned(call.argv[3]);
  const std::optional<uint64_t> offset = resp::ParseUnsigned(names_file ? call.argv[5] : "0");
  if (!entry || !offset) return call.reply.Error(store::kErrNotInteger);
  Node& node = call.node;
  const std::string folder = node.undo() == nullptr ? "" : node.undo()->FolderWith(Index(*entry));
  if (folder.empty()) return call.reply.Error("ERR this node has no undo data for that entry");
  const auto name = names_file ? std::optional<std::string>(call.argv[4]) : std::nullopt;
  const auto values = std::make_shared<UndoValues>(std::vector<std::string>());
  const auto is_done = std::make_shared<bool>(false);
  node.WithSnapshots(
      [=, files = node.directory()](disk::SnapshotStore& /*snapshots*/) {
        *values = ReadUndoData(*files, folder, name, *offset);
      },
      [is_done] { *is_done = true; });
  node.waits().Begin(call, 0, [values, is_done](resp::Reply& reply, bool last) {
    if (!*is_done && !last) return Wait::Answer::kNotYet;
    if (!*is_done || !values->ok()) {
      reply.Error("ERR " + (*is_done ? values->status().message() : "the read was interrupted"));
      return Wait::Answer::kReplied;
    }
    reply.Array(values->value().size());
    for (const std::string& value : values->value()) reply.Bulk(value);
    return Wait::Answer::kReplied;
  });
}

void KeepUndoData(LocalCall& call) {
  if (call.node.undo() == nullptr || call.node.config().flush_undo_s == 0)
    return call.reply.Error("ERR this node keeps no undo data: flush-undo-time is 0");
  call.node.undo()->KeepNext();
  call.reply.Ok();
}

}  // namespace

bool RaftBackupForUndo(LocalCall& call) {
  const auto is = [&call](std::string_view form, size_t words) {
    return call.argv.size() == words && resp::EqualsIgnoreCase(call.argv[2], form);
  };
  if (is("flushes", 3)) {
    ListFlushes(call);
  } else if (is("keep", 3)) {
    KeepUndoData(call);
  } else if (is("undo", 4) || is("undo", 6)) {
    SendUndoData(call);
  } else {
    return false;
  }
  return true;
}

}  // namespace kvorum::server
