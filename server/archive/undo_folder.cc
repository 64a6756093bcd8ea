// SPDX-License-Identifier: Apache-2.0
#include "server/archive/undo_folder.h"

#include <sys/stat.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <iterator>
#include <optional>
#include <span>
#include <utility>

#include "disk/log_reader.h"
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

// Puts the entries from the log's files in front of those from the memory.
Status CompleteEntries(disk::Files& files, const std::string& dir, UndoOrder& order) {
  const Index first = order.base.index + 1;
  const Index end = order.entries.empty() ? order.last + 1 : order.entries.front().index;
  if (first == end) return Status::Ok();
  // A read that overtakes the writer looks like damage.
  constexpr int kReads = 3;
  disk::LogContents log;
  for (int read = 1;; ++read) {
    log = {};
    Status status = disk::ReadLog(files, disk::JoinPath(dir, "wal"), nullptr, nullptr, &log);
    if (status.ok()) break;
    if (read == kReads) return status;
  }
  std::erase_if(log.entries, [&](const raft::Entry& entry) {
    return entry.index < first || entry.index >= end;
  });
  if (log.entries.size() != end - first) return {StatusCode::kNotFound, "the log lacks entries"};
  std::ranges::move(order.entries, std::back_inserter(log.entries));
  order.entries = std::move(log.entries);
  return Status::Ok();
}

Status FillUndoDraft(disk::Files& files, const std::string& dir, const UndoOrder& order) {
  const std::string draft = UndoDraftOf(dir);
  if (Status status = files.MakeDir(draft); !status.ok()) return status;
  if (order.base.index != Index()) {
    const ArchiveFile file{order.history, Index(), order.base.index,
                           ArchiveLogOf(order.history, order.entries).time};
    const std::string from = disk::JoinPath(dir, "snapshots/" + disk::SnapshotName(order.base));
    const std::string to = disk::JoinPath(draft, file.Name());
    std::error_code error;
    std::filesystem::create_hard_link(from, to, error);
    if (error) return {StatusCode::kIo, "cannot link " + from + ": " + error.message()};
  }
  for (std::span<const raft::Entry> rest = order.entries; !rest.empty();) {
    size_t count = 0;
    for (size_t bytes = 0; count < rest.size() && bytes < kUndoLogBytes; ++count)
      bytes += rest[count].payload.size();
    const ArchiveFile file = ArchiveLogOf(order.history, rest.first(count));
    Status status =
        disk::ReplaceFile(files, draft, file.Name(), EncodeArchiveLog(file, rest.first(count)));
    if (!status.ok()) return status;
    rest = rest.subspan(count);
  }
  return Status::Ok();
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

Status WriteUndoFolder(const std::string& dir, const std::string& path, UndoOrder order) {
  disk::PosixFiles files("");
  Status status = CompleteEntries(files, dir, order);
  if (status.ok()) status = FillUndoDraft(files, dir, order);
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
