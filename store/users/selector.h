// SPDX-License-Identifier: Apache-2.0
//
// One set of rights: commands, keys, channels and databases. A user has at least one. A request
// runs if a single selector allows all of it: selectors do not add up.
//
// Scripts are checked on every replica. So categories and the flags of keys are replicated
// behaviour (tests/server/rights.golden), and change only with a feature level.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "store/command/command.h"
#include "store/command/index.h"
#include "store/keyspace/glob.h"
#include "store/users/denial.h"
#include "store/users/redis8_categories.h"

namespace kvorum::store {

inline constexpr std::string_view kCategories[] = {
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};
[[nodiscard]] bool IsInCategory(const CommandRow& row, std::string_view category);

[[nodiscard]] std::string LowerCase(std::string_view text);
// Whether the text can stand as one word in a line of rules.
[[nodiscard]] bool IsOneWord(std::string_view text);

struct RuleOptions {
  bool all_channels = false;  // acl-pubsub-default
  // The names that rules may use. Only the client's node checks them: releases know different ones.
  const CommandIndex* commands = nullptr;
  bool syntax_only = false;  // no errors that depend on the user's present rights
  // For entries below kAllCategoriesLevel: @array is dropped, and its like are refused.
  bool lacks_foreign_categories = false;

  // A logged ACL SETUSER has its options in one word.
  [[nodiscard]] static std::string Word(bool all_channels, KeptCategories kept);
  [[nodiscard]] static RuleOptions OfWord(std::string_view word);
};

class Selector {
 public:
  explicit Selector(bool all_channels) : all_channels_(all_channels) {}

  // Returns what is wrong with the rule, or "".
  std::string_view Apply(std::string_view rule, const RuleOptions& options);

  [[nodiscard]] std::optional<Denial> Check(const CommandRow& row, Argv argv,
                                            uint8_t database) const;
  [[nodiscard]] bool AllowsChannel(std::string_view name, bool is_pattern) const;
  [[nodiscard]] bool ReadsAllKeys() const;
  // Whether one pattern allows all keys with this prefix.
  [[nodiscard]] bool AllowsPrefix(std::string_view prefix, bool writes) const;
  [[nodiscard]] bool AllowsEverything() const {
    return all_commands_ && commands_.empty() && all_keys_ && all_channels_ && all_databases_;
  }

  // As in ACL GETUSER. DatabasesText is empty if all are allowed.
  [[nodiscard]] std::string CommandsText() const;
  [[nodiscard]] std::string KeysText() const;
  [[nodiscard]] std::string ChannelsText() const;
  [[nodiscard]] std::string DatabasesText() const;
  // As in ACL LIST.
  [[nodiscard]] std::string Text() const;

 private:
  enum Use : uint8_t { kRead = 1, kWrite = 2, kReadWrite = 3 };
  struct Pattern {
    std::string text;
    Glob glob;
    uint8_t uses = kReadWrite;
  };
  struct CommandRule {
    bool allows;
    std::string name;  // "@read", "get", "client|id", or with a first argument: "select|0"
  };

  static void AddPattern(std::vector<Pattern>& patterns, std::string_view text, uint8_t uses);
  std::string_view AddKeys(std::string_view rule);
  std::string_view AddCommand(CommandRule rule, const RuleOptions& options);
  std::string_view SetDatabases(std::string_view list);

  [[nodiscard]] bool AllowsCommand(const CommandRow& row, Argv argv) const;
  [[nodiscard]] bool LastRuleAllows(const CommandRow& row, std::string_view with_argument) const;
  [[nodiscard]] std::optional<Denial> CheckKeys(const CommandRow& row, Argv argv) const;
  [[nodiscard]] std::optional<Denial> CheckDatabases(const CommandRow& row, Argv argv,
                                                     uint8_t database) const;

  bool all_commands_ = false;  // holds where no rule fits
  bool all_keys_ = false;
  bool all_channels_;
  bool all_databases_ = true;
  uint32_t databases_ = 0;             // a bit for each
  std::vector<CommandRule> commands_;  // the last one that fits decides
  std::vector<Pattern> keys_;
  std::vector<Pattern> channels_;
  mutable absl::flat_hash_map<const CommandRow*, bool> allowed_;  // a cache of LastRuleAllows
};

}  // namespace kvorum::store
