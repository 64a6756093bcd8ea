// SPDX-License-Identifier: Apache-2.0
#include "server/config/old_data.h"

#include <filesystem>
#include <string>

#include "disk/identity.h"
#include "server/config/directives.h"

namespace kvorum::server {
namespace {

// Names the data. The node may be killed before its log knows of them, and is not new any more
// then.
constexpr const char* kNoteFile = "began-beside";

// Empty: there are none. An AOF is newer than the RDB file beside it.
Result<std::string> NameOfOldData(disk::Files& files, const Config& config) {
  for (const char* const directive : {"appenddirname", "appendfilename", "dbfilename"}) {
    std::string name = FindDirective(directive)->get(config);
    if (name.empty()) continue;
    const Result<bool> exists = files.Exists(name);
    if (!exists.ok()) return exists.status();
    if (exists.value()) return name;
  }
  return std::string();
}

}  // namespace

Status FindOldData(disk::Files& files, Config& config) {
  const auto identity = disk::ReadIdentity(files, "");
  if (!identity.ok()) return identity.status();
  const bool is_new = !identity.value();
  if (!config.import_path.empty()) {
    std::error_code ignored;
    if (!is_new || std::filesystem::exists(config.import_path, ignored)) return Status::Ok();
    return {StatusCode::kNotFound, "import: " + config.import_path + " is not there"};
  }
  const Result<std::string> found = NameOfOldData(files, config);
  if (!found.ok() || found.value().empty()) return found.status();
  const std::string& name = found.value();
  const std::string path = disk::JoinPath(config.dir, name);
  if (is_new && (config.cluster_nodes.size() > 1 || !config.join.empty())) {
    return {StatusCode::kInvalid, config.dir + " has data of Redis (" + name +
                                      "), and this node would start empty beside them. Start one "
                                      "node of the cluster with --import " +
                                      path + ", and move " + name + " away at the others"};
  }
  if (is_new) {
    if (Status status = disk::ReplaceFile(files, "", kNoteFile, name + "\n"); !status.ok())
      return status;
  }
  const Result<bool> noted = files.Exists(kNoteFile);
  if (noted.ok() && noted.value()) config.import_path = path;
  return noted.status();
}

}  // namespace kvorum::server
