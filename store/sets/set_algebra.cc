// SPDX-License-Identifier: Apache-2.0
//
// Unions, intersections and differences of sets, as replies and stored.
//
// The members of a reply stand in the order in which Redis replies for small sets. A union or
// difference has the order of a new set to which they were added, an intersection that of the
// smallest set.
//
// With tiny sets, most of a command's time is outside this file. Its keys are parsed, written to
// the log, read from there, and looked up.
#include <algorithm>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "store/command/call.h"
#include "store/command/new_value.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/sets/set_builder.h"
#include "store/sets/set_merge.h"
#include "store/sets/set_type.h"
#include "store/sets/set_value.h"

namespace kvorum::store {

namespace {

enum class Operation : uint8_t { kInter, kUnion, kDiff };

using Sets = absl::InlinedVector<const SetValue*, 8>;

// Finds the sets that count for the result. The first one gives its order. There are none if a
// missing key makes the result empty. False: a key holds another type, and the error was written.
bool FindSets(Call& call, Operation operation, Argv keys, Sets& sets) {
  bool empty = false;
  for (const std::string_view key : keys) {
    const SetValue* set = nullptr;
    if (!call.Want(key, set)) return false;
    if (set != nullptr) {
      sets.push_back(set);
    } else if (operation == Operation::kInter || (operation == Operation::kDiff && sets.empty())) {
      empty = true;
    }
  }
  if (empty) sets.clear();
  if (operation == Operation::kInter) {
    const auto size_of = [](const SetValue* set) { return set->size(); };
    if (!std::ranges::is_sorted(sets, {}, size_of)) std::ranges::stable_sort(sets, {}, size_of);
  }
  return true;
}

void Combine(Operation operation, SetSpan sets, TakeMember take) {
  if (sets.empty()) return;
  switch (operation) {
    case Operation::kInter:
      return Intersect(*sets[0], sets.subspan(1), take);
    case Operation::kDiff:
      return Subtract(*sets[0], sets.subspan(1), take);
    case Operation::kUnion:
      return Unite(sets, take);
  }
}

// An intersection or a difference asks the other sets for so many members of the first one.
uint64_t FilterPrice(SetSpan sets, size_t members) {
  uint64_t lookups = members;
  for (const SetValue* const set : sets.subspan(1)) lookups += std::min(members, set->size());
  return price::Lookups(lookups) + price::Bytes(sets[0]->DataBytes() / sets[0]->size() * lookups);
}

// Charges for the operation, and reserves for its result. False: the error was written.
bool ReserveResult(Call& call, Operation operation, SetSpan sets, bool stored) {
  if (sets.empty()) return true;
  uint64_t members = 0;
  uint64_t bytes = 0;
  for (const SetValue* const set : operation == Operation::kUnion ? sets : sets.first(1)) {
    members += set->size();
    bytes += set->DataBytes();
  }
  call.Charge(operation == Operation::kUnion ? price::Lookups(members) + price::Bytes(bytes)
                                             : FilterPrice(sets, members));
  const uint64_t most_members = call.most_items();
  const uint64_t most_bytes = stored ? call.headroom() : kNoLimit;
  const auto fits = [&] { return members <= most_members && bytes <= most_bytes; };
  if (fits()) return true;
  // The result may be much smaller than the inputs, so measure it.
  members = bytes = 0;
  Combine(operation, sets, [&](std::string_view member) {
    ++members;
    bytes += 1 + member.size();
    return fits();
  });
  return call.ReserveItems(members) && (!stored || call.Reserve(bytes));
}

template <Operation kOperation>
void ReplyCombined(Call& call) {
  Sets sets;
  if (!FindSets(call, kOperation, call.argv.subspan(1), sets)) return;
  if (!ReserveResult(call, kOperation, sets, /*stored=*/false)) return;
  std::vector<std::string_view> members;
  Combine(kOperation, sets, [&](std::string_view member) {
    members.push_back(member);
    return true;
  });
  if (kOperation != Operation::kInter) OrderAsAdded(members);
  call.reply.Set(members.size());
  for (const std::string_view member : members) call.reply.Bulk(member);
}

template <Operation kOperation>
void StoreCombined(Call& call, const KeyEvent& event) {
  Sets sets;
  if (!FindSets(call, kOperation, call.argv.subspan(2), sets)) return;
  if (!ReserveResult(call, kOperation, sets, /*stored=*/true)) return;
  auto result = MakeValue<SetValue>(call);
  if (kOperation == Operation::kUnion) {
    UniteInto(sets, *result);
  } else if (!sets.empty()) {
    const bool hashed = sets[0]->shape() == SetValue::Shape::kHashtable;
    SetBuilder builder(*result, hashed ? SetBuilder::Arrival::kByHash : SetBuilder::Arrival::kAny);
    Combine(kOperation, sets, [&](std::string_view member) {
      builder.Add(member);
      return true;
    });
    builder.Finish();
  }
  call.reply.Integer(static_cast<int64_t>(result->size()));
  StoreValue(call, call.Arg(1), std::move(result), event);
}

void Sinterstore(Call& call) { StoreCombined<Operation::kInter>(call, events::kSinterstore); }
void Sunionstore(Call& call) { StoreCombined<Operation::kUnion>(call, events::kSunionstore); }
void Sdiffstore(Call& call) { StoreCombined<Operation::kDiff>(call, events::kSdiffstore); }

void Sintercard(Call& call) {
  constexpr std::string_view kErrNumkeys = "ERR numkeys should be greater than 0";
  constexpr std::string_view kErrLimit = "ERR LIMIT can't be negative";
  constexpr std::string_view kErrTooManyKeys =
      "ERR Number of keys can't be greater than number of args";
  Options count(call.argv, 1);
  const int64_t keys = count.Integer(kErrNumkeys);
  if (keys < 1) count.Fail(kErrNumkeys);
  if (keys > static_cast<int64_t>(call.argc()) - 2) count.Fail(kErrTooManyKeys);
  if (!count.Finish(call.reply)) return;
  Options options(call.argv, 2 + static_cast<size_t>(keys));
  int64_t limit = 0;
  while (options.Next()) {
    if (options.Is("limit") && options.HasMore()) {
      limit = options.Integer(kErrLimit);
      if (limit < 0) options.Fail(kErrLimit);
    } else {
      options.Syntax();
    }
  }
  if (!options.Finish(call.reply)) return;
  Sets sets;
  if (!FindSets(call, Operation::kInter, call.argv.subspan(2, static_cast<size_t>(keys)), sets))
    return;
  int64_t members = 0;
  std::string_view last;
  Combine(Operation::kInter, sets, [&](std::string_view member) {
    last = member;
    return ++members != limit;
  });
  if (call.in_script() && !sets.empty()) {
    const bool stopped = limit != 0 && members == limit;
    call.Charge(FilterPrice(sets, stopped ? sets[0]->RankOf(last) : sets[0]->size()));
  }
  call.reply.Integer(members);
}

constexpr CommandRow kRows[] = {
    {.name = "sinter",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, -1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Lists the members that all the sets have.", "1.0.0", "set",
              "O(K M log N), for K sets with M members in the smallest and N in the largest."},
     .syntax = "key [key ...]",
     .tips = "nondeterministic_output_order",
     .handler = ReplyCombined<Operation::kInter>},
    {.name = "sintercard",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagMovableKeys,
     .key_use = {kKeyRo | kKeyAccess},
     .movable_keys = {.count_at = 1},
     .docs = {"Counts the members that all the sets have, up to a limit.", "7.0.0", "set",
              "O(K M log N), for K sets with M members in the smallest and N in the largest."},
     .syntax = "numkeys key [key ...] [LIMIT limit]",
     .handler = Sintercard},
    {.name = "sinterstore",
     .opcode = Opcode::kSinterstore,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, -1, 1},
     .key_use = {kKeyRw | kKeyUpdate, kKeyRo | kKeyAccess},
     .docs = {"Like SINTER, but stores the result and counts it.", "1.0.0", "set",
              "O(K M log N), for K sets with M members in the smallest and N in the largest."},
     .syntax = "destination:key key [key ...]",
     .handler = Sinterstore},
    {.name = "sunion",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, -1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Lists the members that any of the sets has.", "1.0.0", "set",
              "O(N log K), for K sets with N members in all."},
     .syntax = "key [key ...]",
     .tips = "nondeterministic_output_order",
     .handler = ReplyCombined<Operation::kUnion>},
    {.name = "sunionstore",
     .opcode = Opcode::kSunionstore,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, -1, 1},
     .key_use = {kKeyOw | kKeyUpdate, kKeyRo | kKeyAccess},
     .docs = {"Like SUNION, but stores the result and counts it.", "1.0.0", "set",
              "O(N log K), for K sets with N members in all."},
     .syntax = "destination:key key [key ...]",
     .handler = Sunionstore,
     .growth = SizeOfKeys},
    {.name = "sdiff",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, -1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Lists the members of the first set that no other has.", "1.0.0", "set",
              "O(K M log N), for K sets with M members in the first and N in the largest."},
     .syntax = "key [key ...]",
     .tips = "nondeterministic_output_order",
     .handler = ReplyCombined<Operation::kDiff>},
    {.name = "sdiffstore",
     .opcode = Opcode::kSdiffstore,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, -1, 1},
     .key_use = {kKeyOw | kKeyUpdate, kKeyRo | kKeyAccess},
     .docs = {"Like SDIFF, but stores the result and counts it.", "1.0.0", "set",
              "O(K M log N), for K sets with M members in the first and N in the largest."},
     .syntax = "destination:key key [key ...]",
     .handler = Sdiffstore,
     .growth = SizeOfKeys},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> SetAlgebraCommands() { return kRows; }

}  // namespace kvorum::store
