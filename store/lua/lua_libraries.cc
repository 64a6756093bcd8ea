// SPDX-License-Identifier: Apache-2.0
#include "store/lua/lua_libraries.h"

#include <algorithm>
#include <bit>
#include <cstdint>

#include "store/lua/lua_meter.h"
#include "store/lua/lua_region.h"

namespace kvorum::store {

namespace {

// Functions of the base library that scripts do not get. They read files, write to the terminal,
// show the state of the garbage collector, or change the environments of functions.
constexpr const char* kRemoved[] = {"dofile", "loadfile", "print",          "newproxy",
                                    "load",   "getfenv",  "collectgarbage", "setfenv",
                                    "gcinfo", "module",   "require"};

FeatureLevel active_level = kFirstFeatureLevel;

// Refuses byte code: Lua does not check it, and it could do anything to the process.
int LoadString(lua_State* lua) {
  const std::string_view text = TextAt(lua, 1);
  const char* const name = luaL_optstring(lua, 2, text.data());
  if (text.starts_with(LUA_SIGNATURE[0])) {
    lua_pushnil(lua);
    lua_pushliteral(lua, "byte code is not allowed");
    return 2;
  }
  LuaMeter::Charge(text.size());
  LuaMeter::ChargeWork(price::Walks(text.size()));
  // No garbage collection while code is parsed (CVE-2025-49844). Restarting the collector changes
  // when it runs, and so the addresses that the script sees.
  const bool guarded = active_level >= kBoundsLevel;
  if (guarded) lua_gc(lua, LUA_GCSTOP, 0);
  const int status = luaL_loadbuffer(lua, text.data(), text.size(), name);
  if (guarded) lua_gc(lua, LUA_GCRESTART, 0);
  if (status == 0) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

// Lua's own function loses the upper half of a range that does not fit an int (CVE-2025-46817).
int Unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const lua_Integer from = luaL_optinteger(lua, 2, 1);
  const lua_Integer to = lua_isnoneornil(lua, 3) ? static_cast<lua_Integer>(lua_objlen(lua, 1))
                                                 : luaL_checkinteger(lua, 3);
  if (from > to) return 0;
  // Scripts pass their arguments to redis.call with this function: up to 7000, as in Redis.
  constexpr uint64_t kMost = LUAI_MAXCSTACK;
  const uint64_t count = static_cast<uint64_t>(to) - static_cast<uint64_t>(from) + 1;
  if (count == 0 || count > kMost || lua_checkstack(lua, static_cast<int>(count)) == 0) {
    return luaL_error(lua, "too many results to unpack");
  }
  for (uint64_t i = 0; i < count; ++i) {
    lua_rawgeti(lua, 1, static_cast<int>(from + static_cast<lua_Integer>(i)));
  }
  return static_cast<int>(count);
}

// The upvalue is Lua's own function. Comparisons without a Lua function pass unseen by the hook
// that counts instructions, so they are paid for here.
int Sort(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const uint64_t size = lua_objlen(lua, 1);
  const uint64_t comparisons = size * static_cast<uint64_t>(std::bit_width(size));
  LuaMeter::Charge(comparisons);
  LuaMeter::ChargeWork(price::Walks(3 * comparisons));
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, lua_gettop(lua) - 1, 0);
  return 0;
}

// Lua's own pcall, but an error of redis.call is returned as its text, as in Redis.
int ProtectedCall(lua_State* lua) {
  luaL_checkany(lua, 1);
  const bool ok = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) == 0;
  if (!ok && lua_istable(lua, -1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
    lua_isstring(lua, -1) != 0 ? lua_replace(lua, -2) : lua_pop(lua, 1);
  }
  lua_pushboolean(lua, static_cast<int>(ok));
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

int Clock(lua_State* lua) {
  lua_pushnumber(lua, 0);  // a script's time stands still
  return 1;
}

// The collector's settings stay as they are, because only a whole collection has a price.
int CollectGarbage(lua_State* lua) {
  constexpr const char* kOptions[] = {"collect", "step",     "count",      "stop",
                                      "restart", "setpause", "setstepmul", nullptr};
  const std::string_view option = kOptions[luaL_checkoption(lua, 1, "collect", kOptions)];
  if (option == "collect" || option == "step") {
    LuaMeter::Charge(LuaRegion::Get().live_bytes() / 8);
    lua_gc(lua, LUA_GCCOLLECT, 0);
  }
  if (option == "step") {
    lua_pushboolean(lua, 1);
  } else if (option == "count") {
    lua_pushnumber(lua, lua_gc(lua, LUA_GCCOUNT, 0) + lua_gc(lua, LUA_GCCOUNTB, 0) / 1024.0);
  } else {
    lua_pushinteger(lua, option.starts_with("set") ? LUAI_GCPAUSE : 0);
  }
  return 1;
}

int NewGlobal(lua_State* lua) { return luaL_error(lua, "Attempt to modify a readonly table"); }
int NoGlobal(lua_State* lua) {
  const char* const name = lua_isstring(lua, 2) != 0 ? lua_tostring(lua, 2) : "?";
  // These are no real globals, because that would move addresses that scripts of older levels see.
  if (active_level >= kImportLevel && std::string_view(name) == "server" && lua_istable(lua, 1)) {
    lua_pushliteral(lua, "redis");
    lua_rawget(lua, 1);
    if (!lua_isnil(lua, -1)) return 1;
  }
  if (LuaRegion::is_extended() && std::string_view(name) == "collectgarbage") {
    lua_pushcfunction(lua, CollectGarbage);
    return 1;
  }
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'", name);
}

void Open(lua_State* lua, lua_CFunction open, const char* name) {
  lua_pushcfunction(lua, open);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

// nullptr: removes it.
void SetField(lua_State* lua, const char* table, const char* name, lua_CFunction function) {
  lua_getglobal(lua, table);
  function == nullptr ? lua_pushnil(lua) : lua_pushcfunction(lua, function);
  lua_setfield(lua, -2, name);
  lua_pop(lua, 1);
}

}  // namespace

void OpenLibraries(lua_State* lua) {
  Open(lua, luaopen_base, "");
  Open(lua, luaopen_table, LUA_TABLIBNAME);
  Open(lua, luaopen_string, LUA_STRLIBNAME);
  OpenPatterns(lua);
  OpenMath(lua);
  OpenBit(lua);
  OpenStruct(lua);
  OpenMsgpack(lua);
  OpenJson(lua);
  for (const char* const name : kRemoved) {
    lua_pushnil(lua);
    lua_setglobal(lua, name);
  }
  lua_pushcfunction(lua, LoadString);
  lua_setglobal(lua, "loadstring");
  lua_pushcfunction(lua, Unpack);
  lua_setglobal(lua, "unpack");
  lua_pushcfunction(lua, ProtectedCall);
  lua_setglobal(lua, "pcall");
  SetField(lua, LUA_STRLIBNAME, "dump", nullptr);
  lua_newtable(lua);
  lua_setglobal(lua, "os");
  SetField(lua, "os", "clock", Clock);

  lua_getglobal(lua, LUA_TABLIBNAME);
  lua_getfield(lua, -1, "sort");
  lua_pushcclosure(lua, Sort, 1);
  lua_setfield(lua, -2, "sort");
  lua_pop(lua, 1);
}

void ProtectTable(lua_State* lua) {
  lua_newtable(lua);
  lua_pushcfunction(lua, NewGlobal);
  lua_setfield(lua, -2, "__newindex");
  lua_pushcfunction(lua, NoGlobal);
  lua_setfield(lua, -2, "__index");
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
}

void SetLuaLevel(FeatureLevel level) { active_level = level; }

FeatureLevel LuaLevel() { return active_level; }

bool HasNewerLibraries() { return active_level >= kNewCommandsLevel; }

}  // namespace kvorum::store
