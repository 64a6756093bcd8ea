// SPDX-License-Identifier: Apache-2.0
//
// The libraries that scripts have besides `redis`: Lua's own, as far as they are harmless and the
// same on every machine, and those that Redis adds. store/lua/lua_libraries.cc says what is left
// out and why.
#pragma once

#include <cstdint>
#include <string_view>

#include "store/keyspace/feature.h"
#include "store/lua/lua_hooks.h"
#include "store/lua/lua_region.h"

namespace kvorum::store {

void OpenLibraries(lua_State* lua);
// From now on a script can neither add a field to the table on top of the stack nor read one that
// is not there. For globals.
void ProtectTable(lua_State* lua);

// Each opens one library and leaves nothing on the stack.
void OpenPatterns(lua_State* lua);  // lua_patterns.cc: string.find and its kind
void OpenMath(lua_State* lua);      // lua_math.cc
void OpenBit(lua_State* lua);       // lua_bit.cc
void OpenStruct(lua_State* lua);    // lua_struct.cc
void OpenMsgpack(lua_State* lua);   // lua_msgpack.cc
void OpenJson(lua_State* lua);      // lua_json.cc

// Sets the start of math.random.
void SeedRandom(lua_State* lua, uint64_t seed);

inline void PushText(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}
inline std::string_view TextAt(lua_State* lua, int at) {
  size_t size = 0;
  const char* const text = luaL_checklstring(lua, at, &size);
  return {text, size};
}

// Call it before Lua runs. From kImportLevel on, `server` is a second name of `redis`, as in
// Valkey.
void SetLuaLevel(FeatureLevel level);
[[nodiscard]] FeatureLevel LuaLevel();
// Whether the libraries are those of kNewCommandsLevel. Scripts see addresses, so at lower levels
// nothing may be added to them.
[[nodiscard]] bool HasNewerLibraries();

}  // namespace kvorum::store
