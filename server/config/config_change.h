// SPDX-License-Identifier: Apache-2.0
//
// CONFIG GET, CONFIG SET and CONFIG REWRITE.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <filesystem>
#include <functional>
#include "base/status.h"
#include "server/config/config.h"
#include "server/config/directives.h"
#include "store/command/index.h"
#include "store/users/user_changes.h"

namespace kvorum::server {

// The comments that CONFIG REWRITE adds: above new directives, and when it changes replicated
// lines.
inline constexpr std::string_view kRewriteHeading = "# Written by CONFIG REWRITE";
inline constexpr std::string_view kRevisionComment = "# CONFIG REWRITE revision ";

// Gets the path of a file's new content. An error keeps the old content.
using DraftCheck = std::function<Status(const std::string& draft)>;

// CONFIG GET: name and value of every directive that matches the pattern, in the table's order.
// `settings` are the group's.
std::vector<std::pair<std::string, std::string>> ConfigGet(const Config& config,
                                                           const store::Settings& settings,
                                                           std::string_view pattern);
// CONFIG SET: all or nothing. On an error `why` is Redis's text without "ERR ".
bool ConfigSet(Config& config, std::span<const std::pair<std::string_view, std::string_view>> pairs,
               std::string* why);

// The users for CONFIG REWRITE (server/config/user_lines.h).
struct UserRewrite {
  const store::CommandIndex& commands;
  store::UserFile wanted;
  store::UserFile named;  // updated
};

// CONFIG REWRITE: writes what CONFIG SET has changed into the configuration file, so that the next
// start has it. Other lines and comments stay. An error says why the file is as it was.
// With `record`, the file gets a revision comment (server/config/baseline.h).
Status ConfigRewrite(const Config& config, const store::Settings& settings,
                     UserRewrite* users = nullptr, const DraftCheck& record = {});
// Loads `file` with the options and variables of this process, as its next start would.
Status LoadNextConfig(const Config& config, const std::string& file, Config& next);

// A value in quotes, as the configuration file's parser reads it.
std::string QuotedValue(std::string_view text);

// The text of a configuration file with new lines for some directives.
std::string Rewritten(std::string_view text, std::map<const Directive*, std::string> lines);

// Gives a file a new content, whole or not at all. `check` may look at the draft first.
Status ReplaceFile(const std::filesystem::path& path, std::string_view text,
                   const DraftCheck& check);

}  // namespace kvorum::server
