// SPDX-License-Identifier: Apache-2.0
//
// When keys expire: which clock decides, and what that costs (replica/log_clock.h).
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <format>
#include <string>

#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

constexpr UnixMs kHourMs = 3'600'000;
constexpr UnixMs kDayMs = 24 * kHourMs;

bool Near(UnixMs value, UnixMs wanted) { return std::abs(value - wanted) <= 5; }

class Time : public ::testing::Test {
 protected:
  Time() : leader_(group_.ElectLeader()), follower_(leader_ == 1 ? 2 : 1) {
    group_.Advance(100'000);
  }

  std::string Ask(uint64_t node, const std::string& line) {
    TestClient& client = group_.at(node).Connect(PortKind::kProxy);
    return Exchange(group_, group_.at(node), client, line + "\r\n");
  }
  // A reply that is a number.
  int64_t Number(uint64_t node, const std::string& line) {
    return std::stoll(Ask(node, line).substr(1));
  }
  uint64_t Pulses() { return group_.at(leader_).node().member().stats().pulses_proposed.Get(); }
  bool Recorded(const std::string& text) {
    return std::ranges::any_of(group_.at(leader_).recorded(), [&](const std::string& line) {
      return line.find(text) != std::string::npos;
    });
  }

  TestGroup group_{3};
  uint64_t leader_;
  uint64_t follower_;
};

TEST_F(Time, OneWrongClockMovesNoDeadlineAndIsNamed) {
  for (const uint64_t wrong : {leader_, follower_}) {
    Ask(leader_, "SET hour v EX 3600");
    group_.at(wrong).SetWallClockOff(kDayMs);
    group_.Advance(2'000'000);
    EXPECT_TRUE(Recorded("\"clock-wrong\",\"node\":" + std::to_string(wrong)));
    Ask(leader_, "SET lock v PX 1000");
    EXPECT_EQ(Ask(leader_, "GET hour"), "$1\r\nv\r\n");
    EXPECT_PRED2(Near, Number(leader_, "PTTL hour"), kHourMs - 2000);
    group_.at(wrong).SetWallClockOff(0);
    group_.Advance(990'000);
    EXPECT_EQ(Ask(leader_, "GET lock"), "$1\r\nv\r\n");
    group_.Advance(15'000);
    EXPECT_EQ(Ask(leader_, "GET lock"), "$-1\r\n");
    EXPECT_TRUE(Recorded("\"clock-right\""));
  }
}

TEST_F(Time, AMajorityOfClocksIsFollowedBothWays) {
  for (const UnixMs off : {kDayMs, UnixMs{0}, -kDayMs}) {
    for (const uint64_t node : {leader_, follower_}) group_.at(node).SetWallClockOff(off);
    group_.Advance(1'000'000);
    const UnixMs now = group_.at(leader_).now().wall_ms;
    Ask(leader_, "SET k v PXAT " + std::to_string(now + 1000));
    EXPECT_PRED2(Near, Number(leader_, "PTTL k"), 1000);
    group_.Advance(990'000);
    EXPECT_EQ(Ask(leader_, "EXISTS k"), ":1\r\n") << off;
    group_.Advance(15'000);
    EXPECT_EQ(Ask(leader_, "EXISTS k"), ":0\r\n") << off;
  }
  EXPECT_TRUE(Recorded("\"time-jumps\""));
}

TEST_F(Time, AHandOverMovesNoDeadline) {
  // The middle one of the three clocks gives the log's time.
  group_.at(leader_).SetWallClockOff(-5'000);
  group_.at(follower_).SetWallClockOff(5'000);
  group_.Advance(200'000);
  Ask(leader_, "SET lock v PX 1000");
  for (const uint64_t next : {follower_, leader_}) {
    Ask(next == leader_ ? follower_ : leader_, "RAFT TRANSFER " + std::to_string(next));
    group_.Advance(300'000);
    ASSERT_TRUE(group_.at(next).LeadsAndServes());
  }
  EXPECT_PRED2(Near, Number(leader_, "PTTL lock"), 400);
  group_.Advance(390'000);
  EXPECT_EQ(Ask(leader_, "GET lock"), "$1\r\nv\r\n");
  group_.Advance(20'000);
  EXPECT_EQ(Ask(leader_, "GET lock"), "$-1\r\n");
}

TEST_F(Time, WhatAFollowerTellsDoesNotDependOnItsClock) {
  Ask(leader_, "SET k v EX 3600");
  group_.at(follower_).SetWallClockOff(kHourMs / 2);
  group_.Advance(1'000'000);
  EXPECT_PRED2(Near, Number(follower_, "PTTL k"), kHourMs - 1000);
}

TEST_F(Time, KeysThatExpireCostTenPulsesASecond) {
  std::string all;
  for (int i = 0; i < 333; ++i) {
    all += "SET k" + std::to_string(i) + " v PX " + std::to_string(1000 + 3 * i) + "\r\n";
  }
  Ask(leader_, all + "PING");
  group_.Advance(990'000);
  const uint64_t before = Pulses();
  group_.Advance(1'200'000);
  EXPECT_EQ(Ask(leader_, "DBSIZE"), ":0\r\n");
  EXPECT_GE(Pulses() - before, 9U);
  EXPECT_LE(Pulses() - before, 12U);
}

TEST_F(Time, AReadThatMeetsAnOverdueKeyDoesNotWaitForThePulse) {
  for (const uint64_t node : {leader_, follower_}) {
    Ask(leader_, "SET first v PX 100\r\nSET second v PX 120");
    group_.Advance(110'000);
    EXPECT_EQ(Ask(leader_, "DBSIZE"), ":1\r\n") << "a pulse has removed the first one";
    const uint64_t before = Pulses();
    group_.Advance(15'000);
    EXPECT_EQ(Pulses(), before) << "the next one is not due";
    EXPECT_EQ(Ask(node, "PING\r\nGET second\r\nPING"), "+PONG\r\n$-1\r\n+PONG\r\n");
    EXPECT_EQ(Pulses(), before + 1);
    EXPECT_EQ(Ask(leader_, "DBSIZE"), ":0\r\n");
    group_.Advance(100'000);
  }
}

TEST_F(Time, AnOverdueKeyIsNotListed) {
  for (const uint64_t node : {leader_, follower_}) {
    for (const std::string read : {"KEYS *", "SCAN 0", "RANDOMKEY"}) {
      Ask(leader_, "SET first v PX 100\r\nSET second v PX 120");
      group_.Advance(125'000);
      const std::string reply = Ask(node, read);
      EXPECT_TRUE(!reply.empty() && !reply.contains("second")) << read << ": " << reply;
      group_.Advance(100'000);
    }
  }
}

TEST_F(Time, AListingWaitsOnlyOnceWhileKeysGoOnExpiring) {
  std::string writes = "SET stays v";
  for (int ms = 100; ms < 600; ++ms) writes += std::format("\r\nSET k{0} v PX {0}", ms);
  Ask(leader_, writes);
  for (uint64_t node = 1; node <= 3; ++node) group_.at(node).SetLinkDelay(2'000);
  for (const std::string read : {"KEYS *", "EVAL_RO \"return redis.call('KEYS', '*')\" 0"}) {
    group_.Advance(130'000);
    TestClient& client = group_.at(follower_).Connect(PortKind::kProxy);
    group_.at(follower_).Push(client, read + "\r\n");
    group_.Advance(60'000);
    EXPECT_TRUE(client.received.contains("stays") && !client.received.contains("k125")) << read;
  }
}

TEST_F(Time, ReadsThatAskAMajorityMeetOverdueKeysToo) {
  Ask(leader_, "SET first v PX 100\r\nSET second v PX 120");
  group_.Advance(125'000);
  EXPECT_EQ(Ask(leader_, "GET second\r\nPING\r\nGET second"), "$-1\r\n+PONG\r\n$-1\r\n");
}

}  // namespace
}  // namespace kvorum::server
