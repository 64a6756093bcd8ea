// SPDX-License-Identifier: Apache-2.0
#include "store/lua/lua_check.h"

#include <string>
#include <string_view>

#include "store/lua/lua_libraries.h"
#include "store/lua/lua_meter.h"

namespace kvorum::store {
namespace {

struct BuildProbe {
  std::string_view subject;
  const char* script;
  std::string_view outcome;  // the result and the work, as in release 0.6.0 on Debian 12
};

constexpr BuildProbe kBuildProbes[] = {
    {"luaS_newlstr", "local a = 'x' return a .. a .. 'y'", "xxy; 271"},
    {"luaO_str2d", "return '1234.5678' + 1", "1235.5678; 244"},
    {"luaV_tostring", "return string.len(12345)", "5; 316"},
    {"strcoll", "local a = 'ab' return a < 'ac'", "true; 238"},
    {"luaD_throw", "return pcall(error)", "false; 1157"},
    {"luaC_step", "for i = 1, 3000 do local t = {} end return {}", "table: 0x7e9000007cf0; 30487"},
    {"luaD_precall", "return select(2, pcall(math.max, 1, 2, 3, 4, 5, 6, 7, 8))", "8; 525"},
    {"lua_newthread", "return coroutine.create(function() end)", "thread: 0x7e90000076e0; 492"},
    {"luaL_checkstack", "return ('abcdefgh'):byte(1, 8)", "97; 278"},
    {"luaL_optinteger", "return tonumber('zzzzzzzz', 36)", "2821109907455; 253"},
    {"luaL_addlstring", "return ('abcd'):rep(3)", "abcdabcdabcd; 206"},
    {"luaL_prepbuffer", "return #('abcdefghi'):rep(1000):upper()", "9000; 8939"},
    {"luaL_pushresult", "return ('abcdefghijklmnop'):reverse()", "ponmlkjihgfedcba; 191"},
    {"lua_rawgeti", "return cjson.encode({unpack({1, 2})})", "[1,2]; 340"},
    {"lua_rawseti", "local t = cjson.decode('[1]') table.insert(t, 1, 2) return #t", "2; 469"},
    {"lua_next", "return cjson.encode({a = next({1})})", "{\"a\":1}; 333"},
    {"lua_tonumber", "return string.format('%d', 42.5)", "42; 217"},
    {"lua_tointeger", "return ('abc'):sub(2^70)", "abc; 201"},
    {"luaL_register", "return select(2, pcall(math.fmod))",
     "bad argument #2 to '?' (number expected, got no value); 1465"},
    {"pow", "local x = 10.1 return string.format('%.17g', x ^ 30.3)",
     "2.6973520046408843e+30; 301"},
    {"sprintf", "local nan = 0 / 0 return nan .. -nan", "-nan-nan; 260"},
    {"strtoul", "return tonumber('0b11', 2)", "nil; 179"},
    {"%", "local x = 1e9 return string.format('%.17g', x % 0.1)", "0; 292"},
    {"parameters",
     "local function f(a, b, c, d, e, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, ...) "
     "return {} end return (f())",
     "table: 0x7e9000007650; 968"},
};

std::string OutcomeOfProbe(const char* script) {
  constexpr size_t kEarlyCollectionBytes = 64 << 10;
  LuaRegion::Get().Clear();
  LuaMeter::Begin();
  lua_State* const lua = lua_newstate(LuaRegion::Allocate, nullptr);
  OpenLibraries(lua);
  lua_getglobal(lua, "tostring");
  const LuaMeter::WorkLimit counted(kNoLimit);
  LuaRegion::Extend(kEarlyCollectionBytes);
  if (luaL_loadstring(lua, script) == 0) lua_pcall(lua, 0, 1, 0);
  lua_pcall(lua, 1, 1, 0);
  std::string outcome = std::string(TextAt(lua, -1)) + "; " + std::to_string(LuaMeter::worked());
  LuaRegion::Extend(0);
  LuaRegion::Get().Clear();
  return outcome;
}

}  // namespace

Status CheckLuaBuild() {
  constexpr FeatureLevel kLevelOfProbes = 11;
  const FeatureLevel level = LuaLevel();
  SetLuaLevel(kLevelOfProbes);
  std::string faults;
  for (const BuildProbe& probe : kBuildProbes) {
    const std::string outcome = OutcomeOfProbe(probe.script);
    if (outcome == probe.outcome) continue;
    faults.append("\n  ").append(probe.subject).append(": '").append(outcome);
    faults.append("' instead of '").append(probe.outcome).append("'");
  }
  SetLuaLevel(level);
  if (faults.empty()) return Status::Ok();
  return {StatusCode::kInvalid,
          "this build runs scripts differently from other nodes, so their data would diverge. "
          "Build it again without your own compiler flags." +
              faults};
}

}  // namespace kvorum::store
