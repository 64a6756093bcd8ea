// SPDX-License-Identifier: Apache-2.0
//
// A user: whether it may log in, its passwords, and its rights.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/keyspace/user_table.h"
#include "store/users/selector.h"

namespace kvorum::store {

inline constexpr std::string_view kDefaultUser = "default";
// For a client that has not logged in, and for a command whose user was deleted after it was sent.
inline constexpr std::string_view kNoAuth = "NOAUTH Authentication required.";
// Among the passwords of `default`, this stands for the requirepass of the client's node.
inline constexpr std::string_view kNodePassword =
    "0000000000000000000000000000000000000000000000000000000000000000";
// The rules of `default` until somebody changes them.
[[nodiscard]] std::string FirstDefaultRules();

// SHA-256, in hex digits.
[[nodiscard]] std::string HashPassword(std::string_view password);
// The words between blanks.
[[nodiscard]] std::vector<std::string_view> WordsOf(std::string_view line);

class User {
 public:
  // Disabled, and without rights.
  User(std::string_view name, uint64_t serial, bool all_channels)
      : name_(name), serial_(serial), selectors_{Selector(all_channels)} {}

  // Applies rules as ACL SETUSER does. Returns the error, or "". After an error, drop this object.
  [[nodiscard]] std::string Apply(Argv rules, const RuleOptions& options);
  // Rules that make a new user equal to this one.
  [[nodiscard]] std::string Text() const;

  [[nodiscard]] std::optional<Denial> Check(const CommandRow& row, Argv argv,
                                            uint8_t database) const;
  // Whether the request may also read keys that it does not name (SORT BY).
  [[nodiscard]] bool ReadsAllKeys(const CommandRow& row, Argv argv, uint8_t database) const;
  // Whether the request may read, or write, all keys with any of these prefixes.
  [[nodiscard]] bool AllowsPrefixes(const CommandRow& row, Argv argv,
                                    std::span<const std::string> prefixes, bool writes) const;
  [[nodiscard]] bool AllowsChannel(std::string_view channel, bool is_pattern) const;
  [[nodiscard]] bool IsLimited() const { return !selectors_.front().AllowsEverything(); }
  [[nodiscard]] bool HasPassword(std::string_view hash) const;

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] uint64_t serial() const { return serial_; }
  [[nodiscard]] bool enabled() const { return enabled_; }
  [[nodiscard]] bool nopass() const { return nopass_; }
  [[nodiscard]] std::vector<std::string_view> Flags() const;
  [[nodiscard]] const std::vector<std::string>& passwords() const { return passwords_; }
  // The first one holds the rules outside of parentheses.
  [[nodiscard]] const std::vector<Selector>& selectors() const { return selectors_; }

 private:
  std::string_view ApplyOne(std::string_view rule, const RuleOptions& options);
  std::string_view ChangePassword(std::string_view rule, const RuleOptions& options);
  std::string_view AddSelector(std::string_view rules, const RuleOptions& options);

  std::string name_;
  uint64_t serial_;
  bool enabled_ = false;
  bool nopass_ = false;
  bool sanitizes_ = true;               // only kept and shown: RESTORE checks every payload
  std::vector<std::string> passwords_;  // hashes
  std::vector<Selector> selectors_;
};

// nullptr: there is no such user.
[[nodiscard]] std::shared_ptr<const User> FindUser(const UserTable& table, std::string_view name);

}  // namespace kvorum::store
