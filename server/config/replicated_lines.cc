// SPDX-License-Identifier: Apache-2.0
#include "server/config/replicated_lines.h"

#include <unistd.h>
#include <xxhash.h>
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <utility>
#include <vector>

#include "resp/format.h"
#include "resp/quoted.h"
#include "server/config/config_change.h"
#include "server/config/user_files.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

// Opening a pipe a second time could block for ever.
bool IsRegularFile(const std::filesystem::path& path) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored);
}

void ReadTraces(const std::filesystem::path& path, ConfigFiles& files) {
  if (!IsRegularFile(path)) return;
  std::ifstream file(path, std::ios::binary);
  for (std::string line; std::getline(file, line);) {
    if (line.ends_with('\r')) line.pop_back();
    if (line.starts_with(store::kUserKeyPrefix)) files.user_traces.insert(TraceOf(line));
    if (line.starts_with(kRevisionComment)) files.revisions.insert(TraceOf(line));
    files.has_heading |= line == kRewriteHeading;
  }
}

ConfigFiles WithTraces(ReplicatedLines lines, const Config& config,
                       const std::string& config_file) {
  ConfigFiles files{.lines = std::move(lines), .has_acl_file = !config.aclfile.empty()};
  if (!config_file.empty()) ReadTraces(config_file, files);
  if (files.has_acl_file) ReadTraces(AclPath(config), files);
  return files;
}

bool CanLoadAgain(const Config& config, const std::string& config_file) {
  return !config_file.empty() && IsRegularFile(config_file) &&
         (config.requirepass_file.empty() || IsRegularFile(config.requirepass_file)) &&
         (config.cluster_secret_file.empty() || IsRegularFile(config.cluster_secret_file));
}

// Whether the configuration file itself has this directive with this first argument.
bool MainFileHas(const Config& config, std::string_view name, std::string_view argument) {
  if (!IsRegularFile(config.config_file)) return false;
  std::ifstream file(config.config_file, std::ios::binary);
  for (std::string line; std::getline(file, line);) {
    std::string words;
    std::vector<size_t> ends;
    (void)resp::SplitQuoted(line, words, ends);
    if (ends.size() >= 2 && resp::EqualsIgnoreCase(words.substr(0, ends[0]), name) &&
        words.substr(ends[0], ends[1] - ends[0]) == argument)
      return true;
  }
  return false;
}

bool IsOptionOrVariable(const Config& config, const std::string& name) {
  std::string prefix = "kvorum_" + name + "=";
  std::ranges::replace(prefix, '-', '_');
  const auto sets_it = [&](std::string_view variable) {
    return resp::EqualsIgnoreCase(variable.substr(0, prefix.size()), prefix);
  };
  return std::ranges::count(config.arguments, "--" + name) > 0 ||
         std::ranges::any_of(config.environment, sets_it);
}

}  // namespace

ReplicatedLines LinesOf(const Config& config) {
  ReplicatedLines lines;
  for (size_t i = 0; i < store::kSettingCount; ++i) {
    const store::SettingRow& row = store::RowOf(static_cast<store::Setting>(i));
    if (config.settings[i]) lines.emplace(row.name, store::SettingText(row, *config.settings[i]));
  }
  if (!config.requirepass.empty())
    lines.emplace(store::kRequirepass, store::HashPassword(config.requirepass));
  ReplaceUserLines(lines, config.users);
  return lines;
}

store::LineValue ValueIn(const ReplicatedLines& lines, const std::string& key) {
  const auto line = lines.find(key);
  return line == lines.end() ? store::LineValue() : line->second;
}

void SetLine(ReplicatedLines& lines, const std::string& key, const store::LineValue& value) {
  if (value) {
    lines[key] = *value;
  } else {
    lines.erase(key);
  }
}

std::set<std::string> DifferingKeys(const ReplicatedLines& a, const ReplicatedLines& b) {
  std::set<std::string> keys;
  for (const ReplicatedLines* const lines : {&a, &b}) {
    for (const auto& [key, value] : *lines) {
      if (ValueIn(a, key) != ValueIn(b, key)) keys.insert(key);
    }
  }
  return keys;
}

