// SPDX-License-Identifier: Apache-2.0
//
// Lua's API, with our hooks. Include Lua only through this header.
//
// cmake/lua_hooks.cmake sends the calls between Lua's object files to the hooks, and these macros
// do the same for our own calls. Replacing the library functions in Lua instead would move
// addresses that the scripts in existing logs see.
#pragma once

// The names of the functions and of their parameters are Lua's.
// NOLINTBEGIN(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
#define luaL_addlstring hooked_luaL_addlstring
#define luaL_checkstack hooked_luaL_checkstack
#define luaL_optinteger hooked_luaL_optinteger
#define luaL_prepbuffer hooked_luaL_prepbuffer
#define luaL_pushresult hooked_luaL_pushresult
#define luaL_register hooked_luaL_register
#define lua_newthread hooked_lua_newthread
#define lua_next hooked_lua_next
#define lua_rawgeti hooked_lua_rawgeti
#define lua_rawseti hooked_lua_rawseti
#define lua_tointeger hooked_lua_tointeger
#define lua_tonumber hooked_lua_tonumber
// NOLINTEND(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)

// Lua is built as C++: its errors are exceptions, and objects on the way are destroyed.
#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>

// Declares Lua's function as Real<Name>, and begins the definition of its hook.
#define KV_LUA_HOOK(Result, Name, symbol, parameters) \
  Result Real##Name parameters __asm__(#symbol);      \
  extern "C" Result hooked_##symbol parameters
