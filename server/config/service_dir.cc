// SPDX-License-Identifier: Apache-2.0
#include "server/config/service_dir.h"

#include <filesystem>
#include <optional>

#include "disk/identity.h"
#include "disk/posix_files.h"

namespace kvorum::server {
namespace {

constexpr const char* kNoteName = "configured-dir";
constexpr const char* kServiceFile = "/etc/kvorum/kvorum.conf";

bool HasNode(const std::filesystem::path& dir) {
  std::error_code ignored;
  return std::filesystem::exists(dir / disk::kIdentityName, ignored) ||
         std::filesystem::exists(dir / disk::kRestoringName, ignored);
}

bool IsSame(const std::string& one, const std::string& other) {
  std::error_code ignored;
  return one == other || std::filesystem::equivalent(one, other, ignored);
}

// Two lines.
struct Note {
  std::string config_file;
  std::string dir;  // empty: the configuration has none
};

std::optional<Note> ReadNote(const std::string& service_dir) {
  disk::PosixFiles files(service_dir);
  const Result<std::string> text = disk::ReadWhole(files, kNoteName);
  if (!text.ok()) return std::nullopt;
  const std::string& lines = text.value();
  const size_t end = lines.find('\n');
  if (!lines.ends_with('\n') || end + 1 == lines.size()) return std::nullopt;
  return Note{lines.substr(0, end), lines.substr(end + 1, lines.size() - end - 2)};
}

std::string GivenDir(const Config& config) { return config.dir_given ? config.dir : ""; }

void Use(const std::string& service_dir, Config& config) {
  config.configured_dir = GivenDir(config);
  config.dir = service_dir;
  config.dir_given = true;
}

}  // namespace

Status ChooseDirOfService(Config& config) {
  const std::string& service_dir = config.service_dir;
  if (config.dir_given && !IsSame(config.dir, service_dir)) {
    if (!HasNode(service_dir)) return Status::Ok();
    const std::optional<Note> note = ReadNote(service_dir);
    if (note && !IsSame(note->dir, config.dir)) {
      if (HasNode(config.dir)) return Status::Ok();
      return {StatusCode::kInvalid, "dir " + config.dir +
                                        " contains no node, and this service's data is in " +
                                        service_dir + ": move its files there, or set dir back"};
    }
  }
  Use(service_dir, config);
  return Status::Ok();
}

void FollowService(Config& config, const std::string& service_dir) {
  if (config.config_file.empty() || !HasNode(service_dir)) return;
  const std::optional<Note> note = ReadNote(service_dir);
  if (note && IsSame(note->config_file, config.config_file) && IsSame(note->dir, GivenDir(config)))
    Use(service_dir, config);
}

Result<std::string> OtherDirOfService(const Config& config, const std::string& service_dir) {
  const std::optional<Note> note = ReadNote(service_dir);
  if (!config.service_dir.empty() || config.config_file.empty() ||
      !IsSame(note ? note->config_file : kServiceFile, config.config_file))
    return std::string();
  Config service = config;
  service.service_dir = service_dir;
  if (Status status = ChooseDirOfService(service); !status.ok()) return status;
  return IsSame(service.dir, config.dir) ? "" : service.dir;
}

void NoteDirOfService(const Config& config) {
  if (config.dir != config.service_dir) return;
  std::error_code ignored;
  const std::string file = std::filesystem::absolute(config.config_file, ignored);
  disk::PosixFiles files(config.dir);
  (void)disk::ReplaceFile(files, "", kNoteName, file + "\n" + config.configured_dir + "\n");
}

std::string IgnoredDirWarning(const Config& config) {
  if (config.configured_dir.empty() || IsSame(config.configured_dir, config.dir)) return {};
  return "dir " + config.configured_dir + " is ignored, because this service's data is in " +
         config.dir + ": set dir to that, or stop the node and move its files";
}

}  // namespace kvorum::server
