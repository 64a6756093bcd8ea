// SPDX-License-Identifier: Apache-2.0
#include "disk/restore.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "disk/identity.h"
#include "disk/log_reader.h"
#include "disk/snapshot_format.h"
#include "disk/snapshot_store.h"
#include "disk/wal.h"

namespace kvorum::disk {
namespace {

// A restored group keeps its slots: with all of them, it would answer null for the keys of other
// groups. An open division ends, because its founders are no members any more.
raft::Configuration InGroup(raft::Configuration members, raft::Group group) {
  group.division.reset();
  members.group = std::move(group);
  return members;
}

// Copies a snapshot into the new store. Returns what it was, with the new members.
Result<raft::SnapshotMeta> Copy(Files& files, const std::string& path,
                                const raft::Configuration& members, SnapshotStore& store) {
  auto reader = SnapshotReader::OpenFile(files, path);
  if (!reader.ok()) return reader.status();
  raft::SnapshotMeta meta = reader.value()->meta();
  meta.configuration = InGroup(members, meta.configuration.group);
  auto writer = store.Create(meta);
  if (!writer.ok()) return writer.status();
  std::string chunk;
  while (true) {
    const Result<bool> more = reader.value()->Next(chunk);
    if (!more.ok()) return more.status();
    if (!more.value()) break;
    if (Status status = writer.value()->Add(chunk); !status.ok()) return status;
  }
  if (Status status = writer.value()->Finish(); !status.ok()) return status;
  return meta;
}

Result<raft::SnapshotMeta> WriteMade(const MadeState& made, const raft::Configuration& members,
                                     SnapshotStore& store) {
  raft::SnapshotMeta meta{made.index, Term(1), InGroup(members, made.group)};
  if (Status status = WriteSnapshot(store, meta, made.next); !status.ok()) return status;
  return meta;
}

// Copies the newest snapshot of a directory that is intact and that the log continues. Index 0:
// there is none, and the log begins at 1.
Result<raft::SnapshotMeta> CopyNewest(Files& files, const std::string& dir, const LogContents& log,
                                      const raft::Configuration& members, SnapshotStore& store) {
  std::vector<std::string> names;
  if (const auto all = files.List(dir); all.ok()) names = all.value();
  std::sort(names.begin(), names.end(), std::greater<>());  // the index comes first in a name
  Status damage;
  for (const std::string& name : names) {
    raft::SnapshotMeta meta;
    if (!ParseSnapshotName(name, &meta) || meta.index < log.base.index) continue;
    Result<raft::SnapshotMeta> copied = Copy(files, JoinPath(dir, name), members, store);
    if (copied.ok() || copied.status().code() != StatusCode::kCorrupt) return copied;
    damage = copied.status();
  }
  if (log.base.index == Index()) return raft::SnapshotMeta();
  if (!damage.ok()) return damage;
  return Status(StatusCode::kCorrupt, dir + ": the snapshot before the log is missing");
}

// Copies the log after the snapshot, and appends the new members. In a log, the newest members
// count.
Status WriteLog(const raft::SnapshotMeta& snapshot, const LogContents& log,
                const raft::Configuration& configuration, Wal& wal) {
  constexpr uint64_t kBatchBytes = uint64_t{1} << 20;
  const bool continues = !log.IsReplacedBy(snapshot);
  const Index last = continues ? log.last_index : snapshot.index;
  const Term term =
      std::max({snapshot.term, log.vote.hard_state.term, continues ? log.last_term : Term()});
  raft::Save save;
  if (snapshot.index != Index()) save.reset_to = snapshot;
  for (Index next = snapshot.index + 1; next <= last; next = wal.last_index() + 1) {
    Result<std::vector<raft::Entry>> entries = log.stored->Read(next, last, kBatchBytes);
    if (!entries.ok()) return entries.status();
    save.entries = std::move(entries).value();
    // The sole voter will commit them all. So its start need not hold them in memory.
    save.commit = save.entries.back().index;
    if (Status status = wal.Append({&save, 1}); !status.ok()) return status;
    save.reset_to.reset();
  }
  raft::Configuration newest = snapshot.configuration;
  if (continues && !log.configurations.empty() && log.configurations.back().index > snapshot.index)
    newest = raft::DecodeConfiguration(log.configurations.back().payload.view()).value_or(newest);
  std::string members;
  raft::EncodeConfiguration(InGroup(configuration, newest.group), members);
  save.entries = {{term, last + 1, raft::EntryType::kConfig, Payload(members)}};
  save.hard_state = {term, NodeId()};
  if (Status status = wal.Append({&save, 1}); !status.ok()) return status;
  return wal.Sync();
}

constexpr const char* kFolders[] = {"snapshots", "wal"};

// The paths of the snapshots and of the log's files in the target, finished or not.
std::vector<std::string> FilesInFolders(Files& files, const std::string& target) {
  std::vector<std::string> paths;
  for (const char* folder : kFolders) {
    const std::string dir = JoinPath(target, folder);
    const auto names = files.List(dir);
    if (!names.ok()) continue;
    for (const std::string& name : names.value()) {
      raft::SnapshotMeta ignored;
      const bool ours = ParseSnapshotName(name, &ignored) || name == VoteFile::kName ||
                        name.starts_with("wal-") || name.starts_with("spare-");
      if (ours) paths.push_back(JoinPath(dir, name));
    }
  }
  return paths;
}

Status CheckTarget(Files& files, const std::string& target) {
  const auto names = files.List(target);
  if (!names.ok()) return Status::Ok();
  const auto has = [&](const char* name) { return std::ranges::count(names.value(), name); };
  // A node that has refused to start there may have left its log file.
  if (has(kRestoringName) != 0 && has(kIdentityName) == 0) return Status::Ok();
  if (has(kLockName) == std::ssize(names.value()) && FilesInFolders(files, target).empty()) {
    return Status::Ok();
  }
  return {StatusCode::kInvalid, target + ": not empty"};
}

Status Mark(Files& files, const std::string& target) {
  const auto mark = files.Open(JoinPath(target, kRestoringName), OpenMode::kCreate);
  return mark.ok() ? files.SyncDir(target) : mark.status();
}

Status ClearFolders(Files& files, const std::string& target) {
  for (const std::string& path : FilesInFolders(files, target)) {
    if (Status status = files.Remove(path); !status.ok()) return status;
  }
  for (const char* folder : kFolders) {
    const Status synced = files.SyncDir(JoinPath(target, folder));
    if (!synced.ok() && synced.code() != StatusCode::kNotFound) return synced;
  }
  return Status::Ok();
}

// The source, checked and opened before a byte is copied.
struct Source {
  std::optional<MadeState> made;
  std::optional<LogContents> log;  // of a data directory
  std::unique_ptr<Lock> lock;
};

Result<Source> OpenSource(Files& files, const std::string& path, size_t voters,
                          const MakeState& make) {
  Source source;
  if (make) {
    Result<std::optional<MadeState>> made = make();
    if (!made.ok()) return made.status();
    source.made = std::move(made).value();
    if (source.made) return source;
  }
  if (!files.List(path).ok()) return source;
  const Result<std::optional<Identity>> owner = ReadIdentity(files, path);
  if (!owner.ok()) return owner.status();
  if (!owner.value()) return Status(StatusCode::kInvalid, path + ": not a data directory");
  // Entries that were never committed may differ from node to node, although they look alike.
  if (voters > 1) {
    return Status(StatusCode::kInvalid,
                  path + ": restoring several members requires a snapshot file as the source");
  }
  auto lock = LockDirectory(files, path);
  if (!lock.ok() && lock.status().code() == StatusCode::kBusy) {
    return Status(StatusCode::kBusy, path + ": a node is using this directory: stop it first");
  }
  if (lock.ok()) source.lock = std::move(lock).value();
  Status read = ReadLog(files, JoinPath(path, "wal"), {.snapshots = JoinPath(path, "snapshots")},
                        &source.log.emplace());
  if (!read.ok()) return read;
  return source;
}

Result<Restored> Fill(Files& files, const std::string& path, Source source,
                      const std::string& target, const Identity& identity,
                      const raft::Configuration& members) {
  if (Status status = ClearFolders(files, target); !status.ok()) return status;
  if (Status status = files.MakeDir(JoinPath(target, "snapshots")); !status.ok()) return status;
  auto store = SnapshotStore::Open(files, JoinPath(target, "snapshots"), identity.cluster_id);
  if (!store.ok()) return store.status();
  Result<raft::SnapshotMeta> snapshot = raft::SnapshotMeta();
  if (source.made) {
    snapshot = WriteMade(*source.made, members, *store.value());
  } else if (source.log) {
    snapshot = CopyNewest(files, JoinPath(path, "snapshots"), *source.log, members, *store.value());
  } else {
    snapshot = Copy(files, path, members, *store.value());
  }
  if (!snapshot.ok()) return snapshot.status();

  Recovered fresh;
  auto wal = Wal::Open(files, JoinPath(target, "wal"),
                       {.node = identity.node,
                        .cluster_id = identity.cluster_id,
                        .group = GroupId(1),
                        .seal = identity.incarnation},
                       &fresh);
  if (!wal.ok()) return wal.status();
  const LogContents log = std::move(source.log).value_or(LogContents());
  if (Status status = WriteLog(snapshot.value(), log, members, *wal.value()); !status.ok())
    return status;
  if (Status status = WriteSeeds(files, target, source.made ? source.made->seeds : Seeds());
      !status.ok())
    return status;
  if (Status status = FinishRestoring(files, target, identity); !status.ok()) return status;
  return Restored{identity.cluster_id, wal.value()->last_index()};
}

}  // namespace

Status WriteSnapshot(SnapshotStore& store, const raft::SnapshotMeta& meta,
                     const std::function<Result<bool>(std::string&)>& next) {
  auto writer = store.Create(meta);
  if (!writer.ok()) return writer.status();
  for (bool has_more = true; has_more;) {
    std::string bytes;
    const Result<bool> more = next(bytes);
    if (!more.ok()) return more.status();
    has_more = more.value();
    if (Status status = writer.value()->Add(bytes); !status.ok()) return status;
  }
  return writer.value()->Finish();
}

Result<Restored> Restore(Files& files, const std::string& source, const std::string& target,
                         const Identity& identity, raft::Configuration::Ids voters,
                         const MakeState& make) {
  if (voters.empty()) voters = {identity.node};
  std::sort(voters.begin(), voters.end());
  if (!raft::Configuration::Has(voters, identity.node)) {
    return Status(StatusCode::kInvalid, "the members must include this node");
  }
  // The target stays unmarked: a script may start an empty node when there is no backup yet.
  if (const Result<bool> exists = files.Exists(source); exists.ok() && !exists.value()) {
    return files.Open(source, OpenMode::kRead).status();
  }
  // Before the lock, so that a wrong target gets no lock file.
  if (Status status = CheckTarget(files, target); !status.ok()) return status;
  // Two restores into one directory would share their temporary files.
  const auto lock = LockDirectory(files, target);
  if (!lock.ok()) return Status(lock.status().code(), target + ": " + lock.status().message());
  if (Status status = CheckTarget(files, target); !status.ok()) return status;
  if (Status status = Mark(files, target); !status.ok()) return status;
  Result<Source> opened = OpenSource(files, source, voters.size(), make);
  if (!opened.ok()) return opened.status();
  raft::Configuration members(voters);
  if (opened.value().made) members.addresses = opened.value().made->addresses;
  return Fill(files, source, std::move(opened).value(), target, identity, members);
}

}  // namespace kvorum::disk
