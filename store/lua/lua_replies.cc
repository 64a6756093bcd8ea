// SPDX-License-Identifier: Apache-2.0
#include "store/lua/lua_replies.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "base/check.h"
#include "resp/format.h"
#include "store/lua/lua_meter.h"
#include "store/lua/lua_redis.h"
#include "store/lua/lua_region.h"

namespace kvorum::store {

namespace {

// Reads replies of this server's own, so they are well-formed.
class ReplyReader {
 public:
  ReplyReader(lua_State* lua, std::string_view bytes) : lua_(lua), bytes_(bytes) {}

  void Push() {
    luaL_checkstack(lua_, 4, "the reply is nested too deeply");
    LuaMeter::AddWork(price::Lookups(2));
    const std::string_view line = Line();
    const std::string_view rest = line.substr(1);
    switch (line[0]) {
      case ':':
        return lua_pushnumber(lua_, static_cast<lua_Number>(*resp::ParseInteger(rest)));
      case '+':
        return PushField("ok", rest);
      case '-':
        return PushField("err", rest);
      case '$':
        return rest == "-1" ? lua_pushboolean(lua_, 0) : PushText(lua_, Bytes(Size(rest)));
      case '*':
        return rest == "-1" ? lua_pushboolean(lua_, 0) : PushArray(Size(rest));
      case '_':
        return lua_pushnil(lua_);
      case '#':
        return lua_pushboolean(lua_, rest == "t");
      case ',':
        lua_newtable(lua_);
        lua_pushnumber(lua_, *resp::ParseDouble(rest));
        return lua_setfield(lua_, -2, "double");
      case '%':
        return PushMap(Size(rest));
      case '~':
        return PushSet(Size(rest));
      default:
        KV_CHECK_MSG(false, "a reply of another kind");
    }
  }

 private:
  static size_t Size(std::string_view text) {
    return static_cast<size_t>(*resp::ParseInteger(text));
  }
  std::string_view Line() {
    const size_t end = bytes_.find('\r');
    const std::string_view line = bytes_.substr(0, end);
    bytes_.remove_prefix(end + 2);
    return line;
  }
  std::string_view Bytes(size_t size) {
    const std::string_view bytes = bytes_.substr(0, size);
    bytes_.remove_prefix(size + 2);
    return bytes;
  }
  void PushField(const char* name, std::string_view text) {
    lua_newtable(lua_);
    PushText(lua_, text);
    lua_setfield(lua_, -2, name);
  }
  void PushArray(size_t size) {
    lua_createtable(lua_, static_cast<int>(size), 0);
    for (size_t i = 1; i <= size; ++i) {
      Push();
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }
  void PushMap(size_t pairs) {
    lua_newtable(lua_);
    lua_newtable(lua_);
    for (; pairs > 0; --pairs) {
      Push();
      Push();
      lua_rawset(lua_, -3);
    }
    lua_setfield(lua_, -2, "map");
  }
  void PushSet(size_t size) {
    lua_newtable(lua_);
    lua_newtable(lua_);
    for (; size > 0; --size) {
      Push();
      lua_pushboolean(lua_, 1);
      lua_rawset(lua_, -3);
    }
    lua_setfield(lua_, -2, "set");
  }

  lua_State* lua_;
  std::string_view bytes_;
};

// Pushes a field of the table on top if it has this type. Calls no metamethods.
bool PushRaw(lua_State* lua, const char* name, int type) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  if (lua_type(lua, -1) == type) return true;
  lua_pop(lua, 1);
  return false;
}

std::string OneLine(std::string_view text) {
  std::string line(text);
  for (char& c : line) {
    if (c == '\r' || c == '\n') c = ' ';
  }
  return line;
}

// Lua's region holds four million values. A result has many more only if it repeats tables, and
// then it can have 2^1000. So it is too large after this many, even if its bytes would still fit.
constexpr size_t kMostResultValues = size_t{1} << 24;

struct ResultWriter {
  resp::Reply& reply;
  size_t most_values = kMostResultValues;
  std::optional<uint64_t> most_bytes{};  // only the size is wanted, up to this one
  size_t values = 0;
  uint64_t bytes = kReplyValueBytes;

