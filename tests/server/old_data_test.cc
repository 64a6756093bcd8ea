// SPDX-License-Identifier: Apache-2.0
#include "server/config/old_data.h"

#include <gtest/gtest.h>

#include <string>

#include "disk/identity.h"
#include "server/config/directives.h"
#include "tests/disk/memory_files.h"

namespace kvorum::server {
namespace {

// A node that started empty beside the data of Redis would look as if these were lost.
TEST(OldData, AreImportedByASingleNodeThatBeganBesideThem) {
  for (const std::string name : {"dump.rdb", "appendonly.aof"}) {
    disk::MemoryFiles files;
    ASSERT_TRUE(files.Open(name, disk::OpenMode::kCreate).ok());
    for (int start = 0; start < 2; ++start) {
      Config config;
      EXPECT_TRUE(FindOldData(files, config).ok());
      EXPECT_EQ(config.import_path, "./kvorum-data/" + name);
      ASSERT_TRUE(disk::EnsureIdentity(files, "", {1, NodeId(1), 1}).ok());
    }
  }
}

TEST(OldData, KeepANewNodeOfAClusterFromStarting) {
  disk::MemoryFiles files;
  ASSERT_TRUE(files.Open("mine.rdb", disk::OpenMode::kCreate).ok());
  Config config;
  config.cluster_nodes.resize(3);
  EXPECT_TRUE(FindOldData(files, config).ok());
  const std::string_view name = "mine.rdb";
  EXPECT_EQ(FindDirective("dbfilename")->set(config, {&name, 1}), "");
  EXPECT_TRUE(
      FindOldData(files, config).message().starts_with("./kvorum-data has Redis data (mine.rdb)"));
  // The node has begun without them: these are only old files.
  ASSERT_TRUE(disk::EnsureIdentity(files, "", {1, NodeId(1), 1}).ok());
  EXPECT_TRUE(FindOldData(files, config).ok());
  EXPECT_EQ(config.import_path, "");
}

}  // namespace
}  // namespace kvorum::server
