// SPDX-License-Identifier: Apache-2.0
#include "server/config/user_files.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "server/config/byte_order_mark.h"
#include "server/config/config_change.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

// `words`: a name and its rules. Returns the error, or "".
std::string AddUser(store::Argv words, const store::RuleOptions& options, store::UserFile& users) {
  const std::string name(words[0]);
  if (name.empty() || !store::IsOneWord(name))
    return "Usernames can't contain spaces or null characters";
  if (users.contains(name)) return "Duplicate user '" + name + "' found";
  store::User user(name, 0, options.all_channels);
  std::string fault = user.Apply(words.subspan(1), options);
  users[name] = user.Text();
  // A wrong word may be a password, which has no place in a log.
  const size_t word = fault.find('\'') + 1;
  const size_t end = fault.rfind("': ");
  if (end != std::string::npos && fault.find_first_of("+-~%&", word) != word)
    fault.replace(word, end - word, "...");
  return fault;
}

}  // namespace

std::filesystem::path AclPath(const Config& config) {
  return std::filesystem::path(config.dir) / config.aclfile;
}

Result<store::UserFile> ReadUsers(const Config& config, const store::CommandIndex& commands) {
  const store::RuleOptions options{config.acl_all_channels, &commands};
  store::UserFile users;
  std::string faults;
  const auto note = [&](const std::string& where, const std::string& fault) {
    if (!fault.empty()) faults += (faults.empty() ? "" : "\n") + where + ": " + fault;
  };
  for (const std::vector<std::string>& line : config.user_lines) {
    note("user " + line[0],
         AddUser(std::vector<std::string_view>(line.begin(), line.end()), options, users));
  }
  if (!config.aclfile.empty()) {
    const std::string path = AclPath(config).string();
    if (!users.empty()) note(path, "define users either in aclfile or in user lines, not in both");
    std::ifstream file(path, std::ios::binary);
    std::string text;
    for (std::string line; std::getline(file, line);)
      text += line + (line.ends_with('\r') ? "" : "\r");
    if (!file.eof()) note(path, "cannot be read");
    std::string_view rest = WithoutUtf8Mark(text);
    for (int number = 1; !rest.empty(); ++number) {
      const std::vector<std::string_view> words = store::WordsOf(rest.substr(0, rest.find('\r')));
      rest.remove_prefix(rest.find('\r') + 1);
      if (words.empty() || words[0].starts_with('#')) continue;
      note(path + ":" + std::to_string(number),
           words.size() < 2 || words[0] != "user"
               ? "should start with user keyword followed by the username"
               : AddUser(store::Argv(words).subspan(1), options, users));
    }
  }
  const auto first = users.find(std::string(store::kDefaultUser));
  if (!config.requirepass.empty() && first != users.end() &&
      first->second.starts_with("on nopass ")) {
    note("user default", "nopass would let clients in without requirepass: remove one of the two");
  }
  if (!faults.empty()) return Status(StatusCode::kInvalid, faults);
  for (auto& [name, rules] : users)
    rules = store::WithCategories(std::move(rules), config.kept_categories);
  return users;
}

Status LoadUsers(Config& config, const store::CommandIndex& commands) {
  config.kept_categories = store::KeptCategories::kAll;
  const Result<store::UserFile> users = ReadUsers(config, commands);
  if (!users.ok()) return users.status();
  config.users_as_written = users.value();
  KeepCategories(config, store::KeptCategories::kNone);
  return Status::Ok();
}

void KeepCategories(Config& config, store::KeptCategories kept) {
  config.kept_categories = kept;
  for (const auto& [name, rules] : config.users_as_written)
    config.users[name] = store::WithCategories(rules, kept);
}

bool IsAdministrator(const Config& config, std::string_view name,
                     std::optional<std::string_view> password) {
  const auto rules = config.users.find(std::string(name));
  if (rules == config.users.end()) {
    return name == store::kDefaultUser &&
           (password ? !password->empty() && *password == config.requirepass
                     : config.requirepass.empty());
  }
  static constexpr store::CommandRow kBegin{.name = "raft|begin", .flags = store::kFlagAdmin};
  store::User user(name, 0, false);
  return user.Apply(store::WordsOf(rules->second), {}).empty() && user.enabled() &&
         !user.Check(kBegin, {}, 0) &&
         (password ? user.HasPassword(store::HashPassword(*password)) : user.nopass());
}

Status WriteUsers(const Config& config, const store::UserFile& users, const DraftCheck& check) {
  std::string text;
  for (const auto& [name, rules] : users)
    text.append("user ").append(name).append(" ").append(rules).append("\n");
  std::error_code ignored;
  return ReplaceFile(std::filesystem::weakly_canonical(AclPath(config), ignored), text, check);
}

}  // namespace kvorum::server
