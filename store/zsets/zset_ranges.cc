// SPDX-License-Identifier: Apache-2.0
//
// Commands that read a range of a sorted set: ZRANGE, and the older ones that ZRANGE can replace.
#include <algorithm>

#include <vector>
#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/zsets/scored_reply.h"
#include "store/zsets/store_members.h"
#include "store/zsets/zset_range.h"
#include "store/zsets/zset_type.h"

namespace kvorum::store {

namespace {

using By = ZsetRange::By;

// The kind of range in the command's name. kOption: BYSCORE, BYLEX and REV decide.
enum class Kind : uint8_t { kOption, kRank, kScore, kMember };
enum class Direction : uint8_t { kOption, kForward, kReverse };

struct RangeQuery {
  By by = By::kRank;
  ZsetRange range;
  bool reverse = false;
  Scores scores = Scores::kWithout;
  int64_t offset = 0;
  int64_t limit = -1;  // negative: none

  [[nodiscard]] Ranks In(const ZsetValue& zset) const;
  // Visits the elements in the wanted order.
  template <class Visit>
  void ForEach(const ZsetValue& zset, const Ranks& ranks, const Visit& visit) const;
};

Ranks RangeQuery::In(const ZsetValue& zset) const {
  Ranks ranks = range.In(zset);
  // With REV, ranks count from the other end. Scores and members stay as they are.
  if (reverse && by == By::kRank) ranks = {zset.size() - ranks.end, zset.size() - ranks.first};
  if (offset < 0 || static_cast<uint64_t>(offset) >= ranks.size()) return {};
  size_t left = ranks.size() - static_cast<size_t>(offset);
  if (limit >= 0) left = std::min(left, static_cast<size_t>(limit));
  const size_t first = reverse ? ranks.end - static_cast<size_t>(offset) - left
                               : ranks.first + static_cast<size_t>(offset);
  return {first, first + left};
}

template <class Visit>
void RangeQuery::ForEach(const ZsetValue& zset, const Ranks& ranks, const Visit& visit) const {
  if (ranks.size() == 0) return;
  auto at = zset.At(reverse ? ranks.end : ranks.first);
  for (size_t i = 0; i < ranks.size(); ++i) {
    if (reverse) at.Previous();
    visit(*at);
    if (!reverse) at.Next();
  }
}

// The key is at argv[first], and both bounds behind it.
bool ParseQuery(Argv argv, size_t first, Kind kind, Direction direction, bool store,
                resp::Reply& reply, RangeQuery& query) {
  Options options(argv, first + 3);
  if (kind == Kind::kScore) query.by = By::kScore;
  if (kind == Kind::kMember) query.by = By::kMember;
  bool chosen = kind != Kind::kOption;
  query.reverse = direction == Direction::kReverse;
  while (options.Next()) {
    if (!store && options.Is("withscores")) {
      query.scores = Scores::kWith;
    } else if (options.Is("limit") && argv.size() - options.position() >= 2) {
      query.offset = options.Integer();
      query.limit = options.Integer();
    } else if (direction == Direction::kOption && options.Is("rev")) {
      query.reverse = true;
    } else if (!chosen && (options.Is("bylex") || options.Is("byscore"))) {
      query.by = options.Is("bylex") ? By::kMember : By::kScore;
      chosen = true;
    } else {
      options.Syntax();
    }
  }
  if (query.limit != -1 && query.by == By::kRank) {
    options.Fail(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (query.scores == Scores::kWith && query.by == By::kMember) {
    options.Fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  // With REV, ranges of scores and members begin with the greater bound. Ranges of ranks do not.
  const bool swapped = query.reverse && query.by != By::kRank;
  if (options.ok()) {
    query.range = ZsetRange::Parse(query.by, argv[first + (swapped ? 2 : 1)],
                                   argv[first + (swapped ? 1 : 2)], options);
  }
  if (query.by == By::kRank) query.offset = 0;
  return options.Finish(reply);
}

template <Kind kKind, Direction kDirection>
void Zrange(Call& call) {
  RangeQuery query;
  if (!ParseQuery(call.argv, 1, kKind, kDirection, false, call.reply, query)) return;
  const ZsetValue* zset = nullptr;
  if (!call.Want(call.Arg(1), zset)) return;
  if (zset == nullptr) return call.reply.Array(0);
  const Ranks ranks = query.In(*zset);
  ScoredReply reply(call.reply, ranks.size(), query.scores);
  query.ForEach(*zset, ranks, [&](std::string_view element) { reply.Add(element); });
}

bool ParseZrangestore(Argv argv, resp::Reply& reply, RangeQuery& query) {
  return ParseQuery(argv, 2, Kind::kOption, Direction::kOption, true, reply, query);
}

bool CheckZrangestore(Argv argv, FeatureLevel, resp::Reply& error) {
  RangeQuery query;
  return ParseZrangestore(argv, error, query);
}

void Zrangestore(Call& call) {
  RangeQuery query;
  if (!ParseZrangestore(call.argv, call.reply, query)) return;
  const ZsetValue* zset = nullptr;
  if (!call.Want(call.Arg(2), zset)) return;
  std::vector<ScoredMember> members;
  if (zset != nullptr) {
    const Ranks ranks = query.In(*zset);
    if (!call.ReserveItems(ranks.size())) return;
    members.resize(ranks.size());
    auto at = zset->At(ranks.first);
    for (ScoredMember& one : members) {
      one = {ZsetValue::NameOf(*at), ScoreOf(*at)};
      at.Next();
    }
  }
  StoreMembers(call, call.Arg(1), members, events::kZrangestore);
}

template <By kBy>
void Zcount(Call& call) {
  Options options(call.argv, 4);
  const ZsetRange range = ZsetRange::Parse(kBy, call.Arg(2), call.Arg(3), options);
  if (!options.Finish(call.reply)) return;
  const ZsetValue* zset = nullptr;
  if (!call.Want(call.Arg(1), zset)) return;
  call.reply.Integer(zset == nullptr ? 0 : static_cast<int64_t>(range.In(*zset).size()));
}

constexpr CommandRow kRows[] = {
    {.name = "zrange",
     .arity = -4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Reads a range of a sorted set by rank, score or name, in either direction.", "1.2.0",
              "sorted-set", "O(log N + M), for a value with N elements and M in the reply."},
     .syntax =
         "key start:string stop:string [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
     .handler = Zrange<Kind::kOption, Direction::kOption>},
    {.name = "zrevrange",
     .arity = -4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Like ZRANGE with REV.", "1.2.0", "sorted-set",
              "O(log N + M), for a value with N elements and M in the reply."},
     .syntax = "key start:integer stop:integer [WITHSCORES]",
     .handler = Zrange<Kind::kRank, Direction::kReverse>},
    {.name = "zrangebyscore",
     .arity = -4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Like ZRANGE with BYSCORE.", "1.0.5", "sorted-set",
              "O(log N + M), for a value with N elements and M in the reply."},
     .syntax = "key min:double max:double [WITHSCORES] [LIMIT offset count]",
     .handler = Zrange<Kind::kScore, Direction::kForward>},
    {.name = "zrevrangebyscore",
     .arity = -4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Like ZRANGE with BYSCORE and REV.", "2.2.0", "sorted-set",
              "O(log N + M), for a value with N elements and M in the reply."},
     .syntax = "key max:double min:double [WITHSCORES] [LIMIT offset count]",
     .handler = Zrange<Kind::kScore, Direction::kReverse>},
    {.name = "zrangebylex",
     .arity = -4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Like ZRANGE with BYLEX.", "2.8.9", "sorted-set",
              "O(log N + M), for a value with N elements and M in the reply."},
     .syntax = "key min:string max:string [LIMIT offset count]",
     .handler = Zrange<Kind::kMember, Direction::kForward>},
    {.name = "zrevrangebylex",
     .arity = -4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Like ZRANGE with BYLEX and REV.", "2.8.9", "sorted-set",
              "O(log N + M), for a value with N elements and M in the reply."},
     .syntax = "key max:string min:string [LIMIT offset count]",
     .handler = Zrange<Kind::kMember, Direction::kReverse>},
    {.name = "zrangestore",
     .opcode = Opcode::kZrangestore,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 2, 1},
     .key_use = {kKeyOw | kKeyUpdate, kKeyRo | kKeyAccess},
     .docs = {"Like ZRANGE, but stores the result and counts it.", "6.2.0", "sorted-set",
              "O(log N + M log M), for M members taken from N."},
     .syntax = "dst:key src:key min:string max:string [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
     .handler = Zrangestore,
     .check = CheckZrangestore},
    {.name = "zcount",
     .arity = 4,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Counts the members between two scores.", "2.0.0", "sorted-set",
              "O(log N), for a value with N elements."},
     .syntax = "key min:double max:double",
     .handler = Zcount<By::kScore>},
    {.name = "zlexcount",
     .arity = 4,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Counts the members between two names, if all scores are equal.", "2.8.9",
              "sorted-set", "O(log N), for a value with N elements."},
     .syntax = "key min:string max:string",
     .handler = Zcount<By::kMember>},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ZsetRangeCommands() { return kRows; }

}  // namespace kvorum::store
