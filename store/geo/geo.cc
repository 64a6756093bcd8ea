// SPDX-License-Identifier: Apache-2.0
//
// Positions of single members: GEOADD, GEOPOS, GEODIST, GEOHASH. The key holds a sorted set, whose
// scores are places on the earth (store/geo/geohash.h).
#include <optional>
#include <string>

#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/geo/geo_options.h"
#include "store/geo/geo_tables.h"
#include "store/geo/geohash.h"
#include "store/zsets/zadd.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

namespace {

// GEOADD key [NX|XX] [CH] longitude latitude member [longitude latitude member ...]
bool ParseGeoadd(Argv argv, resp::Reply& reply, ZaddOptions& add) {
  Options options(argv, 2);
  size_t first = 2;
  for (; options.Next(); ++first) {
    if (options.Is("gt") || options.Is("lt") || options.Is("incr") || !add.Take(options)) break;
  }
  const size_t words = argv.size() - first;
  if (words == 0 || words % 3 != 0 || (add.nx && add.xx)) options.Syntax();
  std::string error;
  for (size_t i = first; options.ok() && i < argv.size(); i += 3) {
    const Position position = ParsePosition(argv[i], argv[i + 1], options, error);
    add.members.push_back({argv[i + 2], GeoCell::Of(position, GeoCell::kMostSteps).FirstScore()});
  }
  return options.Finish(reply);
}

bool CheckGeoadd(Argv argv, FeatureLevel, resp::Reply& error) {
  ZaddOptions add;
  return ParseGeoadd(argv, error, add);
}

void Geoadd(Call& call) {
  ZaddOptions add;
  if (ParseGeoadd(call.argv, call.reply, add)) AddMembers(call, add);
}

std::optional<Position> PositionOf(const ZsetValue* zset, std::string_view member) {
  if (zset == nullptr) return std::nullopt;
  const auto at = zset->Find(member);
  if (at.AtEnd()) return std::nullopt;
  return GeoCell::FromScore(ScoreOf(*at)).Center();
}

void Geopos(Call& call) {
  const ZsetValue* zset = nullptr;
  if (!call.Want(call.Arg(1), zset)) return;
  call.reply.Array(call.argc() - 2);
  for (const std::string_view member : call.argv.subspan(2)) {
    if (const auto position = PositionOf(zset, member)) {
      ReplyPosition(call.reply, *position);
    } else {
      call.reply.NullArray();
    }
  }
}

void Geodist(Call& call) {
  Options options(call.argv, 4);
  const double unit = options.Next() ? ParseUnit(call.Arg(4), options) : 1;
  if (call.argc() > 5) options.Syntax();
  if (!options.Finish(call.reply)) return;
  const ZsetValue* zset = nullptr;
  if (!call.Want(call.Arg(1), zset)) return;
  const auto from = PositionOf(zset, call.Arg(2));
  const auto to = PositionOf(zset, call.Arg(3));
  if (!from.has_value() || !to.has_value()) return call.reply.Null();
  ReplyDistance(call.reply, Distance(*from, *to) / unit);
}

// The usual form of a geohash: latitudes reach to the poles, and five bits make a letter. There are
// 52 bits, so the last letter would have only two: Redis writes '0' for it.
std::string HashText(const Position& position) {
  constexpr std::string_view kLetters = "0123456789bcdefghjkmnpqrstuvwxyz";
  constexpr unsigned kWholeLetters = 10;
  const uint64_t bits = GeoCell::Of(position, GeoCell::kMostSteps, kPoleLatitude).bits();
  std::string hash;
  for (unsigned i = 1; i <= kWholeLetters; ++i) {
    hash.push_back(kLetters[(bits >> (2 * GeoCell::kMostSteps - 5 * i)) & 31]);
  }
  hash.push_back(kLetters[0]);
  return hash;
}

void Geohash(Call& call) {
  const ZsetValue* zset = nullptr;
  if (!call.Want(call.Arg(1), zset)) return;
  call.reply.Array(call.argc() - 2);
  for (const std::string_view member : call.argv.subspan(2)) {
    if (const auto position = PositionOf(zset, member)) {
      call.reply.Bulk(HashText(*position));
    } else {
      call.reply.Null();
    }
  }
}

constexpr CommandRow kRows[] = {
    {.name = "geoadd",
     .opcode = Opcode::kGeoadd,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyUpdate},
     .docs = {"Stores members with their longitude and latitude in a sorted set.", "3.2.0", "geo",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key [NX | XX] [CH] longitude:double latitude:double member [longitude:double "
               "latitude:double member ...]",
     .handler = Geoadd,
     .check = CheckGeoadd},
    {.name = "geopos",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Shows the longitude and latitude of members.", "3.2.0", "geo",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key [member ...]",
     .handler = Geopos},
    {.name = "geodist",
     .arity = -4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Measures the great-circle distance between two members.", "3.2.0", "geo",
              "O(log N), for a value with N elements."},
     .syntax = "key member1 member2 [M | KM | FT | MI]",
     .handler = Geodist},
    {.name = "geohash",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Shows the positions of members as 11-character geohashes.", "3.2.0", "geo",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key [member ...]",
     .handler = Geohash},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> GeoCommands() { return kRows; }

}  // namespace kvorum::store
