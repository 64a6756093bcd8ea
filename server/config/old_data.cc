// SPDX-License-Identifier: Apache-2.0
#include "server/config/old_data.h"

#include <filesystem>
#include <string>
#include <vector>

#include "disk/identity.h"
#include "disk/posix_files.h"
#include "server/config/cluster_nodes.h"
#include "server/config/directives.h"

namespace kvorum::server {
namespace {

// Names the data. The node may be killed before its log knows of them, and is not new any more
// then.
constexpr const char* kNoteFile = "began-beside";

// The data of Redis in one folder, as paths from there. Empty: there is no such file.
struct RedisFiles {
  std::string rdb;
  std::string aof;        // the manifest, or the single file of Redis 6
  std::string other_aof;  // a folder that may have an AOF under another name

  [[nodiscard]] const std::string& Any() const {
    if (!aof.empty()) return aof;
    return rdb.empty() ? other_aof : rdb;
  }
};

Result<RedisFiles> FindRedisFiles(disk::Files& files, const Config& config) {
  Status status;
  const auto if_there = [&](const std::string& name) {
    const Result<bool> exists = name.empty() ? Result<bool>(false) : files.Exists(name);
    if (!exists.ok()) status = exists.status();
    return exists.ok() && exists.value() ? name : std::string();
  };
  const std::string folder = if_there(FindDirective("appenddirname")->get(config));
  const std::string aof = FindDirective("appendfilename")->get(config);
  RedisFiles found;
  found.rdb = if_there(FindDirective("dbfilename")->get(config));
  if (!folder.empty()) found.aof = if_there(disk::JoinPath(folder, aof + ".manifest"));
  if (found.aof.empty()) found.aof = if_there(aof);
  // With a name for its own AOF, the others belong to other instances.
  if (found.aof.empty() && !folder.empty() && !config.knobs.contains("appendfilename")) {
    const Result<std::vector<std::string>> names = files.List(folder);
    if (!names.ok()) return names.status();
    if (!names.value().empty()) found.other_aof = folder;
  }
  if (!status.ok()) return status;
  return found;
}

// The file that Redis would load with this configuration. Modification times say nothing, because
// copies lose them. Where Redis would start empty, the only file there is imported, unless the
// configuration speaks against it.
Result<std::string> ChooseRedisFile(const RedisFiles& found, const Config& config) {
  const bool aof_is_off = !config.appendonly.value_or(true);
  if (aof_is_off && !found.rdb.empty()) return found.rdb;
  std::string why;
  if (!found.other_aof.empty()) {
    why = found.other_aof +
          " has no AOF of the name in appendfilename, and may be another instance's";
  } else if (found.aof.empty()) {
    return found.rdb;
  } else if (aof_is_off) {
    why = "with 'appendonly no' Redis would not load " + found.aof + ", and there is no RDB file";
  } else if (found.rdb.empty() || config.appendonly.has_value()) {
    return found.aof;
  } else {
    why = "Redis would load " + found.aof + " with 'appendonly yes' and " + found.rdb +
          " with 'appendonly no', and neither is given";
  }
  return Status(StatusCode::kInvalid,
                config.dir + " has Redis data, but it is unclear what to import: " + why +
                    ". Name the file with --import PATH, or move the files away to start empty");
}

// Without `dir`, Redis keeps its files in the working directory. A file there may also be a stray
// one, so it is not imported unasked.
std::string RedisFileInWorkingDirectory(const Config& config) {
  if (config.dir_given) return {};
  disk::PosixFiles here(".");
  const Result<RedisFiles> found = FindRedisFiles(here, config);
  return found.ok() ? found.value().Any() : "";
}

// A configuration file suggests that this node replaces the Redis server that wrote the data.
Status CheckWorkingDirectory(const Config& config) {
  if (config.config_file.empty() && !config.config_from_stdin) return Status::Ok();
  const std::string name = RedisFileInWorkingDirectory(config);
  if (name.empty()) return Status::Ok();
  return {StatusCode::kInvalid,
          "the working directory has Redis data (" + name +
              "), and this node would start empty in " + config.dir +
              ". Import them with --dir . or --import PATH, or start empty with --dir " +
              config.dir};
}

std::string StrayFileWarning(disk::Files& files, const Config& config) {
  const std::string name = RedisFileInWorkingDirectory(config);
  const auto identity = disk::ReadIdentity(files, "");
  if (name.empty() || !identity.ok() || identity.value()) return {};
  return name + " in the working directory is not loaded: this node starts empty in " + config.dir +
         ". To load it, restart with --import " + name + " before you write any key";
}

// The node may have to go on with its import. It starts in any case, since it has its own data.
Status FindOldDataAgain(disk::Files& files, const RedisFiles& found, Config& config) {
  const Result<bool> noted = files.Exists(kNoteFile);
  if (!noted.ok() || !noted.value()) return noted.status();
  const Result<std::string> chosen = ChooseRedisFile(found, config);
  if (chosen.ok()) config.import_path = disk::JoinPath(config.dir, chosen.value());
  return Status::Ok();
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
  config.import_is_found = true;
  const Result<RedisFiles> found = FindRedisFiles(files, config);
  if (!found.ok()) return is_new ? found.status() : Status::Ok();
  if (found.value().Any().empty()) return is_new ? CheckWorkingDirectory(config) : Status::Ok();
  if (!is_new) return FindOldDataAgain(files, found.value(), config);
  const Result<std::string> chosen = ChooseRedisFile(found.value(), config);
  if (!chosen.ok()) return chosen.status();
  const std::string& name = chosen.value();
  const std::string path = disk::JoinPath(config.dir, name);
  if (config.cluster_nodes.size() > 1 || !config.join.empty() ||
      (config.auto_id && FindSeed(config, config.Self()) == nullptr)) {
    return {StatusCode::kInvalid,
            config.dir + " has Redis data (" + name +
                "), and this node would start empty. Start one node of the cluster with --import " +
                path + ", and move the Redis files away on the others"};
  }
  config.import_path = path;
  return disk::ReplaceFile(files, "", kNoteFile, name + "\n");
}

Result<std::string> SetOldRdbAside(disk::Files& files, const Config& config) {
  const std::string name = FindDirective("dbfilename")->get(config);
  const Result<bool> exists = name.empty() ? Result<bool>(false) : files.Exists(name);
  if (!exists.ok() || !exists.value()) return std::string();
  const std::string aside = name + ".stale";
  if (Status status = files.Rename(name, aside); !status.ok()) return status;
  (void)files.SyncDir("");
  return aside;
}

std::string IgnoredOldData(disk::Files& files, const Config& config) {
  if (!config.import_path.empty()) return {};
  const Result<RedisFiles> found = FindRedisFiles(files, config);
  if (!found.ok() || found.value().Any().empty()) return StrayFileWarning(files, config);
  return disk::JoinPath(config.dir, found.value().Any()) +
         " is not loaded: this node has its own data. While the cluster has no keys, --import PATH "
         "imports a Redis file";
}

}  // namespace kvorum::server
