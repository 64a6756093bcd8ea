// SPDX-License-Identifier: Apache-2.0
//
// The base of scripts: memory that starts from an image; patterns, compared with Lua's; numbers,
// compared with the C library's.
#include <gtest/gtest.h>

#include <cmath>
#include <cstring>
#include <string>
#include <vector>

#include "base/rng.h"
#include "store/keyspace/script_cache.h"
#include "store/lua/lua_libraries.h"
#include "store/lua/lua_math.h"
#include "store/lua/lua_meter.h"
#include "store/lua/lua_region.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

// Evaluates expressions in an interpreter with the C library's allocator.
class Plain {
 public:
  explicit Plain(bool ours) : lua_(luaL_newstate()) {
    luaL_openlibs(lua_);
    if (ours) OpenPatterns(lua_);
  }
  Plain(const Plain&) = delete;
  Plain& operator=(const Plain&) = delete;
  ~Plain() { lua_close(lua_); }

  std::string Run(const std::string& body) {
    LuaMeter::Begin();
    const bool failed = luaL_dostring(lua_, body.c_str()) != 0;
    const char* const text = lua_tostring(lua_, -1);
    std::string result = failed ? "error" : text == nullptr ? "nil" : text;
    lua_settop(lua_, 0);
    return result;
  }

 private:
  lua_State* lua_;
};

