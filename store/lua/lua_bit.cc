// SPDX-License-Identifier: Apache-2.0
//
// LuaJIT's library `bit`, which Redis has, too: operations on 32 bits.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>

#include "store/lua/lua_libraries.h"

namespace kvorum::store {

namespace {

// The argument modulo 2^32, rounded to the nearest integer.
uint32_t BitsAt(lua_State* lua, int at) {
  const double number = std::nearbyint(luaL_checknumber(lua, at));
  if (!(std::fabs(number) < 0x1p62)) return 0;
  return static_cast<uint32_t>(static_cast<int64_t>(number));
}

int Push(lua_State* lua, uint32_t bits) {
  lua_pushnumber(lua, static_cast<int32_t>(bits));
  return 1;
}

int ToBit(lua_State* lua) { return Push(lua, BitsAt(lua, 1)); }
int Not(lua_State* lua) { return Push(lua, ~BitsAt(lua, 1)); }
int Swap(lua_State* lua) { return Push(lua, std::byteswap(BitsAt(lua, 1))); }

template <class Operation>
int Fold(lua_State* lua, Operation operation) {
  uint32_t bits = BitsAt(lua, 1);
  for (int i = lua_gettop(lua); i > 1; --i) bits = operation(bits, BitsAt(lua, i));
  return Push(lua, bits);
}
int And(lua_State* lua) {
  return Fold(lua, [](uint32_t a, uint32_t b) { return a & b; });
}
int Or(lua_State* lua) {
  return Fold(lua, [](uint32_t a, uint32_t b) { return a | b; });
}
int Xor(lua_State* lua) {
  return Fold(lua, [](uint32_t a, uint32_t b) { return a ^ b; });
}

template <class Operation>
int Shift(lua_State* lua, Operation operation) {
  const uint32_t places = BitsAt(lua, 2) & 31;  // checked first, on every CPU
  return Push(lua, operation(BitsAt(lua, 1), places));
}
int Left(lua_State* lua) {
  return Shift(lua, [](uint32_t a, uint32_t n) { return a << n; });
}
int Right(lua_State* lua) {
  return Shift(lua, [](uint32_t a, uint32_t n) { return a >> n; });
}
int Arithmetic(lua_State* lua) {
  return Shift(lua, [](uint32_t a, uint32_t n) {
    return static_cast<uint32_t>(static_cast<int32_t>(a) >> n);
  });
}
int RotateLeft(lua_State* lua) {
  return Shift(lua, [](uint32_t a, uint32_t n) { return std::rotl(a, static_cast<int>(n)); });
}
int RotateRight(lua_State* lua) {
  return Shift(lua, [](uint32_t a, uint32_t n) { return std::rotr(a, static_cast<int>(n)); });
}

// At most eight digits, whatever the script asks for (CVE-2024-31449).
int ToHex(lua_State* lua) {
  uint32_t bits = BitsAt(lua, 1);
  const auto wanted = lua_isnone(lua, 2) ? 8 : static_cast<int32_t>(BitsAt(lua, 2));
  const char* const digits = wanted < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
  const int64_t count = std::min<int64_t>(std::abs(int64_t{wanted}), 8);
  char text[8];
  for (int64_t i = count; i-- > 0; bits >>= 4) text[i] = digits[bits & 15];
  PushText(lua, {text, static_cast<size_t>(count)});
  return 1;
}

}  // namespace

void OpenBit(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {
      {"tobit", ToBit},    {"bnot", Not},        {"bswap", Swap},
      {"band", And},       {"bor", Or},          {"bxor", Xor},
      {"lshift", Left},    {"rshift", Right},    {"arshift", Arithmetic},
      {"rol", RotateLeft}, {"ror", RotateRight}, {"tohex", ToHex},
      {nullptr, nullptr}};
  luaL_register(lua, "bit", kFunctions);
  lua_pop(lua, 1);
}

}  // namespace kvorum::store
