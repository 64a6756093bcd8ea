// SPDX-License-Identifier: Apache-2.0
#include "store/users/selector.h"

#include <algorithm>

#include <bit>
#include "resp/format.h"
#include "store/command/description.h"
#include "store/command/keys.h"

namespace kvorum::store {

bool IsInCategory(const CommandRow& row, std::string_view category) {
  NameList names;
  AclCategories(row, names);
  return std::ranges::any_of(names,
                             [&](std::string_view name) { return name.substr(1) == category; });
}

bool Selector::LastRuleAllows(const CommandRow& row, std::string_view with_argument) const {
  const std::string_view container = row.name.substr(0, row.name.find('|'));
  for (auto rule = commands_.rbegin(); rule != commands_.rend(); ++rule) {
    const std::string_view name = rule->name;
    const bool fits = name.starts_with('@') ? IsInCategory(row, name.substr(1))
                                            : name == row.name || name == row.alias ||
                                                  name == container || name == with_argument;
    if (fits) return rule->allows;
  }
  return all_commands_;
}

bool Selector::AllowsCommand(const CommandRow& row, Argv argv) const {
  if (row.Has(kFlagNoAuth)) return true;
  if (commands_.empty()) return all_commands_;
  const auto [known, is_new] = allowed_.try_emplace(&row);
  if (is_new) known->second = LastRuleAllows(row, {});
  if (known->second) return true;
  return argv.size() > 1 && LastRuleAllows(row, std::string(row.name) + "|" + LowerCase(argv[1]));
}

std::optional<Denial> Selector::CheckKeys(const CommandRow& row, Argv argv) const {
  KeyList keys;
  KeysOf(row, argv, keys);
  KeyFlagsList flags;
  KeyFlagsOf(row, argv, flags);
  for (size_t i = 0; i < keys.size(); ++i) {
    if ((flags[i] & kKeyNotKey) != 0) continue;
    // A command that neither shows nor changes the value (EXISTS) needs either right.
    const int needed = ((flags[i] & kKeyAccess) != 0 ? kRead : 0) |
                       ((flags[i] & (kKeyInsert | kKeyUpdate | kKeyDelete)) != 0 ? kWrite : 0);
    const bool allowed = std::ranges::any_of(keys_, [&](const Pattern& pattern) {
      return (pattern.uses & needed) == needed && pattern.glob.Matches(keys[i]);
    });
    if (!allowed) return Denial{Denial::Reason::kKey, std::string(keys[i]), i};
  }
  return std::nullopt;
}

std::optional<Denial> Selector::CheckDatabases(const CommandRow& row, Argv argv,
                                               uint8_t database) const {
  uint32_t used = 0;
  // The command itself refuses a text that names no database.
  const auto use = [&](std::string_view text) {
    const int64_t number = resp::ParseInteger(text).value_or(-1);
    if (number >= 0 && number < kDatabases) used |= 1U << number;
  };
  if (row.reach == Reach::kAllDatabases)
    return Denial{Denial::Reason::kDatabase, std::string(row.name)};
  if (row.reach == Reach::kNamedDatabases) {
    std::ranges::for_each(argv.subspan(1), use);
  } else if (row.TakesKeys() && argv.size() > 1  // EXEC has keys only with conditions
                 ? !row.Has(kFlagPubsub)
                 : row.route != Route::kLocal && !row.Has(kFlagAdmin) && !row.Has(kAclNoData)) {
    used = 1U << database;
  }
  if (row.reach == Reach::kOtherDatabase)
    std::ranges::for_each(argv.subspan(row.keys.last + 1), use);
  const uint32_t forbidden = used & ~databases_;
  if (forbidden == 0) return std::nullopt;
  return Denial{Denial::Reason::kDatabase, std::to_string(std::countr_zero(forbidden))};
}

// A pattern could match more channels than a rule that matches it. So it must equal the rule.
bool Selector::AllowsChannel(std::string_view name, bool is_pattern) const {
  return all_channels_ || std::ranges::any_of(channels_, [&](const Pattern& pattern) {
           return is_pattern ? pattern.text == name : pattern.glob.Matches(name);
         });
}

bool Selector::ReadsAllKeys() const {
  return all_keys_ || std::ranges::any_of(keys_, [](const Pattern& pattern) {
           return (pattern.uses & kRead) != 0 && pattern.text == "*";
         });
}

bool Selector::AllowsPrefix(std::string_view prefix, bool writes) const {
  return all_keys_ || std::ranges::any_of(keys_, [&](const Pattern& pattern) {
           const std::string_view text = pattern.text;
           // A final star that is neither escaped nor in a class takes any further bytes.
           const bool is_open = text.ends_with('*') && !text.ends_with("\\*") &&
                                text.find('[') == std::string_view::npos;
           return (pattern.uses & (writes ? kWrite : kRead)) != 0 && is_open &&
                  pattern.glob.Matches(prefix);
         });
}

std::optional<Denial> Selector::Check(const CommandRow& row, Argv argv, uint8_t database) const {
  if (!all_databases_) {
    if (auto denial = CheckDatabases(row, argv, database)) return denial;
  }
  if (!AllowsCommand(row, argv)) return Denial{Denial::Reason::kCommand, std::string(row.name)};
  if (!all_keys_ && row.TakesKeys()) {
    if (auto denial = CheckKeys(row, argv)) return denial;
  }
  if (row.reach == Reach::kAllKeys && !(ReadsAllKeys() && all_databases_))
    return Denial{Denial::Reason::kKey, "*"};
  const bool patterns = row.reach == Reach::kChannelPatterns;
  const size_t end = row.reach == Reach::kFirstChannel           ? 2
                     : row.reach == Reach::kChannels || patterns ? argv.size()
                                                                 : 0;
  for (size_t i = 1; i < end; ++i) {
    if (!AllowsChannel(argv[i], patterns))
      return Denial{Denial::Reason::kChannel, std::string(argv[i]), i};
  }
  return std::nullopt;
}

}  // namespace kvorum::store
