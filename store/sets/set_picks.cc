// SPDX-License-Identifier: Apache-2.0
//
// Random members of a set: SPOP, SRANDMEMBER.
#include <algorithm>

#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/command/picks.h"
#include "store/command/pop_count.h"
#include "store/keyspace/key_events.h"
#include "store/sets/set_type.h"
#include "store/sets/set_value.h"

namespace kvorum::store {

namespace {

void Spop(Call& call) {
  int64_t count = 0;
  if (!ParsePopCount(call.argv, call.reply, count)) return;
  const bool one = count < 0;
  if (const Record* const record = one ? nullptr : call.Find(call.Arg(1))) {
    const bool is_set = record->type() == Type::kSet;
    if (is_set && !ReservePicks(call, record->collection()->size(), count)) return;
  }
  Edited<SetValue> set;
  if (!call.Edit(call.Arg(1), set)) return;
  if (!set) return one ? call.reply.Null() : call.reply.Set(0);
  Rng rng = call.Random();
  const auto ranks = Picks(rng, set->size(), one ? 1 : count);
  if (ranks.empty()) return call.reply.Set(0);
  KeyList removal{"SREM", call.Arg(1)};
  removal.reserve(2 + ranks.size());
  uint64_t bytes = 0;
  for (const uint64_t rank : ranks) bytes += removal.emplace_back(*set->At(rank)).size();
  if (!call.ReserveReply(bytes, ranks.size())) return;
  if (!one) call.reply.Set(ranks.size());
  for (const std::string_view member : Argv(removal).subspan(2)) call.reply.Bulk(member);
  call.Replicate(removal);
  call.Report(events::kSpop, call.Arg(1));
  if (ranks.size() == set->size()) {
    set.End();
    call.Remove(call.Arg(1));
    return;
  }
  call.Charge(price::Changes(ranks.size()));
  // Remove from the back: a removal does not change the ranks before it.
  for (auto rank = ranks.rbegin(); rank != ranks.rend(); ++rank) set->Erase(set->At(*rank));
}

void Srandmember(Call& call) {
  Options options(call.argv, 2);
  const bool one = call.argc() == 2;
  if (call.argc() > 3) options.Syntax();
  const int64_t count = one ? 1 : options.Integer();
  if (count < -kMostRepeatedPicks) options.Fail(kErrOutOfRange);
  if (!options.Finish(call.reply)) return;
  const SetValue* set = nullptr;
  if (!call.Want(call.Arg(1), set)) return;
  if (set == nullptr) return one ? call.reply.Null() : call.reply.Array(0);
  Rng rng(call.ArbitraryNumber());
  if (one) return call.reply.Bulk(*set->At(rng.Below(set->size())));
  if (!ReservePicks(call, set->size(), count)) return;
  const auto ranks = Picks(rng, set->size(), count);
  call.reply.Array(ranks.size());
  for (const uint64_t rank : ranks) call.reply.Bulk(*set->At(rank));
}

constexpr CommandRow kRows[] = {
    {.name = "spop",
     .opcode = Opcode::kSpop,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Takes random members out of a set.", "1.0.0", "set",
              "O(M log N), for M elements removed from N."},
     .syntax = "key [count]",
     .tips = "nondeterministic_output",
     .handler = Spop,
     .check = CheckPopCount,
     .changes_nothing = LacksAllKeys},
    {.name = "srandmember",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Picks random members of a set. A negative count allows repeats.", "1.0.0", "set",
              "O(M log N), for M picks from N elements."},
     .syntax = "key [count]",
     .tips = "nondeterministic_output",
     .handler = Srandmember},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> SetPickCommands() { return kRows; }

}  // namespace kvorum::store
