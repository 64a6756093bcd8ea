// SPDX-License-Identifier: Apache-2.0
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

using std::string_literals::operator""s;

TEST(LoggedSubscribers, ScriptsSeeThemAlsoAfterASnapshot) {
  const std::string list = "\0\4news\2\1\2n*\3\2\4news\7"s;
  const Words script{"EVAL",
                     "return {redis.call('PUBLISH', 'news', 1), redis.call('SPUBLISH', 'news', 1), "
                     "redis.call('PUBSUB', 'NUMSUB', 'news')[2], redis.call('PUBSUB', 'NUMPAT')}",
                     "0"};
  Store store;
  const uint64_t without = store.machine().Digest();
  store.Log(Opcode::kNoteSubscribers, {"", list});
  EXPECT_NE(store.machine().Digest(), without);
  EXPECT_NE(TakeSnapshot(store.machine()).find("\x14\x13" + list), std::string::npos);
  store.Reload();
  EXPECT_EQ(store.Bytes(script), "*4\r\n:5\r\n:7\r\n:2\r\n:1\r\n");
  store.Log(Opcode::kNoteSubscribers, {"", "\1\2n*\0\3malformed"s});
  EXPECT_EQ(store.Bytes(script), "*4\r\n:2\r\n:7\r\n:2\r\n:0\r\n");
}

TEST(LoggedSubscribers, ScriptsOfOlderLevelsHaveNoPubsub) {
  Store store({}, kNewCommandsLevel);
  EXPECT_TRUE(store.Bytes({"EVAL", "return redis.call('PUBSUB', 'NUMPAT')", "0"})
                  .starts_with("-ERR Unknown"));
}

}  // namespace
}  // namespace kvorum::store