TEST(Lua, PatternsMatchAsLuasDo) {
  Plain lua(false);
  Plain ours(true);
  Rng rng(5);
  const std::vector<std::string> parts = {
      "a", "b", ".", "%a", "%D",   "[ab]", "[^a]",  "*",     "+",  "-", "?",   "(",
      ")", "$", "^", "%1", "%b()", "()",   "[a-c]", "%f[a]", "%%", "x", "[]]", "%s"};
  size_t matched = 0;
  for (int i = 0; i < 20'000; ++i) {
    std::string pattern;
    for (uint64_t n = rng.Below(6) + 1; n > 0; --n) pattern += parts[rng.Below(parts.size())];
    std::string text;
    for (uint64_t n = rng.Below(12); n > 0; --n) text += "aabbc()x ]%"[rng.Below(11)];
    const std::string call =
        "local t, p = '" + text + "', '" + pattern + "' " +
        "local function all(...) local s = '' for i = 1, select('#', ...) do s = s .. "
        "tostring((select(i, ...))) .. ',' end return s end ";
    for (const std::string_view rest :
         {"return all(string.find(t, p))", "return all(string.match(t, p, 2))",
          "return all(string.gsub(t, p, '<%0>'))", "return all(string.gsub(t, p, '%1', 2))",
          "local s = '' for a, b in string.gmatch(t, p) do s = s .. tostring(a) .. ';' end return "
          "s"}) {
      const std::string expected = lua.Run(call + std::string(rest));
      ASSERT_EQ(ours.Run(call + std::string(rest)), expected) << pattern << " | " << text << rest;
      if (expected != "error" && expected != "nil,") ++matched;
    }
  }
  EXPECT_GT(matched, 10'000U);
}

TEST(Lua, NumbersAreThoseOfTheCLibraryToFifteenDigits) {
  Rng rng(6);
  for (int i = 0; i < 20'000; ++i) {
    const double x = std::ldexp(1 + static_cast<double>(rng.Below(1'000'000)) / 1e6,
                                static_cast<int>(rng.Below(40)) - 20);
    const double y = (static_cast<double>(rng.Below(2'000'000)) - 1e6) / 1e5;
    EXPECT_NEAR(SameLog(x), std::log(x), 1e-15 + std::fabs(std::log(x)) * 1e-15);
    EXPECT_NEAR(SameExp(y) / std::exp(y), 1, 1e-14);
    EXPECT_NEAR(SamePow(x, y) / std::exp(y * std::log(x)), 1, 1e-12);
  }
  for (double x = -12; x < 12; x += 0.01) {
    EXPECT_NEAR(SameSin(x), std::sin(x), 1e-15);
    EXPECT_NEAR(SameCos(x), std::cos(x), 1e-15);
    EXPECT_NEAR(SameAtan(x), std::atan(x), 1e-15);
    EXPECT_NEAR(SameSinh(x), std::sinh(x), std::fabs(std::sinh(x)) * 1e-14);
    EXPECT_NEAR(SameCosh(x), std::cosh(x), std::cosh(x) * 1e-14);
    EXPECT_NEAR(SameTanh(x), std::tanh(x), 1e-15);
    const double part = x / 12;
    EXPECT_NEAR(SameAsin(part), std::asin(part), 1e-15);
    EXPECT_NEAR(SameAcos(part), std::acos(part), 1e-15);
    for (const double y : {-3.0, -0.0, 0.0, 1e-9, 5.0, HUGE_VAL}) {
      EXPECT_NEAR(SameAtan2(y, x), std::atan2(y, x), 1e-15) << y << " " << x;
      EXPECT_NEAR(SameAtan2(x, y), std::atan2(x, y), 1e-15) << x << " " << y;
    }
  }
  EXPECT_NEAR(SameSin(1e6), std::sin(1e6), 1e-10);
  EXPECT_EQ(SameAcos(1), 0);
  EXPECT_TRUE(std::isnan(SameSin(HUGE_VAL)) && std::isnan(SameAsin(2)));
  EXPECT_EQ(SamePow(2, 10), 1024);
  EXPECT_EQ(SamePow(10, -2), 0.01);
  EXPECT_EQ(SamePow(-2, 3), -8);
  EXPECT_EQ(SamePow(0, -1), HUGE_VAL);
  EXPECT_TRUE(std::isnan(SamePow(-2, 0.5)));
}

// Addresses and the garbage collector would show any trace of an earlier script.
TEST(Lua, AScriptDoesNotSeeWhatRanBeforeIt) {
  const std::string script =
      "local t = {} for i = 1, 50 do t[{}] = i t['k' .. i] = i end local s = '' "
      "for k, v in pairs(t) do s = s .. v .. ' ' end return s .. tostring({}) .. tostring(t)";
  Store one;
  const std::string first = one.Run({"EVAL", script, "0"});
  Rng rng(7);
  for (int i = 0; i < 50; ++i) {
    one.Run({"EVAL",
             "local t = {} for i = 1, " + std::to_string(rng.Below(5000)) +
                 " do t[i] = 'x' .. (i * " + std::to_string(rng.Below(100)) + ") end return #t",
             "0"});
    if (i % 10 == 0) one.Run({"EVAL", "return string.rep('x', 30000000) .. nil", "0"});
    ASSERT_EQ(one.Run({"EVAL", script, "0"}), first);
  }
}

TEST(Lua, GeneratedScriptsDoNotPushOutLoadedOnes) {
  Store store;
  const std::string loaded = ScriptName("return 1");
  store.Run({"EVAL", "return 1", "0"});
  store.Run({"EVAL", "return 2", "0"});
  store.Run({"SCRIPT", "LOAD", "return 1"});
  EXPECT_EQ(store.machine().scripts().cached_scripts, 2U);
  store.Reload();
  for (int i = 0; i < 20; ++i)
    store.Run({"EVAL", "--" + std::to_string(i) + std::string(1'000'000, 'x'), "0"});
  EXPECT_EQ(store.Run({"EVALSHA", loaded, "0"}), "(integer) 1");
  EXPECT_TRUE(store.Run({"EVALSHA", ScriptName("return 2"), "0"}).starts_with("(error) NOSCRIPT"));
  store.Run({"SCRIPT", "FLUSH"});
  EXPECT_EQ(store.machine().scripts().cached_scripts, 0U);
}

TEST(Lua, ScriptCacheUsesTheCacheOfEval) {
  Store store;
  store.Run({"SCRIPT", "LOAD", "return 1"});
  store.Run({"SCRIPT", "CACHE", "return 1"});
  store.Run({"SCRIPT", "CACHE", "return 2"});
  EXPECT_EQ(store.Run({"EVALSHA", ScriptName("return 2"), "0"}), "(integer) 2");
  for (int i = 0; i < 20; ++i)
    store.Run({"SCRIPT", "CACHE", "--" + std::to_string(i) + std::string(1'000'000, 'x')});
  EXPECT_EQ(store.Run({"EVALSHA", ScriptName("return 1"), "0"}), "(integer) 1");
  EXPECT_TRUE(store.Run({"EVALSHA", ScriptName("return 2"), "0"}).starts_with("(error) NOSCRIPT"));
}

// A size beyond the last class once read past the table of free blocks, and Lua wrote there.
TEST(Lua, NoBlockIsLargerThanTheRegion) {
  LuaRegion& region = LuaRegion::Get();
  const std::string image = region.Image();
  void* const block = LuaRegion::Allocate(nullptr, nullptr, 0, 5000);
  std::memset(block, 'x', 5000);
  for (size_t bytes = LuaRegion::kBytes; bytes != 0; bytes *= 2) {
    EXPECT_EQ(LuaRegion::Allocate(nullptr, nullptr, 0, bytes), nullptr);
    EXPECT_EQ(LuaRegion::Allocate(nullptr, block, 5000, bytes), nullptr);
  }
  region.Restore(image);
  Store store;
  for (int power = 24; power < 31; ++power) {
    const std::string script = "local s = string.rep('x', 2^23) local t = {} for i = 1, 2^" +
                               std::to_string(power - 23) +
                               " do t[i] = s end return #table.concat(t)";
    const std::string reply = store.Run({"EVAL", script, "0"});
    EXPECT_TRUE(reply.starts_with("(error) ERR not enough memory") || power < 26) << reply;
  }
}

TEST(Lua, APatternCannotRunForEver) {
  Store store;
  const std::string reply = store.Run({"EVAL",
                                       "return string.find(string.rep('a', 40), string.rep('a?', "
                                       "40) .. string.rep('a', 40) .. 'b')",
                                       "0"});
  EXPECT_NE(reply.find("took too long"), std::string::npos) << reply;
  EXPECT_NE(
      store.Run({"EVAL", "return string.find(string.rep('a', 9999), string.rep('a?', 9999))", "0"})
          .find("ERR"),
      std::string::npos);
}

TEST(Lua, HolesOfOtherSandboxesAreClosed) {
  Store store;
  for (const std::string_view script :
       {"return tostring(loadstring(string.char(27) .. 'Lua'))", "return unpack({}, 0, 2^31)",
        "return #{unpack({}, -2^31, 2^31-1)}", "return getfenv()", "return package.loadlib",
        "return io.open('/etc/passwd')", "return debug.getinfo(1)", "return dofile('/etc/passwd')",
        "return setmetatable(_G, nil)", "return newproxy(true)", "return collectgarbage('count')",
        "return struct.pack('I2147483648', 1)", "return struct.unpack('c0', 'abc')",
        "return cmsgpack.unpack(string.rep(string.char(145), 100000))",
        "local t = {} t[1] = t return cmsgpack.pack(t) .. nil",
        "return cjson.encode((function() local t = {} t[1] = t return t end)())"}) {
    const std::string reply = store.Run({"EVAL", std::string(script), "0"});
    EXPECT_TRUE(reply.starts_with("(error) ERR") || reply == "\"nil\"") << script << ": " << reply;
  }
  EXPECT_EQ(store.Run({"EVAL", "return #bit.tohex(65535, -2147483648)", "0"}), "(integer) 8");
}

}  // namespace
}  // namespace kvorum::store
