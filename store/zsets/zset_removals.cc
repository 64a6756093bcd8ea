// SPDX-License-Identifier: Apache-2.0
//
// Commands that remove elements of a sorted set by their place, and random members: ZREMRANGEBY*,
// ZPOP*, ZMPOP, ZRANDMEMBER.
#include <algorithm>
#include <limits>

#include "store/command/call.h"
#include "store/command/key_effects.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/command/picks.h"
#include "store/command/pop_count.h"
#include "store/command/timeout.h"
#include "store/keyspace/key_events.h"
#include "store/zsets/scored_reply.h"
#include "store/zsets/zset_range.h"
#include "store/zsets/zset_type.h"

namespace kvorum::store {

namespace {

using By = ZsetRange::By;

template <By kBy>
bool CheckZremrange(Argv argv, FeatureLevel, resp::Reply& error) {
  Options options(argv, 4);
  ZsetRange::Parse(kBy, argv[2], argv[3], options);
  return options.Finish(error);
}

template <By kBy>
void Zremrange(Call& call) {
  static constexpr const KeyEvent* kEvents[] = {
      &events::kZremrangebyrank, &events::kZremrangebyscore, &events::kZremrangebylex};
  static_assert(static_cast<int>(By::kMember) == 2);
  Options options(call.argv, 4);
  const ZsetRange range = ZsetRange::Parse(kBy, call.Arg(2), call.Arg(3), options);
  if (!options.Finish(call.reply)) return;
  Edited<ZsetValue> zset;
  if (!call.Edit(call.Arg(1), zset)) return;
  const Ranks ranks = zset ? range.In(*zset) : Ranks{};
  if (ranks.size() > 0) {
    zset->EraseRange(ranks.first, ranks.size());
    call.Charge(price::Changes(ranks.size()));
    call.Report(*kEvents[static_cast<int>(kBy)], call.Arg(1));
  }
  call.reply.Integer(static_cast<int64_t>(ranks.size()));
}

bool ReservePop(Call& call, const ZsetValue& zset, bool max, size_t count) {
  uint64_t bytes = count * kReplyScoreBytes;
  auto at = zset.At(max ? zset.size() - count : 0);
  for (size_t i = 0; i < count; ++i, at.Next()) bytes += ZsetValue::NameOf(*at).size();
  return call.ReserveReply(bytes, count, /*parts=*/count);
}

// Replies with the first elements, or with the last ones in reverse order, and removes them.
void Pop(Call& call, std::string_view key, Edited<ZsetValue>& zset, bool max, size_t count,
         ScoredReply& reply) {
  const size_t first = max ? zset->size() - count : 0;
  auto at = zset->At(max ? zset->size() : 0);
  for (size_t i = 0; i < count && call.reply.wanted(); ++i) {
    if (max) at.Previous();
    reply.Add(*at);
    if (!max) at.Next();
  }
  zset->EraseRange(first, count);
  call.Charge(price::Changes(count));
  call.Report(max ? events::kZpopmax : events::kZpopmin, key);
}

template <bool kMax>
void Zpop(Call& call) {
  int64_t count = 0;
  if (!ParsePopCount(call.argv, call.reply, count)) return;
  Edited<ZsetValue> zset;
  if (!call.Edit(call.Arg(1), zset)) return;
  if (!zset || count == 0) return call.reply.Array(0);
  // A single pair is no array of pairs.
  if (count < 0) return (void)PopOne(call, call.Arg(1), zset, kMax, /*names_key=*/false);
  const size_t popped = std::min(static_cast<size_t>(count), zset->size());
  if (!ReservePop(call, *zset, kMax, popped)) return;
  ScoredReply reply(call.reply, popped, Scores::kWith);
  Pop(call, call.Arg(1), zset, kMax, popped, reply);
}

struct ZmpopOptions {
  Argv keys;
  bool max = false;
  int64_t count = 1;
};

bool ParseZmpop(Argv argv, resp::Reply& reply, ZmpopOptions& pop) {
  constexpr std::string_view kErrNumkeys = "ERR numkeys should be greater than 0";
  constexpr std::string_view kErrCount = "ERR count should be greater than 0";
  Options number(argv, 1);
  const int64_t keys = number.Integer(kErrNumkeys);
  if (keys < 1) number.Fail(kErrNumkeys);
  if (keys > static_cast<int64_t>(argv.size()) - 3) number.Syntax();
  if (!number.Finish(reply)) return false;
  pop.keys = argv.subspan(2, static_cast<size_t>(keys));
  Options options(argv, 2 + static_cast<size_t>(keys));
  options.Next();
  pop.max = options.Is("max");
  if (!pop.max && !options.Is("min")) options.Syntax();
  bool counted = false;
  while (options.Next()) {
    if (!counted && options.Is("count") && options.HasMore()) {
      pop.count = options.Integer(kErrCount);
      if (pop.count < 1) options.Fail(kErrCount);
      counted = true;
    } else {
      options.Syntax();
    }
  }
  return options.Finish(reply);
}

bool CheckZmpop(Argv argv, FeatureLevel, resp::Reply& error) {
  ZmpopOptions pop;
  return ParseZmpop(argv, error, pop);
}

void Zmpop(Call& call) {
  ZmpopOptions pop;
  if (!ParseZmpop(call.argv, call.reply, pop)) return;
  for (const std::string_view key : pop.keys) {
    Edited<ZsetValue> zset;
    if (!call.Edit(key, zset)) return;
    if (!zset) continue;
    const size_t popped = std::min(static_cast<size_t>(pop.count), zset->size());
    if (!ReservePop(call, *zset, pop.max, popped)) return;
    call.reply.Array(2);
    call.reply.Bulk(key);
    ScoredReply reply(call.reply, popped, Scores::kInPairs);
    return Pop(call, key, zset, pop.max, popped, reply);
  }
  call.reply.NullArray();
}

void Zrandmember(Call& call) {
  Options options(call.argv, 2);
  const bool one = call.argc() == 2;
  const int64_t count = one ? 1 : options.Integer();
  const bool with_scores = options.Next();
  if (call.argc() > 4 || (with_scores && !options.Is("withscores"))) options.Syntax();
  const int64_t most = std::numeric_limits<int64_t>::max() / (with_scores ? 2 : 1);
  if (count > most || count < -kMostRepeatedPicks) options.Fail(kErrOutOfRange);
  if (!options.Finish(call.reply)) return;
  const ZsetValue* zset = nullptr;
  if (!call.Want(call.Arg(1), zset)) return;
  if (zset == nullptr) return one ? call.reply.Null() : call.reply.Array(0);
  Rng rng(call.ArbitraryNumber());
  if (one) return call.reply.Bulk(ZsetValue::NameOf(*zset->At(rng.Below(zset->size()))));
  const Scores scores = with_scores ? Scores::kWith : Scores::kWithout;
  if (!ReservePicks(call, zset->size(), count)) return;
  const auto ranks = Picks(rng, zset->size(), count);
  ScoredReply reply(call.reply, ranks.size(), scores);
  for (const uint64_t rank : ranks) reply.Add(*zset->At(rank));
}

template <By kBy>
void EffectsOfZremrange(const Call& call, KeyEffects& effects) {
  Options options(call.argv, 4);
  const ZsetRange range = ZsetRange::Parse(kBy, call.Arg(2), call.Arg(3), options);
  if (options.ok()) effects.push_back(range.EffectOfRemoval(call.FindAs<ZsetValue>(call.Arg(1))));
}

void DemandOfZmpop(Argv argv, Demand& demand) {
  ZmpopOptions pop;
  resp::Reply ignored = resp::Reply::Discard();
  if (ParseZmpop(argv, ignored, pop)) demand.most = static_cast<size_t>(pop.count);
}

constexpr CommandRow kRows[] = {
    {.name = "zremrangebyrank",
     .opcode = Opcode::kZremrangebyrank,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes the members between two ranks.", "2.0.0", "sorted-set",
              "O(M log N), for M elements removed from N."},
     .syntax = "key start:integer stop:integer",
     .handler = Zremrange<By::kRank>,
     .check = CheckZremrange<By::kRank>,
     .key_effects = EffectsOfZremrange<By::kRank>},
    {.name = "zremrangebyscore",
     .opcode = Opcode::kZremrangebyscore,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes the members between two scores.", "1.2.0", "sorted-set",
              "O(M log N), for M elements removed from N."},
     .syntax = "key min:double max:double",
     .handler = Zremrange<By::kScore>,
     .check = CheckZremrange<By::kScore>,
     .key_effects = EffectsOfZremrange<By::kScore>},
    {.name = "zremrangebylex",
     .opcode = Opcode::kZremrangebylex,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes the members between two names, if all scores are equal.", "2.8.9",
              "sorted-set", "O(M log N), for M elements removed from N."},
     .syntax = "key min:string max:string",
     .handler = Zremrange<By::kMember>,
     .check = CheckZremrange<By::kMember>,
     .key_effects = EffectsOfZremrange<By::kMember>},
    {.name = "zpopmin",
     .opcode = Opcode::kZpopmin,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Takes the members with the lowest scores out of a sorted set.", "5.0.0",
              "sorted-set", "O(M log N), for M elements removed from N."},
     .syntax = "key [count]",
     .handler = Zpop<false>,
     .check = CheckPopCount,
     .changes_nothing = LacksAllKeys},
    {.name = "zpopmax",
     .opcode = Opcode::kZpopmax,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Takes the members with the highest scores out of a sorted set.", "5.0.0",
              "sorted-set", "O(M log N), for M elements removed from N."},
     .syntax = "key [count]",
     .handler = Zpop<true>,
     .check = CheckPopCount,
     .changes_nothing = LacksAllKeys},
    {.name = "zmpop",
     .opcode = Opcode::kZmpop,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagMovableKeys,
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .movable_keys = {.count_at = 1},
     .docs = {"Takes the lowest or highest members out of the first non-empty sorted set.", "7.0.0",
              "sorted-set", "O(M log N), for M elements removed from N."},
     .syntax = "numkeys key [key ...] <MIN | MAX> [COUNT count]",
     .handler = Zmpop,
     .check = CheckZmpop,
     .changes_nothing = LacksAllKeys,
     .demand = DemandOfZmpop},
    {.name = "zrandmember",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Picks random members of a sorted set. A negative count allows repeats.", "6.2.0",
              "sorted-set", "O(M log N), for M picks from N elements."},
     .syntax = "key [count [WITHSCORES]]",
     .tips = "nondeterministic_output",
     .handler = Zrandmember},
};
static_assert(ValidRows(kRows));

}  // namespace

bool PopOne(Call& call, std::string_view key, Edited<ZsetValue>& zset, bool max, bool names_key) {
  const auto at = zset->At(max ? zset->size() - 1 : 0);
  if (!call.ReserveReply(ZsetValue::NameOf(*at).size() + kReplyScoreBytes)) return false;
  call.reply.Array(names_key ? 3 : 2);
  if (names_key) call.reply.Bulk(key);
  call.reply.Bulk(ZsetValue::NameOf(*at));
  call.reply.Double(ScoreOf(*at));
  zset->Erase(at);
  call.Report(max ? events::kZpopmax : events::kZpopmin, key);
  return true;
}

std::span<const CommandRow> ZsetRemovalCommands() { return kRows; }

}  // namespace kvorum::store
