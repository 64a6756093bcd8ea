// SPDX-License-Identifier: Apache-2.0
#include "server/tool/data_directory.h"

#include <algorithm>
#include <iostream>

#include "base/time_text.h"
#include "disk/acquaintances.h"
#include "disk/identity.h"
#include "server/net/clocks.h"
#include "server/tool/commands.h"
#include "server/tool/history.h"

namespace kvorum::server {
namespace {

// The event log and the hold of an upgrade stay. The identity is last, because a directory counts
// as complete with it.
constexpr const char* kStateFiles[] = {
    "wal",          "snapshots",        "undo",         "peers",         "settings",
    "seeds",        "joining",          "new-node",     "disowned",      "applying",
    "began-beside", "former-addresses", "join-address", "other-cluster", "flushes",
    "last-backup",  disk::kIdentityName};

constexpr const char* kAsidePrefix = "replaced-";

bool IsPresent(const std::filesystem::path& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

Status DemandUnused(const std::filesystem::path& dir) {
  disk::PosixFiles files("");
  const auto met = disk::Acquaintances::Open(files, dir, 0);
  if (!met.ok()) return met.status();
  const auto identity = disk::ReadIdentity(files, dir);
  if (!identity.ok()) return identity.status();
  if (identity.value() && met.value().MetOthers(identity.value()->node))
    return {StatusCode::kInvalid, "it has had peers"};
  return DemandNoClientWrites(dir);
}

}  // namespace

DataDirectory::DataDirectory(std::filesystem::path path) : path_(std::move(path)) {
  std::string name = kAsidePrefix + TimeText(ReadClocks().wall_ms);
  std::erase(name, ':');
  aside_ = path_ / name;
}

Result<std::unique_ptr<disk::Lock>> DataDirectory::Lock() {
  auto lock = disk::LockDirectory(files_, path_);
  if (lock.status().code() != StatusCode::kBusy) return lock;
  return Status(StatusCode::kBusy,
                path_.string() + ": a node is using this directory: stop it first");
}

bool DataDirectory::HasState() const {
  return std::ranges::any_of(kStateFiles,
                             [this](const char* name) { return IsPresent(path_ / name); });
}

std::vector<std::filesystem::path> DataDirectory::ReplacedStates() const {
  std::vector<std::filesystem::path> states;
  std::error_code missing;
  for (const auto& entry : std::filesystem::directory_iterator(path_, missing)) {
    if (entry.path().filename().string().starts_with(kAsidePrefix)) states.push_back(entry.path());
  }
  std::ranges::sort(states, std::greater());
  return states;
}

bool DataDirectory::HasRunIn(uint64_t cluster_id) {
  const auto identity = disk::ReadIdentity(files_, path_);
  if (!identity.ok() || !identity.value() || identity.value()->cluster_id != cluster_id)
    return false;
  const auto met = disk::Acquaintances::Open(files_, path_, 0);
  return !met.ok() || met.value().MetOthers(identity.value()->node);
}

Status DataDirectory::MoveState(const std::filesystem::path& from,
                                const std::filesystem::path& to) {
  Status status = files_.MakeDir(to);
  // No node may start in a directory that has lost some of its files.
  if (status.ok() && from == path_ && IsPresent(from / disk::kIdentityName)) {
    status = files_.Rename(from / disk::kIdentityName, to / disk::kIdentityName);
    if (status.ok()) status = files_.SyncDir(from);
  }
  for (const char* const name : kStateFiles) {
    if (status.ok() && IsPresent(from / name)) status = files_.Rename(from / name, to / name);
  }
  if (status.ok()) status = files_.SyncDir(to);
  return status.ok() ? files_.SyncDir(from) : status;
}

Status DataDirectory::Replace(const std::filesystem::path& from) {
  Status status = disk::ReplaceFile(files_, path_, disk::kRestoringName, "");
  if (status.ok() && HasState()) status = MoveState(path_, aside_);
  if (status.ok() && !from.empty()) status = MoveState(from, path_);
  if (status.ok()) status = files_.Remove(path_ / disk::kRestoringName);
  return status.ok() ? files_.SyncDir(path_) : status;
}

Status ResetNode(const ToolArguments& arguments) {
  const std::filesystem::path path = arguments.words[0];
  if (std::error_code ignored; !std::filesystem::is_directory(path, ignored))
    return {StatusCode::kInvalid, path.string() + " is not a directory"};
  DataDirectory directory(path);
  const bool was_interrupted = IsPresent(path / disk::kRestoringName);
  if (!IsPresent(path / disk::kIdentityName) && !was_interrupted) {
    std::cout << path.string() << " belongs to no cluster.\n";
    return Status::Ok();
  }
  const auto lock = directory.Lock();
  if (!lock.ok()) return lock.status();
  const Status unused = !was_interrupted          ? DemandUnused(path)
                        : IsPresent(path / "wal") ? DemandNoClientWrites(path)
                                                  : Status::Ok();
  if (!unused.ok()) {
    return {unused.code(), "the node in " + path.string() +
                               " keeps its cluster: " + unused.message() +
                               ". If nobody needs its data, empty the directory yourself"};
  }
  std::cout
      << "Plan: give up this node's own cluster, to which no client has written. Its files move to "
      << directory.aside().string() << ".\n";
  const Status confirmed = arguments.Confirm();
  return confirmed.ok() ? directory.Replace({}) : confirmed;
}

}  // namespace kvorum::server
