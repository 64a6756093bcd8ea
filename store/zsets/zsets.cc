// SPDX-License-Identifier: Apache-2.0
//
// Commands on single members of sorted sets.
#include <algorithm>
#include <cmath>
#include <optional>

#include "absl/container/inlined_vector.h"
#include "store/command/call.h"
#include "store/command/index.h"
#include "store/command/key_effects.h"
#include "store/command/member_scan.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/zsets/zadd.h"
#include "store/zsets/zset_type.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

namespace {

// ZADD key [NX|XX] [GT|LT] [CH] [INCR] score member [score member ...]. ZINCRBY is ZADD with INCR,
// and accepts the same options.
bool ParseZadd(Argv argv, resp::Reply& reply, ZaddOptions& add) {
  Options options(argv, 2);
  size_t first = 2;
  for (; options.Next() && add.Take(options); ++first) {
  }
  const size_t words = argv.size() - first;
  if (words % 2 != 0 || words == 0) {
    options.Syntax();
  } else if (add.nx && add.xx) {
    options.Fail("ERR XX and NX options at the same time are not compatible");
  } else if ((add.gt && add.nx) || (add.lt && add.nx) || (add.gt && add.lt)) {
    options.Fail("ERR GT, LT, and/or NX options at the same time are not compatible");
  } else if (add.incr && words > 2) {
    options.Fail("ERR INCR option supports a single increment-element pair");
  }
  for (size_t i = first; options.ok() && i < argv.size(); i += 2) {
    const auto score = resp::ParseDouble(argv[i]);
    if (!score.has_value()) options.Fail(kErrNotFloat);
    add.members.push_back({argv[i + 1], score.value_or(0)});
  }
  return options.Finish(reply);
}

bool CheckZadd(Argv argv, FeatureLevel, resp::Reply& error) {
  ZaddOptions add;
  return ParseZadd(argv, error, add);
}

bool CheckZincrby(Argv argv, FeatureLevel, resp::Reply& error) {
  ZaddOptions add{.incr = true};
  return ParseZadd(argv, error, add);
}

void Zadd(Call& call) {
  ZaddOptions add;
  if (ParseZadd(call.argv, call.reply, add)) AddMembers(call, add);
}

void Zincrby(Call& call) {
  ZaddOptions add{.incr = true};
  if (ParseZadd(call.argv, call.reply, add)) AddMembers(call, add);
}

void Zrem(Call& call) {
  Edited<ZsetValue> zset;
  if (!call.Edit(call.Arg(1), zset)) return;
  int64_t removed = 0;
  if (zset) {
    for (const std::string_view member : call.argv.subspan(2)) {
      const auto at = zset->Find(member);
      if (at.AtEnd()) continue;
      zset->Erase(at);
      ++removed;
    }
  }
  if (removed > 0) call.Report(events::kZrem, call.Arg(1));
  call.reply.Integer(removed);
}

void Zcard(Call& call) {
  const ZsetValue* zset = nullptr;
  if (!call.Want(call.Arg(1), zset)) return;
  call.reply.Integer(zset == nullptr ? 0 : static_cast<int64_t>(zset->size()));
}

void ReplyScore(Call& call, const ZsetValue* zset, std::string_view member) {
  if (zset == nullptr) return call.reply.Null();
  const std::optional<double> score = zset->Score(member);
  score ? call.reply.Double(*score) : call.reply.Null();
}

void Zscore(Call& call) {
  const ZsetValue* zset = nullptr;
  if (call.Want(call.Arg(1), zset)) ReplyScore(call, zset, call.Arg(2));
}

void Zmscore(Call& call) {
  const ZsetValue* zset = nullptr;
  if (!call.Want(call.Arg(1), zset)) return;
  call.reply.Array(call.argc() - 2);
  for (const std::string_view member : call.argv.subspan(2)) ReplyScore(call, zset, member);
}

template <bool kReverse>
void Zrank(Call& call) {
  if (call.argc() > 4) return ReplyWrongArity(call.row(), call.reply);
  const bool with_score = call.argc() == 4;
  if (with_score && !resp::EqualsIgnoreCase(call.Arg(3), "withscore")) {
    return call.reply.Error(kErrSyntax);
  }
  const ZsetValue* zset = nullptr;
  if (!call.Want(call.Arg(1), zset)) return;
  std::optional<ZsetValue::Cursor> at;
  if (zset != nullptr) at = zset->Find(call.Arg(2));
  if (!at.has_value() || at->AtEnd()) {
    return with_score ? call.reply.NullArray() : call.reply.Null();
  }
  const size_t rank = zset->RankOf(*at);
  if (with_score) call.reply.Array(2);
  call.reply.Integer(static_cast<int64_t>(kReverse ? zset->size() - 1 - rank : rank));
  if (with_score) call.reply.Double(ScoreOf(**at));
}

void Zscan(Call& call) {
  ReplyMemberScan<ZsetValue>(call, [&](std::string_view element) {
    char digits[resp::kDoubleChars];
    call.reply.Bulk(resp::FormatDouble(ScoreOf(element), digits, call.long_numbers()));
  });
}

void ReachMember(const ZsetValue* zset, std::string_view member, KeyEffect& effect) {
  effect.AddRange(NameMark(member));
  if (zset != nullptr && !zset->Find(member).AtEnd()) effect.spared = 0;
}

template <bool kIncr>
void EffectsOfZadd(const Call& call, KeyEffects& effects) {
  ZaddOptions add{.incr = kIncr};
  resp::Reply ignored = resp::Reply::Discard();
  if (!ParseZadd(call.argv, ignored, add)) return;
  KeyEffect& push = effects.emplace_back(
      KeyEffect{KeyEffect::Kind::kMayAdd, add.xx ? 0 : add.members.size(), Type::kZset});
  if (add.members.size() > kMostMarked) return;
  const auto* const zset = call.FindAs<ZsetValue>(call.Arg(1));
  for (const auto& [member, score] : add.members) {
    push.marks.push_back(add.incr ? kUnknownOrder : OrderMark(OrderOf(score)));
    if (add.xx) continue;
    ReachMember(zset, member, push);
    push.marks.push_back(push.ranges.back().first);
  }
  push.kind = KeyEffect::Kind::kFills;
  std::ranges::sort(push.ranges);
  push.count -= std::ranges::unique(push.ranges).size();
}

void EffectsOfZrem(const Call& call, KeyEffects& effects) {
  if (call.argc() > kMostMarked) return effects.push_back({KeyEffect::Kind::kMayTake});
  KeyEffect& removal = effects.emplace_back(KeyEffect{KeyEffect::Kind::kRemoves});
  const auto* const zset = call.FindAs<ZsetValue>(call.Arg(1));
  for (const std::string_view member : call.argv.subspan(2)) ReachMember(zset, member, removal);
}

constexpr CommandRow kRows[] = {
    {.name = "zadd",
     .opcode = Opcode::kZadd,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyUpdate},
     .docs = {"Puts members with scores into a sorted set, or changes their scores.", "1.2.0",
              "sorted-set", "O(log N) per argument, for a value with N elements."},
     .syntax = "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
     .handler = Zadd,
     .check = CheckZadd,
     .key_effects = EffectsOfZadd<false>},
    {.name = "zincrby",
     .opcode = Opcode::kZincrby,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Adds an amount to a member's score. A missing member counts as 0.", "1.2.0",
              "sorted-set", "O(log N), for a value with N elements."},
     .syntax = "key increment:double member",
     .handler = Zincrby,
     .check = CheckZincrby,
     .key_effects = EffectsOfZadd<true>},
    {.name = "zrem",
     .opcode = Opcode::kZrem,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes members of a sorted set, and the key with its last member.", "1.2.0",
              "sorted-set", "O(log N) per argument, for a value with N elements."},
     .syntax = "key member [member ...]",
     .handler = Zrem,
     .key_effects = EffectsOfZrem},
    {.name = "zcard",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo},
     .docs = {"Counts the members of a sorted set.", "1.2.0", "sorted-set", "O(1)"},
     .syntax = "key",
     .handler = Zcard},
    {.name = "zscore",
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Reads a member's score.", "1.2.0", "sorted-set",
              "O(log N), for a value with N elements."},
     .syntax = "key member",
     .handler = Zscore},
    {.name = "zmscore",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Reads the scores of several members, with nil for each missing one.", "6.2.0",
              "sorted-set", "O(log N) per argument, for a value with N elements."},
     .syntax = "key member [member ...]",
     .handler = Zmscore},
    {.name = "zrank",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Shows a member's rank, counting from 0 at the lowest score.", "2.0.0", "sorted-set",
              "O(log N), for a value with N elements."},
     .syntax = "key member [WITHSCORE]",
     .handler = Zrank<false>},
    {.name = "zrevrank",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Shows a member's rank, counting from 0 at the highest score.", "2.0.0", "sorted-set",
              "O(log N), for a value with N elements."},
     .syntax = "key member [WITHSCORE]",
     .handler = Zrank<true>},
    {.name = "zscan",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Reads the next part of a sorted set from a cursor.", "2.8.0", "sorted-set",
              "O(COUNT) per call. A small value is returned whole."},
     .syntax = "key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
     .tips = "nondeterministic_output",
     .handler = Zscan},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ZsetCommands() { return kRows; }

}  // namespace kvorum::store
