// SPDX-License-Identifier: Apache-2.0
//
// GEOSEARCH, GEOSEARCHSTORE and their older forms GEORADIUS and GEORADIUSBYMEMBER.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/geo/geo_finder.h"
#include "store/geo/geo_options.h"
#include "store/geo/geo_tables.h"
#include "store/geo/geohash.h"
#include "store/geo/polygon.h"
#include "store/keyspace/key_events.h"
#include "store/zsets/store_members.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

namespace {

enum class Form : uint8_t { kSearch, kSearchStore, kRadius, kRadiusByMember };
enum class Order : uint8_t { kNone, kNearest, kFarthest };

struct Query {
  std::string_view key;
  GeoShape shape;
  std::vector<Position> vertices;
  std::optional<std::string_view> member;  // it is at the center
  double unit = 1;
  bool has_position = false;
  bool has_shape = false;

  Order order = Order::kNone;
  int64_t count = 0;  // 0: all
  bool any = false;   // the first `count` that are found, not the nearest
  bool with_distance = false;
  bool with_hash = false;
  bool with_position = false;
  std::optional<std::string_view> store;
  bool store_distance = false;
};

class Parser {
 public:
  Parser(Argv argv, FeatureLevel level, Form form, bool may_store, Query& query)
      : argv_(argv),
        level_(level),
        form_(form),
        may_store_(may_store),
        query_(query),
        options_(argv, Fixed()) {}

  bool Parse(resp::Reply& reply) {
    query_.key = argv_[form_ == Form::kSearchStore ? 2 : 1];
    if (form_ == Form::kSearchStore) query_.store = argv_[1];
    if (form_ == Form::kRadius) SetCenter(argv_[2], argv_[3]);
    if (form_ == Form::kRadiusByMember) SetMember(argv_[2]);
    if (IsRadius()) SetRadius(argv_[Fixed() - 2], argv_[Fixed() - 1]);
    while (options_.Next()) {
      if (!TakeOutput() && !TakeStore() && (IsRadius() || !TakeShape())) options_.Syntax();
    }
    CheckTogether();
    return options_.Finish(reply);
  }

 private:
  [[nodiscard]] bool IsRadius() const {
    return form_ == Form::kRadius || form_ == Form::kRadiusByMember;
  }
  // How many words stand before the options.
  [[nodiscard]] size_t Fixed() const {
    switch (form_) {
      case Form::kSearch:
        return 2;
      case Form::kSearchStore:
        return 3;
      case Form::kRadiusByMember:
        return 5;
      case Form::kRadius:
        break;
    }
    return 6;
  }

  void SetCenter(std::string_view longitude, std::string_view latitude) {
    query_.shape.center = ParsePosition(longitude, latitude, options_, error_);
    query_.has_position = true;
  }
  void SetMember(std::string_view member) {
    query_.member = member;
    query_.has_position = true;
  }
  double Length(std::string_view text, std::string_view not_a_number) {
    const auto length = resp::ParseDouble(text);
    if (!length.has_value()) options_.Fail(not_a_number);
    return length.value_or(0);
  }
  void SetRadius(std::string_view radius, std::string_view unit) {
    query_.shape.radius = Length(radius, "ERR need numeric radius");
    if (query_.shape.radius < 0) options_.Fail("ERR radius cannot be negative");
    query_.unit = ParseUnit(unit, options_);
    query_.shape.radius *= query_.unit;
    query_.has_shape = true;
  }
  void SetBox(std::string_view width, std::string_view height, std::string_view unit) {
    query_.shape.width = Length(width, "ERR need numeric width");
    query_.shape.height = Length(height, "ERR need numeric height");
    if (query_.shape.width < 0 || query_.shape.height < 0) {
      options_.Fail("ERR height or width cannot be negative");
    }
    query_.unit = ParseUnit(unit, options_);
    query_.shape.width *= query_.unit;
    query_.shape.height *= query_.unit;
    query_.shape.is_box = true;
    query_.has_shape = true;
  }

