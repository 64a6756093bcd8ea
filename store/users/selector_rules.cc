// SPDX-License-Identifier: Apache-2.0
//
// A selector from words, and back to words.
#include <algorithm>
#include <utility>

#include "resp/format.h"
#include "store/command/index.h"
#include "store/users/selector.h"

namespace kvorum::store {
namespace {

constexpr std::string_view kErrRule = "Syntax error";
constexpr std::string_view kErrName = "Unknown command or category name in ACL";
constexpr std::string_view kErrBehindAllKeys =
    "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have "
    "any effect. Try 'resetkeys' to start with an empty list of patterns";
constexpr std::string_view kErrBehindAllChannels =
    "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not "
    "have any effect. Try 'resetchannels' to start with an empty list of channels";

// Commands of Redis and Valkey that Kvorum lacks. A file of rules that names them must load.
constexpr std::string_view kForeignCommands =
    " arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget "
    "armset arnext arop arring arscan arseek arset client|import-source cluster|addslots "
    "cluster|addslotsrange cluster|bumpepoch cluster|cancelslotmigrations "
    "cluster|count-failure-reports cluster|delslots cluster|delslotsrange cluster|flushslot "
    "cluster|flushslots cluster|forget cluster|getslotmigrations cluster|meet cluster|migrateslots "
    "cluster|migration cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch "
    "cluster|setslot cluster|syncslots clusterscan debug failover module|load "
    "module|loadex module|unload pfdebug pfselftest trimslots vadd vcard vdim vemb vgetattr vinfo "
    "vismember vlinks vrandmember vrange vrem vsetattr vsim ";

// The modules that come with Redis 8.
constexpr std::string_view kForeignPrefixes[] = {"bf.",   "cf.",      "cms.",  "ft.",
                                                 "json.", "tdigest.", "topk.", "ts."};

bool IsForeign(std::string_view name) {
  const auto is_prefix = [name](std::string_view prefix) { return name.starts_with(prefix); };
  return std::ranges::any_of(kForeignPrefixes, is_prefix) ||
         kForeignCommands.find(" " + std::string(name) + " ") != std::string_view::npos;
}

const CommandRow* FindRow(const CommandIndex& known, std::string_view name) {
  const size_t bar = name.find('|');
  const CommandRow* const row = known.Find(name.substr(0, bar));
  if (row == nullptr || bar == std::string_view::npos) return row;
  return CommandIndex::FindSubcommand(*row, name.substr(bar + 1));
}

std::string_view FaultOfName(const CommandIndex& known, std::string_view name, bool allows) {
  if (FindRow(known, name) != nullptr || IsForeign(name)) return {};
  const size_t bar = name.rfind('|');
  if (!allows || bar == std::string_view::npos) return kErrName;
  const std::string_view command = name.substr(0, bar);
  const CommandRow* const row = FindRow(known, command);
  if (row == nullptr && !IsForeign(command)) return kErrName;
  if (command.find('|') != std::string_view::npos)
    return "Allowing first-arg of a subcommand is not supported";
  if (bar + 1 == name.size()) return kErrRule;
  return row != nullptr && row->subcommand_count != 0 ? kErrName : std::string_view();
}

bool IsBuiltinModuleCategory(std::string_view name) {
  return std::ranges::any_of(kCommandGroups, [name](const GroupRow& group) {
    return !group.module.empty() && group.category == name;
  });
}

void AddWord(std::string& text, std::string_view word) {
  if (!word.empty()) text.append(text.empty() ? "" : " ").append(word);
}

}  // namespace

std::string LowerCase(std::string_view text) {
  std::string lower(text);
  std::ranges::transform(lower, lower.begin(), resp::ToLower);
  return lower;
}

bool IsOneWord(std::string_view text) {
  return std::ranges::none_of(
      text, [](char c) { return c == '\0' || c == ' ' || (c >= '\t' && c <= '\r'); });
}

std::string RuleOptions::Word(bool all_channels, KeptCategories kept) {
  return std::string(all_channels ? "allchannels" : "resetchannels") +
         (kept == KeptCategories::kAll ? "+" : "");
}

RuleOptions RuleOptions::OfWord(std::string_view word) {
  return {.all_channels = word.starts_with("allchannels"),
          .lacks_foreign_categories = !word.ends_with('+')};
}

std::string WithCategories(std::string rules, KeptCategories kept) {
  if (kept == KeptCategories::kAll) return rules;
  for (size_t at = rules.starts_with('(') ? 1 : 0; at < rules.size();) {
    const size_t end = std::min(rules.find_first_of(" \t", at), rules.size());
    std::string word = LowerCase(rules.substr(at, end - at));
    if (word.ends_with(')')) word.pop_back();
    if (word.find_first_of("+-") != 0 ||
        std::ranges::count(kRedis8Categories, word.substr(1)) == 0 ||
        (kept == KeptCategories::kBuiltin && IsBuiltinModuleCategory(word.substr(1)))) {
      at = end + 1;
    } else if (at > 0 && rules[at - 1] == ' ') {
      rules.erase(--at, word.size() + 1);
    } else {
      rules.erase(at, word.size());
    }
  }
  return rules;
}

std::string_view Selector::Apply(std::string_view rule, const RuleOptions& options) {
  if (!IsOneWord(rule)) return kErrRule;
  const std::string word = LowerCase(rule);
  allowed_.clear();
  if (word == "allkeys" || word == "~*" || word == "resetkeys") {
    all_keys_ = word != "resetkeys";
    keys_.clear();
  } else if (word == "allchannels" || word == "&*" || word == "resetchannels") {
    all_channels_ = word != "resetchannels";
    channels_.clear();
  } else if (word == "allcommands" || word == "+@all" || word == "nocommands" || word == "-@all") {
    all_commands_ = word == "allcommands" || word == "+@all";
    commands_.clear();
  } else if (word == "alldbs" || word == "resetdbs") {
    all_databases_ = word == "alldbs";
    databases_ = 0;
  } else if (word.starts_with("db=")) {
    return SetDatabases(rule.substr(3));
  } else if (rule.starts_with('~') || rule.starts_with('%')) {
    return all_keys_ ? kErrBehindAllKeys : AddKeys(rule);
  } else if (rule.starts_with('&')) {
    if (all_channels_ && !options.syntax_only) return kErrBehindAllChannels;
    AddPattern(channels_, rule.substr(1), kReadWrite);
  } else if (rule.starts_with('+') || rule.starts_with('-')) {
    return AddCommand({rule.starts_with('+'), word.substr(1)}, options);
  } else {
    return kErrRule;
  }
  return {};
}

void Selector::AddPattern(std::vector<Pattern>& patterns, std::string_view text, uint8_t uses) {
  const auto same = std::ranges::find(patterns, text, &Pattern::text);
  if (same == patterns.end()) return patterns.push_back({std::string(text), Glob(text), uses});
  same->uses |= uses;
}

std::string_view Selector::AddKeys(std::string_view rule) {
  const size_t tilde = std::min(rule.find('~'), rule.size());
  uint8_t uses = tilde == 0 ? kReadWrite : 0;
  for (size_t i = 1; i < tilde; ++i) {
    const char letter = resp::ToLower(rule[i]);
    if (letter != 'r' && letter != 'w') return kErrRule;
    uses |= letter == 'r' ? kRead : kWrite;
  }
  if (uses == 0) return kErrRule;
  AddPattern(keys_, rule.substr(std::min(tilde + 1, rule.size())), uses);
  return {};
}

std::string_view Selector::AddCommand(CommandRule rule, const RuleOptions& options) {
  const CommandIndex* const known = options.commands;
  if (rule.name.empty()) return kErrName;
  if (std::ranges::contains(kRedis8Categories, rule.name)) {
    if (options.lacks_foreign_categories && !IsBuiltinModuleCategory(rule.name))
      return rule.name == "@array" ? "" : kErrName;
  } else if (rule.name.starts_with('@')) {
    if (std::ranges::count(kCategories, rule.name.substr(1)) == 0) return kErrName;
  } else if (known != nullptr) {
    const std::string_view fault = FaultOfName(*known, rule.name, rule.allows);
    if (!fault.empty()) return fault;
  }
  std::erase_if(commands_, [&](const CommandRule& old) {
    return old.name == rule.name || old.name.starts_with(rule.name + "|");
  });
  commands_.push_back(std::move(rule));
  return {};
}

std::string_view Selector::SetDatabases(std::string_view list) {
  all_databases_ = false;
  databases_ = 0;
  for (;;) {
    const size_t comma = list.find(',');
    const std::optional<int64_t> number = resp::ParseInteger(list.substr(0, comma));
    if (!number) return kErrRule;
    if (*number < 0 || *number > INT32_MAX) return "The provided database ID is out of range";
    if (*number < kDatabases) databases_ |= 1U << *number;
    if (comma == std::string_view::npos) return {};
    list.remove_prefix(comma + 1);
  }
}

std::string Selector::CommandsText() const {
  std::string text = all_commands_ ? "+@all" : "-@all";
  for (const CommandRule& rule : commands_) AddWord(text, (rule.allows ? "+" : "-") + rule.name);
  return text;
}

std::string Selector::KeysText() const {
  std::string text = all_keys_ ? "~*" : "";
  for (const Pattern& pattern : keys_) {
    // "~*" could not be read again before other patterns.
    const char* const both = pattern.text == "*" ? "%RW~" : "~";
    AddWord(text, (pattern.uses == kRead    ? "%R~"
                   : pattern.uses == kWrite ? "%W~"
                                            : both) +
                      pattern.text);
  }
  return text;
}

std::string Selector::ChannelsText() const {
  std::string text = all_channels_ ? "&*" : "";
  for (const Pattern& pattern : channels_) AddWord(text, "&" + pattern.text);
  return text;
}

std::string Selector::DatabasesText() const {
  if (all_databases_) return {};
  std::string text;
  for (int number = 0; number < kDatabases; ++number) {
    if ((databases_ >> number & 1) != 0)
      text += (text.empty() ? "db=" : ",") + std::to_string(number);
  }
  return text.empty() ? "resetdbs" : text;
}

std::string Selector::Text() const {
  std::string text = KeysText();
  if (!all_channels_) AddWord(text, "resetchannels");
  AddWord(text, ChannelsText());
  AddWord(text, DatabasesText());
  AddWord(text, CommandsText());
  return text;
}

}  // namespace kvorum::store
