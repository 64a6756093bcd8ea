// SPDX-License-Identifier: Apache-2.0
//
// Scripts that only read take the way of reads.
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class ReadingScripts : public ThreeNodes {
 protected:
  Index Last() { return group.at(leader).node().member().core().log().last_index(); }
};

TEST_F(ReadingScripts, NeedNoEntryFromTheSecondCallOn) {
  const std::string get = "EVAL \"return redis.call('get', 'k')\" 0";
  for (const uint64_t id : {leader, follower}) {
    const Client client = At(id);
    client(get);
    At(leader)("SET k " + std::to_string(id));
    const Index before = Last();
    EXPECT_EQ(client(get), "$1\r\n" + std::to_string(id) + "\r\n");
    EXPECT_EQ(Last(), before);
  }
}

TEST_F(ReadingScripts, WriteOnceAndInOrderEvenInsidePcall) {
  const std::string script =
      "EVAL \"if ARGV[1] then return (pcall(redis.pcall, 'incr', 'n')) end return 0\" 0";
  for (const uint64_t id : {leader, follower}) {
    const Client client = At(id);
    client("DEL n\n" + script);
    EXPECT_EQ(client(script), ":0\r\n");
    EXPECT_EQ(client("EXISTS n\n" + script + " write\nGET n\nINCR n"),
              ":0\r\n:1\r\n$1\r\n1\r\n:2\r\n");
  }
}

TEST_F(ReadingScripts, AreRememberedAgainAfterAFlush) {
  const Client client = At(follower);
  client("EVAL \"return 1\" 0\nSCRIPT FLUSH");
  client("EVAL \"return 1\" 0");
  EXPECT_EQ(At(leader)("EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0"), ":1\r\n");
}

TEST_F(ReadingScripts, ALongFirstCallOnlyCachesItsScript) {
  const std::string loop = "for i = 1, 2e7 do end ";
  const Counter& leader_reads = group.at(leader).node().machine().stats().keyspace_misses;
  EXPECT_EQ(At(follower).Patiently("EVAL \"" + loop + "return redis.call('get', 'k')\" 0"),
            "$-1\r\n");
  EXPECT_EQ(leader_reads.Get(), 0U);
  EXPECT_EQ(group.at(leader).node().machine().scripts().cached_scripts, 1U);
  EXPECT_EQ(At(follower).Patiently("EVAL \"" + loop + "return redis.call('in' .. 'cr', 'n')\" 0"),
            ":1\r\n");
  EXPECT_EQ(At(leader)("GET n"), "$1\r\n1\r\n");
}

TEST_F(ReadingScripts, ThatOnlySampleOrPollNeedNoEntry) {
  const Client client = At(follower);
  client("SADD set a b c");
  for (const std::string code :
       {"return {math.random(9), redis.call('srandmember', KEYS[1])}",
        "if redis.call('srandmember', 'jobs') then redis.call('del', 'jobs') end",
        "math.randomseed(1) if math.random() > 1 then redis.call('del', 'k') end"}) {
    const std::string call = Multibulk({"EVAL", code, "1", "set"});
    client(call);
    const Index before = Last();
    for (int i = 0; i < 5; ++i) EXPECT_FALSE(client(call).starts_with('-'));
    EXPECT_EQ(Last(), before) << code;
  }
}

TEST_F(ReadingScripts, SeeIdleTimesInTheirFirstCall) {
  At(leader)("SET k v");
  group.Advance(5'000'000);
  for (const uint64_t id : {leader, follower}) {
    const std::string script =
        "return redis.call('object', 'idletime', 'k') -- " + std::to_string(id);
    EXPECT_EQ(At(id).Patiently(Multibulk({"EVAL", script, "0"})), At(id)("OBJECT IDLETIME k"));
    EXPECT_NE(At(id)("OBJECT IDLETIME k"), ":0\r\n");
  }
  EXPECT_EQ(group.at(leader).node().machine().scripts().cached_scripts, 2U);
}

TEST_F(ReadingScripts, SeeIdleTimesUnlessTheyNameAWrite) {
  const Client client = At(leader);
  client("SET k v");
  const auto is_refused = [&](const std::string& code) {
    const std::string script =
        "redis.call('object', 'idletime', 'k') if false then " + code + "\nend";
    return client(Multibulk({"EVAL", script, "0", "copy"})).find("EVAL_RO") != std::string::npos;
  };
  for (const char* const code : {"return redis.call('type', 'k').ok == 'set'",
                                 "-- redis.call('del', 'k')", "--[[\nredis.call('del', 'k') ]]"})
    EXPECT_FALSE(is_refused(code)) << code;
  for (const char* const code :
       {"redis.pcall ( \"DEL\", 'k')", "redis.call([[xgroup]])", "redis.call(ARGV[1])",
        "local run = redis.call run('del', 'k')", "redis['call']('del', 'k')",
        "local text = '\\'--' redis.call('del', 'k')"})
    EXPECT_TRUE(is_refused(code)) << code;
}

TEST_F(ReadingScripts, RunAtAFollowerAfterReadonlyUntilTheyWrite) {
  const Client client{group, group.at(follower), group.at(follower).Connect()};
  const auto eval = [](const std::string& code) { return Multibulk({"EVAL", code, "1", "k"}); };
  const std::string get = eval("redis.call('time') return redis.call('get', KEYS[1])");
  EXPECT_TRUE(client(get).starts_with("-MOVED"));
  client("READONLY");
  EXPECT_EQ(client(get), "$-1\r\n");
  At(leader)("SET k v");
  EXPECT_EQ(client(get), "$1\r\nv\r\n");
  EXPECT_EQ(client(eval("return 1") + "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 k"),
            ":1\r\n:1\r\n");
  for (const char* const write : {"redis.pcall('del', 'k')", "redis.call('setnx', 'k', 1)"}) {
    const std::string replies = client(eval(write) + get);
    EXPECT_TRUE(replies.starts_with("-MOVED") && replies.ends_with("\r\n$1\r\nv\r\n")) << replies;
  }
}

TEST_F(ReadingScripts, SeeTimeGoOn) {
  const Client client = At(leader);
  const std::string time = "EVAL \"return redis.call('time')\" 0";
  client(time);
  const std::string before = client(time);
  EXPECT_NE(client(time), before);
}

}  // namespace

}  // namespace kvorum::server
