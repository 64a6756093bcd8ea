// SPDX-License-Identifier: Apache-2.0
#include "server/tool/manifest.h"

#include <filesystem>
#include <sstream>
#include <utility>

#include "disk/posix_files.h"
#include "server/tool/plain_text.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kManifestHead = "kvorum-backup 1";

std::optional<Manifest::Shard> ParseManifestLine(const std::string& line) {
  std::istringstream words(line);
  std::string keyword;
  std::string branch;
  Manifest::Shard shard;
  uint64_t number = 0;
  words >> keyword >> branch >> shard.file;
  if (keyword != "shard" || !disk::ParseHex16(branch, &number) || !shard.file.ends_with(".snap") ||
      shard.file.find('/') != std::string::npos)
    return std::nullopt;
  shard.branch = Branch(number);
  while (words >> number) shard.nodes.emplace_back(number);
  return words.eof() ? std::optional(std::move(shard)) : std::nullopt;
}

}  // namespace

std::string Manifest::Text(uint64_t cluster_id) const {
  std::string text = std::string(kManifestHead) + "\n";
  for (const Shard& shard : shards) {
    text += "shard " + disk::Hex16(shard.branch.value()) + " " + shard.file;
    for (const NodeId id : shard.nodes) text += " " + std::to_string(id.value());
    text += "\n";
  }
  text += "end\n# cluster-id " + std::to_string(cluster_id) + "\n";
  for (const Shard& shard : shards) text += "# " + shard.line + "\n";
  return text;
}

Result<std::optional<Manifest>> ReadManifest(const std::string& path) {
  const std::string name = disk::JoinPath(path, kManifestName);
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(name, ignored)) return std::optional<Manifest>();
  disk::PosixFiles files("");
  Result<std::string> text = disk::ReadWhole(files, name);
  if (text.ok()) text = PlainText(text.value(), name);
  if (!text.ok()) return text.status();
  std::istringstream lines(text.value());
  std::string line;
  Manifest manifest;
  const bool known = std::getline(lines, line) && line == kManifestHead;
  while (known && std::getline(lines, line)) {
    if (line == "end" && !manifest.shards.empty()) return std::optional(std::move(manifest));
    std::optional<Manifest::Shard> shard = ParseManifestLine(line);
    if (!shard) break;
    manifest.shards.push_back(std::move(*shard));
  }
  return Status(StatusCode::kCorrupt, name + " is damaged, or is from a newer release");
}

Result<std::vector<std::string>> SourcesIn(const std::string& path) {
  const auto manifest = ReadManifest(path);
  if (!manifest.ok()) return manifest.status();
  if (!manifest.value()) return std::vector{path};
  std::vector<std::string> paths;
  for (const Manifest::Shard& shard : manifest.value()->shards)
    paths.push_back(disk::JoinPath(path, shard.file));
  return paths;
}

}  // namespace kvorum::server
