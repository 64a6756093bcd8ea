// SPDX-License-Identifier: Apache-2.0
//
// The group in a configuration, and its bytes. The simulator tests divisions.
#include <gtest/gtest.h>

#include <string>

#include "raft/configuration.h"

namespace kvorum::raft {
namespace {

using namespace std::string_literals;

Configuration Dividing() {
  Configuration configuration{NodeId(1)};
  configuration.learners = {NodeId(2)};
  configuration.group = {
      Branch(7), 3, {{{0, 9}, {256, 511}}}, Division{Index(5), Branch(9), {4, 6}, {NodeId(2)}}};
  return configuration;
}

std::string BytesOfConfiguration(const Configuration& configuration) {
  std::string bytes;
  EncodeConfiguration(configuration, bytes);
  return bytes;
}

std::string Eight(char low) { return low + std::string(7, '\0'); }

TEST(Group, GoldenBytes) {
  const std::string members = "\1" + Eight(1) + "\0\1"s + Eight(2) + '\0' + Eight(0) + '\0';
  const std::string group = Eight(7) + Eight(3) + "\2\0\0\x09\0\0\1\xff\1"s;
  const std::string division = "\1" + Eight(2) + Eight(5) + Eight(9) + "\4\0\6\0"s;
  Configuration configuration = Dividing();
  EXPECT_EQ(BytesOfConfiguration(configuration), "\2" + members + group + division);
  EXPECT_TRUE(DecodeConfiguration("\2" + members + group + division) == configuration);
  configuration.group = {};
  EXPECT_EQ(BytesOfConfiguration(configuration), "\1" + members);
}

TEST(Group, DamagedBytesAreRefusedOrMeanWhatTheySay) {
  const std::string bytes = BytesOfConfiguration(Dividing());
  for (size_t at = 0; at < bytes.size(); ++at) {
    EXPECT_FALSE(DecodeConfiguration(bytes.substr(0, at)).has_value()) << at;
    for (int bit = 0; bit < 8; ++bit) {
      std::string damaged = bytes;
      damaged[at] = static_cast<char>(damaged[at] ^ (1 << bit));
      if (const auto read = DecodeConfiguration(damaged)) {
        EXPECT_EQ(BytesOfConfiguration(*read), damaged);
      }
    }
  }
}

TEST(Group, ADivisionNeedsLearnersAndLeavesSlots) {
  Configuration voter = Dividing();
  voter.group.division->founders = {NodeId(1)};
  EXPECT_FALSE(IsValid(voter));
  Configuration foreign = Dividing();
  foreign.group.division->range = {9, 256};
  EXPECT_FALSE(IsValid(foreign));
  Configuration all = Dividing();
  all.group.slots = {{all.group.division->range}};
  EXPECT_FALSE(IsValid(all));
  EXPECT_EQ(Dividing().group.slots.Without({1, 6}).Text(), "0 7-9 256-511");
}

TEST(Group, TheLargestConfigurationFits) {
  Configuration largest = Dividing();
  for (uint64_t id = 3; id <= kMaxMembers; ++id) largest.learners.emplace_back(id);
  largest.old_voters = largest.joining = largest.group.division->founders = largest.learners;
  for (const NodeId id : largest.Members()) largest.addresses[id].assign(kMaxAddressBytes, 'a');
  std::vector<SlotRange>& ranges = largest.group.slots.ranges;
  for (uint16_t slot = 600; ranges.size() < kMaxSlotRanges; slot += 2)
    ranges.push_back({slot, slot});
  largest.group.division->range = ranges.front();
  EXPECT_TRUE(DecodeConfiguration(BytesOfConfiguration(largest)) == largest);
}

}  // namespace
}  // namespace kvorum::raft
