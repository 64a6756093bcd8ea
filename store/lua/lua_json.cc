// SPDX-License-Identifier: Apache-2.0
//
// The library `cjson`, with the interface of lua-cjson 2.1.0, which Redis has. That library takes
// its buffers from the general allocator and counts nothing, so one line could make gigabytes of
// text in every replica. Here text has the limit of a script's memory, and the meter counts it.
// tests/store/lua_json_test.cc compares the results of the two.
#include "store/lua/lua_json.h"

#include <climits>
#include <span>
#include <string>

namespace kvorum::store {

namespace {

// One argument of a function like cjson.encode_max_depth: a number in a range, or one of `names`.
struct JsonOption {
  int8_t JsonSettings::* choice = nullptr;
  const char* const* names = nullptr;
  int JsonSettings::* field = nullptr;
  int least = 1;
  int most = INT_MAX;
};

constexpr const char* kOffOn[] = {"off", "on", nullptr};
constexpr const char* kOffOnNull[] = {"off", "on", "null", nullptr};

constexpr JsonOption kSparseConvert{&JsonSettings::sparse_convert, kOffOn};
constexpr JsonOption kSparseRatio{.field = &JsonSettings::sparse_ratio, .least = 0};
constexpr JsonOption kSparseSafe{.field = &JsonSettings::sparse_safe, .least = 0};
constexpr JsonOption kEncodeDepth{.field = &JsonSettings::encode_max_depth};
constexpr JsonOption kDecodeDepth{.field = &JsonSettings::decode_max_depth};
constexpr JsonOption kJsonPrecision{.field = &JsonSettings::precision, .most = 14};
constexpr JsonOption kKeepBuffer{&JsonSettings::keep_buffer, kOffOn};
constexpr JsonOption kEncodeInvalid{&JsonSettings::encode_invalid_numbers, kOffOnNull};
constexpr JsonOption kDecodeInvalid{&JsonSettings::decode_invalid_numbers, kOffOn};
constexpr JsonOption kMarksArrays{&JsonSettings::marks_arrays, kOffOn};

JsonSettings& JsonSettingsOf(lua_State* lua) {
  return *static_cast<JsonSettings*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

int ReadJsonOption(lua_State* lua, int at, const JsonOption& option) {
  if (option.names != nullptr) {
    if (lua_isboolean(lua, at)) return lua_toboolean(lua, at);
    return luaL_checkoption(lua, at, nullptr, option.names);
  }
  const lua_Integer value = luaL_checkinteger(lua, at);
  if (value >= option.least && value <= option.most) return static_cast<int>(value);
  const std::string reason = "expected integer between " + std::to_string(option.least) + " and " +
                             std::to_string(option.most);
  return luaL_argerror(lua, 1, reason.c_str());
}

// Sets the options whose argument is not nil, and returns the values of all.
template <const JsonOption&... kOptions>
int ConfigureJson(lua_State* lua) {
  constexpr int kCount = sizeof...(kOptions);
  luaL_argcheck(lua, lua_gettop(lua) <= kCount, kCount + 1, "found too many arguments");
  lua_settop(lua, kCount);
  int at = 0;
  for (const JsonOption& option : {kOptions...}) {
    JsonSettings& settings = JsonSettingsOf(lua);
    const bool given = !lua_isnil(lua, ++at);
    if (option.names == nullptr) {
      if (given) settings.*option.field = ReadJsonOption(lua, at, option);
      lua_pushinteger(lua, settings.*option.field);
      continue;
    }
    int8_t& value = settings.*option.choice;
    if (given) value = static_cast<int8_t>(ReadJsonOption(lua, at, option));
    if (value == JsonSettings::kAsNull) {
      lua_pushstring(lua, option.names[value]);
    } else {
      lua_pushboolean(lua, value);
    }
  }
  return kCount;
}

int CjsonEncode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  EncodeJson(lua, JsonSettingsOf(lua));
  return 1;
}

int CjsonDecode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  DecodeJson(lua, JsonSettingsOf(lua), TextAt(lua, 1));
  return 1;
}

// Pushes a `cjson` table with settings of its own.
int CjsonNew(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {
      {"encode", CjsonEncode},
      {"decode", CjsonDecode},
      {"encode_sparse_array", ConfigureJson<kSparseConvert, kSparseRatio, kSparseSafe>},
      {"encode_max_depth", ConfigureJson<kEncodeDepth>},
      {"decode_max_depth", ConfigureJson<kDecodeDepth>},
      {"encode_number_precision", ConfigureJson<kJsonPrecision>},
      {"encode_keep_buffer", ConfigureJson<kKeepBuffer>},
      {"encode_invalid_numbers", ConfigureJson<kEncodeInvalid>},
      {"decode_invalid_numbers", ConfigureJson<kDecodeInvalid>},
      {"new", CjsonNew},
      {"decode_array_with_array_mt", ConfigureJson<kMarksArrays>}};
  const size_t count = std::size(kFunctions) - (HasNewerLibraries() ? 0 : 1);
  lua_newtable(lua);
  *static_cast<JsonSettings*>(lua_newuserdata(lua, JsonSettings::kBytes)) = JsonSettings();
  for (const luaL_Reg& function : std::span(kFunctions).first(count)) {
    lua_pushvalue(lua, -1);
    lua_pushcclosure(lua, function.func, 1);
    lua_setfield(lua, -3, function.name);
  }
  lua_pop(lua, 1);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  lua_pushliteral(lua, "cjson");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "2.1.0");
  lua_setfield(lua, -2, "_VERSION");
  return 1;
}

}  // namespace

void OpenJson(lua_State* lua) {
  CjsonNew(lua);
  lua_setglobal(lua, "cjson");
}

}  // namespace kvorum::store
