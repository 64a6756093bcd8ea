// SPDX-License-Identifier: Apache-2.0
#include "server/undo_service.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "disk/posix_files.h"
#include "server/config/cluster_id.h"

namespace kvorum::server {
namespace {

// A test suite may flush between any two snapshots.
constexpr size_t kMostUndoFolders = 1'000;

struct UndoResult {
  Status status;
  uint64_t bytes = 0;
  uint64_t free = 0;
};

}  // namespace

UndoService::UndoService(const Config& config, replica::Background& background,
                         const disk::StoredLog& log)
    : config_(config), background_(background), log_(log), folders_(ListUndoFolders(config.dir)) {
  RemoveUndoDraft(config.dir);
}

void UndoService::RemoveIf(const std::function<bool(const UndoFolder&)>& condition) {
  std::erase_if(folders_, [&](const UndoFolder& folder) {
    if (!condition(folder)) return false;
    background_.Run([path = folder.path] { RemoveUndoFolder(path); }, [] {});
    return true;
  });
}

void UndoService::Warn(const std::string& text) {
  node_->host().Log(Host::Level::kWarning, "a flush cannot be undone on this node: " + text);
}

void UndoService::Tend() {
  if (folders_.empty()) return;
  const bool is_short = node_->member().disk_room().is_short();
  if (is_short) Warn("the disk is nearly full, so the files in undo/ are deleted");
  const UnixMs oldest = node_->now().wall_ms - UnixMs{config_.flush_undo_s} * 1000;
  RemoveIf([&](const UndoFolder& folder) { return is_short || folder.made_at <= oldest; });
}

// The smallest flushes go first, and the newest one stays.
void UndoService::Written(const std::string& path, const Status& status, uint64_t bytes,
                          uint64_t free) {
  const auto written = std::ranges::find(folders_, path, &UndoFolder::path);
  if (written == folders_.end()) return;
  if (!status.ok()) {
    folders_.erase(written);
    return Warn(status.message());
  }
  written->bytes = bytes;
  node_->host().Log(Host::Level::kNotice,
                    written->keys == 0 ? "the log since the last snapshot is in " + path
                                       : "the state before a flush of " +
                                             std::to_string(written->keys) + " keys is in " + path);
  uint64_t total = 0;
  for (const UndoFolder& folder : folders_) total += folder.bytes;
  const uint64_t most = (free + total) / 4;
  while (folders_.size() > 1 && (total > most || folders_.size() > kMostUndoFolders)) {
    const UndoFolder smallest =
        *std::ranges::min_element(folders_.begin(), folders_.end() - 1, {}, &UndoFolder::keys);
    total -= smallest.bytes;
    Warn(smallest.path + " is deleted to make room for a later flush");
    RemoveIf([&](const UndoFolder& folder) { return folder.path == smallest.path; });
  }
}

std::string UndoService::FolderWith(Index entry) const {
  const auto folder =
      std::ranges::find_if(folders_, [entry](const UndoFolder& one) { return one.last >= entry; });
  return folder == folders_.end() ? "" : UndoPathOf("", folder->last, folder->keys);
}

void UndoService::SnapshotBegins() {
  const store::Machine& machine = node_->machine();
  const uint64_t total = machine.stats().flushed_keys.Get();
  const uint64_t keys = total - std::exchange(flushed_, total);
  const raft::Core& core = node_->member().core();
  const Index last = machine.applied();
  const std::string path = UndoPathOf(config_.dir, last, keys);
  const bool is_wanted = std::exchange(keeps_next_, false) || keys > 0;
  if (!is_wanted || config_.flush_undo_s == 0 ||
      std::ranges::count(folders_, path, &UndoFolder::path) > 0)
    return;
  if (node_->member().disk_room().is_short()) return Warn("the disk is nearly full");
  const auto order = std::make_shared<UndoOrder>(
      UndoOrder{{ClusterIdOf(config_), machine.group().own.branch.value()},
                core.snapshot(),
                last,
                {},
                node_->member().disk_room().reserved()});
  for (Index index = std::max(core.snapshot().index, core.log().evicted_index()) + 1; index <= last;
       ++index)
    order->entries.push_back(core.log().At(index));
  folders_.push_back({path, last, keys, node_->now().wall_ms});
  const auto result = std::make_shared<UndoResult>();
  background_.Run(
      [=, dir = config_.dir, &log = log_] {
        result->status = WriteUndoFolder(dir, path, *order, log);
        result->bytes = UndoFolderBytes(path);
        const Result<uint64_t> free = disk::PosixFiles("").FreeBytes(dir);
        result->free = free.ok() ? free.value() : 0;
      },
      [=, this] { Written(path, result->status, result->bytes, result->free); });
}

}  // namespace kvorum::server