  bool TakeOutput() {
    if (options_.Is("withdist")) {
      query_.with_distance = true;
    } else if (options_.Is("withhash")) {
      query_.with_hash = true;
    } else if (options_.Is("withcoord")) {
      query_.with_position = true;
    } else if (options_.Is("any")) {
      query_.any = true;
    } else if (options_.Is("asc")) {
      query_.order = Order::kNearest;
    } else if (options_.Is("desc")) {
      query_.order = Order::kFarthest;
    } else if (options_.Is("count") && options_.HasMore()) {
      query_.count = options_.Integer();
      if (query_.count <= 0) options_.Fail("ERR COUNT must be > 0");
    } else {
      return false;
    }
    return true;
  }
  bool TakeStore() {
    if (form_ == Form::kSearchStore && options_.Is("storedist")) {
      query_.store_distance = true;
      return true;
    }
    if (!may_store_ || !IsRadius() || !options_.HasMore()) return false;
    if (!options_.Is("store") && !options_.Is("storedist")) return false;
    query_.store_distance = options_.Is("storedist");
    query_.store = options_.Argument();
    return true;
  }
  [[nodiscard]] bool HasMore(size_t words) const {
    return argv_.size() - options_.position() >= words;
  }
  void TakePolygon() {
    const int64_t count = options_.Integer("ERR invalid number of vertices");
    if (count < 3 || !HasMore(2 * static_cast<size_t>(count)))
      return options_.Fail("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    const Argv words = options_.Arguments(2 * static_cast<size_t>(count));
    query_.vertices.clear();
    for (size_t i = 0; i < words.size() && options_.ok(); i += 2)
      query_.vertices.push_back(ParsePosition(words[i], words[i + 1], options_, error_));
    if (options_.ok()) query_.shape = ShapeOfPolygon(query_.vertices);
    query_.has_position = query_.has_shape = true;
  }
  // A polygon has its own center, and excludes the other shapes.
  bool TakeShape() {
    if (!options_.Is("bypolygon") || level_ < kNewCommandsLevel)
      return query_.vertices.empty() && TakeCircleOrBox();
    if (!HasMore(3) || (query_.vertices.empty() && (query_.has_position || query_.has_shape)))
      return false;
    TakePolygon();
    return true;
  }
  bool TakeCircleOrBox() {
    const bool from_position = query_.has_position && !query_.member.has_value();
    if (options_.Is("frommember") && options_.HasMore() && !from_position) {
      SetMember(options_.Argument());
    } else if (options_.Is("fromlonlat") && HasMore(2) && !query_.member.has_value()) {
      const std::string_view longitude = options_.Argument();
      SetCenter(longitude, options_.Argument());
    } else if (options_.Is("byradius") && HasMore(2) && !query_.shape.is_box) {
      const std::string_view radius = options_.Argument();
      SetRadius(radius, options_.Argument());
    } else if (options_.Is("bybox") && HasMore(3) && (!query_.has_shape || query_.shape.is_box)) {
      const std::string_view width = options_.Argument();
      const std::string_view height = options_.Argument();
      SetBox(width, height, options_.Argument());
    } else {
      return false;
    }
    return true;
  }

  void CheckTogether() {
    if (!options_.ok()) return;
    if (query_.store.has_value() &&
        (query_.with_distance || query_.with_hash || query_.with_position)) {
      options_.Fail(form_ == Form::kSearchStore
                        ? "ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and "
                          "WITHCOORD options"
                        : "ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH "
                          "and WITHCOORD options");
    } else if (!query_.has_position) {
      FailWithName("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ");
    } else if (!query_.has_shape) {
      FailWithName("ERR exactly one of BYRADIUS and BYBOX can be specified for ");
    } else if (query_.any && query_.count == 0) {
      options_.Fail("ERR the ANY argument requires COUNT argument");
    }
  }
  void FailWithName(std::string_view text) {
    error_.assign(text).append(argv_[0].substr(0, kMaxCommandNameBytes));
    options_.Fail(error_);
  }

  Argv argv_;
  FeatureLevel level_;
  Form form_;
  bool may_store_;
  Query& query_;
  Options options_;
  std::string error_;
};

// Stops at `most` members.
std::vector<GeoMatch> Search(const ZsetValue& zset, const Query& query, size_t most) {
  const auto count = static_cast<size_t>(query.count);
  if (query.any) return FindInShape(zset, query.shape, std::min(count, most));
  if (count > 0 && query.order != Order::kFarthest && query.vertices.empty()) {
    return FindNearest(zset, query.shape, count, most);
  }
  return FindInShape(zset, query.shape, most);
}

// A search for the nearest members, or for any, ends early if there are enough.
uint64_t SearchPrice(const ZsetValue& zset, const Query& query, size_t found) {
  const auto count = static_cast<size_t>(query.count);
  const bool early = count > 0 && found >= count && (query.any || query.order != Order::kFarthest);
  if (early) return price::Changes(count + 3) + price::Lookups(4 * found);
  return price::Walks(CountAround(zset, query.shape)) + price::Lookups(4 * found);
}

// Each member near a polygon is compared with all its edges. False: the error was written.
bool PayForPolygon(Call& call, const ZsetValue& zset, const Query& query) {
  constexpr uint64_t kMostComparisons = 1'000'000'000;
  if (query.vertices.empty()) return true;
  const uint64_t comparisons = query.vertices.size() * CountAround(zset, query.shape);
  if (comparisons > kMostComparisons) {
    call.reply.Error("ERR the polygon has too many vertices for so many members");
    return false;
  }
  call.Charge(price::Walks(comparisons) + price::Changes(4 * query.vertices.size()));
  return true;
}

// Members at equal distances stay in the order in which they were found.
void SortAndCut(const Query& query, std::vector<GeoMatch>& found) {
  if (found.size() < 2) return;
  const bool cuts = query.count > 0 && !query.any;
  if (query.order == Order::kFarthest) {
    std::stable_sort(found.begin(), found.end(),
                     [](const GeoMatch& a, const GeoMatch& b) { return a.distance > b.distance; });
  } else if (query.order == Order::kNearest || cuts) {
    std::stable_sort(found.begin(), found.end(),
                     [](const GeoMatch& a, const GeoMatch& b) { return a.distance < b.distance; });
  }
  if (cuts && found.size() > static_cast<size_t>(query.count)) {
    found.resize(static_cast<size_t>(query.count));
  }
}

void ReplyFound(Call& call, const Query& query, const std::vector<GeoMatch>& found) {
  const size_t more = static_cast<size_t>(query.with_distance) + (query.with_hash ? 1 : 0) +
                      (query.with_position ? 1 : 0);
  if (call.OwesReply()) {
    uint64_t bytes = found.size() * 2 * more * kReplyScoreBytes;
    for (const GeoMatch& one : found) bytes += ZsetValue::NameOf(one.element).size();
    if (!call.ReserveReply(bytes, found.size())) return;
  }
  call.reply.Array(found.size());
  for (const GeoMatch& one : found) {
    if (more > 0) call.reply.Array(1 + more);
    call.reply.Bulk(ZsetValue::NameOf(one.element));
    if (query.with_distance) ReplyDistance(call.reply, one.distance / query.unit);
    if (query.with_hash) call.reply.Integer(static_cast<int64_t>(ScoreOf(one.element)));
    if (query.with_position) ReplyPosition(call.reply, one.position);
  }
}

void StoreFound(Call& call, const Query& query, const std::vector<GeoMatch>& found, Form form) {
  std::vector<ScoredMember> members;
  members.reserve(found.size());
  for (const GeoMatch& one : found) {
    const double score = query.store_distance ? one.distance / query.unit : ScoreOf(one.element);
    members.push_back({ZsetValue::NameOf(one.element), score});
  }
  SortByScore(members);
  StoreMembers(call, *query.store, members,
               form == Form::kSearchStore ? events::kGeosearchstore : events::kGeoradiusstore);
}

template <Form kForm, bool kMayStore>
void Geosearch(Call& call) {
  Query query;
  if (!Parser(call.argv, call.feature_level(), kForm, kMayStore, query).Parse(call.reply)) return;
  const ZsetValue* zset = nullptr;
  if (!call.Want(query.key, zset)) return;
  std::vector<GeoMatch> found;
  if (zset != nullptr) {
    if (query.member.has_value()) {
      const auto at = zset->Find(*query.member);
      if (at.AtEnd()) return call.reply.Error("ERR could not decode requested zset member");
      query.shape.center = GeoCell::FromScore(ScoreOf(*at)).Center();
    }
    if (!PayForPolygon(call, *zset, query)) return;
    found = Search(*zset, query, call.most_items() + 1);
    if (call.in_script()) call.Charge(SearchPrice(*zset, query, found.size()));
    if (!call.ReserveItems(found.size())) return;
    SortAndCut(query, found);
  }
  if constexpr (kMayStore) {
    if (query.store.has_value()) return StoreFound(call, query, found, kForm);
  }
  ReplyFound(call, query, found);
}

template <Form kForm>
bool CheckGeosearch(Argv argv, FeatureLevel level, resp::Reply& error) {
  Query query;
  return Parser(argv, level, kForm, true, query).Parse(error);
}

// STORE and STOREDIST stand behind the shape, which has at least four words.
void FindDestination(Argv argv, KeyList& keys) {
  for (size_t i = 5; i + 1 < argv.size(); ++i) {
    if (!resp::EqualsIgnoreCase(argv[i], "store") &&
        !resp::EqualsIgnoreCase(argv[i], "storedist")) {
      continue;
    }
    keys.push_back(argv[++i]);
  }
}

constexpr CommandRow kRows[] = {
    {.name = "geosearch",
     .arity = -7,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Finds the members inside a circle, a box or a polygon.", "6.2.0", "geo",
              "O(log N + M log M), for N members and M candidates near the area."},
     .syntax =
         "key <<FROMMEMBER member | FROMLONLAT longitude:double latitude:double> <BYRADIUS "
         "radius:double <M | KM | FT | MI> | BYBOX width:double height:double <M | KM | FT | MI>> "
         "| BYPOLYGON num-vertices:integer longitude:double latitude:double [longitude:double "
         "latitude:double ...]> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
     .handler = Geosearch<Form::kSearch, false>},
    {.name = "geosearchstore",
     .opcode = Opcode::kGeosearchstore,
     .arity = -8,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 2, 1},
     .key_use = {kKeyOw | kKeyUpdate, kKeyRo | kKeyAccess},
     .docs = {"Like GEOSEARCH, but stores the members in a sorted set.", "6.2.0", "geo",
              "O(log N + M log M), for N members and M candidates near the area."},
     .syntax = "destination:key source:key <<FROMMEMBER member | FROMLONLAT longitude:double "
               "latitude:double> <BYRADIUS radius:double <M | KM | FT | MI> | BYBOX width:double "
               "height:double <M | KM | FT | MI>> | BYPOLYGON num-vertices:integer "
               "longitude:double latitude:double [longitude:double latitude:double ...]> [ASC | "
               "DESC] [COUNT count [ANY]] [STOREDIST]",
     .handler = Geosearch<Form::kSearchStore, true>,
     .check = CheckGeosearch<Form::kSearchStore>},
    {.name = "georadius",
     .opcode = Opcode::kGeoradius,
     .arity = -6,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom | kFlagMovableKeys,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess, kKeyOw | kKeyUpdate},
     .find_keys = FindDestination,
     .docs = {"Finds the members within a radius of a point, and can store them.", "3.2.0", "geo",
              "O(log N + M log M), for N members and M candidates near the area."},
     .syntax = "key longitude:double latitude:double radius:double <M | KM | FT | MI> [WITHCOORD] "
               "[WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] [STORE key | STOREDIST key]",
     .handler = Geosearch<Form::kRadius, true>,
     .check = CheckGeosearch<Form::kRadius>},
    {.name = "georadiusbymember",
     .opcode = Opcode::kGeoradiusbymember,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom | kFlagMovableKeys,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess, kKeyOw | kKeyUpdate},
     .find_keys = FindDestination,
     .docs = {"Finds the members within a radius of a member, and can store them.", "3.2.0", "geo",
              "O(log N + M log M), for N members and M candidates near the area."},
     .syntax = "key member radius:double <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] "
               "[COUNT count [ANY]] [ASC | DESC] [STORE key | STOREDIST key]",
     .handler = Geosearch<Form::kRadiusByMember, true>,
     .check = CheckGeosearch<Form::kRadiusByMember>},
    {.name = "georadius_ro",
     .arity = -6,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Read-only GEORADIUS, without STORE and STOREDIST.", "3.2.10", "geo",
              "O(log N + M log M), for N members and M candidates near the area."},
     .syntax = "key longitude:double latitude:double radius:double <M | KM | FT | MI> [WITHCOORD] "
               "[WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
     .handler = Geosearch<Form::kRadius, false>},
    {.name = "georadiusbymember_ro",
     .arity = -5,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Read-only GEORADIUSBYMEMBER, without STORE and STOREDIST.", "3.2.10", "geo",
              "O(log N + M log M), for N members and M candidates near the area."},
     .syntax = "key member radius:double <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] "
               "[COUNT count [ANY]] [ASC | DESC]",
     .handler = Geosearch<Form::kRadiusByMember, false>},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> GeoSearchCommands() { return kRows; }

}  // namespace kvorum::store
