// SPDX-License-Identifier: Apache-2.0
//
// Pushes to a list, and reads.
#include <algorithm>
#include <optional>
#include <vector>

#include "store/command/call.h"
#include "store/command/key_effects.h"
#include "store/command/opcode.h"
#include "store/lists/list_options.h"
#include "store/lists/list_type.h"

namespace kvorum::store {

namespace {

void PushTo(Call& call, ListEnd end, Edited<ListValue>& list) {
  list->Push(end, call.argv.subspan(2));
  call.Report(PushEvent(end), call.Arg(1));
  call.reply.Integer(static_cast<int64_t>(list->size()));
}

template <ListEnd kEnd>
void Push(Call& call) {
  Edited<ListValue> list;
  if (call.EditOrCreate(call.Arg(1), list)) PushTo(call, kEnd, list);
}

template <ListEnd kEnd>
void PushIfThere(Call& call) {
  Edited<ListValue> list;
  if (!call.Edit(call.Arg(1), list)) return;
  if (!list) return call.reply.Integer(0);
  PushTo(call, kEnd, list);
}

void Llen(Call& call) {
  const ListValue* list = nullptr;
  if (!call.Want(call.Arg(1), list)) return;
  call.reply.Integer(list == nullptr ? 0 : static_cast<int64_t>(list->size()));
}

void Lindex(Call& call) {
  const ListValue* list = nullptr;
  if (!call.Want(call.Arg(1), list)) return;
  if (list == nullptr) return call.reply.Null();
  Options options(call.argv, 2);
  const int64_t index = options.Integer();
  if (!options.Finish(call.reply)) return;
  const ListRange range(index, index, list->size());
  range.count == 0 ? call.reply.Null() : call.reply.Bulk(*list->At(range.first));
}

void Lrange(Call& call) {
  Options options(call.argv, 2);
  const int64_t start = options.Integer();
  const int64_t stop = options.Integer();
  if (!options.Finish(call.reply)) return;
  const ListValue* list = nullptr;
  if (!call.Want(call.Arg(1), list)) return;
  if (list == nullptr) return call.reply.Array(0);
  const ListRange range(start, stop, list->size());
  call.Charge(price::Walks(3 * range.count));
  call.reply.Array(range.count);
  auto at = list->At(range.first);
  for (size_t i = 0; i < range.count; ++i, at.Next()) call.reply.Bulk(*at);
}

struct LposOptions {
  int64_t rank = 1;
  std::optional<int64_t> count;
  int64_t max_length = 0;
};

bool ParseLpos(Call& call, LposOptions& lpos) {
  Options options(call.argv, 3);
  while (options.Next()) {
    if (options.Is("rank")) {
      lpos.rank = TakeSigned(options);
      if (lpos.rank == 0) {
        options.Fail(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
      }
    } else if (options.Is("count")) {
      lpos.count = TakeAtLeast(options, 0, "ERR COUNT can't be negative");
    } else if (options.Is("maxlen")) {
      lpos.max_length = TakeAtLeast(options, 0, "ERR MAXLEN can't be negative");
    } else {
      options.Syntax();
    }
  }
  return options.Finish(call.reply);
}

std::vector<size_t> Positions(const Call& call, const ListValue& list, std::string_view element,
                              const LposOptions& lpos) {
  const bool backwards = lpos.rank < 0;
  auto to_skip = static_cast<size_t>(backwards ? -lpos.rank : lpos.rank) - 1;
  const int64_t count = lpos.count.value_or(1);
  const size_t most =
      std::min(count == 0 ? SIZE_MAX : static_cast<size_t>(count), call.most_items() + 1);
  size_t left = list.size();
  if (lpos.max_length != 0) left = std::min(left, static_cast<size_t>(lpos.max_length));
  std::vector<size_t> found;
  auto at = list.At(backwards ? list.size() : 0);
  size_t i = 0;
  for (; i < left && found.size() < most; ++i) {
    if (backwards) at.Previous();
    if (SameName(*at, element)) {
      if (to_skip > 0) {
        --to_skip;
      } else {
        found.push_back(backwards ? list.size() - 1 - i : i);
      }
    }
    if (!backwards) at.Next();
  }
  call.Charge(SearchPrice(list, i, element));
  return found;
}

void Lpos(Call& call) {
  LposOptions lpos;
  if (!ParseLpos(call, lpos)) return;
  const ListValue* list = nullptr;
  if (!call.Want(call.Arg(1), list)) return;
  std::vector<size_t> found;
  if (list != nullptr) found = Positions(call, *list, call.Arg(2), lpos);
  if (!call.ReserveItems(found.size())) return;
  if (lpos.count.has_value()) {
    call.reply.Array(found.size());
  } else if (found.empty()) {
    call.reply.Null();
  }
  for (const size_t position : found) call.reply.Integer(static_cast<int64_t>(position));
}

template <KeyEffect::Kind kKind>
void EffectsOfPush(const Call& call, KeyEffects& effects) {
  KeyEffect& push = effects.emplace_back(KeyEffect{kKind, call.argc() - 2, Type::kList});
  if (push.count > kMostMarked) return;
  for (const std::string_view element : call.argv.subspan(2))
    push.marks.push_back(NameMark(element));
}

constexpr CommandRow kRows[] = {
    {.name = "lpush",
     .opcode = Opcode::kLpush,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Adds elements at the head of a list.", "1.0.0", "list",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key element [element ...]",
     .handler = Push<ListEnd::kLeft>,
     .key_effects = EffectsOfPush<KeyEffect::Kind::kAdds>},
    {.name = "rpush",
     .opcode = Opcode::kRpush,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Adds elements at the tail of a list.", "1.0.0", "list",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key element [element ...]",
     .handler = Push<ListEnd::kRight>,
     .key_effects = EffectsOfPush<KeyEffect::Kind::kAdds>},
    {.name = "lpushx",
     .opcode = Opcode::kLpushx,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Like LPUSH, but does not create the list.", "2.2.0", "list",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key element [element ...]",
     .handler = PushIfThere<ListEnd::kLeft>,
     .key_effects = EffectsOfPush<KeyEffect::Kind::kMayAdd>},
    {.name = "rpushx",
     .opcode = Opcode::kRpushx,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Like RPUSH, but does not create the list.", "2.2.0", "list",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key element [element ...]",
     .handler = PushIfThere<ListEnd::kRight>,
     .key_effects = EffectsOfPush<KeyEffect::Kind::kMayAdd>},
    {.name = "llen",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo},
     .docs = {"Counts the elements of a list.", "1.0.0", "list", "O(1)"},
     .syntax = "key",
     .handler = Llen},
    {.name = "lindex",
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Reads the list element at an index. Negative indexes count from the tail.", "1.0.0",
              "list", "O(log N), for a value with N elements."},
     .syntax = "key index",
     .handler = Lindex},
    {.name = "lrange",
     .arity = 4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Reads the list elements between two indexes, both included.", "1.0.0", "list",
              "O(log N + M), for a value with N elements and M in the reply."},
     .syntax = "key start:integer stop:integer",
     .handler = Lrange},
    {.name = "lpos",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Finds the indexes at which a list has an element.", "6.0.6", "list",
              "O(N), for a value with N elements."},
     .syntax = "key element [RANK rank] [COUNT num-matches] [MAXLEN len]",
     .handler = Lpos},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ListCommands() { return kRows; }

}  // namespace kvorum::store
