// SPDX-License-Identifier: Apache-2.0
#include "disk/new_node.h"

#include <string>

#include "base/coding.h"
#include "base/crc32c.h"
#include "disk/acquaintances.h"
#include "disk/identity.h"

namespace kvorum::disk {
namespace {

constexpr uint64_t kMagic = 0x57454E5F4D52564BULL;  // "KVRM_NEW"
constexpr uint32_t kVersion = 1;

Status RemoveDurably(Files& files, const char* name) {
  const Status removed = files.Remove(name);
  return removed.ok() || removed.code() == StatusCode::kNotFound ? files.SyncDir("") : removed;
}

Status EmptyFolder(Files& files, const std::string& folder) {
  const auto names = files.List(folder);
  if (!names.ok())
    return names.status().code() == StatusCode::kNotFound ? Status::Ok() : names.status();
  for (const std::string& name : names.value()) {
    if (Status status = files.Remove(JoinPath(folder, name)); !status.ok()) return status;
  }
  return files.SyncDir(folder);
}

}  // namespace

Result<std::optional<NewNode>> ReadNewNode(Files& files) {
  const Result<std::string> read = ReadWhole(files, kNewNodeName);
  if (read.status().code() == StatusCode::kNotFound) return std::optional<NewNode>();
  if (!read.ok()) return read.status();
  const std::string_view bytes = read.value();
  Reader in(bytes);
  const bool known = in.U64() == kMagic && in.U32() == kVersion;
  NewNode node{in.U64(), in.U8() != 0, in.U8() != 0};
  for (uint64_t left = in.Varint(); in.ok() && left > 0; --left) node.founders.push_back(in.U64());
  const uint32_t crc = in.U32();
  if (!known || !in.Done() || crc != Crc32c(0, bytes.substr(0, bytes.size() - sizeof(crc))))
    return Status(StatusCode::kCorrupt, std::string(kNewNodeName) + " at offset 0: corrupt");
  return std::optional(node);
}

Status WriteNewNode(Files& files, const NewNode& node) {
  std::string bytes;
  PutU64(bytes, kMagic);
  PutU32(bytes, kVersion);
  PutU64(bytes, node.incarnation);
  PutU8(bytes, node.saw_cluster ? 1 : 0);
  PutU8(bytes, node.has_entries ? 1 : 0);
  PutVarint(bytes, node.founders.size());
  for (const uint64_t founder : node.founders) PutU64(bytes, founder);
  PutU32(bytes, Crc32c(0, bytes));
  return ReplaceFile(files, "", kNewNodeName, bytes);
}

Status RemoveNewNode(Files& files) { return RemoveDurably(files, kNewNodeName); }

Status EraseNodeData(Files& files) {
  Status status = EmptyFolder(files, "wal");
  if (status.ok()) status = EmptyFolder(files, "snapshots");
  if (status.ok()) status = RemoveDurably(files, kPeersName);
  return status.ok() ? RemoveDurably(files, kIdentityName) : status;
}

}  // namespace kvorum::disk
