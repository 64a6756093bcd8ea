// SPDX-License-Identifier: Apache-2.0
//
// Restores a backup into the data directory of a simulated node.
#pragma once

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "server/tool/clean_break.h"
#include "tests/disk/memory_files.h"

namespace kvorum::server {

inline void RestoreInto(disk::MemoryFiles& files, NodeId id, const std::string& backup,
                        const RestoreTarget& target) {
  ASSERT_TRUE(files.MakeDir("in").ok());
  files.Put("in/backup", backup);
  const auto make = [&]() -> Result<std::optional<disk::MadeState>> {
    return std::optional(
        MakeCleanBreak(SourceOfBackup(files, "in/backup").value(), target).value());
  };
  const disk::Identity identity{target.cluster_id, id, id.value()};
  ASSERT_TRUE(disk::Restore(files, "in/backup", "", identity, target.members, make).ok());
}

}  // namespace kvorum::server
