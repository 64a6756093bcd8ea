// SPDX-License-Identifier: Apache-2.0
//
// Pops that a client may wait for. In the log they never wait. They do the same as the command
// without the B, or reply with null, and then the client's node goes on waiting
// (server/node/execute/blocked_clients.h).
#include <string_view>
#include <vector>

#include "store/command/call.h"
#include "store/command/families.h"
#include "store/command/timeout.h"
#include "store/keys/key_tables.h"
#include "store/lists/list_options.h"
#include "store/zsets/scored_reply.h"

namespace kvorum::store {

namespace {

template <ListEnd kEnd>
void PopFirst(Call& call) {
  for (const std::string_view key : call.argv.subspan(1, call.argc() - 2)) {
    Edited<ListValue> list;
    if (!call.Edit(key, list)) return;
    if (!list) continue;
    const std::string_view element = list->Last(kEnd);
    if (!call.ReserveReply(element.size())) return;
    call.reply.Array(2);
    call.reply.Bulk(key);
    call.reply.Bulk(element);
    list->Pop(kEnd);
    call.Replicate({kEnd == ListEnd::kLeft ? "LPOP" : "RPOP", key});
    return call.Report(PopEvent(kEnd), key);
  }
  call.reply.NullArray();
}

template <bool kMax>
void PopFirstScored(Call& call) {
  for (const std::string_view key : call.argv.subspan(1, call.argc() - 2)) {
    Edited<ZsetValue> zset;
    if (!call.Edit(key, zset)) return;
    if (!zset) continue;
    if (PopOne(call, key, zset, kMax, /*names_key=*/true))
      call.Replicate({kMax ? "ZPOPMAX" : "ZPOPMIN", key});
    return;
  }
  call.reply.NullArray();
}

// The same request without its timeout.
std::vector<std::string_view> WithoutTimeout(Argv argv, Timeout timeout) {
  std::vector<std::string_view> words(argv.begin(), argv.end());
  words.erase(timeout == Timeout::kFirstArgument ? words.begin() + 1 : words.end() - 1);
  return words;
}

template <Opcode kWithout, Timeout kTimeout>
void RunWithout(Call& call) {
  call.RunAs(*StoreIndex().Find(kWithout), WithoutTimeout(call.argv, kTimeout));
}

template <Opcode kWithout, Timeout kTimeout>
bool CheckWithout(Argv argv, FeatureLevel level, resp::Reply& error) {
  const CommandRow& row = *StoreIndex().Find(kWithout);
  // Redis checks the arguments from left to right.
  const bool first = kTimeout == Timeout::kFirstArgument;
  if (first && !CheckTimeout<kTimeout>(argv, level, error)) return false;
  if (row.check != nullptr && !row.check(WithoutTimeout(argv, kTimeout), level, error)) {
    return false;
  }
  return first || CheckTimeout<kTimeout>(argv, level, error);
}

template <Opcode kWithout, Timeout kTimeout>
void DemandWithout(Argv argv, Demand& demand) {
  StoreIndex().Find(kWithout)->demand(WithoutTimeout(argv, kTimeout), demand);
}

constexpr Timeout kFirst = Timeout::kFirstArgument;
constexpr Timeout kLast = Timeout::kLastArgument;
constexpr uint32_t kFlags = kFlagWrite | kFlagBlocking;

constexpr CommandRow kRows[] = {
    {.name = "blpop",
     .opcode = Opcode::kBlpop,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlags,
     .keys = {1, -2, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Like LPOP on the first non-empty list, but waits for an element until the timeout.",
              "2.0.0", "list", "O(log N), for a value with N elements."},
     .syntax = "key [key ...] timeout:double",
     .handler = PopFirst<ListEnd::kLeft>,
     .check = CheckTimeout<kLast>,
     .timeout = kLast,
     .waits_for = Type::kList},
    {.name = "brpop",
     .opcode = Opcode::kBrpop,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlags,
     .keys = {1, -2, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Like RPOP on the first non-empty list, but waits for an element until the timeout.",
              "2.0.0", "list", "O(log N), for a value with N elements."},
     .syntax = "key [key ...] timeout:double",
     .handler = PopFirst<ListEnd::kRight>,
     .check = CheckTimeout<kLast>,
     .timeout = kLast,
     .waits_for = Type::kList},
    {.name = "blmpop",
     .opcode = Opcode::kBlmpop,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlags | kFlagMovableKeys,
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .movable_keys = {.count_at = 2},
     .docs = {"Like LMPOP, but waits for an element until the timeout.", "7.0.0", "list",
              "O(M log N), for M elements removed from N."},
     .syntax = "timeout:double numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
     .handler = RunWithout<Opcode::kLmpop, kFirst>,
     .check = CheckWithout<Opcode::kLmpop, kFirst>,
     .timeout = kFirst,
     .waits_for = Type::kList,
     .demand = DemandWithout<Opcode::kLmpop, kFirst>},
    {.name = "blmove",
     .opcode = Opcode::kBlmove,
     .arity = 6,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlags | kFlagDenyOom,
     .keys = {1, 2, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete, kKeyRw | kKeyInsert},
     .docs = {"Like LMOVE, but waits for an element until the timeout.", "6.2.0", "list",
              "O(log N), for a value with N elements."},
     .syntax = "source:key destination:key <LEFT | RIGHT> <LEFT | RIGHT> timeout:double",
     .handler = RunWithout<Opcode::kLmove, kLast>,
     .check = CheckWithout<Opcode::kLmove, kLast>,
     .timeout = kLast,
     .waits_for = Type::kList,
     .demand = DemandWithout<Opcode::kLmove, kLast>},
    {.name = "brpoplpush",
     .opcode = Opcode::kBrpoplpush,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlags | kFlagDenyOom,
     .keys = {1, 2, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete, kKeyRw | kKeyInsert},
     .docs = {"Like RPOPLPUSH, but waits for an element until the timeout.", "2.2.0", "list",
              "O(log N), for a value with N elements."},
     .syntax = "source:key destination:key timeout:double",
     .handler = RunWithout<Opcode::kRpoplpush, kLast>,
     .check = CheckWithout<Opcode::kRpoplpush, kLast>,
     .timeout = kLast,
     .waits_for = Type::kList,
     .demand = DemandWithout<Opcode::kRpoplpush, kLast>},
    {.name = "bzpopmin",
     .opcode = Opcode::kBzpopmin,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlags | kFlagFast,
     .keys = {1, -2, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Like ZPOPMIN on the first non-empty key, but waits for a member until the timeout.",
              "5.0.0", "sorted-set", "O(log N), for a value with N elements."},
     .syntax = "key [key ...] timeout:double",
     .handler = PopFirstScored<false>,
     .check = CheckTimeout<kLast>,
     .timeout = kLast,
     .waits_for = Type::kZset},
    {.name = "bzpopmax",
     .opcode = Opcode::kBzpopmax,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlags | kFlagFast,
     .keys = {1, -2, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Like ZPOPMAX on the first non-empty key, but waits for a member until the timeout.",
              "5.0.0", "sorted-set", "O(log N), for a value with N elements."},
     .syntax = "key [key ...] timeout:double",
     .handler = PopFirstScored<true>,
     .check = CheckTimeout<kLast>,
     .timeout = kLast,
     .waits_for = Type::kZset},
    {.name = "bzmpop",
     .opcode = Opcode::kBzmpop,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlags | kFlagMovableKeys,
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .movable_keys = {.count_at = 2},
     .docs = {"Like ZMPOP, but waits for a member until the timeout.", "7.0.0", "sorted-set",
              "O(M log N), for M elements removed from N."},
     .syntax = "timeout:double numkeys key [key ...] <MIN | MAX> [COUNT count]",
     .handler = RunWithout<Opcode::kZmpop, kFirst>,
     .check = CheckWithout<Opcode::kZmpop, kFirst>,
     .timeout = kFirst,
     .waits_for = Type::kZset,
     .demand = DemandWithout<Opcode::kZmpop, kFirst>},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> WaitingPopCommands() { return kRows; }

}  // namespace kvorum::store