void ReplaceUserLines(ReplicatedLines& lines, const store::UserFile& users) {
  std::erase_if(lines, [](const auto& line) { return store::UserOfKey(line.first).has_value(); });
  for (const auto& [name, rules] : users) {
    if (!name.empty()) lines[store::UserKey(name)] = rules;
  }
}

store::UserFile UserFileOf(const ReplicatedLines& lines) {
  store::UserFile file;
  for (const auto& [key, value] : lines) {
    if (store::FindSetting(key) == nullptr) file[store::UserOfKey(key).value_or("")] = value;
  }
  return file;
}

std::string KeyOfUserFileName(const std::string& name) {
  return name.empty() ? std::string(store::kRequirepass) : store::UserKey(name);
}

uint64_t TraceOf(std::string_view text) { return XXH3_64bits(text.data(), text.size()); }

uint64_t ConfigFiles::TraceIfGenerated(const std::string& key) const {
  if (!store::UserOfKey(key)) return TraceOf(kRewriteHeading);
  return TraceOf(key + " " + ValueIn(lines, key).value_or(""));
}

bool ConfigFiles::Has(uint64_t trace) const {
  return user_traces.contains(trace) || revisions.contains(trace) ||
         (has_heading && trace == TraceOf(kRewriteHeading));
}

bool ConfigFiles::IsInAclFile(const std::string& key) const {
  return has_acl_file && store::UserOfKey(key).has_value();
}

ConfigFiles FilesAtStart(const Config& config) {
  return WithTraces(LinesOf(config), config, config.config_file);
}

ConfigFiles ReadFilesAgain(const Config& config, const std::string& config_file,
                           const store::CommandIndex& commands, ReplicatedLines fallback) {
  Config next;
  const bool is_loaded = CanLoadAgain(config, config_file) &&
                         LoadNextConfig(config, config_file, next).ok() &&
                         next.aclfile == config.aclfile;
  store::UserFile users = UserFileOf(fallback);
  if (config.aclfile.empty() ? is_loaded : IsRegularFile(AclPath(config))) {
    next.kept_categories = config.kept_categories;
    Result<store::UserFile> read = ReadUsers(is_loaded ? next : config, commands);
    if (read.ok()) users = std::move(read).value();
  }
  ReplicatedLines lines = is_loaded ? LinesOf(next) : std::move(fallback);
  ReplaceUserLines(lines, users);
  return WithTraces(std::move(lines), config, config_file);
}

bool CanRewrite(const Config& config, const std::string& key) {
  const std::optional<std::string> user = store::UserOfKey(key);
  const bool in_acl_file = !config.aclfile.empty() && user;
  const bool is_elsewhere =
      user ? !in_acl_file && config.users.contains(*user) && !MainFileHas(config, "user", *user)
           : IsOptionOrVariable(config, key);
  if (is_elsewhere) return false;
  std::error_code error;
  const std::filesystem::path path = std::filesystem::canonical(
      in_acl_file ? AclPath(config) : std::filesystem::path(config.config_file), error);
  return !error && ::access(path.parent_path().c_str(), W_OK) == 0;
}

std::set<std::string> InheritedKeys(const Config& config, const ConfigFiles& files,
                                    bool after_upgrade) {
  // A template may have some lines from ACL LIST. ACL SAVE always writes the user `default`.
  const bool has_rewritten_users =
      after_upgrade || files.has_heading || !files.revisions.empty() ||
      files.Has(files.TraceIfGenerated(store::UserKey(store::kDefaultUser)));
  std::set<std::string> keys;
  for (const auto& [key, value] : files.lines) {
    if (!files.Has(files.TraceIfGenerated(key)) || !CanRewrite(config, key)) continue;
    // A rewrite writes a setting in its normal form: 1024, not 1kb.
    if (store::UserOfKey(key) ? has_rewritten_users
                              : key == store::kRequirepass || MainFileHas(config, key, value))
      keys.insert(key);
  }
  return keys;
}

}  // namespace kvorum::server
