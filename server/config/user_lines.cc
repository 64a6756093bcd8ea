// SPDX-License-Identifier: Apache-2.0
#include "server/config/user_lines.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "resp/format.h"
#include "resp/quoted.h"
#include "server/config/byte_order_mark.h"
#include "server/config/config_change.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

// Nothing: this is no `user` line.
std::optional<std::string> UserIn(std::string_view line) {
  std::string text;
  std::vector<size_t> ends;
  if (!resp::SplitQuoted(line, text, ends) || ends.size() < 2) return std::nullopt;
  if (!resp::EqualsIgnoreCase(text.substr(0, ends[0]), "user")) return std::nullopt;
  std::string name = text.substr(ends[0], ends[1] - ends[0]);
  // The name and its rules may stand in one pair of quotes.
  const std::vector<std::string_view> words = store::WordsOf(name);
  if (words.empty()) return std::nullopt;
  return std::string(words.front());
}

std::string UserLine(const std::string& name, const std::string& rules) {
  const auto is_special = [](unsigned char c) { return c < ' ' || c == '"' || c == '\''; };
  std::vector<std::string_view> words = store::WordsOf(rules);
  words.insert(words.begin(), name);
  std::string line = "user";
  for (const std::string_view word : words) {
    line.append(" ").append(std::ranges::any_of(word, is_special) ? QuotedValue(word)
                                                                  : std::string(word));
  }
  return line;
}

}  // namespace

std::string WithUserLines(std::string_view text, const store::UserFile& wanted,
                          store::UserFile& named) {
  std::string out(text.substr(0, text.size() - WithoutUtf8Mark(text).size()));
  text.remove_prefix(out.size());
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    const std::string_view end = text.substr(0, text.starts_with("\r\n") ? 2 : 1);
    text.remove_prefix(end.size());
    const std::optional<std::string> name = UserIn(line);
    const auto rules = name ? wanted.find(*name) : wanted.end();
    const auto old = name ? named.find(*name) : named.end();
    const bool exists = rules != wanted.end();
    // A line that was added since the start takes effect at the next one.
    if (old == named.end() ? !exists : exists && old->second == rules->second) {
      out.append(line).append(end);
    } else if (exists) {
      out.append(UserLine(rules->first, rules->second)).append(end);
      named[rules->first] = rules->second;
    } else {
      named.erase(old);
    }
  }
  for (const auto& [name, rules] : wanted) {
    if (name == store::kDefaultUser || !named.emplace(name, rules).second) continue;
    if (!out.empty() && !out.ends_with('\n')) out += '\n';
    out.append(UserLine(name, rules)).append("\n");
  }
  return out;
}

}  // namespace kvorum::server
