// SPDX-License-Identifier: Apache-2.0
//
// Known holes in the sandboxes of Redis and of its libraries, each with a script that used it. The
// process must live, and the next script must find nothing. The reply shows which rule has stopped
// the script.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

struct Hole {
  std::string_view name;
  std::string_view script;
  std::string_view reply;  // the beginning of the reply
};

constexpr Hole kHoles[] = {
    {"CVE-2015-8080, 2018-11219, 2020-14147: sizes in struct's formats overflow",
     "return struct.pack('>I2147483648', 10)", "(error) ERR"},
    {"the same", "return struct.unpack('>I4294967297', 'abcdefgh')", "(error) ERR"},
    {"the same", "return struct.unpack('c2147483647', 'abc')", "(error) ERR"},
    {"the same", "return struct.unpack('!4294967296 i', 'abcd')", "(error) ERR"},
    {"the same", "return struct.unpack('i', 'abcd', 2^31)", "(error) ERR"},
    {"the same", "return struct.unpack('i', 'abcd', -2^63)", "(error) ERR"},
    {"the same", "return struct.size('c99999999999999999999')", "(error) ERR"},
    {"CVE-2018-11218: cmsgpack uses more of Lua's stack than there is",
     "return cmsgpack.unpack(string.rep('\\145', 100000))", "(error) ERR"},
    {"the same", "return #{cmsgpack.unpack(string.rep('\\1', 100000))}", "(error) ERR"},
    {"the same", "local t = {} t[1] = t return #cmsgpack.pack(t)", "(integer)"},
    {"the same", "local t = {} for i = 1, 7000 do t[i] = 1 end return #cmsgpack.pack(unpack(t))",
     "(integer) 7000"},
    {"CVE-2021-32626: arguments of redis.call use more of Lua's stack than there is",
     "local t = {} for i = 1, 7000 do t[i] = 'x' end return redis.call('sadd', 's', unpack(t))",
     "(integer) 1"},
    {"the same",
     "local t = {} for i = 1, 7990 do t[i] = 'x' end return redis.call('sadd', 's', unpack(t))",
     "(integer) 0"},
    {"the same, for nested replies", "local t = {} for i = 1, 100000 do t = {t} end return t",
     "1) 1) 1)"},
    {"CVE-2022-0543: package.loadlib", "return package", "(error) ERR user_script:1: Script att"},
    {"the same", "return require('os')", "(error) ERR user_script:1: Script attempted"},
    {"CVE-2022-24834: cjson counts text in an int",
     "local s = string.rep('\\1', 2^23) local t = {} for i = 1, 200 do t[i] = s end "
     "return #cjson.encode(t)",
     "(error) ERR user_script:1: not enough memory"},
    {"CVE-2024-31449: bit.tohex negates the smallest number",
     "return bit.tohex(65535, -2147483648)", "\"0000FFFF\""},
    {"CVE-2024-46981: a finalizer sees what was freed", "return newproxy(true)",
     "(error) ERR user_script:1: Script attempted"},
    {"the same", "return collectgarbage('count')", "(error) ERR user_script:1: Script attempted"},
    {"the same: only userdata has finalizers",
     "setmetatable({}, {__gc = function() redis.call('set', 'gc', '1') end}) "
     "for i = 1, 100000 do local t = {} end return redis.call('exists', 'gc')",
     "(integer) 0"},
    {"CVE-2025-46817: unpack loses half of a large range",
     "return {unpack({1,2,3}, -2, 2147483647)}",
     "(error) ERR user_script:1: too many results to unpack"},
    {"the same", "return #{unpack({}, 0, 2^31)}", "(error) ERR"},
    {"CVE-2025-46819: a long string without an end", "return [=======[ x",
     "(error) ERR Error comp"},
    {"the same", "return loadstring('return [' .. string.rep('=', 2^22))", "(nil)"},
    {"byte code is not checked", "return tostring(loadstring(string.char(27) .. 'Lua'))",
     "\"nil\""},
    {"the same", "return string.dump(function() end)", "(error) ERR"},
    {"environments lead out", "return getfenv(0)", "(error) ERR user_script:1: Script attempted"},
    {"files", "return io", "(error) ERR user_script:1: Script attempted"},
    {"the same", "return dofile('/etc/passwd')", "(error) ERR user_script:1: Script attempted"},
    {"the debug library", "return debug", "(error) ERR user_script:1: Script attempted"},
    {"a format that writes more than its buffer", "return #string.format('%99.99f', -1e308)",
     "(integer) "},
    {"an error that cannot be told", "error(setmetatable({}, {__tostring = error}))",
     "(error) ERR"},
    {"the same", "error()", "(error) ERR"},
    {"an error while an error is handled",
     "return xpcall(function() error('a') end, function() error('b') end)", "(nil)"},
    {"a coroutine counts for itself", "return coroutine.wrap(function() while true do end end)()",
     "(error) ERR the script took"},
    {"recursion in C", "local s = string.rep('(', 10000) return loadstring('return ' .. s)",
     "(nil)"},
    {"the same", "return #string.gsub('a', '.', string.rep('%1', 2^20))", "(integer) 1048576"},
    {"the same",
     "local t = setmetatable({}, {}) getmetatable(t).__index = function(t, k) return t[k] end "
     "return t.x",
     "(error) ERR"},
};

TEST(LuaHoles, AreClosed) {
  Store store;
  const std::string before = store.Run({"EVAL", "return {tostring({}), tostring(redis)}", "0"});
  for (const Hole& hole : kHoles) {
    const std::string reply = store.Run({"EVAL", std::string(hole.script), "0"});
    EXPECT_TRUE(reply.starts_with(hole.reply)) << hole.name << "\n"
                                               << hole.script << "\n"
                                               << reply.substr(0, 300);
    EXPECT_EQ(store.Run({"EVAL", "return {tostring({}), tostring(redis)}", "0"}), before);
  }
}

// CVE-2022-24735, 2025-46818: a script changes what the scripts of other users see.
TEST(LuaHoles, NothingIsLeftForTheNextScript) {
  Store store;
  for (const std::string_view script :
       {"redis.call = function() return 'mine' end return 1",
        "string.sub = function() return 'mine' end return 1",
        "getmetatable('').__index = function() return 'mine' end return 1",
        "getmetatable('').__add = function() return 'mine' end return 1",
        "rawset(_G, 'mine', 1) return 1", "table.sort = nil return 1",
        "cjson.encode_number_precision(1) return 1", "cjson.encode_max_depth(1) return 1",
        "math.randomseed(5) return 1"}) {
    EXPECT_EQ(store.Run({"EVAL", std::string(script), "0"}), "(integer) 1") << script;
    EXPECT_EQ(
        store.Run({"EVAL",
                   "redis.call('set', 'k', ('value'):sub(1, 3)) local t = {2, 1} "
                   "table.sort(t) return {redis.call('get', 'k'), t[1], rawget(_G, 'mine') == "
                   "nil, cjson.encode({{0.25}}), pcall(function() return 'a' + 1 end)}",
                   "0"}),
        "1) \"val\"\n2) (integer) 1\n3) (integer) 1\n4) \"[[0.25]]\"\n5) (nil)\n6) "
        "\"user_script:1: attempt to perform arithmetic on a string value\"")
        << script;
  }
}

}  // namespace
}  // namespace kvorum::store
