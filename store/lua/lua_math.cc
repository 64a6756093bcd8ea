// SPDX-License-Identifier: Apache-2.0
//
// The library `math`.
#include "store/lua/lua_math.h"

#include <cmath>
#include <cstdint>
#include <cstring>
#include <limits>

#include "base/truncate.h"
#include "store/geo/earth.h"
#include "store/lua/lua_libraries.h"
#include "store/lua/lua_redis.h"
#include "store/lua/script_intent.h"

// Lua's operator ^ calls this instead of the C library's pow (cmake/lua_hooks.cmake).
extern "C" double LuaPow(double x, double y) { return kvorum::store::SamePow(x, y); }

namespace kvorum::store {

namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();
constexpr double kNan = std::numeric_limits<double>::quiet_NaN();

}  // namespace

double SameSin(double x) {
  if (!std::isfinite(x)) return kNan;
  return Sine(std::remainder(x, 2 * kPi));
}

double SameCos(double x) { return std::isfinite(x) ? Cosine(x) : kNan; }

double SameAsin(double x) {
  if (!(std::fabs(x) <= 1)) return kNan;
  return std::copysign(Arcsine(std::fabs(x)), x);
}

double SameAcos(double x) {
  if (!(std::fabs(x) <= 1)) return kNan;
  const double angle = 2 * Arcsine(std::sqrt((1 - std::fabs(x)) / 2));
  return x < 0 ? kPi - angle : angle;
}

double SameAtan(double x) {
  if (std::isnan(x)) return x;
  double size = std::fabs(x);
  const bool steep = size > 1;
  if (steep) size = 1 / size;
  // Halve the angle three times: then the series needs few terms.
  for (int i = 0; i < 3; ++i) size /= 1 + std::sqrt(1 + size * size);
  const double square = size * size;
  double sum = 0;
  for (int n = 19; n >= 1; n -= 2) sum = 1.0 / n - square * sum;
  const double angle = 8 * (size * sum);
  return std::copysign(steep ? kPi / 2 - angle : angle, x);
}

double SameAtan2(double y, double x) {
  if (std::isnan(x) || std::isnan(y)) return kNan;
  double angle = kPi / 2;
  if (std::isinf(x) && std::isinf(y)) {
    angle = kPi / 4;
  } else if (y == 0 || x != 0) {
    angle = y == 0 ? 0 : SameAtan(std::fabs(y / x));
  }
  return std::copysign(std::signbit(x) ? kPi - angle : angle, y);
}

double SameSinh(double x) {
  if (std::fabs(x) > 0.5) {
    const double half = SameExp(std::fabs(x) / 2);
    return std::copysign(half / 2 * half - 0.5 / half / half, x);
  }
  double sum = 1;
  for (int n = 14; n >= 2; n -= 2) sum = 1 + x * x / (n * (n + 1)) * sum;
  return x * sum;
}

double SameCosh(double x) {
  const double half = SameExp(std::fabs(x) / 2);
  return half / 2 * half + 0.5 / half / half;
}

double SameTanh(double x) {
  return std::fabs(x) > 20 ? std::copysign(1, x) : SameSinh(x) / SameCosh(x);
}

namespace {

double Tan(double x) { return SameSin(x) / SameCos(x); }

template <double (*kFunction)(double)>
int One(lua_State* lua) {
  lua_pushnumber(lua, kFunction(luaL_checknumber(lua, 1)));
  return 1;
}
double Log10(double x) {
  // For powers of ten the result is exact.
  const double log = SameLog(x) / SameLog(10);
  const double near = std::floor(log + 0.5);
  return std::fabs(near) <= 22 && SamePow(10, near) == x ? near : log;
}
// The order of the checks is replicated behaviour, so it is not left to the compiler.
template <double (*kFunction)(double, double)>
int Two(lua_State* lua) {
  const double second = luaL_checknumber(lua, 2);
  lua_pushnumber(lua, kFunction(luaL_checknumber(lua, 1), second));
  return 1;
}

// As in Redis, every script gets the same numbers, unless it calls randomseed. The generator is
// that of drand48 (POSIX), and its state is in the registry.
constexpr const char* kSeed = "random";
constexpr uint64_t kMask = (uint64_t{1} << 48) - 1;
void Seed(lua_State* lua, uint64_t state) {
  lua_pushlstring(lua, reinterpret_cast<const char*>(&state), sizeof(state));
  lua_setfield(lua, LUA_REGISTRYINDEX, kSeed);
}
double NextRandom(lua_State* lua) {
  lua_getfield(lua, LUA_REGISTRYINDEX, kSeed);
  uint64_t state = 0;
  std::memcpy(&state, lua_tostring(lua, -1), sizeof(state));
  lua_pop(lua, 1);
  state = (state * 0x5DEECE66DULL + 0xB) & kMask;
  Seed(lua, state);
  return static_cast<double>(state >> 17) / 2147483648.0;
}
int Random(lua_State* lua) {
  ScriptRun* const run = ScriptRun::current;
  if (run != nullptr && !run->has_own_seed) BeforeDraw(*run);
  const double random = NextRandom(lua);
  const int count = lua_gettop(lua);
  if (count == 0) {
    lua_pushnumber(lua, random);
    return 1;
  }
  const lua_Number low = count == 1 ? 1 : std::floor(luaL_checknumber(lua, 1));
  const lua_Number high = std::floor(luaL_checknumber(lua, count == 1 ? 1 : 2));
  luaL_argcheck(lua, low <= high, count, "interval is empty");
  lua_pushnumber(lua, std::floor(random * (high - low + 1)) + low);
  return 1;
}
int Randomseed(lua_State* lua) {
  const auto seed = static_cast<uint32_t>(TruncateTo<int64_t>(luaL_checknumber(lua, 1)));
  Seed(lua, uint64_t{seed} << 16 | 0x330E);
  if (ScriptRun::current != nullptr) ScriptRun::current->has_own_seed = true;
  return 0;
}

}  // namespace

void OpenMath(lua_State* lua) {
  lua_pushcfunction(lua, luaopen_math);
  lua_call(lua, 0, 0);
  lua_getglobal(lua, "math");
  constexpr luaL_Reg kFunctions[] = {
      {"exp", One<SameExp>},      {"log", One<SameLog>},     {"log10", One<Log10>},
      {"pow", Two<SamePow>},      {"sin", One<SameSin>},     {"cos", One<SameCos>},
      {"tan", One<Tan>},          {"asin", One<SameAsin>},   {"acos", One<SameAcos>},
      {"atan", One<SameAtan>},    {"atan2", Two<SameAtan2>}, {"sinh", One<SameSinh>},
      {"cosh", One<SameCosh>},    {"tanh", One<SameTanh>},   {"random", Random},
      {"randomseed", Randomseed}, {nullptr, nullptr}};
  for (const luaL_Reg* function = kFunctions; function->name != nullptr; ++function) {
    lua_pushcfunction(lua, function->func);
    lua_setfield(lua, -2, function->name);
  }
  lua_pop(lua, 1);
}

void SeedRandom(lua_State* lua, uint64_t seed) { Seed(lua, seed & kMask); }

}  // namespace kvorum::store
