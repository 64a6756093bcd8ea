// SPDX-License-Identifier: Apache-2.0
//
// Prices for the work that Lua does within one instruction: copying and comparing strings, loops in
// library functions, exceptions.
//
// A function that only C functions of libraries call may throw, and so ends a long loop. The others
// are also called outside of protected code, or with Lua's state half changed, and only add.
#include <algorithm>
#include <cstring>

#include "store/lua/lua_hooks.h"
#include "store/lua/lua_meter.h"
#include "store/lua/lua_region.h"

namespace kvorum::store {

// NOLINTBEGIN(misc-use-internal-linkage): the linker needs them

// Each new string is copied, and each known one compared.
KV_LUA_HOOK(void*, NewString, _Z12luaS_newlstrP9lua_StatePKcm,
            (lua_State * lua, const char* text, size_t size)) {
  LuaMeter::AddWork(4 + size / 48);
  return RealNewString(lua, text, size);
}

KV_LUA_HOOK(int, ToNumber, _Z10luaO_str2dPKcPd, (const char* text, double* number)) {
  LuaMeter::AddWork(10 + std::strspn(text, "0123456789abcdefABCDEFxXpP.+- \t\n\v\f\r") / 4);
  return RealToNumber(text, number);
}

KV_LUA_HOOK(int, ToText, _Z13luaV_tostringP9lua_StateP10lua_TValue,
            (lua_State * lua, void* value)) {
  LuaMeter::AddWork(60);
  return RealToText(lua, value);
}

// The operator < on strings. Lua calls it for each piece between zero bytes. The process has the C
// locale, in which equal beginnings do not matter.
KV_LUA_HOOK(int, Compare, strcoll, (const char* a, const char* b)) {
  constexpr size_t kBlockBytes = 1024;
  size_t equal = 0;
  while (std::strncmp(a + equal, b + equal, kBlockBytes) == 0 &&
         strnlen(a + equal, kBlockBytes) == kBlockBytes) {
    equal += kBlockBytes;
  }
  // If the pieces are equal, Lua measures them, too.
  LuaMeter::AddWork(2 + equal / 40);
  return RealCompare(a + equal, b + equal);
}

KV_LUA_HOOK(void, Throw, _Z10luaD_throwP9lua_Statei, (lua_State * lua, int status)) {
  LuaMeter::AddWork(1000);
  RealThrow(lua, status);
}

KV_LUA_HOOK(void, CollectSome, _Z9luaC_stepP9lua_State, (lua_State * lua)) {
  if (!LuaRegion::CollectIfDue(lua)) RealCollectSome(lua);
}

// A call may pass thousands of arguments on with "...".
KV_LUA_HOOK(int, Call, _Z12luaD_precallP9lua_StateP10lua_TValuei,
            (lua_State * lua, void* function, int results)) {
  LuaMeter::AddWork(static_cast<uint64_t>(lua_gettop(lua)) / 4);
  return RealCall(lua, function, results);
}

// The hook never runs in a coroutine that ends within its first instructions.
KV_LUA_HOOK(lua_State*, NewThread, lua_newthread, (lua_State * lua)) {
  LuaMeter::ChargeWork(100);
  return RealNewThread(lua);
}

KV_LUA_HOOK(void, CheckStack, luaL_checkstack, (lua_State * lua, int values, const char* message)) {
  LuaMeter::ChargeWork(price::Walks(static_cast<uint64_t>(std::max(values, 0))) / 2);
  RealCheckStack(lua, values, message);
}

// Only tonumber(text, base) asks for its second argument with this default. It then reads the text
// with the C library.
KV_LUA_HOOK(lua_Integer, OptionalInteger, luaL_optinteger,
            (lua_State * lua, int argument, lua_Integer otherwise)) {
  const lua_Integer value = RealOptionalInteger(lua, argument, otherwise);
  if (argument == 2 && otherwise == 10 && value != 10 && lua_type(lua, 1) == LUA_TSTRING) {
    LuaMeter::ChargeWork(lua_objlen(lua, 1) / 4);
  }
  return value;
}

// String functions fill a buffer byte by byte.
KV_LUA_HOOK(void, AddString, luaL_addlstring,
            (luaL_Buffer * buffer, const char* text, size_t size)) {
  LuaMeter::ChargeWork(1 + size / 4);
  RealAddString(buffer, text, size);
}

KV_LUA_HOOK(char*, NextBuffer, luaL_prepbuffer, (luaL_Buffer * buffer)) {
  LuaMeter::ChargeWork(static_cast<uint64_t>(buffer->p - buffer->buffer) / 4);
  return RealNextBuffer(buffer);
}

KV_LUA_HOOK(void, EndBuffer, luaL_pushresult, (luaL_Buffer * buffer)) {
  LuaMeter::ChargeWork(static_cast<uint64_t>(buffer->p - buffer->buffer) / 8);
  RealEndBuffer(buffer);
}

// Table functions move their elements with these.
KV_LUA_HOOK(void, Get, lua_rawgeti, (lua_State * lua, int table, int index)) {
  LuaMeter::ChargeWork(price::Walks(2));
  RealGet(lua, table, index);
}

KV_LUA_HOOK(void, Set, lua_rawseti, (lua_State * lua, int table, int index)) {
  LuaMeter::ChargeWork(price::Walks(2));
  RealSet(lua, table, index);
}

KV_LUA_HOOK(int, Next, lua_next, (lua_State * lua, int table)) {
  LuaMeter::ChargeWork(price::Walks(3));
  return RealNext(lua, table);
}

// NOLINTEND(misc-use-internal-linkage)

}  // namespace kvorum::store