  [[nodiscard]] bool GoesOn() const {
    return most_bytes ? values <= most_values && bytes <= *most_bytes : reply.wanted();
  }
  // Counts the elements of a table. False: the result is too large.
  bool Add(size_t count) {
    values += count;
    bytes += count * kReplyValueBytes;
    if (values > most_values) reply.Refuse();
    return GoesOn();
  }
  std::string_view Text(lua_State* lua, int at = -1) {
    const std::string_view text = TextAt(lua, at);
    bytes += text.size();
    return text;
  }
};

void WriteTop(lua_State* lua, ResultWriter& result);

// Writes the map on top as pairs, or a set as its members.
void ReplyWithPairs(lua_State* lua, ResultWriter& result, bool set) {
  size_t size = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) ++size;
  if (!set) result.bytes += size * kReplyValueBytes;
  if (!result.Add(size)) return;
  set ? result.reply.Set(size) : result.reply.Map(size);
  lua_pushnil(lua);
  while (lua_next(lua, -2) != 0) {
    lua_pushvalue(lua, -2);
    WriteTop(lua, result);
    set ? lua_pop(lua, 1) : WriteTop(lua, result);
  }
}

void ReplyWithTable(lua_State* lua, ResultWriter& result) {
  resp::Reply& reply = result.reply;
  if (PushRaw(lua, "err", LUA_TSTRING)) {
    std::string_view text = result.Text(lua);
    if (text.starts_with('-')) text.remove_prefix(1);
    reply.Error(text);
    return lua_pop(lua, 1);
  }
  if (PushRaw(lua, "ok", LUA_TSTRING)) {
    reply.Simple(OneLine(result.Text(lua)));
    return lua_pop(lua, 1);
  }
  if (PushRaw(lua, "double", LUA_TNUMBER)) {
    reply.Double(lua_tonumber(lua, -1));
    return lua_pop(lua, 1);
  }
  if (PushRaw(lua, "map", LUA_TTABLE)) {
    ReplyWithPairs(lua, result, false);
    return lua_pop(lua, 1);
  }
  if (PushRaw(lua, "set", LUA_TTABLE)) {
    ReplyWithPairs(lua, result, true);
    return lua_pop(lua, 1);
  }
  if (PushRaw(lua, "big_number", LUA_TSTRING)) {
    const std::string digits = OneLine(result.Text(lua));
    const bool resp3 = reply.protocol() == resp::Protocol::kResp3;
    resp3 ? reply.Raw("(" + digits + "\r\n") : reply.Bulk(digits);
    return lua_pop(lua, 1);
  }
  if (PushRaw(lua, "verbatim_string", LUA_TTABLE)) {
    if (PushRaw(lua, "string", LUA_TSTRING)) {
      lua_insert(lua, -2);
      if (PushRaw(lua, "format", LUA_TSTRING)) {
        reply.Verbatim((std::string(TextAt(lua, -1)) + "   ").substr(0, 3), result.Text(lua, -3));
        return lua_pop(lua, 3);
      }
      lua_pop(lua, 1);
    }
    lua_pop(lua, 1);
  }
  // An array ends at the first nil.
  int size = 0;
  for (;; ++size) {
    lua_rawgeti(lua, -1, size + 1);
    const bool end = lua_isnil(lua, -1);
    lua_pop(lua, 1);
    if (end) break;
  }
  if (!result.Add(static_cast<size_t>(size))) return;
  reply.Array(static_cast<size_t>(size));
  for (int i = 1; i <= size; ++i) {
    lua_rawgeti(lua, -1, i);
    WriteTop(lua, result);
  }
}

constexpr int kMostNested = 1000;

// After redis.setresp(3) a boolean stays one, from kCorrectedLevel on. Otherwise false means null.
void ReplyWithBoolean(bool value, resp::Reply& reply) {
  const ScriptRun& run = *ScriptRun::current;
  if (run.protocol == resp::Protocol::kResp3 && run.call.feature_level() >= kCorrectedLevel) {
    return reply.Boolean(value);
  }
  value ? reply.Integer(1) : reply.Null();
}

void WriteTop(lua_State* lua, ResultWriter& result) {
  resp::Reply& reply = result.reply;
  if (!result.GoesOn()) return lua_pop(lua, 1);
  // Each level of a nested table stands on Lua's stack, and takes some of this thread's, too.
  if (lua_gettop(lua) > kMostNested || lua_checkstack(lua, 4) == 0) {
    reply.Error("ERR reached lua stack limit");
    return lua_pop(lua, 1);
  }
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
      reply.Bulk(result.Text(lua));
      break;
    case LUA_TNUMBER: {
      const lua_Number number = lua_tonumber(lua, -1);
      const bool fits = number > -0x1p63 && number < 0x1p63;
      reply.Integer(fits ? static_cast<int64_t>(number) : INT64_MIN);
      break;
    }
    case LUA_TBOOLEAN:
      ReplyWithBoolean(lua_toboolean(lua, -1) != 0, reply);
      break;
    case LUA_TTABLE:
      ReplyWithTable(lua, result);
      break;
    default:
      reply.Null();
  }
  lua_pop(lua, 1);
}

}  // namespace

void PushReply(lua_State* lua, std::string_view reply) { ReplyReader(lua, reply).Push(); }

// All replicas do this, so a result that repeats its tables must not take them long.
uint64_t ReplyBytesOfTop(lua_State* lua, uint64_t most) {
  constexpr size_t kRepeatedValues = size_t{1} << 18;
  const size_t held_values = LuaRegion::Get().live_bytes() / kReplyValueBytes;
  resp::Reply nothing = resp::Reply::Discard();
  ResultWriter result{.reply = nothing,
                      .most_values = std::min(kMostResultValues, held_values + kRepeatedValues),
                      .most_bytes = most};
  lua_pushvalue(lua, -1);
  WriteTop(lua, result);
  return result.GoesOn() ? result.bytes : kNoLimit;
}

void ReplyWithTop(lua_State* lua, resp::Reply& reply) {
  ResultWriter result{reply};
  WriteTop(lua, result);
}

}  // namespace kvorum::store
