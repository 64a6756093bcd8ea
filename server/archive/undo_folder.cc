// SPDX-License-Identifier: Apache-2.0
#include "server/archive/undo_folder.h"

#include <sys/stat.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <optional>

#include "disk/posix_files.h"
#include "disk/snapshot_format.h"

namespace kvorum::server {
namespace {

constexpr size_t kUndoLogBytes = size_t{4} << 20;

std::string UndoDraftOf(const std::string& dir) { return disk::JoinPath(dir, "undo/draft"); }

std::optional<uint64_t> NumberInName(const std::string& text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && *end == '\0' ? std::optional(number) : std::nullopt;
}

// Returns the time of the newest entry.
Result<UnixMs> CopyEntries(disk::Files& files, const std::string& draft, const UndoOrder& order,
                           const disk::StoredLog& log) {
  std::vector<raft::Entry> part;
  size_t bytes = 0;
  UnixMs time = 0;
  const auto add = [&](const raft::Entry& entry) {
    part.push_back(entry);
    bytes += entry.payload.size();
    if (bytes < kUndoLogBytes && entry.index < order.last) return Status::Ok();
    if (const auto free = files.FreeBytes(draft);
        free.ok() && free.value() < order.leave_free + bytes)
      return Status(StatusCode::kNoSpace, "the disk is nearly full");
    const ArchiveFile file = ArchiveLogOf(order.history, part);
    const std::string content = EncodeArchiveLog(file, part);
    time = std::max(time, file.time);
    part.clear();
    bytes = 0;
    return disk::ReplaceFile(files, draft, file.Name(), content);
  };
  Status status = log.Visit(order.base.index + 1, order.last - order.entries.size(), add);
  for (const raft::Entry& entry : order.entries) {
    if (status.ok()) status = add(entry);
  }
  if (!status.ok()) return status;
  return time;
}

Status FillUndoDraft(disk::Files& files, const std::string& dir, const UndoOrder& order,
                     const disk::StoredLog& log) {
  const std::string draft = UndoDraftOf(dir);
  if (Status status = files.MakeDir(draft); !status.ok()) return status;
  const Result<UnixMs> time = CopyEntries(files, draft, order, log);
  if (!time.ok() || order.base.index == Index()) return time.status();
  const ArchiveFile file{order.history, Index(), order.base.index, time.value()};
  const std::string from = disk::JoinPath(dir, "snapshots/" + disk::SnapshotName(order.base));
  std::error_code error;
  std::filesystem::create_hard_link(from, disk::JoinPath(draft, file.Name()), error);
  if (error) return {StatusCode::kIo, "cannot link " + from + ": " + error.message()};
  return files.SyncDir(draft);
}

}  // namespace

std::string UndoPathOf(const std::string& dir, Index last, uint64_t keys) {
  return disk::JoinPath(dir, "undo/" + std::to_string(last.value()) + "-" + std::to_string(keys));
}

std::vector<UndoFolder> ListUndoFolders(const std::string& dir) {
  std::vector<UndoFolder> folders;
  std::error_code error;
  for (std::filesystem::directory_iterator it(disk::JoinPath(dir, "undo"), error), end; it != end;
       it.increment(error)) {
    const std::string name = it->path().filename();
    const size_t dash = name.find('-');
    const auto last = NumberInName(name.substr(0, dash));
    const auto keys = NumberInName(name.substr(dash + 1));
    struct stat info{};
    if (dash != std::string::npos && last && keys && ::stat(it->path().c_str(), &info) == 0)
      folders.push_back({it->path(), Index(*last), *keys, UnixMs{info.st_mtime} * 1000,
                         UndoFolderBytes(it->path())});
  }
  std::ranges::sort(folders, {}, &UndoFolder::last);
  return folders;
}

Status WriteUndoFolder(const std::string& dir, const std::string& path, const UndoOrder& order,
                       const disk::StoredLog& log) {
  disk::PosixFiles files("");
  Status status = FillUndoDraft(files, dir, order, log);
  if (status.ok()) status = files.Rename(UndoDraftOf(dir), path);
  if (status.ok()) return files.SyncDir(disk::JoinPath(dir, "undo"));
  RemoveUndoDraft(dir);
  return status;
}

uint64_t UndoFolderBytes(const std::string& path) {
  uint64_t bytes = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator it(path, error), end; it != end; it.increment(error)) {
    const uint64_t size = it->file_size(error);
    if (!error) bytes += size;
  }
  return bytes;
}

void RemoveUndoFolder(const std::string& path) {
  std::error_code ignored;
  std::filesystem::remove_all(path, ignored);
}

void RemoveUndoDraft(const std::string& dir) { RemoveUndoFolder(UndoDraftOf(dir)); }

}  // namespace kvorum::server
