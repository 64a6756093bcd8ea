// SPDX-License-Identifier: Apache-2.0
//
// A blocked XREAD gets exactly the entries that are added while it waits, at any node.
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class StreamReaders : public ThreeNodes {
 protected:
  static std::string Entry(const std::string& id) {
    return "*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n" + id + "\r\n" + Multibulk({"f", "v"});
  }
};

TEST_F(StreamReaders, DollarAndPlusSeeEveryAcknowledgedEntry) {
  const Client reader = At(follower);
  At(leader)("XADD s 1-1 f v");
  EXPECT_EQ(reader.Patiently("XREAD BLOCK 10 STREAMS s $"), "*-1\r\n");
  EXPECT_EQ(reader.Patiently("XADD s 2-1 f v\nXREAD BLOCK 10 STREAMS s $"), "$3\r\n2-1\r\n*-1\r\n");
  At(leader)("XADD s 3-1 f v");
  EXPECT_EQ(reader.Patiently("XREAD BLOCK 10 STREAMS s +"), Entry("3-1"));
}

TEST_F(StreamReaders, DollarSkipsNoEntryThatIsSentAfterIt) {
  for (const uint64_t id : {leader, follower}) {
    const Client reader = At(id);
    const Client writer = At(leader);
    (void)writer.Patiently("DEL s");
    reader.node.Push(reader.socket, "XREAD BLOCK 0 STREAMS s $\n");
    reader.node.Turn();
    writer.node.Push(writer.socket, "XADD s 1-1 f v\n");
    // The follower gets its read index together with the entry's commit.
    for (int turn = 0; turn < 8; ++turn) {
      if (turn == 4) writer.node.Push(writer.socket, "INCR n\n");
      writer.node.Turn();
      group.at(follower % 3 + 1).Turn();
    }
    EXPECT_EQ(reader.Patiently(""), Entry("1-1")) << id;
  }
}

TEST_F(StreamReaders, TheLongestTimeoutDoesNotOverflow) {
  EXPECT_EQ(At(leader).Patiently("XREAD BLOCK 9223372036854776 STREAMS s $"), "");
}

TEST_F(StreamReaders, NoLaterCommandRemovesTheEntryFirst) {
  for (const std::string removal :
       {"DEL s", "XDEL s 1-1", "XTRIM s MAXLEN 0", "XADD s MINID 2 2-1 f v", "FLUSHALL"}) {
    for (const uint64_t id : {leader, follower}) {
      const Client reader = At(id);
      (void)reader.Patiently("DEL s\nXREAD BLOCK 0 STREAMS s $");
      (void)At(leader).Patiently("XADD s 1-1 f v\n" + removal);
      EXPECT_EQ(reader.Heard(), Entry("1-1")) << removal << " at " << id;
    }
  }
}

TEST_F(StreamReaders, ATransactionThatTakesBackItsEntryServesNobody) {
  const Client reader = At(follower);
  (void)reader.Patiently("XREAD BLOCK 0 STREAMS s $");
  (void)At(leader).Patiently("MULTI\nXADD s 1-1 f v\nXDEL s 1-1\nEXEC");
  EXPECT_EQ(reader.Heard(), "");
}

TEST_F(StreamReaders, WritesThatBringNoEntryRunNoReader) {
  const Client writer = At(leader);
  for (int id = 1; id <= 8; ++id) writer("XADD s " + std::to_string(id) + "-1 f v");
  const Client reader = At(follower);
  (void)reader.Patiently("XREAD BLOCK 0 STREAMS s $");
  (void)writer.Patiently("XDEL s 1-1");
  const Counter& reads = reader.node.node().machine().stats().reads;
  const uint64_t before = reads.Get();
  for (const std::string write :
       {"XDEL s 2-1", "XDEL s 8-1", "XTRIM s MINID 4", "EXPIRE s 100", "PERSIST s", "XSETID s 8-5",
        "XGROUP CREATE s g 0", "XGROUP CREATECONSUMER s g c", "XGROUP DESTROY s g",
        "EVAL \"return redis.call('XDEL', 's', '5-1')\" 0"}) {
    EXPECT_FALSE(writer.Patiently(write).starts_with('-')) << write;
    EXPECT_EQ(reads.Get(), before) << write;
  }
  (void)writer.Patiently("XADD s 9-1 f v");
  EXPECT_EQ(reader.Heard(), Entry("9-1"));
}

TEST_F(StreamReaders, ALaterReaderGetsALowerIdOfANewStream) {
  for (const std::string removal : {"DEL s", "FLUSHALL", "PEXPIRE s 1", "SWAPDB 0 1"}) {
    const Client writer = At(leader);
    (void)writer.Patiently("FLUSHALL\nXADD s 4-1 f v");
    const Client earlier = At(follower);
    (void)earlier.Patiently("XREAD BLOCK 0 STREAMS s 9-0");
    (void)writer.Patiently("XADD s 5-1 f v\n" + removal);
    group.Advance(500'000);
    const Client later = At(follower);
    EXPECT_EQ(later.Patiently("XREAD BLOCK 0 STREAMS s $"), "");
    (void)writer.Patiently("XADD s 1-1 f v");
    EXPECT_EQ(later.Heard(), Entry("1-1")) << removal;
    (void)writer.Patiently("XADD other 9-1 f v\nRENAME other s");
    EXPECT_EQ(earlier.Heard(), Entry("9-1")) << removal;
  }
}

TEST_F(StreamReaders, TheLeaderResolvesDollarForALaggingFollower) {
  group.at(leader).WithholdEntries(NodeId(follower));
  At(leader)("XADD s 1-1 f v");
  group.Advance(1'000'000);
  ASSERT_TRUE(group.at(follower).node().member().lag().delays_reads());
  const Client patient = At(follower);
  const Client hasty = At(follower);
  EXPECT_EQ(patient("XREAD BLOCK 0 STREAMS s $"), "");
  EXPECT_EQ(hasty("XREAD BLOCK 50 STREAMS s $"), "");
  (void)At(leader).Patiently("XADD s 2-1 f v");
  EXPECT_EQ(hasty.Heard(), Entry("2-1"));
  group.at(leader).WithholdEntries(NodeId());
  group.Advance(2'000'000);
  EXPECT_EQ(patient.Heard(), Entry("2-1"));
}

TEST_F(StreamReaders, AllReadersGetALargeEntry) {
  std::vector<Client> readers;
  for (int i = 0; i < 12; ++i) readers.emplace_back(At(leader))("XREAD BLOCK 0 STREAMS s $");
  const std::string value(size_t{1} << 20, 'v');
  (void)At(leader).Patiently(Multibulk({"XADD", "s", "1-1", "f", value}));
  for (const Client& reader : readers) EXPECT_TRUE(reader.Heard().ends_with(value + "\r\n"));
}

TEST_F(StreamReaders, GroupsAndConsumersMayBeNamedLikeOptions) {
  for (const std::string name : {"block", "streams", "count", "group"}) {
    (void)At(leader).Patiently("DEL s\nXGROUP CREATE s " + name + " $ MKSTREAM");
    const Client reader = At(follower);
    EXPECT_EQ(reader.Patiently(Multibulk(
                  {"XREADGROUP", "GROUP", name, name, "BLOCK", "0", "STREAMS", "s", ">"})),
              "");
    At(leader)("XADD s 1-1 f v");
    EXPECT_EQ(reader.Heard(), Entry("1-1")) << name;
  }
}

}  // namespace
}  // namespace kvorum::server
