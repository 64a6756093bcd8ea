// SPDX-License-Identifier: Apache-2.0
#include "server/config/config_change.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "disk/posix_files.h"
#include "resp/format.h"
#include "resp/quoted.h"
#include "server/config/byte_order_mark.h"
#include "server/config/config_load.h"
#include "server/config/replicated_lines.h"
#include "server/config/user_files.h"
#include "server/config/user_lines.h"
#include "store/keyspace/glob.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kUnfinished = ".rewrite";

std::string ValueOf(const Directive& directive, const Config& config,
                    const store::Settings& settings) {
  if (!directive.setting) return directive.get(config);
  return store::SettingText(store::RowOf(*directive.setting), settings.Get(*directive.setting));
}

std::string LineOf(const Directive& directive, const std::string& value) {
  const bool plain =
      !value.empty() &&
      (directive.list ||
       value.find_first_not_of("0123456789abcdefghijklmnopqrstuvwxyz"
                               "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_./:") == std::string::npos);
  return std::string(directive.name) + " " + (plain ? value : QuotedValue(value));
}

// The first word of a line; empty for a comment.
std::string NameIn(std::string_view line) {
  std::string text;
  std::vector<size_t> ends;
  (void)resp::SplitQuoted(WithoutUtf8Mark(line), text, ends);
  return ends.empty() || text.starts_with('#') ? "" : text.substr(0, ends[0]);
}

Status Write(disk::Files& folder, const std::string& name, std::string_view text) {
  auto file = folder.Open(name, disk::OpenMode::kCreate);
  if (!file.ok()) return file.status();
  Status status = file.value()->Write(0, text);
  return status.ok() ? file.value()->SyncData() : status;
}

// New files belong to this process's user alone. Here the readers of the old file may read the new
// one, and nobody else.
void LetSameReaders(const std::string& old_path, const std::string& new_path) {
  struct stat old{};
  if (::stat(old_path.c_str(), &old) != 0) return;
  const bool same_owner = ::chown(new_path.c_str(), old.st_uid, old.st_gid) == 0;
  (void)::chmod(new_path.c_str(), old.st_mode & (same_owner ? 0777 : 0700));
}

// A line would copy the password out of its file, and override that file from then on.
bool IsInPasswordFile(const Config& config, std::string_view name) {
  return name == store::kRequirepass && !config.requirepass_file.empty();
}

// Replaces the revision comment. The number depends on the former one, so it does not repeat.
std::string WithNewRevision(const std::string& text) {
  std::string out;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) {
    if (!line.starts_with(kRevisionComment)) out.append(line).append("\n");
  }
  if (out.empty()) return out;
  const std::string_view end = out.ends_with("\r\n") ? "\r\n" : "\n";
  return out.append(kRevisionComment).append(std::to_string(TraceOf(text))).append(end);
}

// Whether a start with this file would have all that CONFIG SET has changed.
Status SurvivesRestart(const Config& config, const std::string& file, const UserRewrite* users) {
  Config next;
  Status status = LoadNextConfig(config, file, next);
  if (!status.ok()) return status;
  for (const std::string_view name : config.changed) {
    const Directive* const directive = FindDirective(name);
    if (directive->setting || directive->get(next) == directive->get(config)) continue;
    if (IsInPasswordFile(config, name)) {
      return {StatusCode::kInvalid,
              "the next start would not have the new 'requirepass': write it into " +
                  config.requirepass_file + " (requirepass-file), and set it nowhere else"};
    }
    return {StatusCode::kInvalid,
            "the next start would not have the new '" + std::string(name) +
                "': the command line, the environment or an included file sets it, too"};
  }
  return users == nullptr ? status : ReadUsers(next, users->commands).status();
}

}  // namespace

std::vector<std::pair<std::string, std::string>> ConfigGet(const Config& config,
                                                           const store::Settings& settings,
                                                           std::string_view pattern) {
  const auto value = [&](const Directive& directive) {
    if (!directive.setting) return directive.get(config);
    return store::SettingText(store::RowOf(*directive.setting), settings.Get(*directive.setting));
  };
  // Like Redis, returns a plain name as it was typed.
  if (pattern.find_first_of("*?[\\") == std::string_view::npos) {
    const Directive* const directive = FindDirective(pattern);
    if (directive == nullptr) return {};
    return {{std::string(pattern), value(*directive)}};
  }
  std::string lower(pattern);
  std::transform(lower.begin(), lower.end(), lower.begin(), resp::ToLower);
  const store::Glob glob(lower);
  std::vector<std::pair<std::string, std::string>> found;
  for (const Directive& directive : Directives()) {
    if (glob.Matches(directive.name)) found.emplace_back(directive.name, value(directive));
    if (directive.old_name.empty() || !glob.Matches(directive.old_name)) continue;
    found.emplace_back(directive.old_name, value(directive));
  }
  return found;
}

