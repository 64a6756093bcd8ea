// SPDX-License-Identifier: Apache-2.0
//
// The library `cjson`, compared with the original: the same text, values and errors.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/rng.h"
#include "store/lua/lua_libraries.h"
#include "store/lua/lua_meter.h"

// The library's own header lacks `extern "C"`.
extern "C" int luaopen_cjson(lua_State* lua);

namespace kvorum::store {
namespace {

// An interpreter with the C library's allocator, and the original library or ours.
class Json {
 public:
  explicit Json(bool ours) : lua_(luaL_newstate()) {
    luaL_openlibs(lua_);
    if (ours) {
      OpenJson(lua_);
      return;
    }
    lua_pushcfunction(lua_, luaopen_cjson);
    lua_call(lua_, 0, 1);
    lua_setglobal(lua_, "cjson");
  }
  Json(const Json&) = delete;
  Json& operator=(const Json&) = delete;
  ~Json() { lua_close(lua_); }

  std::string Run(const std::string& body, const std::string& text = "") {
    LuaMeter::Begin();
    PushText(lua_, text);
    lua_setglobal(lua_, "text");
    const bool failed = luaL_dostring(lua_, body.c_str()) != 0;
    std::string result(failed ? "error: " : "");
    result += lua_tostring(lua_, -1) == nullptr ? "nil" : TextAt(lua_, -1);
    lua_settop(lua_, 0);
    return result;
  }

