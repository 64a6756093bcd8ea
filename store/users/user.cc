// SPDX-License-Identifier: Apache-2.0
#include "store/users/user.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <algorithm>
#include <tuple>

namespace kvorum::store {
namespace {

constexpr std::string_view kHexDigits = "0123456789abcdef";

}  // namespace

std::string FirstDefaultRules() {
  return "on sanitize-payload #" + std::string(kNodePassword) + " ~* &* +@all";
}

std::string HashPassword(std::string_view password) {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  SHA256(reinterpret_cast<const unsigned char*>(password.data()), password.size(), digest);
  std::string hash;
  for (const unsigned char byte : digest)
    hash.append({kHexDigits[byte >> 4], kHexDigits[byte & 15]});
  return hash;
}

std::vector<std::string_view> WordsOf(std::string_view line) {
  std::vector<std::string_view> words;
  while (!line.empty()) {
    const size_t size = std::min(line.find_first_of(" \t"), line.size());
    if (size > 0) words.push_back(line.substr(0, size));
    line.remove_prefix(std::min(size + 1, line.size()));
  }
  return words;
}

std::string User::Apply(Argv rules, const RuleOptions& options) {
  for (size_t i = 0; i < rules.size(); ++i) {
    const std::string_view first = rules[i];
    std::string rule(first);
    while (rule.starts_with('(') && !rule.ends_with(')')) {
      if (++i == rules.size())
        return "Unmatched parenthesis in acl selector starting at '" + std::string(first) + "'.";
      rule.append(" ").append(rules[i]);
    }
    const std::string_view fault = ApplyOne(rule, options);
    if (!fault.empty())
      return "Error in ACL SETUSER modifier '" + rule + "': " + std::string(fault);
  }
  return {};
}

std::string_view User::ApplyOne(std::string_view rule, const RuleOptions& options) {
  if (rule.empty()) return {};
  const std::string word = LowerCase(rule);
  if (word == "on" || word == "off") {
    enabled_ = word == "on";
  } else if (word == "sanitize-payload" || word == "skip-sanitize-payload") {
    sanitizes_ = word == "sanitize-payload";
  } else if (word == "nopass" || word == "resetpass") {
    nopass_ = word == "nopass";
    passwords_.clear();
  } else if (word == "clearselectors") {
    selectors_.erase(selectors_.begin() + 1, selectors_.end());
  } else if (word == "reset") {
    *this = User(name_, serial_, options.all_channels);
  } else if (rule.find_first_of("><#!") == 0) {
    return ChangePassword(rule, options);
  } else if (rule.starts_with('(')) {
    return AddSelector(rule.substr(1, rule.size() - 2), options);
  } else {
    return selectors_.front().Apply(rule, options);
  }
  return {};
}

std::string_view User::ChangePassword(std::string_view rule, const RuleOptions& options) {
  const bool in_clear = rule[0] == '>' || rule[0] == '<';
  const std::string hash = in_clear ? HashPassword(rule.substr(1)) : std::string(rule.substr(1));
  if (hash.size() != kNodePassword.size() ||
      hash.find_first_not_of(kHexDigits) != std::string::npos) {
    return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
           "characters";
  }
  // People write such a hash to lock a user. Here it could open one.
  if (hash == kNodePassword && options.commands != nullptr && name_ == kDefaultUser)
    return "This hash is reserved. Use 'resetpass' for a user without a password";
  if (rule[0] == '>' || rule[0] == '#') {
    if (!HasPassword(hash)) passwords_.push_back(hash);
    nopass_ = false;
  } else if (std::erase(passwords_, hash) == 0 && !options.syntax_only) {
    return "The password you are trying to remove from the user does not exist";
  }
  return {};
}

std::string_view User::AddSelector(std::string_view rules, const RuleOptions& options) {
  Selector& selector = selectors_.emplace_back(options.all_channels);
  for (const std::string_view rule : WordsOf(rules)) {
    if (rule.ends_with(')')) return "Syntax error";  // it would end the selector in Text()
    const std::string_view fault = selector.Apply(rule, options);
    if (!fault.empty()) return fault;
  }
  return {};
}

std::vector<std::string_view> User::Flags() const {
  std::vector<std::string_view> flags{enabled_ ? "on" : "off"};
  if (nopass_) flags.emplace_back("nopass");
  flags.emplace_back(sanitizes_ ? "sanitize-payload" : "skip-sanitize-payload");
  return flags;
}

std::string User::Text() const {
  std::string text;
  for (const std::string_view flag : Flags()) text.append(flag).append(" ");
  for (const std::string& hash : passwords_) text.append("#").append(hash).append(" ");
  text += selectors_.front().Text();
  for (size_t i = 1; i < selectors_.size(); ++i) text += " (" + selectors_[i].Text() + ")";
  return text;
}

std::optional<Denial> User::Check(const CommandRow& row, Argv argv, uint8_t database) const {
  std::optional<Denial> furthest;
  for (const Selector& selector : selectors_) {
    std::optional<Denial> denial = selector.Check(row, argv, database);
    if (!denial) return denial;
    if (!furthest || std::tie(denial->reason, denial->position) >
                         std::tie(furthest->reason, furthest->position)) {
      furthest = std::move(denial);
    }
  }
  return furthest;
}

bool User::ReadsAllKeys(const CommandRow& row, Argv argv, uint8_t database) const {
  return std::ranges::any_of(selectors_, [&](const Selector& selector) {
    return selector.ReadsAllKeys() && !selector.Check(row, argv, database);
  });
}

bool User::AllowsPrefixes(const CommandRow& row, Argv argv, std::span<const std::string> prefixes,
                          bool writes) const {
  return std::ranges::any_of(selectors_, [&](const Selector& selector) {
    const auto allows = [&](const std::string& one) { return selector.AllowsPrefix(one, writes); };
    return std::ranges::all_of(prefixes, allows) && !selector.Check(row, argv, /*database=*/0);
  });
}

bool User::AllowsChannel(std::string_view channel, bool is_pattern) const {
  return std::ranges::any_of(selectors_, [&](const Selector& selector) {
    return selector.AllowsChannel(channel, is_pattern);
  });
}

// The time does not depend on how much of the hash is right.
bool User::HasPassword(std::string_view hash) const {
  return std::ranges::any_of(passwords_, [&](const std::string& own) {
    return own.size() == hash.size() && CRYPTO_memcmp(own.data(), hash.data(), own.size()) == 0;
  });
}

std::shared_ptr<const User> FindUser(const UserTable& table, std::string_view name) {
  const auto found = table.users.find(name);
  if (found == table.users.end()) return nullptr;
  const UserTable::Entry& entry = found->second;
  if (entry.parsed == nullptr) {
    User user(name, entry.serial, false);
    // Rules that cannot be read allow nothing.
    if (!user.Apply(WordsOf(entry.rules), {}).empty()) user = User(name, entry.serial, false);
    entry.parsed = std::make_shared<const User>(std::move(user));
  }
  return entry.parsed;
}

}  // namespace kvorum::store
