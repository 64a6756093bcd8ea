// SPDX-License-Identifier: Apache-2.0
#include "server/node/audit/audit_arguments.h"

#include <algorithm>

#include "server/config/directives.h"
#include "server/config/limits.h"
#include "store/command/capture_syntax.h"
#include "store/command/description.h"
#include "store/command/opcode.h"
#include "store/keyspace/script_cache.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kRedacted = "(redacted)";

bool IsPasswordRule(std::string_view rule) { return rule.find_first_of("><#!") == 0; }

// A forgotten name or wrong quoting puts a password in the place of a name.
std::vector<std::string> AuditedUserNames(store::Argv names) {
  std::vector<std::string> shown;
  for (const std::string_view name : names) {
    std::string& text =
        shown.emplace_back(store::IsOneWord(name) && !IsPasswordRule(name) ? name : kRedacted);
    if (const size_t sign = text.find('>'); sign != std::string::npos)
      text.replace(sign, std::string::npos, kRedacted);
  }
  return shown;
}

// A rule that does not parse may be a password without its sign.
std::vector<std::string> AuditedRules(store::Argv args, const store::CommandIndex& commands,
                                      bool is_permitted) {
  std::vector<std::string> shown = AuditedUserNames(args.first(1));
  const store::Argv rules = args.subspan(1);
  // Parsing takes quadratic time, which a user without the permission must not be able to cause.
  size_t bytes = 0;
  for (const std::string_view rule : rules) bytes += rule.size() + 1;
  if ((!is_permitted && bytes > kAuditLineBytes) ||
      !store::User(args[0], 0, false)
           .Apply(rules, {.commands = &commands, .syntax_only = true})
           .empty()) {
    shown.emplace_back(kRedacted);
    return shown;
  }
  // A selector is split into its rules, so that truncation hides none of them.
  for (const std::string_view rule : rules) {
    for (const std::string_view word : store::WordsOf(rule)) {
      shown.emplace_back(IsPasswordRule(word) ? word.substr(0, 1) : word);
      if (IsPasswordRule(word)) break;
    }
  }
  return shown;
}

std::vector<std::string> AuditedDirectives(store::Argv pairs) {
  std::vector<std::string> shown;
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    const Directive* const directive = FindDirective(pairs[i]);
    shown.emplace_back(directive == nullptr ? kRedacted : directive->name);
    shown.emplace_back(directive == nullptr || directive->secret ? kRedacted : pairs[i + 1]);
  }
  return shown;
}

// GET in the place of SET makes a password look like a pattern.
std::vector<std::string> AuditedPatterns(store::Argv patterns) {
  std::vector<std::string> shown;
  bool follows_secret = false;
  for (const std::string_view pattern : patterns) {
    const Directive* const directive = FindDirective(pattern);
    shown.emplace_back(follows_secret && directive == nullptr ? kRedacted : pattern);
    follows_secret = directive != nullptr && directive->secret;
  }
  return shown;
}

std::vector<std::string> AuditedScript(const store::CommandRow& row, store::Argv args) {
  if (row.name == "function|load") return {store::ScriptName(args.back())};
  const std::string_view first = args[0];
  if (row.script == store::ScriptBy::kText || row.opcode == store::Opcode::kScriptLoad)
    return {store::ScriptName(first)};
  if (!row.TakesKeys() && row.name != "function|delete") return {};
  // A client may have sent a script's text in the place of its name.
  const bool is_name = std::ranges::all_of(first, [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
  });
  return {std::string(is_name ? first : kRedacted)};
}

}  // namespace

std::vector<std::string> AuditedArguments(const store::CommandRow& row, store::Argv argv,
                                          const store::CommandIndex& commands,
                                          const store::User* sender) {
  if (store::RuleIn(row, argv, 0)) return {argv.begin() + 2, argv.end()};
  const bool is_scripting = row.topic() == store::Topic::kScripting;
  const bool defines_index = row.topic() == store::Topic::kSearch && row.Has(store::kFlagAudited);
  if (!is_scripting && !defines_index && !row.Has(store::kFlagAdmin) &&
      row.opcode != store::Opcode::kSwapdb)
    return {};
  const store::Argv args = argv.subspan(row.name == row.ShortName() ? 1 : 2);
  if (args.empty()) return {};
  if (is_scripting) return AuditedScript(row, args);
  if (row.name == "config|set") return AuditedDirectives(args);
  if (row.name == "config|get") return AuditedPatterns(args);
  if (row.name == "acl|setuser")
    return AuditedRules(args, commands, sender == nullptr || !sender->Check(row, argv, 0));
  if (row.name == "acl|deluser") return AuditedUserNames(args);
  if (row.name == "acl|getuser" || row.name == "acl|dryrun") return AuditedUserNames(args.first(1));
  const std::vector<std::string_view> shown = store::WithoutSecrets(row, argv);
  return {shown.end() - std::ssize(args), shown.end()};
}

std::string_view AuditedResult(const store::CommandRow* row, std::string_view reply) {
  if (reply.empty()) return "UNKNOWN";
  if (!reply.starts_with('-')) {
    const bool is_nil = reply.starts_with("*-1") || reply.starts_with('_');
    return is_nil && row != nullptr && row->Has(store::kFlagEndsMulti) ? "ABORTED" : "OK";
  }
  const std::string_view code = reply.substr(1, reply.find_first_of(" \r") - 1);
  if (row == nullptr || row->topic() != store::Topic::kScripting) return code;
  // A script chooses the first word of its error, which may therefore be a value.
  constexpr std::string_view kServerCodes[] = {
      "ASK",        "BUSY",    "CLUSTERDOWN", "CROSSSLOT", "INDOUBT",  "LOADING",
      "MASTERDOWN", "MISCONF", "MOVED",       "NOAUTH",    "NOPERM",   "NOSCRIPT",
      "NOTBUSY",    "OOM",     "READONLY",    "TRYAGAIN",  "WRONGTYPE"};
  return std::ranges::find(kServerCodes, code) != std::end(kServerCodes) ? code : "ERR";
}

}  // namespace kvorum::server