 private:
  lua_State* lua_;
};

std::string RandomText(Rng& rng, int depth) {
  constexpr std::string_view kScalars[] = {"1",
                                           "-2.5e3",
                                           "0",
                                           "007",
                                           "0x1F",
                                           "+5",
                                           "-",
                                           "1e400",
                                           "nan",
                                           "-inf",
                                           "true",
                                           "false",
                                           "null",
                                           "nul",
                                           "tru",
                                           "",
                                           "\"\"",
                                           "\"a/b\"",
                                           "\"\\n\"",
                                           "\"\\x\"",
                                           "\"\\u00e9\"",
                                           "\"\\u12\"",
                                           "\"\\ud83d\\ude00\"",
                                           "\"\\ud83d\"",
                                           "\"\\udc00\"",
                                           "\"\x7f\x01\"",
                                           "\"open",
                                           "0.1",
                                           "123456789012345678",
                                           "1E+2",
                                           ".5",
                                           "5.",
                                           "'a'",
                                           "1e-400",
                                           "5e-324",
                                           "2.2250738585072011e-308",
                                           "-0",
                                           "--1",
                                           "-+1",
                                           "+-1",
                                           "0x",
                                           "0xg",
                                           "0x1p4",
                                           "-0x.8",
                                           "Infinity",
                                           "iNf",
                                           "NaN(12)",
                                           "nan(",
                                           "1e",
                                           "1e+",
                                           "1.7976931348623157e308",
                                           "8.98846567431158e307",
                                           "9007199254740993",
                                           "1.5e3x"};
  if (depth == 0 || rng.OneIn(1, 3)) {
    return std::string(kScalars[rng.OneIn(1, 2) ? rng.Below(2) : rng.Below(std::size(kScalars))]);
  }
  const bool object = rng.OneIn(1, 2);
  std::string text = object ? "{" : "[";
  for (uint64_t left = rng.Below(4); left > 0; --left) {
    if (object) text += "\"k" + std::to_string(rng.Below(9)) + (rng.OneIn(1, 30) ? "\"" : "\":");
    text += RandomText(rng, depth - 1);
    if (left > 1 || rng.OneIn(1, 30)) text += rng.OneIn(1, 5) ? " ,\t" : ",";
  }
  return text + (rng.OneIn(1, 30) ? "" : object ? "}" : "]");
}

TEST(LuaJson, DecodesAsTheOriginal) {
  Json original(false);
  Json ours(true);
  Rng rng(11);
  size_t good = 0;
  for (int i = 0; i < 30'000; ++i) {
    std::string text = RandomText(rng, 4);
    if (rng.OneIn(1, 40)) text[rng.Below(text.size() + 1)] = '\0';
    const std::string body =
        "local v = cjson.decode(text) return type(v) .. (v == cjson.null and '' or "
        "type(v) == 'table' and cjson.encode(v) or tostring(v))";
    const std::string expected = original.Run(body, text);
    ASSERT_EQ(ours.Run(body, text), expected) << text;
    if (!expected.starts_with("error")) ++good;
  }
  EXPECT_GT(good, 10'000U);
}

TEST(LuaJson, EncodesAsTheOriginal) {
  Json original(false);
  Json ours(true);
  const std::vector<std::string> bodies = {
      "return cjson.encode()",
      "return cjson.encode(1, 2)",
      "return cjson.encode(nil)",
      "return cjson.encode({})",
      "return cjson.encode({1, 2, nil, 4})",
      "return cjson.encode({[1]=1, [3]=3})",
      "return cjson.encode({[1]=1, [30]=3})",
      "return cjson.encode({[1.5]=1})",
      "return cjson.encode({[0]=1})",
      "return cjson.encode({[-1]=1, a=2})",
      "return cjson.encode({1, a=2})",
      "return cjson.encode({[true]=1})",
      "return cjson.encode({[{}]=1})",
      "return cjson.encode(print)",
      "return cjson.encode({print})",
      "return cjson.encode(coroutine.create(print))",
      "return cjson.encode(0/0)",
      "return cjson.encode({1/0})",
      "return cjson.encode({2^53, 0.1, 1e100, -0, 1/3, 1e15, 1e-7})",
      "return cjson.encode('\\0\\1\\8\\9\\10\\12\\13\\31 \"/\\\\\\127\\200\\255')",
      "return cjson.encode({cjson.null, true, false})",
      "local t = {} t[1] = t return cjson.encode(t)",
      "local t = {} for i = 1, 999 do t = {t} end return cjson.encode(t)",
      "local t = {} for i = 1, 1000 do t = {t} end return cjson.encode(t)",
      "return tostring(cjson.decode(string.rep('[', 1000) .. string.rep(']', 1000)) ~= nil)",
      "return cjson.decode(string.rep('[', 1001) .. string.rep(']', 1001))",
      "cjson.encode_max_depth(2) return cjson.encode({{{}}})",
      "cjson.encode_max_depth(1000) cjson.decode_max_depth(1) return cjson.decode('[[1]]')",
      "cjson.decode_max_depth(1000) return cjson.encode_max_depth(0)",
      "return cjson.encode_max_depth(1, 2)",
      "return cjson.encode_max_depth('x')",
      "return cjson.encode_number_precision(99)",
      "return cjson.encode_number_precision(3) .. cjson.encode(1/3)",
      "cjson.encode_number_precision(14) return tostring(cjson.encode_invalid_numbers('null')) .. "
      "cjson.encode({0/0, 1/0})",
      "return tostring(cjson.encode_invalid_numbers(true)) .. cjson.encode({0/0, 1/0, -1/0})",
      "return cjson.encode_invalid_numbers('x')",
      "return tostring(cjson.encode_invalid_numbers(false))",
      "return tostring(cjson.decode_invalid_numbers(false)) .. tostring(pcall(cjson.decode, "
      "'0x1'))",
      "return cjson.decode('[nan]')",
      "return cjson.decode('-x')",
      "return tostring(cjson.decode_invalid_numbers('on'))",
      "return table.concat({tostring(cjson.encode_sparse_array(true, 1, 1)), "
      "select(2, cjson.encode_sparse_array())}, ' ') .. cjson.encode({[5]=1})",
      "cjson.encode_sparse_array(false, 0) return cjson.encode({[50]=1})",
      "return cjson.encode_sparse_array(false, -1)",
      "return tostring(cjson.encode_keep_buffer()) .. tostring(cjson.encode_keep_buffer(false))",
      "local c = cjson.new() c.encode_number_precision(2) return c.encode(1/3) .. "
      "cjson.encode(1/3)",
      "return cjson._NAME .. cjson._VERSION .. tostring(cjson.null)",
      // Only Redis's copy of the original has the array mark.
      "local t = {} for k in pairs(cjson) do t[#t + 1] = not k:find('array_mt') and k or nil end "
      "table.sort(t) return "
      "table.concat(t)",
  };
  for (const std::string& body : bodies) EXPECT_EQ(ours.Run(body), original.Run(body)) << body;
}

}  // namespace
}  // namespace kvorum::store
