// SPDX-License-Identifier: Apache-2.0
#include "disk/identity.h"

#include "base/coding.h"
#include "base/crc32c.h"

namespace kvorum::disk {
namespace {

constexpr uint64_t kMagic = 0x5344495F4D52564BULL;  // "KVRM_IDS"
constexpr uint32_t kVersion = 2;

std::string Describe(const Identity& identity) {
  return "node " + std::to_string(identity.node.value()) + " of cluster " +
         Hex16(identity.cluster_id);
}

constexpr const char* kJoiningName = "joining";
constexpr const char* kDisownedName = "disowned";

Result<std::optional<Identity>> Read(Files& files, const std::string& path) {
  Result<std::string> bytes = ReadWhole(files, path);
  if (!bytes.ok()) {
    if (bytes.status().code() == StatusCode::kNotFound) return std::optional<Identity>();
    return bytes.status();
  }
  Reader in(bytes.value());
  const uint64_t magic = in.U64();
  const uint32_t version = in.U32();
  Identity identity;
  identity.cluster_id = in.U64();
  identity.node = NodeId(in.U64());
  identity.incarnation = in.U64();
  const uint32_t crc = in.U32();
  if (magic == kMagic && version != kVersion) {
    return Status(StatusCode::kInvalid,
                  path + ": format version " + std::to_string(version) + " is not known");
  }
  if (!in.Done() || magic != kMagic ||
      crc != Crc32c(0, std::string_view(bytes.value()).substr(0, bytes.value().size() - 4))) {
    return Status(StatusCode::kCorrupt, path + " at offset 0: corrupt");
  }
  return std::optional<Identity>(identity);
}

Status Write(Files& files, const std::string& dir, const char* name, const Identity& identity) {
  std::string bytes;
  PutU64(bytes, kMagic);
  PutU32(bytes, kVersion);
  PutU64(bytes, identity.cluster_id);
  PutU64(bytes, identity.node.value());
  PutU64(bytes, identity.incarnation);
  PutU32(bytes, Crc32c(0, bytes));
  return ReplaceFile(files, dir, name, bytes);
}

}  // namespace

Result<std::optional<Identity>> ReadIdentity(Files& files, const std::string& dir) {
  if (const Result<std::string> why = ReadWhole(files, JoinPath(dir, kDisownedName)); why.ok()) {
    return Status(StatusCode::kInvalid, why.value() + " (noted in the file '" + kDisownedName +
                                            "'; delete it only if the other node was wrong)");
  }
  Result<std::optional<Identity>> found = Read(files, JoinPath(dir, kIdentityName));
  if (!found.ok() || found.value().has_value()) return found;
  const Result<bool> restoring = files.Exists(JoinPath(dir, kRestoringName));
  if (!restoring.ok()) return restoring.status();
  if (!restoring.value()) return found;
  return Status(StatusCode::kInvalid,
                "a restore into this data directory has not finished: run kvorum-tool restore "
                "again, or empty the directory to start without data");
}

Status FinishRestoring(Files& files, const std::string& dir, const Identity& identity) {
  if (Status s = Write(files, dir, kRestoringName, identity); !s.ok()) return s;
  const Status s = files.Rename(JoinPath(dir, kRestoringName), JoinPath(dir, kIdentityName));
  return s.ok() ? files.SyncDir(dir) : s;
}

Result<Identity> NoteJoining(Files& files, const std::string& dir, const Identity& wanted) {
  const Result<std::optional<Identity>> found = Read(files, JoinPath(dir, kJoiningName));
  if (!found.ok() && found.status().code() != StatusCode::kCorrupt) return found.status();
  if (found.ok() && found.value().has_value() && found.value()->node == wanted.node &&
      found.value()->cluster_id == wanted.cluster_id) {
    return *found.value();
  }
  if (Status s = Write(files, dir, kJoiningName, wanted); !s.ok()) return s;
  return wanted;
}

Status ForgetJoining(Files& files, const std::string& dir) {
  const Status removed = files.Remove(JoinPath(dir, kJoiningName));
  return removed.code() == StatusCode::kNotFound ? Status::Ok() : removed;
}

uint64_t JoiningIncarnation(Files& files, const std::string& dir) {
  const Result<std::optional<Identity>> found = Read(files, JoinPath(dir, kJoiningName));
  return found.ok() ? found.value().value_or(Identity()).incarnation : 0;
}

Status NoteDisowned(Files& files, const std::string& dir, const std::string& why) {
  return ReplaceFile(files, dir, kDisownedName, why);
}

Result<Identity> EnsureIdentity(Files& files, const std::string& dir, const Identity& wanted) {
  if (Status s = files.MakeDir(dir); !s.ok()) return s;
  Result<std::optional<Identity>> found = ReadIdentity(files, dir);
  if (!found.ok()) return found.status();
  if (found.value().has_value()) {
    const Identity& there = *found.value();
    if (there.cluster_id == wanted.cluster_id && there.node == wanted.node) return there;
    return Status(StatusCode::kInvalid, "the data directory belongs to " + Describe(there) +
                                            ", but this is " + Describe(wanted) +
                                            ": check the configuration and the mount");
  }
  if (Status s = Write(files, dir, kIdentityName, wanted); !s.ok()) return s;
  return wanted;
}

Result<std::unique_ptr<Lock>> LockDirectory(Files& files, const std::string& dir) {
  if (Status s = files.MakeDir(dir); !s.ok()) return s;
  Result<std::unique_ptr<Lock>> lock = files.LockFile(JoinPath(dir, kLockName));
  if (!lock.ok() && lock.status().code() == StatusCode::kBusy) {
    return Status(StatusCode::kBusy, "another process is using this data directory");
  }
  return lock;
}

}  // namespace kvorum::disk
