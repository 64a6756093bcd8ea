// SPDX-License-Identifier: Apache-2.0
//
// The content of a run: frames as in a snapshot (docs/formats/migration.md).
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "store/command/call.h"
#include "store/keyspace/snapshot_format.h"

namespace kvorum::store {

// Append-only.
enum class MigrationStep : uint8_t {
  kRecord = static_cast<uint8_t>(SnapshotKind::kRecord),
  kStringPart = 128,
  kDelete = 129,
  kFlush = 130,
  kExpireFields = 131,
  kCommand = 132,
  kSettings = 133,
  kCollection = 134,
  kCollectionPart = 135,
};

// Whether the write's result follows from its own keys, the time, its seed and the settings.
[[nodiscard]] bool IsReplayable(const CommandRow& row);

// A cheap hash of these keys' values. By it, the target checks the result of each command.
[[nodiscard]] uint32_t ChecksumOf(const Database* database, std::span<const std::string_view> keys);

}  // namespace kvorum::store