bool ConfigSet(Config& config, std::span<const std::pair<std::string_view, std::string_view>> pairs,
               std::string* why) {
  Config changed = config;
  const auto fail = [&](std::string_view name, std::string_view fault) {
    why->assign("CONFIG SET failed (possibly related to argument '");
    why->append(name).append("') - ").append(fault);
    return false;
  };
  for (const auto& [name, value] : pairs) {
    const Directive* directive = FindDirective(name);
    if (directive == nullptr) {
      why->assign("Unknown option or number of arguments for CONFIG SET - '");
      why->append(name).append("'");
      return false;
    }
    const auto same = [directive](const auto& pair) {
      return FindDirective(pair.first) == directive;
    };
    if (std::count_if(pairs.begin(), pairs.end(), same) > 1) {
      return fail(name, "duplicate parameter");
    }
    if (!directive->runtime && !directive->repeats) return fail(name, "can't set immutable config");
    if (std::string fault = directive->set(changed, {&value, 1}); !fault.empty()) {
      return fail(name, fault);
    }
    if (Differs(*directive, changed, {&value, 1})) return fail(name, directive->why);
    changed.changed.insert(directive->name);
  }
  if (changed.proto_max_bulk_len == config.proto_max_bulk_len) FitBulkIntoQueryBuffer(changed);
  if (const std::string fault = FaultOf(changed); !fault.empty()) {
    return fail(pairs.empty() ? std::string_view() : pairs.front().first, fault);
  }
  config = std::move(changed);
  return true;
}

std::string QuotedValue(std::string_view text) {
  constexpr std::string_view kHex = "0123456789abcdef";
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20 || byte == 0x7F) {
      out.append({'\\', 'x', kHex[byte >> 4], kHex[byte & 15]});
    } else {
      if (c == '"' || c == '\\') out += '\\';
      out += c;
    }
  }
  return out + "\"";
}

std::string Rewritten(std::string_view text, std::map<const Directive*, std::string> lines) {
  std::vector<std::string> old;
  std::istringstream in{std::string(text)};
  for (std::string line; std::getline(in, line);) old.push_back(line);
  // An included file could set the directive again. So the new line stands behind the last include,
  // and lines that add up begin with an empty one.
  size_t first = old.size();
  while (first > 0 && !resp::EqualsIgnoreCase(NameIn(old[first - 1]), "include")) --first;
  for (auto& [directive, line] : lines) {
    const std::string reset = std::string(directive->name) + " \"\"";
    if (first > 0 && directive->adds && line != reset) line.insert(0, reset + "\n");
  }
  std::string out;
  std::set<const Directive*> written;
  for (size_t i = 0; i < old.size(); ++i) {
    const Directive* const directive = FindDirective(NameIn(old[i]));
    const auto line = lines.find(directive);
    if (line == lines.end()) {
      out += old[i] + "\n";
    } else if (i >= first && written.insert(directive).second) {
      out += line->second + (old[i].ends_with('\r') ? "\r\n" : "\n");
    }
  }
  for (const Directive* const directive : written) lines.erase(directive);
  if (!lines.empty() && text.find(kRewriteHeading) == std::string_view::npos) {
    out.append("\n").append(kRewriteHeading).append("\n");
  }
  for (const auto& [directive, line] : lines) out += line + "\n";
  return out;
}

Status ReplaceFile(const std::filesystem::path& path, std::string_view text,
                   const DraftCheck& check) {
  disk::PosixFiles folder(path.parent_path().string());
  const std::string name = path.filename().string();
  const std::string unfinished = name + std::string(kUnfinished);
  const std::string new_path = path.string() + std::string(kUnfinished);
  Status status = Write(folder, unfinished, text);
  if (status.ok()) status = check(new_path);
  if (status.ok()) {
    LetSameReaders(path.string(), new_path);
    status = folder.Rename(unfinished, name);
  }
  if (status.ok()) status = folder.SyncDir("");
  if (!status.ok()) (void)folder.Remove(unfinished);
  return status;
}

Status LoadNextConfig(const Config& config, const std::string& file, Config& next) {
  std::vector<std::string> arguments{file};
  arguments.insert(arguments.end(), config.arguments.begin(), config.arguments.end());
  CommandLine line;
  return LoadConfig(arguments, config.environment, &next, &line);
}

// The main thread writes and syncs this small file itself. CONFIG REWRITE is rare, and its reply
// must mean that the file is there.
Status ConfigRewrite(const Config& config, const store::Settings& settings, UserRewrite* users,
                     const DraftCheck& record) {
  if (config.config_file.empty()) {
    return {StatusCode::kInvalid, "The server is running without a config file"};
  }
  std::error_code error;
  const std::filesystem::path path = std::filesystem::canonical(config.config_file, error);
  std::ifstream file(path, std::ios::binary);
  std::stringstream text;
  const bool empty =
      std::filesystem::is_regular_file(path, error) && std::filesystem::is_empty(path, error);
  if (!file || (!empty && !(text << file.rdbuf()))) {
    return {StatusCode::kInvalid, "Rewriting config file: " + path.string() + " cannot be read"};
  }
  std::map<const Directive*, std::string> local;
  std::map<const Directive*, std::string> replicated;
  for (const std::string_view name : config.changed) {
    const Directive* const directive = FindDirective(name);
    const bool was_refused = directive->setting && !settings.IsSet(*directive->setting);
    if (was_refused || IsInPasswordFile(config, name)) continue;
    (directive->setting || name == store::kRequirepass ? replicated : local)[directive] =
        LineOf(*directive, ValueOf(*directive, config, settings));
  }
  const std::string with_local = Rewritten(text.str(), std::move(local));
  std::string rewritten = Rewritten(with_local, std::move(replicated));
  if (users != nullptr) rewritten = WithUserLines(rewritten, users->wanted, users->named);
  if (record && rewritten != with_local) rewritten = WithNewRevision(rewritten);
  Status status = ReplaceFile(path, rewritten, [&](const std::string& draft) {
    const Status survives = SurvivesRestart(config, draft, users);
    return survives.ok() && record ? record(draft) : survives;
  });
  if (status.ok()) return status;
  return {StatusCode::kInvalid, "Rewriting config file: " + status.message()};
}

}  // namespace kvorum::server
