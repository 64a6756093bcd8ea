// SPDX-License-Identifier: Apache-2.0
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

// The oldest 1,050 of 1,350 entries are pending, and ten of those were deleted.
std::string TrimBehindADeadConsumer(FeatureLevel level, const std::string& strategy) {
  Store store({}, level);
  store.Run({"EVAL", "for i = 1, 1350 do redis.call('XADD', 's', i, 'a', 'b') end", "0"});
  store.RunLine("XGROUP CREATE s g 0");
  store.RunLine("XREADGROUP GROUP g dead COUNT 1050 STREAMS s >");
  store.RunLine("XREADGROUP GROUP g live NOACK STREAMS s >");
  store.RunLine("XDEL s 1 2 5 6 7 300 301 700 1049 1050");
  std::string removed = store.RunLine("XTRIM s " + strategy + " ACKED");
  EXPECT_TRUE(store.Bytes({"XRANGE", "s", "-", "1050"}).starts_with("*1040\r\n"));
  return removed;
}

TEST(AckedTrim, TheLimitBoundsTheRemovedEntries) {
  EXPECT_EQ(TrimBehindADeadConsumer(kAckedTrimLevel, "MAXLEN ~ 100 LIMIT 200"), "(integer) 200");
  EXPECT_EQ(TrimBehindADeadConsumer(kAckedTrimLevel, "MINID ~ 1211 LIMIT 500"), "(integer) 160");
  EXPECT_EQ(TrimBehindADeadConsumer(kAckedTrimLevel, "MINID 1100"), "(integer) 49");
}

TEST(AckedTrim, AtOlderLevelsItBoundsTheExaminedOnes) {
  EXPECT_EQ(TrimBehindADeadConsumer(kNewCommandsLevel, "MAXLEN ~ 100 LIMIT 200"), "(integer) 0");
  EXPECT_EQ(TrimBehindADeadConsumer(kNewCommandsLevel, "MAXLEN 100"), "(integer) 300");
}

}  // namespace
}  // namespace kvorum::store
