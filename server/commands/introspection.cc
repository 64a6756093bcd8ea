// SPDX-License-Identifier: Apache-2.0
//
// COMMAND: all of it is computed from the rows.
#include <initializer_list>
#include <utility>
#include <vector>

#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "store/command/description.h"
#include "store/command/syntax.h"
#include "store/keyspace/glob.h"

namespace kvorum::server {
namespace {

using store::CommandIndex;
using store::KeySpec;
using store::NameList;

// Finds "get" or "client|id", in any case.
const CommandRow* FindRow(const CommandIndex& index, std::string_view name) {
  const size_t bar = std::min(name.find('|'), name.size());
  const CommandRow* row = index.Find(name.substr(0, bar));
  if (row == nullptr || bar == name.size()) return row;
  return CommandIndex::FindSubcommand(*row, name.substr(bar + 1));
}

void WriteNames(resp::Reply& reply, const NameList& names) {
  reply.Set(names.size());
  for (const std::string_view name : names) reply.Simple(name);
}

void WriteKeyFlags(resp::Reply& reply, store::KeyFlags flags) {
  NameList names;
  store::KeyFlagNames(flags, names);
  WriteNames(reply, names);
}

// Writes the names in a string, which blanks separate.
void WriteTips(resp::Reply& reply, std::string_view tips) {
  NameList names;
  while (!tips.empty()) {
    const size_t end = std::min(tips.find(' '), tips.size());
    names.push_back(tips.substr(0, end));
    tips.remove_prefix(std::min(end + 1, tips.size()));
  }
  WriteNames(reply, names);
}

// ---- key specifications: where keys begin, and how many there are ------------------------------

using Number = std::pair<std::string_view, int64_t>;

void WriteNumbers(resp::Reply& reply, std::initializer_list<Number> numbers) {
  for (const auto& [name, value] : numbers) {
    reply.Bulk(name);
    reply.Integer(value);
  }
}

// Writes a specification up to "begin_search" and its type.
void BeginKeySpec(resp::Reply& reply, store::KeyFlags flags, std::string_view search) {
  reply.Map(3);
  reply.Bulk("flags");
  WriteKeyFlags(reply, flags);
  reply.Bulk("begin_search");
  reply.Map(2);
  reply.Bulk("type");
  reply.Bulk(search);
  reply.Bulk("spec");
}

void FindKeys(resp::Reply& reply, std::string_view type, std::initializer_list<Number> numbers) {
  reply.Bulk("find_keys");
  reply.Map(2);
  reply.Bulk("type");
  reply.Bulk(type);
  reply.Bulk("spec");
  reply.Map(numbers.size());
  WriteNumbers(reply, numbers);
}

// `last` counts from the first key, or from the end.
void WriteFixedKeys(resp::Reply& reply, store::KeyFlags flags, int first, int last, int step) {
  BeginKeySpec(reply, flags, "index");
  reply.Map(1);
  WriteNumbers(reply, {{"index", first}});
  FindKeys(reply, "range", {{"lastkey", last}, {"keystep", step}, {"limit", 0}});
}

void WriteMovableKeys(resp::Reply& reply, store::KeyFlags flags, const store::MovableKeys& keys) {
  if (keys.count_at != 0) {
    BeginKeySpec(reply, flags, "index");
    reply.Map(1);
    WriteNumbers(reply, {{"index", keys.count_at}});
    return FindKeys(reply, "keynum", {{"keynumidx", 0}, {"firstkey", 1}, {"keystep", keys.step}});
  }
  BeginKeySpec(reply, flags, "keyword");
  reply.Map(2);
  reply.Bulk("keyword");
  reply.Bulk(keys.word);
  WriteNumbers(reply, {{"startfrom", keys.word_from}});
  FindKeys(reply, "range", {{"lastkey", -1}, {"keystep", 1}, {"limit", 2}});
}

void WriteKeySpecs(resp::Reply& reply, const CommandRow& row) {
  const KeySpec& keys = row.keys;
  const store::KeyUse use = store::KeyUseOfRow(row);
  // The first key has a specification of its own if the command treats the other keys differently.
  const bool one = keys.last == keys.first;
  const bool apart = !one && use.first != use.others;
  const bool moves = row.movable_keys.count_at != 0 || !row.movable_keys.word.empty();
  reply.Set((keys.first != 0 ? 1 : 0) + (apart ? 1 : 0) + (moves ? 1 : 0) +
            (row.find_keys != nullptr ? 1 : 0));
  const auto behind = [&](int first) { return keys.last < 0 ? keys.last : keys.last - first; };
  if (keys.first != 0) {
    WriteFixedKeys(reply, use.first, keys.first, apart ? 0 : behind(keys.first), keys.step);
  }
  if (apart) {
    const int second = keys.first + keys.step;
    WriteFixedKeys(reply, use.others, second, behind(second), keys.step);
  }
  if (moves) {
    WriteMovableKeys(reply, keys.first != 0 ? use.others : use.first, row.movable_keys);
  }
  if (row.find_keys == nullptr) return;
  BeginKeySpec(reply, use.others | store::kKeyIncomplete, "unknown");
  reply.Map(0);
  FindKeys(reply, "unknown", {});
}

void WriteEntry(resp::Reply& reply, const CommandRow& row) {
  NameList flags;
  NameList categories;
  store::FlagNames(row, flags);
  store::AclCategories(row, categories);
  reply.Array(10);
  reply.Bulk(row.name);
  reply.Integer(row.arity);
  WriteNames(reply, flags);
  reply.Integer(row.keys.first);
  reply.Integer(row.keys.last);
  reply.Integer(row.keys.step);
  WriteNames(reply, categories);
  WriteTips(reply, row.tips);
  WriteKeySpecs(reply, row);
  if (row.subcommand_count == 0) return reply.Set(0);
  reply.Array(row.subcommand_count);
  for (const CommandRow& below : row.subcommands()) WriteEntry(reply, below);
}

void WriteAll(LocalCall& call) {
  const auto rows = call.node.commands().rows();
  call.reply.Array(rows.size());
  for (const CommandRow* row : rows) WriteEntry(call.reply, *row);
}

void Count(LocalCall& call) {
  call.reply.Integer(static_cast<int64_t>(call.node.commands().rows().size()));
}

void Info(LocalCall& call) {
  if (call.argv.size() == 2) return WriteAll(call);
  call.reply.Array(call.argv.size() - 2);
  for (const std::string_view name : call.argv.subspan(2)) {
    const CommandRow* row = FindRow(call.node.commands(), name);
    if (row == nullptr) {
      call.reply.Null();
    } else {
      WriteEntry(call.reply, *row);
    }
  }
}

// ---- COMMAND DOCS -------------------------------------------------------------------------------

void WriteArguments(resp::Reply& reply, const std::vector<store::Argument>& arguments);

void WriteArgument(resp::Reply& reply, const store::Argument& argument) {
  const std::pair<bool, std::string_view> flags[] = {{argument.optional, "optional"},
                                                     {argument.multiple, "multiple"},
                                                     {argument.multiple_token, "multiple_token"}};
  NameList names;
  for (const auto& [set, name] : flags) {
    if (set) names.push_back(name);
  }
  reply.Map(2 + (argument.token.empty() ? 0 : 1) + (names.empty() ? 0 : 1) +
            (argument.arguments.empty() ? 0 : 1));
  reply.Bulk("name");
  reply.Bulk(argument.name);
  reply.Bulk("type");
  reply.Bulk(store::ArgumentTypeName(argument.type));
  if (!argument.token.empty()) {
    reply.Bulk("token");
    reply.Bulk(argument.token);
  }
  if (!names.empty()) {
    reply.Bulk("flags");
    WriteNames(reply, names);
  }
  if (argument.arguments.empty()) return;
  reply.Bulk("arguments");
  WriteArguments(reply, argument.arguments);
}

void WriteArguments(resp::Reply& reply, const std::vector<store::Argument>& arguments) {
  reply.Array(arguments.size());
  for (const store::Argument& argument : arguments) WriteArgument(reply, argument);
}

void WriteDocs(resp::Reply& reply, const CommandRow& row) {
  reply.Bulk(row.name);
  reply.Map(4 + (row.syntax.empty() ? 0 : 1) + (row.subcommand_count == 0 ? 0 : 1));
  const std::pair<std::string_view, std::string_view> fields[] = {
      {"summary", row.docs.summary},
      {"since", row.docs.since},
      {"group", row.docs.group.name()},
      {"complexity", row.docs.complexity}};
  for (const auto& [name, text] : fields) {
    reply.Bulk(name);
    reply.Bulk(text);
  }
  if (!row.syntax.empty()) {
    reply.Bulk("arguments");
    WriteArguments(reply, store::ParseSyntax(row.syntax));
  }
  if (row.subcommand_count == 0) return;
  reply.Bulk("subcommands");
  reply.Map(row.subcommand_count);
  for (const CommandRow& below : row.subcommands()) WriteDocs(reply, below);
}

void Docs(LocalCall& call) {
  std::vector<const CommandRow*> rows;
  if (call.argv.size() == 2) {
    rows.assign(call.node.commands().rows().begin(), call.node.commands().rows().end());
  }
  for (const std::string_view name : call.argv.subspan(2)) {
    if (const CommandRow* row = FindRow(call.node.commands(), name)) rows.push_back(row);
  }
  call.reply.Map(rows.size());
  for (const CommandRow* row : rows) WriteDocs(call.reply, *row);
}

template <class Predicate>
void WriteNamesIf(LocalCall& call, const Predicate& wanted) {
  std::vector<std::string_view> names;
  for (const CommandRow* row : call.node.commands().rows()) {
    if (wanted(*row)) names.push_back(row->name);
    for (const CommandRow& below : row->subcommands()) {
      if (wanted(below)) names.push_back(below.name);
    }
  }
  call.reply.Array(names.size());
  for (const std::string_view name : names) call.reply.Bulk(name);
}

void ListNames(LocalCall& call) {
  const store::Argv argv = call.argv;
  if (argv.size() == 2) return WriteNamesIf(call, [](const CommandRow&) { return true; });
  if (argv.size() != 5 || !resp::EqualsIgnoreCase(argv[2], "filterby")) {
    return call.reply.Error(store::kErrSyntax);
  }
  if (resp::EqualsIgnoreCase(argv[3], "module")) {
    return WriteNamesIf(call, [&](const CommandRow& row) {
      return row.IsOfModule() && row.docs.group.row().module == argv[4];
    });
  }
  if (resp::EqualsIgnoreCase(argv[3], "aclcat")) {
    return WriteNamesIf(call, [&](const CommandRow& row) {
      NameList categories;
      store::AclCategories(row, categories);
      return std::any_of(categories.begin(), categories.end(), [&](std::string_view category) {
        return resp::EqualsIgnoreCase(category.substr(1), argv[4]);
      });
    });
  }
  if (resp::EqualsIgnoreCase(argv[3], "pattern")) {
    std::string pattern(argv[4]);
    std::transform(pattern.begin(), pattern.end(), pattern.begin(), resp::ToLower);
    const store::Glob glob(pattern);
    return WriteNamesIf(call, [&](const CommandRow& row) { return glob.Matches(row.name); });
  }
  call.reply.Error(store::kErrSyntax);
}

// The row for the request behind COMMAND GETKEYS, and the request's keys.
const CommandRow* KeysOfRequest(LocalCall& call, store::KeyList& keys) {
  const store::Argv request = call.argv.subspan(2);
  const CommandRow* const row = call.node.commands().FindFor(request);
  if (row == nullptr) {
    call.reply.Error("ERR Invalid command specified");
    return nullptr;
  }
  if (!row->TakesKeys()) {
    call.reply.Error("ERR The command has no key arguments");
    return nullptr;
  }
  if (!store::CheckArity(*row, request.size())) {
    call.reply.Error("ERR Invalid number of arguments specified for command");
    return nullptr;
  }
  store::KeysOf(*row, request, keys);
  if (!keys.empty() || row->Has(store::kFlagNoMandatoryKeys)) return row;
  call.reply.Error("ERR Invalid arguments specified for command");
  return nullptr;
}

void GetKeys(LocalCall& call) {
  store::KeyList keys;
  if (KeysOfRequest(call, keys) == nullptr) return;
  call.reply.Array(keys.size());
  for (const std::string_view key : keys) call.reply.Bulk(key);
}

void GetKeysAndFlags(LocalCall& call) {
  store::KeyList keys;
  const CommandRow* row = KeysOfRequest(call, keys);
  if (row == nullptr) return;
  store::KeyFlagsList flags;
  store::KeyFlagsOf(*row, call.argv.subspan(2), flags);
  call.reply.Array(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    call.reply.Array(2);
    call.reply.Bulk(keys[i]);
    WriteKeyFlags(call.reply, flags[i]);
  }
}

constexpr uint32_t kFlags = store::kFlagLoading | store::kFlagStale | store::kAclConnection;

constexpr CommandRow kSubcommands[] = {
    {.name = "command|count",
     .arity = 2,
     .flags = kFlags,
     .scope = Scope::kConnection,
     .docs = {"Counts the commands that this server knows.", "2.8.13", "server", "O(1)"},
     .local = Count},
    {.name = "command|info",
     .arity = -2,
     .flags = kFlags,
     .scope = Scope::kConnection,
     .docs = {"Shows the arity, flags and key positions of the named commands, or of all.",
              "2.8.13", "server", "O(N), for N commands."},
     .syntax = "[command-name [command-name ...]]",
     .tips = "nondeterministic_output_order",
     .local = Info},
    {.name = "command|docs",
     .arity = -2,
     .flags = kFlags,
     .scope = Scope::kConnection,
     .docs = {"Shows the summary and arguments of the named commands, or of all.", "7.0.0",
              "server", "O(N), for N commands."},
     .syntax = "[command-name [command-name ...]]",
     .tips = "nondeterministic_output_order",
     .local = Docs},
    {.name = "command|list",
     .arity = -2,
     .flags = kFlags,
     .scope = Scope::kConnection,
     .docs = {"Lists command names, optionally by ACL category or pattern.", "7.0.0", "server",
              "O(N), for N commands."},
     .syntax = "[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]",
     .tips = "nondeterministic_output_order",
     .local = ListNames},
    {.name = "command|getkeys",
     .arity = -3,
     .flags = kFlags,
     .scope = Scope::kConnection,
     .docs = {"Shows which arguments of a request are keys.", "2.8.13", "server",
              "O(N), for N arguments."},
     .syntax = "command [arg ...]",
     .local = GetKeys},
    {.name = "command|getkeysandflags",
     .arity = -3,
     .flags = kFlags,
     .scope = Scope::kConnection,
     .docs = {"Shows which arguments of a request are keys, and how each is accessed.", "7.0.0",
              "server", "O(N), for N arguments."},
     .syntax = "command [arg ...]",
     .local = GetKeysAndFlags},
    {.name = "command|help",
     .arity = 2,
     .flags = kFlags,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "5.0.0", "server", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kSubcommands));

constexpr CommandRow kRows[] = {
    {.name = "command",
     .arity = -1,
     .flags = kFlags,
     .docs = {"Describes all commands. Subcommands select or search them.", "2.8.13", "server",
              "O(N), for N commands."},
     .tips = "nondeterministic_output_order",
     .local = WriteAll,
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> IntrospectionCommands() { return kRows; }

}  // namespace kvorum::server
