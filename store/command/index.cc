// SPDX-License-Identifier: Apache-2.0
#include "store/command/index.h"

#include <atomic>
#include <cstdlib>
#include <string>

#include "base/check.h"
#include "resp/format.h"

namespace kvorum::store {

namespace {

// As C's "%.*s" would print it: up to the first NUL, at most `limit` bytes.
std::string_view Printable(std::string_view text, size_t limit) {
  text = text.substr(0, text.find('\0'));
  return text.substr(0, limit);
}

}  // namespace

bool CheckArity(const CommandRow& row, size_t argc) {
  const auto wanted = static_cast<size_t>(std::abs(row.arity));
  return row.arity > 0 ? argc == wanted : argc >= wanted;
}

// Whether Redis or one of its modules has this command, so that it is no typing mistake.
static bool IsLackedCommand(std::string_view name) {
  // A name that ends in a dot stands for a whole module.
  constexpr std::string_view kLacked[] = {
      "cf.",        "cms.",       "tdigest.",    "topk.",     "ts.",        "ft.config",
      "ft.dictadd", "ft.dictdel", "ft.dictdump", "ft.drop",   "ft.profile", "ft.sugadd",
      "ft.sugdel",  "ft.sugget",  "ft.suglen",   "vadd",      "vcard",      "vdim",
      "vemb",       "vgetattr",   "vinfo",       "vismember", "vlinks",     "vrandmember",
      "vrange",     "vrem",       "vsetattr",    "vsim"};
  return std::ranges::any_of(kLacked, [name](std::string_view lacked) {
    return resp::EqualsIgnoreCase(lacked.ends_with('.') ? name.substr(0, lacked.size()) : name,
                                  lacked);
  });
}

void ReplyUnknownCommand(Argv argv, resp::Reply& reply) {
  std::string arguments;
  for (const std::string_view arg : argv.subspan(1)) {
    if (arguments.size() >= kErrorEchoBytes) break;
    const size_t room = kErrorEchoBytes - arguments.size();
    arguments.append("'").append(Printable(arg, room)).append("' ");
  }
  std::string text = "ERR unknown command '";
  text.append(Printable(argv[0], kErrorEchoBytes));
  text.append("', with args beginning with: ").append(arguments);
  if (IsLackedCommand(argv[0])) text.append("(Kvorum lacks this command)");
  reply.Error(text);
}

void ReplyUnknownSubcommand(const CommandRow& container, std::string_view word,
                            resp::Reply& reply) {
  std::string text = "ERR unknown subcommand '";
  text.append(Printable(word, kErrorEchoBytes)).append("'. Try ");
  for (const char c : container.name) text.push_back(resp::ToUpper(c));
  text.append(" HELP.");
  // The tools of Redis and Valkey send these to move slots and to remove nodes.
  if (container.name == "cluster" && resp::EqualsIgnoreCase(word, "setslot"))
    text.append(" To move slots, use kvorum-tool rebalance or CLUSTER MIGRATESLOTS.");
  if (container.name == "cluster" && resp::EqualsIgnoreCase(word, "forget"))
    text.append(" To remove a node, use kvorum-tool member remove.");
  reply.Error(text);
}

void ReplyWrongArity(const CommandRow& row, resp::Reply& reply) {
  std::string text = "ERR wrong number of arguments for '";
  text.append(row.name).append("' command");
  reply.Error(text);
}

// Clients add no names, so a cheap hash is enough.
size_t CommandIndex::AnyCaseHash::operator()(std::string_view name) const {
  constexpr unsigned kLowerCaseBit = 0x20;
  uint64_t hash = 0;
  for (const char c : name) hash = hash * 33 + (static_cast<uint8_t>(c) | kLowerCaseBit);
  return (hash * 0x9E3779B97F4A7C15ULL) >> 32;
}

bool CommandIndex::AnyCaseEqual::operator()(std::string_view a, std::string_view b) const {
  return resp::EqualsIgnoreCase(a, b);
}

void CommandIndex::AddRow(const CommandRow& row) {
  if (row.subcommand_count == 0) {
    KV_CHECK_MSG((row.route == Route::kLocal) == (row.local != nullptr), row.name);
    KV_CHECK_MSG((row.route != Route::kLocal) == (row.handler != nullptr), row.name);
  }
  if (row.opcode == kNoOpcode) return;
  const auto number = static_cast<size_t>(row.opcode);
  if (by_opcode_.size() <= number) by_opcode_.resize(number + 1);
  KV_CHECK_MSG(by_opcode_[number] == nullptr, row.name);
  by_opcode_[number] = &row;
}

void CommandIndex::Add(std::span<const CommandRow> family) {
  for (const CommandRow& row : family) {
    KV_CHECK_MSG(by_name_.emplace(row.name, &row).second, row.name);
    rows_.push_back(&row);
    AddRow(row);
    for (const CommandRow& below : row.subcommands()) AddRow(below);
  }
}

void CommandIndex::AddLogOnly(std::span<const CommandRow> rows) {
  for (const CommandRow& row : rows) AddRow(row);
}

// Pipelines repeat a command, and the steps of a transaction are looked up several times.
const CommandRow* CommandIndex::Find(std::string_view name) const {
  const std::atomic_ref last_found(last_found_);
  const CommandRow* const last = last_found.load(std::memory_order_relaxed);
  if (last != nullptr && resp::EqualsIgnoreCase(name, last->name)) return last;
  if (name.size() > kMaxCommandNameBytes) return nullptr;
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) return nullptr;
  last_found.store(found->second, std::memory_order_relaxed);
  return found->second;
}

const CommandRow* CommandIndex::FindSubcommand(const CommandRow& container, std::string_view word) {
  for (const CommandRow& row : container.subcommands()) {
    if (resp::EqualsIgnoreCase(row.ShortName(), word)) return &row;
    if (!row.alias.empty() &&
        resp::EqualsIgnoreCase(row.alias.substr(container.name.size() + 1), word))
      return &row;
  }
  return nullptr;
}

const CommandRow* CommandIndex::Find(Opcode opcode) const {
  const auto number = static_cast<size_t>(opcode);
  return number < by_opcode_.size() ? by_opcode_[number] : nullptr;
}

const CommandRow* CommandIndex::FindFor(Argv argv) const {
  const CommandRow* const row = Find(argv[0]);
  if (row == nullptr || row->subcommand_count == 0 || argv.size() == 1) return row;
  return FindSubcommand(*row, argv[1]);
}

const CommandRow* CommandIndex::Resolve(Argv argv, resp::Reply& error) const {
  const CommandRow* row = Find(argv[0]);
  if (row == nullptr) {
    ReplyUnknownCommand(argv, error);
    return nullptr;
  }
  if (row->subcommand_count != 0 && argv.size() > 1) {
    const CommandRow* const below = FindSubcommand(*row, argv[1]);
    if (below == nullptr) {
      ReplyUnknownSubcommand(*row, argv[1], error);
      return nullptr;
    }
    row = below;
  }
  if (!CheckArity(*row, argv.size())) {
    ReplyWrongArity(*row, error);
    return nullptr;
  }
  return row;
}

}  // namespace kvorum::store
