// SPDX-License-Identifier: Apache-2.0
//
// Commands that take elements from a list and return or move them: LPOP and RPOP, LMPOP, LMOVE,
// RPOPLPUSH.
#include <algorithm>
#include <optional>

#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/command/timeout.h"
#include "store/keyspace/key_events.h"
#include "store/lists/list_options.h"
#include "store/lists/list_type.h"

namespace kvorum::store {

namespace {

// Visits so many elements, the outermost first.
template <class Visit>
void ForEachAtEnd(const ListValue& list, ListEnd end, size_t count, Visit visit) {
  const bool left = end == ListEnd::kLeft;
  auto at = list.At(left ? 0 : list.size());
  for (size_t i = 0; i < count; ++i) {
    if (!left) at.Previous();
    visit(*at);
    if (left) at.Next();
  }
}

// Pops from a list with elements, and replies with an array. `names_key`: in a pair with the key.
void PopSeveral(Call& call, std::string_view key, ListEnd end, int64_t count,
                Edited<ListValue>& list, bool names_key) {
  const size_t popped = std::min(list->size(), static_cast<size_t>(count));
  if (popped == 0) return call.reply.Array(0);
  uint64_t bytes = 0;
  ForEachAtEnd(*list, end, popped, [&](std::string_view element) { bytes += element.size(); });
  if (!call.ReserveReply(bytes, popped)) return;
  if (names_key) {
    call.reply.Array(2);
    call.reply.Bulk(key);
  }
  call.reply.Array(popped);
  if (call.reply.wanted())
    ForEachAtEnd(*list, end, popped, [&](std::string_view element) { call.reply.Bulk(element); });
  list->Pop(end, popped);
  call.Report(PopEvent(end), key);
}

bool ParsePop(Argv argv, std::string_view wrong_arity, resp::Reply& reply,
              std::optional<int64_t>& count) {
  Options options(argv, 2);
  if (argv.size() > 3) options.Fail(wrong_arity);
  if (argv.size() == 3) count = TakeAtLeast(options, 0, kErrMustBePositive);
  return options.Finish(reply);
}

template <ListEnd kEnd>
constexpr std::string_view kWrongPopArity =
    kEnd == ListEnd::kLeft ? "ERR wrong number of arguments for 'lpop' command"
                           : "ERR wrong number of arguments for 'rpop' command";

template <ListEnd kEnd>
bool CheckPop(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  std::optional<int64_t> count;
  return ParsePop(argv, kWrongPopArity<kEnd>, error, count);
}

template <ListEnd kEnd>
void Pop(Call& call) {
  std::optional<int64_t> count;
  if (!ParsePop(call.argv, kWrongPopArity<kEnd>, call.reply, count)) return;
  const std::string_view key = call.Arg(1);
  Edited<ListValue> list;
  if (!call.Edit(key, list)) return;
  if (!list) return count.has_value() ? call.reply.NullArray() : call.reply.Null();
  if (count.has_value()) return PopSeveral(call, key, kEnd, *count, list, /*names_key=*/false);
  const std::string_view element = list->Last(kEnd);
  if (!call.ReserveReply(element.size())) return;
  call.reply.Bulk(element);
  list->Pop(kEnd);
  call.Report(PopEvent(kEnd), key);
}

struct LmpopOptions {
  Argv keys;
  ListEnd end = ListEnd::kLeft;
  int64_t count = 1;
};

bool ParseLmpop(Argv argv, resp::Reply& reply, LmpopOptions& lmpop) {
  Options numbers(argv, 1);
  const int64_t keys = TakeAtLeast(numbers, 1, "ERR numkeys should be greater than 0");
  // LEFT or RIGHT follows the keys.
  if (keys > static_cast<int64_t>(argv.size()) - 3) numbers.Syntax();
  if (!numbers.Finish(reply)) return false;
  lmpop.keys = argv.subspan(2, static_cast<size_t>(keys));
  Options options(argv, 2 + lmpop.keys.size());
  lmpop.end = TakeListEnd(options);
  if (options.Next()) {
    if (!options.Is("count")) options.Syntax();
    lmpop.count = TakeAtLeast(options, 1, "ERR count should be greater than 0");
  }
  if (options.HasMore()) options.Syntax();
  return options.Finish(reply);
}

bool CheckLmpop(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  LmpopOptions lmpop;
  return ParseLmpop(argv, error, lmpop);
}

void Lmpop(Call& call) {
  LmpopOptions lmpop;
  if (!ParseLmpop(call.argv, call.reply, lmpop)) return;
  for (const std::string_view key : lmpop.keys) {
    Edited<ListValue> list;
    if (!call.Edit(key, list)) return;
    if (list) return PopSeveral(call, key, lmpop.end, lmpop.count, list, /*names_key=*/true);
  }
  call.reply.NullArray();
}

// If both keys are the same, a list with one element stays as it is, with its deadline.
void MoveElement(Call& call, ListEnd from_end, ListEnd to_end) {
  const std::string_view from = call.Arg(1);
  const std::string_view to = call.Arg(2);
  const ListValue* source = nullptr;
  if (!call.WantFrom(call.FindForWrite(from), source)) return;
  if (source == nullptr) return call.reply.Null();
  if (!call.ReserveScratch(source->Last(from_end).size())) return;
  call.Charge(price::Copy(source->Last(from_end).size()));
  Edited<ListValue> list;
  if (!call.EditOrCreate(to, list)) return;
  // A view into the source, which does not change before the element was added to the destination.
  const std::string_view element = source->Last(from_end);
  call.reply.Bulk(element);
  if (from == to) {
    const std::string moved(element);
    list->Pop(from_end);
    list->Push(to_end, moved);
  } else {
    list->Push(to_end, element);
  }
  call.Report(PushEvent(to_end), to);
  if (from != to) {
    list.End();
    if (!call.Edit(from, list)) return;
    list->Pop(from_end);
  }
  call.Report(PopEvent(from_end), from);
}

bool ParseLmove(Argv argv, resp::Reply& reply, ListEnd& from, ListEnd& to) {
  Options options(argv, 3);
  from = TakeListEnd(options);
  to = TakeListEnd(options);
  return options.Finish(reply);
}

bool CheckLmove(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  ListEnd from = ListEnd::kLeft;
  ListEnd to = ListEnd::kLeft;
  return ParseLmove(argv, error, from, to);
}

void Lmove(Call& call) {
  ListEnd from = ListEnd::kLeft;
  ListEnd to = ListEnd::kLeft;
  if (ParseLmove(call.argv, call.reply, from, to)) MoveElement(call, from, to);
}

void Rpoplpush(Call& call) { MoveElement(call, ListEnd::kRight, ListEnd::kLeft); }

bool HasNothingToMove(const Call& call) {
  return call.Lacks(call.Arg(1)) && (call.Lacks(call.Arg(2)) || call.HasUnexpired(call.Arg(2)));
}

void DemandOfLmpop(Argv argv, Demand& demand) {
  LmpopOptions lmpop;
  resp::Reply ignored = resp::Reply::Discard();
  if (ParseLmpop(argv, ignored, lmpop)) demand.most = static_cast<size_t>(lmpop.count);
}

void DemandOfMove(Argv argv, Demand& demand) {
  demand.keys = {argv[1]};
  demand.destination = argv[2];
}

constexpr CommandRow kRows[] = {
    {.name = "lpop",
     .opcode = Opcode::kLpop,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Takes elements from the head of a list.", "1.0.0", "list",
              "O(log N + M), for M elements removed from N."},
     .syntax = "key [count]",
     .handler = Pop<ListEnd::kLeft>,
     .check = CheckPop<ListEnd::kLeft>,
     .changes_nothing = LacksAllKeys},
    {.name = "rpop",
     .opcode = Opcode::kRpop,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Takes elements from the tail of a list.", "1.0.0", "list",
              "O(log N + M), for M elements removed from N."},
     .syntax = "key [count]",
     .handler = Pop<ListEnd::kRight>,
     .check = CheckPop<ListEnd::kRight>,
     .changes_nothing = LacksAllKeys},
    {.name = "lmpop",
     .opcode = Opcode::kLmpop,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite,
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .movable_keys = {.count_at = 1},
     .docs = {"Takes elements from one end of the first non-empty list.", "7.0.0", "list",
              "O(log N + M), for M elements removed from N."},
     .syntax = "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
     .handler = Lmpop,
     .check = CheckLmpop,
     .changes_nothing = LacksAllKeys,
     .demand = DemandOfLmpop},
    {.name = "lmove",
     .opcode = Opcode::kLmove,
     .arity = 5,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 2, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete, kKeyRw | kKeyInsert},
     .docs = {"Moves an element atomically from one end of a list to one end of another.", "6.2.0",
              "list", "O(log N), for a value with N elements."},
     .syntax = "source destination <LEFT | RIGHT> <LEFT | RIGHT>",
     .handler = Lmove,
     .check = CheckLmove,
     .changes_nothing = HasNothingToMove,
     .demand = DemandOfMove},
    {.name = "rpoplpush",
     .opcode = Opcode::kRpoplpush,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 2, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete, kKeyRw | kKeyInsert},
     .docs = {"Moves the tail element of a list atomically to the head of another.", "1.2.0",
              "list", "O(log N), for a value with N elements."},
     .syntax = "source destination",
     .handler = Rpoplpush,
     .changes_nothing = HasNothingToMove,
     .demand = DemandOfMove},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ListMoveCommands() { return kRows; }

}  // namespace kvorum::store
