// SPDX-License-Identifier: Apache-2.0
#include "server/startup/boot.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/disk/memory_files.h"

namespace kvorum::server {
namespace {

// The disk of wal/ is not mounted, or somebody has emptied it. The node had acknowledged entries of
// that log. With an empty one it would help to elect a leader that does not have them.
TEST(Boot, ANodeThatHadALogDoesNotBeginAnother) {
  disk::MemoryFiles files;
  Config config;
  config.dir = "memory";
  config.wal_segment_bytes = 64 << 10;
  config.cluster_nodes = {{NodeId(1), "10.0.0.1", 7001, 17001}};
  config.node_id = NodeId(1);
  for (int start = 0; start < 2; ++start) {
    const Result<Booted> booted = Boot(files, config, /*random=*/7);
    ASSERT_TRUE(booted.ok());
    EXPECT_EQ(booted.value().fresh, start == 0);
  }
  const std::vector<std::string> names = files.List("wal").value();
  for (const std::string& name : names) {
    ASSERT_TRUE(files.Remove("wal/" + name).ok());
  }
  for (int start = 0; start < 2; ++start) {
    const Result<Booted> booted = Boot(files, config, /*random=*/7);
    ASSERT_EQ(booted.status().code(), StatusCode::kCorrupt);
    EXPECT_TRUE(booted.status().message().starts_with("wal: the WAL is missing"));
  }
}

TEST(Boot, HowANodeGoesOn) {
  using enum StartStep;
  constexpr std::pair<StartFacts, StartStep> kCases[] = {
      {{}, kServe},
      {{.joins = true, .other_cluster = true}, kServe},
      {{.returning = true, .knows_members = true, .alone = true}, kServe},
      {{.returning = true, .names_others = true, .has_entries = true}, kServe},
      {{.returning = true, .names_others = true, .other_cluster = true, .knows_members = true},
       kServe},
      {{.returning = true, .joins = true, .knows_members = true}, kServe},
      {{.returning = true, .joins = true}, kJoinAgain},
      {{.returning = true, .names_others = true, .other_cluster = true}, kAskOthers},
      {{.returning = true, .other_cluster = true, .has_entries = true}, kRefuse},
      {{.returning = true, .names_others = true, .other_cluster = true, .alone = true},
       kAwaitJoiners},
  };
  for (size_t i = 0; i < std::size(kCases); ++i)
    EXPECT_EQ(DecideStart(kCases[i].first), kCases[i].second) << "case " << i;
}

}  // namespace
}  // namespace kvorum::server
