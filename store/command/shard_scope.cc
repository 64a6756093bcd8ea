// SPDX-License-Identifier: Apache-2.0
#include "store/command/shard_scope.h"

#include <optional>
#include <string>

#include "resp/format.h"
#include "store/keyspace/database.h"
#include "store/keyspace/slot.h"

namespace kvorum::store {
namespace {

// KEYS has its pattern as the only argument, and SCAN after its last MATCH.
std::string_view KeyPatternOf(const CommandRow& row, Argv argv) {
  if (row.arity == 2) return argv[1];
  std::string_view pattern = "*";
  for (size_t i = 2; i + 1 < argv.size(); i += 2) {
    if (resp::EqualsIgnoreCase(argv[i], "match")) pattern = argv[i + 1];
  }
  return pattern;
}

// The slot of a pattern that has no wildcards, or whose hash tag has none.
std::optional<uint16_t> SlotOfPattern(std::string_view pattern) {
  std::string literal;  // since the last wildcard
  bool is_literal = true;
  bool in_class = false;
  for (size_t i = 0; i < pattern.size(); ++i) {
    const char c = pattern[i];
    if (c == '\\' && i + 1 < pattern.size()) ++i;
    if (in_class) {
      in_class = c != ']';
    } else if (c == '*' || c == '?' || c == '[') {
      is_literal = false;
      if (literal.find('{') != std::string::npos) break;
      literal.clear();
      in_class = c == '[';
    } else {
      literal += pattern[i];
    }
  }
  if (!is_literal && HashTag(literal).size() == literal.size()) return std::nullopt;
  return SlotOf(literal);
}

}  // namespace

bool OwnsPrefix(const GroupRecord& shard, std::string_view prefix) {
  return HashTag(prefix).size() < prefix.size() ? shard.slots.Has(SlotOf(prefix))
                                                : shard.slots.Covers({});
}

size_t OwnKeysIn(const Database* database, const GroupState& group) {
  size_t keys = database == nullptr ? 0 : database->size();
  for (uint16_t slot = group.sweep; slot < kSlots && keys > 0; ++slot) {
    if (!group.own.slots.Has(slot)) keys -= database->CountInSlot(slot);
  }
  return keys;
}

bool OwnsAllKeysOf(const GroupRecord& shard, const CommandRow& row, Argv argv) {
  const std::optional<uint16_t> slot = SlotOfPattern(KeyPatternOf(row, argv));
  return slot ? shard.slots.Has(*slot) : shard.slots.Covers({});
}

}  // namespace kvorum::store
