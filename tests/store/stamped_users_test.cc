// SPDX-License-Identifier: Apache-2.0
//
// Which logins outlive the changes of a user that shards have made without knowing of each other.
#include "store/users/stamped_users.h"

#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "store/command/opcode.h"

namespace kvorum::store {
namespace {

class StampedUsers : public testing::Test {
 protected:
  struct Shard {
    uint64_t branch;
    UserTable table{};
    SharedChanges shared{};

    void SetUser(uint64_t time, std::vector<std::string_view> rules) {
      rules.insert(rules.begin(), {"acl", "setuser", "allchannels", "app"});
      std::string out;
      resp::Reply reply(&out);
      ChangeStampedUsers(table, shared, {time, branch}, Opcode::kAclSetuser, rules, reply);
      EXPECT_EQ(out, "+OK\r\n");
    }
    void Pull(const Shard& other) {
      MergeUsers(table, shared, other.shared.of(SharedKind::kUsers));
    }
    [[nodiscard]] const UserPast& past() const { return *shared.PastOf("app"); }
  };

  StampedUsers() {
    stale_.SetUser(100, {"on", ">old"});
    other_.Pull(stale_);
  }

  Shard stale_{1};
  Shard other_{2};
};

TEST_F(StampedUsers, OnlyALoginFromBeforeARevocationOutlivesIt) {
  const uint64_t version = stale_.past().version;
  other_.SetUser(200, {"<old"});
  stale_.Pull(other_);
  for (const Shard* shard : {&stale_, &other_}) {
    EXPECT_TRUE(shard->past().Keeps(version, 150));
    EXPECT_FALSE(shard->past().Keeps(version, 250));
  }
}

TEST_F(StampedUsers, ALoginBetweenTwoRevocationsOfItsPasswordNeedsItAgain) {
  other_.SetUser(200, {"<old"});
  stale_.SetUser(300, {"<old"});
  const uint64_t version = stale_.past().version;  // open connections move on to it
  other_.Pull(stale_);
  stale_.Pull(other_);
  EXPECT_EQ(stale_.past().version, other_.past().version);
  EXPECT_TRUE(stale_.past().Keeps(version, 150));
  EXPECT_FALSE(stale_.past().Keeps(version, 250));
  EXPECT_FALSE(other_.past().Keeps(version, 250));
}

TEST_F(StampedUsers, ShardsAgreeOnTheVersionAfterChangesAreCompacted) {
  stale_.SetUser(200, {">second"});
  other_.Pull(stale_);
  const uint64_t version = other_.past().version;
  stale_.shared.agreed = 200;
  stale_.SetUser(300, {"resetpass", ">third"});
  other_.Pull(stale_);
  EXPECT_EQ(stale_.past().version, other_.past().version);
  EXPECT_TRUE(other_.past().Keeps(version, 250));
}

}  // namespace
}  // namespace kvorum::store
