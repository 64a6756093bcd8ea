// SPDX-License-Identifier: Apache-2.0
//
// The microseconds of TIME in scripts.
#include <gtest/gtest.h>

#include <array>
#include <string>

#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

int64_t TimeInScript(Store& store, const std::string& command) {
  const char* const script = "local t = redis.call('TIME') return t[1] * 1000000 + t[2]";
  return std::stoll(store.Bytes({command, script, "0"}).substr(1));
}

TEST(ScriptTime, RisesWithinItsMillisecondAndSpreadsItsLastDigits) {
  Store store;
  std::array<int, 4> picks{};
  for (int call = 0; call < 400; ++call) {
    store.Advance(4);
    const int64_t first = TimeInScript(store, "EVAL");
    EXPECT_EQ(first / 1000, store.now());
    EXPECT_EQ(TimeInScript(store, "EVAL_RO"), first);
    EXPECT_EQ(TimeInScript(store, "EVAL"), first + 1);
    ++picks.at(static_cast<size_t>(first % 4));
  }
  for (const int count : picks) EXPECT_NEAR(count, 100, 35);
}

TEST(ScriptTime, BeginsAtTheMillisecondAtEarlierLevels) {
  Store store({}, kScriptMicrosLevel - 1);
  store.Advance(4);
  EXPECT_EQ(TimeInScript(store, "EVAL"), store.now() * 1000);
}

}  // namespace
}  // namespace kvorum::store
