// SPDX-License-Identifier: Apache-2.0
//
// Whether a node may begin, by what it hears of the others.
#include "server/startup/founding.h"

#include <gtest/gtest.h>

#include "disk/identity.h"
#include "server/config/cluster_nodes.h"
#include "tests/disk/memory_files.h"

namespace kvorum::server {
namespace {

using Kind = Founding::Kind;

struct Case {
  bool has_data;
  OtherNode two;
  OtherNode three;
  bool told;
  Kind kind;
  uint64_t node;  // 0: none
};

constexpr Case kCases[] = {
    // empty nodes
    {false, OtherNode::kEmpty, OtherNode::kEmpty, false, Kind::kBegin, 0},
    {false, OtherNode::kEmpty, OtherNode::kSilent, false, Kind::kWait, 3},
    {false, OtherNode::kEmpty, OtherNode::kSilent, true, Kind::kBegin, 0},
    {false, OtherNode::kHasData, OtherNode::kEmpty, false, Kind::kWait, 2},
    {false, OtherNode::kHasData, OtherNode::kEmpty, true, Kind::kWait, 2},
    {false, OtherNode::kWithUs, OtherNode::kSilent, false, Kind::kBegin, 2},
    {false, OtherNode::kEmpty, OtherNode::kWithoutUs, false, Kind::kJoin, 3},
    {false, OtherNode::kForeign, OtherNode::kEmpty, true, Kind::kRefuse, 2},
    {false, OtherNode::kWithUs, OtherNode::kKnowsOther, true, Kind::kRefuse, 3},
    // a node with data, which is the only voter of them
    {true, OtherNode::kEmpty, OtherNode::kEmpty, false, Kind::kBegin, 0},
    {true, OtherNode::kSilent, OtherNode::kEmpty, false, Kind::kWait, 2},
    {true, OtherNode::kSilent, OtherNode::kEmpty, true, Kind::kBegin, 0},
    {true, OtherNode::kHasData, OtherNode::kEmpty, true, Kind::kRefuse, 2},
    {true, OtherNode::kEmpty, OtherNode::kWithUs, false, Kind::kRefuse, 3},
    {true, OtherNode::kWithoutUs, OtherNode::kEmpty, false, Kind::kRefuse, 2},
};

TEST(Founding, NeverMakesTwoClusters) {
  for (const Case& one : kCases) {
    const Founding founding =
        DecideFounding(one.has_data, {{NodeId(2), one.two}, {NodeId(3), one.three}}, one.told);
    const auto line = &one - kCases;
    EXPECT_EQ(founding.kind, one.kind) << "case " << line;
    EXPECT_EQ(founding.node, NodeId(one.node)) << "case " << line;
  }
}

TEST(Founding, ReadsWhatOthersSay) {
  const std::set<NodeId> named = {NodeId(1), NodeId(2), NodeId(3)};
  const auto read = [&](std::string_view reply) { return ReadOtherNode(reply, NodeId(1), named); };
  const auto members = [](std::initializer_list<int> ids) {
    std::string reply = "*" + std::to_string(ids.size()) + "\r\n";
    for (const int id : ids) reply += "*2\r\n$2\r\nid\r\n:" + std::to_string(id) + "\r\n";
    return reply;
  };
  EXPECT_EQ(read(kEmptyNode), OtherNode::kEmpty);
  EXPECT_EQ(read(kNodeWithData), OtherNode::kHasData);
  EXPECT_EQ(read(""), OtherNode::kSilent);
  EXPECT_EQ(read("-LOADING Kvorum is loading the data into memory\r\n"), OtherNode::kSilent);
  EXPECT_EQ(read("-NOAUTH Authentication required.\r\n"), OtherNode::kSilent);
  EXPECT_EQ(read(members({3, 2, 1})), OtherNode::kWithUs);
  EXPECT_EQ(read(members({2, 3})), OtherNode::kWithoutUs);
  EXPECT_EQ(read(members({2, 12})), OtherNode::kForeign);
}

TEST(Founding, ANodeThatWasKilledWhileItJoinedAsksAsTheSameNode) {
  disk::MemoryFiles files;
  const disk::Identity first{5, NodeId(4), 111};
  const auto noted = [&files](const disk::Identity& wanted) {
    return disk::NoteJoining(files, "", wanted).value().incarnation;
  };
  EXPECT_EQ(noted(first), 111U);
  EXPECT_EQ(noted({5, NodeId(4), 222}), 111U);
  EXPECT_EQ(noted({5, NodeId(9), 333}), 333U) << "another node";
  EXPECT_TRUE(disk::ForgetJoining(files, "").ok());
  EXPECT_TRUE(disk::ForgetJoining(files, "").ok());
  EXPECT_EQ(noted({5, NodeId(9), 444}), 444U);
}

TEST(Founding, APlaceMayNameTheDataDirectory) {
  const MemberPlace place{{NodeId(4), "kv4", 7004, 17004}, 0xABC};
  EXPECT_EQ(PlaceText(place), "kv4:7004@17004#0000000000000abc");
  const auto read = ParsePlace(NodeId(4), PlaceText(place));
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->address, place.address);
  EXPECT_EQ(read->incarnation, 0xABCU);
  EXPECT_EQ(ParsePlace(NodeId(4), "kv4:7004@17004")->incarnation, 0U);
  EXPECT_FALSE(ParsePlace(NodeId(4), "kv4:7004@17004#x").has_value());
}

}  // namespace
}  // namespace kvorum::server
