// SPDX-License-Identifier: Apache-2.0
//
// Verifies a downloaded snapshot. Every record is decoded and then freed, so the largest value
// decides how much memory that takes. Only a full load notices a key that appears twice.
#pragma once

#include <cstdint>
#include <string>

#include "base/slots.h"
#include "base/status.h"
#include "raft/types.h"

namespace kvorum::server {

struct CheckedBackup {
  uint64_t cluster_id = 0;
  raft::SnapshotMeta meta;
  SlotSet slots = {};
  uint64_t keys = 0;  // in those slots
  bool has_unfinished_import = false;
};

Result<CheckedBackup> CheckBackup(const std::string& path);

}  // namespace kvorum::server
