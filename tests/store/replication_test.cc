// SPDX-License-Identifier: Apache-2.0
//
// The bytes for replicas are replicated behaviour. If a test here must change, so must the level.
#include "store/command/opcode.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

class Replication : public StoreTest {
 protected:
  Replication() { store_.Log(Opcode::kKeepStream, {"", "1"}); }
  ReplicationStream& stream() { return store_.machine().replication(); }
  std::string Effects(std::string_view line) {
    const uint64_t from = stream().offset();
    Line(line);
    std::string text;
    for (const Words& command : EffectsFrom(store_.machine(), from)) {
      for (const std::string& word : command) text += word + " ";
      text.back() = ';';
    }
    return text;
  }
};

TEST_F(Replication, GoldenEffects) {
  constexpr std::pair<std::string_view, std::string_view> kSteps[] = {
      {"set a 1 ex 10 nx get", "SET a 1 PXAT 1700000010000;"},
      {"set a 2 nx", ""},
      {"lpush a x", ""},
      {"incr a", "INCR a;"},
      {"getex a persist", "PERSIST a;"},
      {"incrbyfloat a 0.5", "SET a 2.5;"},
      {"pexpire a 5", "PEXPIREAT a 1700000000005;"},
      {"delifeq a 2.5", "DEL a;"},
      {"msetex 2 a 1 b 2", "MULTI;SET a 1;SET b 2;EXEC;"},
      {"rpush l x y", "RPUSH l x y;"},
      {"brpop none l 0", "RPOP l;"},
      {"blmove l m left right 0", "LMOVE l m left right;"},
      {"sadd s x", "SADD s x;"},
      {"spop s", "SREM s x;"},
      {"zadd z xx 1 x", ""},
      {"zadd z 1 x", "ZADD z 1 x;"},
      {"bzpopmax z 0", "ZPOPMAX z;"},
      {"hincrby h g 2", "HSET h g 2;"},
      {"hsetex h px 7 fields 1 f v",
       "MULTI;HSET h f v;HPEXPIREAT h 1700000000007 FIELDS 1 f;EXEC;"},
      {"hpersist h fields 1 f", "HSET h f v;"},
      {"hgetdel h fields 1 f", "HDEL h f;"},
      {"hexpire h 0 fields 1 g", "DEL h;"},
      {"xadd x maxlen 0 * f v", "MULTI;XADD x 1700000000000-0 f v;XTRIM x MAXLEN 0;EXEC;"},
      {"xgroup create y g $ mkstream", "XGROUP create y g $ mkstream;"},
      {"xadd y 1-* f v", "XADD y 1-0 f v;"},
      {"xreadgroup group g c streams y >",
       "MULTI;XGROUP CREATECONSUMER y g c;XGROUP SETID y g 1-0 ENTRIESREAD 1;XCLAIM y g c 0 1-0 "
       "TIME 1700000000000 RETRYCOUNT 1 FORCE JUSTID;EXEC;"},
      {"xdel y 1", "XDEL y 1;"},
      {"xautoclaim y g c 0 0", "XACK y g 1-0;"},
      {"eval \"redis.call('incr','a') redis.call('incr','b') error()\" 0",
       "MULTI;INCR a;INCR b;EXEC;"},
      {"flushall", "FLUSHALL;"},
  };
  for (const auto& [line, effects] : kSteps) EXPECT_EQ(Effects(line), effects) << line;
  store_.SetDatabase(3);
  EXPECT_EQ(Effects("incr a"), "SELECT 3;INCR a;SELECT 0;");
}

TEST_F(Replication, ExpiredKeysAndFieldsAreDeleted) {
  Line("set a 1 px 5");
  Line("hsetex h px 6 fields 2 f 1 g 2");
  Line("hsetex h px 60 fields 1 later 1");
  Advance(10);
  EXPECT_EQ(Effects("del none"), "DEL a;HDEL h f g;");
}

TEST_F(Replication, AnExpiredKeyThatIsLeftOverIsDeletedBeforeItsUse) {
  for (size_t i = 0; i < kExpiredPerEntry; ++i) Run({"psetex", std::to_string(i), "1", "v"});
  Line("set n 7 px 2");
  Advance(10);
  EXPECT_TRUE(Effects("incr n").ends_with("MULTI;DEL n;INCR n;EXEC;"));
}

TEST_F(Replication, TheBacklogDropsOnlyOlderBytes) {
  Run({"set", "a", std::string(200'000, 'x')});
  const uint64_t offset = stream().offset();
  Line("del a");
  stream().DropBefore(offset);
  EXPECT_GT(stream().first(), 0U);
  EXPECT_EQ(EffectsFrom(store_.machine(), offset), (std::vector<Words>{{"DEL", "a"}}));
}

TEST_F(Replication, AnotherClusterGetsAnotherIdAndAnEndedStreamCostsNothing) {
  const std::string id = stream().id();
  store_.Reload();
  store_.Log(Opcode::kKeepStream, {"", "1"});
  EXPECT_EQ(stream().id(), id);
  EXPECT_EQ(stream().offset(), 28U);
  store_.Log(Opcode::kKeepStream, {"", "2"});
  EXPECT_NE(stream().id(), id);
  store_.Log(Opcode::kEndStream, {"", "end-stream"});
  EXPECT_EQ(Effects("set a 1"), "");
  EXPECT_EQ(stream().offset(), 0U);
}

TEST(ReplicationLimit, AnEntryWithTooManyBytesEndsTheStream) {
  ReplicationStream stream;
  stream.Begin(1, 1);
  const std::string word(size_t{1} << 20, 'x');
  stream.Add(0, std::vector<std::string_view>(257, word));
  EXPECT_FALSE(stream.on());
}

TEST_F(Replication, GoldenBytesOfStreamAndHold) {
  using std::string_literals::operator""s;
  Machine machine;
  ASSERT_TRUE(Load(machine, TakeSnapshot(store_.machine()), Index(5)).ok());
  machine.HoldExpiry();
  std::string bytes = TakeSnapshot(machine);
  EXPECT_EQ(stream().id(), "85a79ac17bb2251455736bcfb18e742b0a757528");
  const size_t at = bytes.find("\x0d\x32\x01\0\0\0\0\0\0\0\x0e\x28"s + stream().id() +
                               "\x0e\x08\x00\x68\xe5\xcf\x8b\x01\0\0"s);
  ASSERT_NE(at, std::string::npos);
  bytes[at + 20] = '\n';
  EXPECT_FALSE(Load(machine, bytes, Index(6)).ok());
}

}  // namespace

}  // namespace kvorum::store
