// SPDX-License-Identifier: Apache-2.0
//
// Makes Lua's own functions give the same results on every CPU. Three things differ in C: the cast
// of a double that does not fit, the bits of a NaN, and the order in which a call's arguments are
// evaluated. The results of x86-64 count. cmake/lua.cmake deals with a fourth, the operator %.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdarg>
#include <cstdio>
#include <cstring>
#include <string_view>
#include <vector>

#include "base/truncate.h"
#include "store/lua/lua_hooks.h"
#include "store/lua/lua_libraries.h"

namespace kvorum::store {
namespace {

// string.format asks for a number, casts it, and prints it. This is the number before the cast.
double last_number = 0;

// Arithmetic on x86-64 makes this NaN. There, lower feature levels show each NaN as it is. Other
// CPUs cannot know its sign, and this one is the likeliest.
double WithSameNan(double number) {
#if defined(__x86_64__)
  constexpr bool kHasOriginalNans = true;
#else
  constexpr bool kHasOriginalNans = false;
#endif
  if (!std::isnan(number) || (kHasOriginalNans && LuaLevel() < kOneNanLevel)) return number;
  return std::bit_cast<double>(uint64_t{0xFFF8} << 48);
}

int Remainder(lua_State* lua) {
  const double divisor = luaL_checknumber(lua, 2);
  lua_pushnumber(lua, std::fmod(luaL_checknumber(lua, 1), divisor));
  return 1;
}

int TimesPowerOfTwo(lua_State* lua) {
  const auto exponent = static_cast<int>(luaL_checkinteger(lua, 2));
  lua_pushnumber(lua, std::ldexp(luaL_checknumber(lua, 1), exponent));
  return 1;
}

// Each of Lua's formats ends with its only conversion.
int PrintOne(char* out, size_t room, const char* format, va_list argument) {
  const char conversion = std::string_view(format).back();
  const auto is_one_of = [conversion](const char* all) {
    return std::strchr(all, conversion) != nullptr;
  };
  if (is_one_of("c")) return std::snprintf(out, room, format, TruncateTo<int>(last_number));
  if (is_one_of("di")) return std::snprintf(out, room, format, TruncateTo<int64_t>(last_number));
  if (is_one_of("ouxX")) return std::snprintf(out, room, format, TruncateToUnsigned(last_number));
  if (is_one_of("eEfgG")) {
    return std::snprintf(out, room, format, WithSameNan(va_arg(argument, double)));
  }
  return std::vsnprintf(out, room, format, argument);
}

}  // namespace

// NOLINTBEGIN(misc-use-internal-linkage): the linker needs them

// Every library function gets its numbers from these two, ours too.
KV_LUA_HOOK(lua_Number, NumberAt, lua_tonumber, (lua_State * lua, int at)) {
  return last_number = WithSameNan(RealNumberAt(lua, at));
}

KV_LUA_HOOK(lua_Integer, IntegerAt, lua_tointeger, (lua_State * lua, int at)) {
  return TruncateTo<lua_Integer>(RealNumberAt(lua, at));
}

// Takes the place of sprintf in Lua's library, with the parameters of its fortified form.
extern "C" int LuaSprintf(char* out, int /*flag*/, size_t room, const char* format, ...) {
  // Lua's buffers hold every result, also where the compiler does not know their size.
  constexpr size_t kMostBytes = 512;
  va_list argument;
  va_start(argument, format);
  const int size = PrintOne(out, std::min(room, kMostBytes), format, argument);
  va_end(argument);
  return size;
}

// With two bad arguments, these functions must complain about the same one everywhere.
KV_LUA_HOOK(void, Library, luaL_register,
            (lua_State * lua, const char* name, const luaL_Reg* all)) {
  std::vector<luaL_Reg> functions;
  for (; all->name != nullptr; ++all) {
    functions.push_back(*all);
    if (std::string_view(all->name) == "fmod") functions.back().func = Remainder;
    if (std::string_view(all->name) == "ldexp") functions.back().func = TimesPowerOfTwo;
  }
  functions.push_back(*all);
  RealLibrary(lua, name, functions.data());
}

// NOLINTEND(misc-use-internal-linkage)

}  // namespace kvorum::store
