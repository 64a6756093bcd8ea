// SPDX-License-Identifier: Apache-2.0
//
// Results that C leaves to the CPU. `make cross` runs the same tests on arm64.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>

#include "base/crc32c.h"
#include "tests/base/paths.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

std::string ReadSource(const std::string& path) {
  std::stringstream text;
  text << std::ifstream(SourcePath(path)).rdbuf();
  return text.str();
}

std::string Eval(Store& store, const std::string& expression) {
  return store.Run({"EVAL", "return " + expression, "0"});
}

// The golden file has a checksum for each function. KVORUM_REWRITE=1 writes it anew, but a changed
// line means that old logs replay to other data.
TEST(SameOnEveryCpu, EveryLuaFunctionWithEdgeValues) {
  const std::string script = ReadSource("tests/cross/edges.lua");
  Store store;
  std::istringstream names(store.Bytes({"EVAL", script, "0"}));
  std::string found;
  for (std::string name; std::getline(names, name);) {
    if (name.starts_with('*') || name.starts_with('$')) continue;
    name.pop_back();  // the carriage return
    const std::string lines = store.Bytes({"EVAL_RO", script, "0", name});
    ASSERT_TRUE(lines.starts_with('*')) << name << ": " << lines;
    found += name + " " + std::to_string(Crc32c(0, lines)) + "\n";
  }
  if (std::getenv("KVORUM_REWRITE") != nullptr) {
    std::ofstream(SourcePath("tests/cross/edges.golden")) << found;
  }
  EXPECT_EQ(found, ReadSource("tests/cross/edges.golden"));
}

TEST(SameOnEveryCpu, CastsAndRemaindersAreThoseOfTheReleasesAtEveryLevel) {
  for (const FeatureLevel level : {kGroupsLevel, kFeatureLevel}) {
    Store store({}, level);
    EXPECT_EQ(Eval(store, "string.format('%x %x %d', -2147471303, 1e30, 1/0)"),
              R"("ffffffff80003039 0 -9223372036854775808")");
    EXPECT_EQ(Eval(store, "string.sub('hello', 1, 1/0)"), R"("")");
    EXPECT_EQ(Eval(store, "string.format('%.17g', 1 % 0.1)"), R"("0")");
    EXPECT_NE(Eval(store, "math.fmod()").find("#2"), std::string::npos);
    EXPECT_EQ(Eval(store, "tostring(0/0)"), R"("-nan")");
  }
}

TEST(SameOnEveryCpu, ANanHasOneSign) {
  Store store;
  EXPECT_EQ(Eval(store, "-(0/0) .. math.log(-1) .. tonumber('nan')"), R"("-nan-nan-nan")");
#if defined(__x86_64__)
  Store released({}, kGroupsLevel);
  EXPECT_EQ(Eval(released, "tostring(-(0/0))"), R"("nan")");
#endif
}

TEST(SameOnEveryCpu, AHyperLogLogWhoseEstimateIsInfinite) {
  Store store;
  std::string dense("HYLL\0\0\0\0\0\0\0\0\0\0\0\x80", 16);
  // Four registers of six bits, each with the highest value, 51.
  for (int i = 0; i < 16384 / 4; ++i) dense += "\xF3\x3C\xCF";
  store.Run({"SET", "h", dense});
  EXPECT_EQ(store.Bytes({"PFCOUNT", "h"}), ":-9223372036854775808\r\n");
}

}  // namespace
}  // namespace kvorum::store
