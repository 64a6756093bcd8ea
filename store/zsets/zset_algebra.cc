// SPDX-License-Identifier: Apache-2.0
//
// Unions, intersections and differences of sorted sets, as replies and stored. Sets are accepted,
// too: each member then has the score 1.
#include <vector>

#include "absl/container/inlined_vector.h"
#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/sets/set_value.h"
#include "store/zsets/scored_reply.h"
#include "store/zsets/store_members.h"
#include "store/zsets/zset_join.h"
#include "store/zsets/zset_type.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

namespace {

enum class Operation : uint8_t { kUnion, kInter, kDiff };
enum class Form : uint8_t { kReply, kStore, kCard };

using Inputs = absl::InlinedVector<ScoredInput, 4>;
using Result = std::vector<ScoredMember>;

struct Combination {
  Argv keys;
  absl::InlinedVector<double, 4> weights;
  Aggregate aggregate = Aggregate::kSum;
  bool counts = false;  // AGGREGATE COUNT
  Scores scores = Scores::kWithout;
  int64_t limit = 0;  // for ZINTERCARD; 0: none
};

// The number of keys is at argv[first].
template <Operation kOperation, Form kForm>
bool Parse(Argv argv, FeatureLevel level, resp::Reply& reply, std::string_view command,
           Combination& wanted) {
  constexpr size_t kFirst = kForm == Form::kStore ? 2 : 1;
  Options number(argv, kFirst);
  const int64_t keys = number.Integer();
  if (number.ok() && keys < 1) {
    std::string error("ERR at least 1 input key is needed for '");
    error.append(command).append("' command");
    reply.Error(error);
    return false;
  }
  if (keys > static_cast<int64_t>(argv.size() - kFirst - 1)) number.Syntax();
  if (!number.Finish(reply)) return false;
  wanted.keys = argv.subspan(kFirst + 1, static_cast<size_t>(keys));
  wanted.weights.assign(wanted.keys.size(), 1);
  Options options(argv, kFirst + 1 + wanted.keys.size());
  constexpr bool kScored = kOperation != Operation::kDiff && kForm != Form::kCard;
  while (options.Next()) {
    if (kScored && options.Is("weights") &&
        argv.size() - options.position() >= wanted.keys.size()) {
      for (double& weight : wanted.weights) {
        const auto parsed = resp::ParseDouble(options.Argument());
        if (!parsed.has_value()) options.Fail("ERR weight value is not a float");
        weight = parsed.value_or(0);
      }
    } else if (kScored && options.Is("aggregate") && options.HasMore()) {
      const std::string_view how = options.Argument();
      wanted.counts = level >= kNewCommandsLevel && resp::EqualsIgnoreCase(how, "count");
      if (wanted.counts || resp::EqualsIgnoreCase(how, "sum")) {
        wanted.aggregate = Aggregate::kSum;
      } else if (resp::EqualsIgnoreCase(how, "min")) {
        wanted.aggregate = Aggregate::kMin;
      } else if (resp::EqualsIgnoreCase(how, "max")) {
        wanted.aggregate = Aggregate::kMax;
      } else {
        options.Syntax();
      }
    } else if (kForm == Form::kReply && options.Is("withscores")) {
      wanted.scores = Scores::kWith;
    } else if (kForm == Form::kCard && options.Is("limit") && options.HasMore()) {
      constexpr std::string_view kErrLimit = "ERR LIMIT can't be negative";
      wanted.limit = options.Integer(kErrLimit);
      if (wanted.limit < 0) options.Fail(kErrLimit);
    } else {
      options.Syntax();
    }
  }
  return options.Finish(reply);
}

bool FindInputs(Call& call, const Combination& wanted, Inputs& inputs) {
  inputs.resize(wanted.keys.size());
  for (size_t i = 0; i < inputs.size(); ++i) {
    const Record* const record = call.Lookup(wanted.keys[i]);
    const bool is_set = record != nullptr && record->type() == Type::kSet;
    if (!(is_set ? call.WantFrom(record, inputs[i].set) : call.WantFrom(record, inputs[i].zset)))
      return false;
    inputs[i].weight = wanted.weights[i];
    inputs[i].counts = wanted.counts;
  }
  return true;
}

// An intersection or a difference holds the members of `first`, and looks for them in the others.
// False: the error was written.
bool ReserveJoin(Call& call, const ScoredInput& first, const Inputs& inputs) {
  if (!call.ReserveItems(first.size())) return false;
  uint64_t lookups = 0;
  for (const ScoredInput& input : inputs) lookups += std::min(first.size(), input.size());
  const size_t member_bytes = first.DataBytes() / std::max<size_t>(first.size(), 1);
  call.Charge(price::Lookups(lookups) / 2 + price::Bytes(lookups * member_bytes));
  return true;
}

// False: the error was written. The result has the order of a sorted set.
template <Operation kOperation, Form kForm>
bool Compute(Call& call, Combination& wanted, Result& result) {
  Inputs inputs;
  if (!Parse<kOperation, kForm>(call.argv, call.feature_level(), call.reply, call.row().name,
                                wanted) ||
      !FindInputs(call, wanted, inputs)) {
    return false;
  }
  if constexpr (kOperation == Operation::kUnion) {
    for (const ScoredInput& input : inputs) {
      call.Charge(price::Lookups(input.size()) / 2 + price::Bytes(input.DataBytes()));
    }
    result = UnionOf(inputs, wanted.aggregate, call.most_items());
    if (!call.ReserveItems(result.size())) return false;
  } else if constexpr (kOperation == Operation::kDiff) {
    if (!ReserveJoin(call, inputs[0], inputs)) return false;
    result = DifferenceOf(inputs);
  } else {
    SortBySize(inputs);
    if (!ReserveJoin(call, inputs[0], inputs)) return false;
    result = IntersectionOf(inputs, wanted.aggregate);
  }
  SortByScore(result);
  call.Charge(price::Lookups(result.size()));
  return true;
}

template <Operation kOperation>
void ReplyCombined(Call& call) {
  Combination wanted;
  Result result;
  if (!Compute<kOperation, Form::kReply>(call, wanted, result)) return;
  ScoredReply reply(call.reply, result.size(), wanted.scores);
  for (const ScoredMember& one : result) reply.Add(one.member, one.score);
}

template <Operation kOperation>
void StoreCombined(Call& call) {
  static constexpr const KeyEvent* kEvents[] = {&events::kZunionstore, &events::kZinterstore,
                                                &events::kZdiffstore};
  static_assert(static_cast<int>(Operation::kDiff) == 2);
  Combination wanted;
  Result result;
  if (!Compute<kOperation, Form::kStore>(call, wanted, result)) return;
  StoreMembers(call, call.Arg(1), result, *kEvents[static_cast<int>(kOperation)]);
}

template <Operation kOperation>
bool CheckStore(Argv argv, FeatureLevel level, resp::Reply& error) {
  constexpr std::string_view kNames[] = {"zunionstore", "zinterstore", "zdiffstore"};
  Combination wanted;
  return Parse<kOperation, Form::kStore>(argv, level, error, kNames[static_cast<int>(kOperation)],
                                         wanted);
}

void Zintercard(Call& call) {
  Combination wanted;
  Inputs inputs;
  if (!Parse<Operation::kInter, Form::kCard>(call.argv, call.feature_level(), call.reply,
                                             call.row().name, wanted) ||
      !FindInputs(call, wanted, inputs)) {
    return;
  }
  const size_t limit = wanted.limit == 0 ? SIZE_MAX : static_cast<size_t>(wanted.limit);
  SortBySize(inputs);
  if (const std::optional<size_t> searched = MembersUntilCommon(inputs, limit)) {
    call.Charge(price::Lookups(*searched * inputs.size()));
    return call.reply.Integer(wanted.limit);
  }
  if (!ReserveJoin(call, inputs[0], inputs)) return;
  call.reply.Integer(static_cast<int64_t>(std::min(limit, CountCommon(inputs))));
}

constexpr CommandRow kRows[] = {
    {.name = "zunion",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagMovableKeys,
     .key_use = {kKeyRo | kKeyAccess},
     .movable_keys = {.count_at = 1},
     .docs = {"Lists the members that any of the sorted sets has, with combined scores.", "6.2.0",
              "sorted-set", "O(N + M log M), for N members in all and M in the result."},
     .syntax = "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | "
               "COUNT>] "
               "[WITHSCORES]",
     .handler = ReplyCombined<Operation::kUnion>},
    {.name = "zinter",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagMovableKeys,
     .key_use = {kKeyRo | kKeyAccess},
     .movable_keys = {.count_at = 1},
     .docs = {"Lists the members that all the sorted sets have, with combined scores.", "6.2.0",
              "sorted-set",
              "O(K M log N), for K keys with M members in the smallest and N in the largest."},
     .syntax = "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | "
               "COUNT>] "
               "[WITHSCORES]",
     .handler = ReplyCombined<Operation::kInter>},
    {.name = "zdiff",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagMovableKeys,
     .key_use = {kKeyRo | kKeyAccess},
     .movable_keys = {.count_at = 1},
     .docs = {"Lists the members of the first sorted set that no other has.", "6.2.0", "sorted-set",
              "O(K M log N), for K keys with M members in the first and N in the largest."},
     .syntax = "numkeys key [key ...] [WITHSCORES]",
     .handler = ReplyCombined<Operation::kDiff>},
    {.name = "zunionstore",
     .opcode = Opcode::kZunionstore,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom | kFlagMovableKeys,
     .keys = {1, 1, 1},
     .key_use = {kKeyOw | kKeyUpdate, kKeyRo | kKeyAccess},
     .movable_keys = {.count_at = 2},
     .docs = {"Like ZUNION, but stores the result and counts it.", "2.0.0", "sorted-set",
              "O(N + M log M), for N members in all and M in the result."},
     .syntax = "destination:key numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE "
               "<SUM | MIN | MAX | COUNT>]",
     .handler = StoreCombined<Operation::kUnion>,
     .check = CheckStore<Operation::kUnion>,
     .growth = SizeOfKeys},
    {.name = "zinterstore",
     .opcode = Opcode::kZinterstore,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom | kFlagMovableKeys,
     .keys = {1, 1, 1},
     .key_use = {kKeyOw | kKeyUpdate, kKeyRo | kKeyAccess},
     .movable_keys = {.count_at = 2},
     .docs = {"Like ZINTER, but stores the result and counts it.", "2.0.0", "sorted-set",
              "O(K M log N), for K keys with M members in the smallest and N in the largest."},
     .syntax = "destination:key numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE "
               "<SUM | MIN | MAX | COUNT>]",
     .handler = StoreCombined<Operation::kInter>,
     .check = CheckStore<Operation::kInter>},
    {.name = "zdiffstore",
     .opcode = Opcode::kZdiffstore,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom | kFlagMovableKeys,
     .keys = {1, 1, 1},
     .key_use = {kKeyOw | kKeyUpdate, kKeyRo | kKeyAccess},
     .movable_keys = {.count_at = 2},
     .docs = {"Like ZDIFF, but stores the result and counts it.", "6.2.0", "sorted-set",
              "O(K M log N), for K keys with M members in the first and N in the largest."},
     .syntax = "destination:key numkeys key [key ...]",
     .handler = StoreCombined<Operation::kDiff>,
     .check = CheckStore<Operation::kDiff>,
     .growth = SizeOfKeys},
    {.name = "zintercard",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagMovableKeys,
     .key_use = {kKeyRo | kKeyAccess},
     .movable_keys = {.count_at = 1},
     .docs = {"Counts the members that all the sorted sets have, up to a limit.", "7.0.0",
              "sorted-set",
              "O(K M log N), for K keys with M members in the smallest and N in the largest."},
     .syntax = "numkeys key [key ...] [LIMIT limit]",
     .handler = Zintercard},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ZsetAlgebraCommands() { return kRows; }

}  // namespace kvorum::store
