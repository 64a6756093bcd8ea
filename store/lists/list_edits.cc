// SPDX-License-Identifier: Apache-2.0
//
// Changes within a list: LSET, LINSERT, LREM, LTRIM.
#include "store/command/call.h"
#include "store/command/key_effects.h"
#include "store/command/opcode.h"
#include "store/keyspace/key_events.h"
#include "store/lists/list_options.h"
#include "store/lists/list_type.h"

namespace kvorum::store {

namespace {

// Like Redis, this looks at the index last. So nothing is checked before the command is logged.
void Lset(Call& call) {
  const std::string_view key = call.Arg(1);
  Edited<ListValue> list;
  if (!call.Edit(key, list)) return;
  if (!list) return call.reply.Error(kErrNoSuchKey);
  Options options(call.argv, 2);
  const int64_t index = options.Integer();
  const ListRange range(index, index, list->size());
  if (range.count == 0) options.Fail("ERR index out of range");
  if (!options.Finish(call.reply)) return;
  list->Replace(list->At(range.first), call.Arg(3));
  call.Report(events::kLset, key);
  call.reply.Ok();
}

bool ParseLinsert(Argv argv, resp::Reply& reply, bool& behind) {
  Options options(argv, 2);
  options.Next();
  behind = options.Is("after");
  if (!behind && !options.Is("before")) options.Syntax();
  return options.Finish(reply);
}

bool CheckLinsert(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  bool behind = false;
  return ParseLinsert(argv, error, behind);
}

void Linsert(Call& call) {
  bool behind = false;
  if (!ParseLinsert(call.argv, call.reply, behind)) return;
  const std::string_view key = call.Arg(1);
  const std::string_view pivot = call.Arg(3);
  Edited<ListValue> list;
  if (!call.Edit(key, list)) return;
  if (!list) return call.reply.Integer(0);
  size_t rank = 0;
  auto at = list->Begin();
  for (; !at.AtEnd() && !SameName(*at, pivot); at.Next()) ++rank;
  call.Charge(SearchPrice(*list, rank, pivot));
  if (at.AtEnd()) return call.reply.Integer(-1);
  list->Insert(behind ? rank + 1 : rank, call.Arg(4));
  call.Report(events::kLinsert, key);
  call.reply.Integer(static_cast<int64_t>(list->size()));
}

// Removes the first `most` elements that are equal to `element`. Returns how many there were.
size_t RemoveFromLeft(const Call& call, ListValue& list, std::string_view element, size_t most) {
  size_t removed = 0;
  size_t rank = list.RankOf(element);
  for (auto at = list.At(rank); !at.AtEnd() && removed < most;) {
    if (!SameName(*at, element)) {
      at.Next();
      ++rank;
      continue;
    }
    list.Erase(at);
    ++removed;
    at = list.At(rank);
  }
  call.Charge(SearchPrice(list, rank, element) + price::Changes(removed));
  return removed;
}

size_t RemoveFromRight(const Call& call, ListValue& list, std::string_view element, size_t most) {
  size_t removed = 0;
  size_t rank = list.size();
  for (auto at = list.At(rank); rank > 0 && removed < most;) {
    at.Previous();
    --rank;
    if (!SameName(*at, element)) continue;
    list.Erase(at);
    ++removed;
    at = list.At(rank);
  }
  call.Charge(SearchPrice(list, list.size() - rank, element) + price::Changes(removed));
  return removed;
}

bool ParseLrem(Argv argv, resp::Reply& reply, int64_t& count) {
  Options options(argv, 2);
  count = TakeSigned(options);
  return options.Finish(reply);
}

bool CheckLrem(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  int64_t count = 0;
  return ParseLrem(argv, error, count);
}

void Lrem(Call& call) {
  int64_t count = 0;
  if (!ParseLrem(call.argv, call.reply, count)) return;
  const std::string_view key = call.Arg(1);
  Edited<ListValue> list;
  if (!call.Edit(key, list)) return;
  if (!list) return call.reply.Integer(0);
  size_t removed = 0;
  if (count < 0) {
    removed = RemoveFromRight(call, *list, call.Arg(3), static_cast<size_t>(-count));
  } else {
    removed = RemoveFromLeft(call, *list, call.Arg(3),
                             count == 0 ? SIZE_MAX : static_cast<size_t>(count));
  }
  if (removed > 0) call.Report(events::kLrem, key);
  call.reply.Integer(static_cast<int64_t>(removed));
}

struct LtrimRange {
  int64_t start = 0;
  int64_t stop = 0;
};

bool ParseLtrim(Argv argv, resp::Reply& reply, LtrimRange& range) {
  Options options(argv, 2);
  range.start = options.Integer();
  range.stop = options.Integer();
  return options.Finish(reply);
}

bool CheckLtrim(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  LtrimRange range;
  return ParseLtrim(argv, error, range);
}

void Ltrim(Call& call) {
  LtrimRange range;
  if (!ParseLtrim(call.argv, call.reply, range)) return;
  const std::string_view key = call.Arg(1);
  Edited<ListValue> list;
  if (!call.Edit(key, list)) return;
  if (list) {
    const ListRange kept(range.start, range.stop, list->size());
    if (kept.count < list->size()) {
      call.Charge(price::Walks(4 * std::min(list->size() - kept.count, 8 * kept.count)));
      list->Keep(kept.first, kept.count);
      call.Report(events::kLtrim, key);
    }
  }
  call.reply.Ok();
}

void EffectsOfLinsert(const Call& /*call*/, KeyEffects& effects) {
  effects.push_back({KeyEffect::Kind::kMayAdd, 1, Type::kList});
}

// A long list is not searched, and counts as having the element.
void EffectsOfLrem(const Call& call, KeyEffects& effects) {
  KeyEffect& removal = effects.emplace_back(KeyEffect{KeyEffect::Kind::kRemoves});
  removal.AddRange(NameMark(call.Arg(3)));
  const auto* const list = call.FindAs<ListValue>(call.Arg(1));
  if (list == nullptr) return;
  auto at = list->Begin();
  while (list->size() <= kMostMarked && !at.AtEnd() && !SameName(*at, call.Arg(3))) at.Next();
  if (!at.AtEnd()) removal.spared = 0;
}

// Only a range from one end says how many elements stay.
void EffectsOfLtrim(const Call& call, KeyEffects& effects) {
  LtrimRange range;
  resp::Reply ignored = resp::Reply::Discard();
  if (!ParseLtrim(call.argv, ignored, range) || (range.start == 0 && range.stop == -1)) return;
  size_t kept = 0;
  if (range.start == 0 && range.stop >= 0) kept = static_cast<size_t>(range.stop) + 1;
  if (range.start < 0 && range.stop == -1) kept = -static_cast<size_t>(range.start);
  effects.push_back({KeyEffect::Kind::kTrims, kept});
}

constexpr CommandRow kRows[] = {
    {.name = "lset",
     .opcode = Opcode::kLset,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .docs = {"Overwrites the list element at an index.", "1.0.0", "list",
              "O(log N), for a value with N elements."},
     .syntax = "key index element",
     .handler = Lset},
    {.name = "linsert",
     .opcode = Opcode::kLinsert,
     .arity = 5,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Inserts an element next to the first occurrence of a pivot.", "2.2.0", "list",
              "O(N), for a value with N elements."},
     .syntax = "key <BEFORE | AFTER> pivot element",
     .handler = Linsert,
     .check = CheckLinsert,
     .key_effects = EffectsOfLinsert},
    {.name = "lrem",
     .opcode = Opcode::kLrem,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes occurrences of an element: from the head, from the tail if count is "
              "negative, or all.",
              "1.0.0", "list", "O(N), for a value with N elements."},
     .syntax = "key count element",
     .handler = Lrem,
     .check = CheckLrem,
     .key_effects = EffectsOfLrem},
    {.name = "ltrim",
     .opcode = Opcode::kLtrim,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Keeps only a range of a list.", "1.0.0", "list",
              "O(log N + M), for M elements removed from N."},
     .syntax = "key start:integer stop:integer",
     .handler = Ltrim,
     .check = CheckLtrim,
     .key_effects = EffectsOfLtrim},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ListEditCommands() { return kRows; }

}  // namespace kvorum::store
