// SPDX-License-Identifier: Apache-2.0
#include "disk/seeds.h"

#include <string_view>

#include "base/coding.h"
#include "base/crc32c.h"

namespace kvorum::disk {
namespace {

constexpr const char* kSeedsName = "seeds";
constexpr uint64_t kSeedsMagic = 0x4445535F4D52564BULL;  // "KVRM_SED"

}  // namespace

Status WriteSeeds(Files& files, const std::string& dir, const Seeds& seeds) {
  if (seeds.addresses.empty()) {
    const std::string path = JoinPath(dir, kSeedsName);
    const Result<bool> exists = files.Exists(path);
    return exists.ok() && exists.value() ? files.Remove(path) : exists.status();
  }
  std::string bytes;
  PutU64(bytes, kSeedsMagic);
  PutU64(bytes, seeds.cluster_id);
  PutVarint(bytes, seeds.addresses.size());
  for (const auto& [id, address] : seeds.addresses) {
    PutU64(bytes, id.value());
    PutString(bytes, address);
  }
  PutU32(bytes, Crc32c(0, bytes));
  return ReplaceFile(files, dir, kSeedsName, bytes);
}

Result<Seeds> ReadSeeds(Files& files, const std::string& dir) {
  const std::string path = JoinPath(dir, kSeedsName);
  const Result<std::string> bytes = ReadWhole(files, path);
  if (bytes.status().code() == StatusCode::kNotFound) return Seeds();
  if (!bytes.ok()) return bytes.status();
  const std::string_view all = bytes.value();
  Reader in(all);
  const uint64_t magic = in.U64();
  Seeds seeds{.cluster_id = in.U64()};
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const NodeId id(in.U64());
    seeds.addresses[id] = in.String();
  }
  const uint32_t crc = in.U32();
  if (!in.Done() || magic != kSeedsMagic || crc != Crc32c(0, all.substr(0, all.size() - 4)))
    return Status(StatusCode::kCorrupt, path + ": corrupt; cluster-shard lines can replace it");
  return seeds;
}

}  // namespace kvorum::disk
