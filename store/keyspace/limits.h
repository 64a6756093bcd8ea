// SPDX-License-Identifier: Apache-2.0
//
// Limits of the state machine. Replicas are equal only if these are. So they change only with a
// feature level, never with a node's configuration.
#pragma once

#include <cstddef>
#include <cstdint>

namespace kvorum::store {

inline constexpr int kDatabases = 16;
// While slots arrive, hidden databases follow the visible ones: one for the staged keys of each
// (store/migration/staging.h).
inline constexpr size_t kFirstStagedDatabase = kDatabases;
inline constexpr size_t kDatabasesWithHidden = kFirstStagedDatabase + kDatabases;
inline constexpr uint32_t kSlots = 16384;

// The longest string value, whatever proto-max-bulk-len a node is configured with.
inline constexpr size_t kMaxStringBytes = size_t{512} << 20;

// The range of script-memory-limit.
inline constexpr size_t kLeastLuaBytes = size_t{64} << 20;
inline constexpr size_t kMostLuaBytes = size_t{4} << 30;
inline constexpr size_t kMaxKeyBytes = size_t{512} << 20;

// An entry first removes at most so many expired keys. With fewer, expired keys would pile up when
// many deadlines pass at once; with more, the entry would take too long. The rest waits for the
// next entry, and counts as absent meanwhile.
inline constexpr size_t kExpiredPerEntry = 1024;

// Records in one page of a slot's table, and the largest depth of its directory. 2^20 pointers are
// 8 MiB, which are copied in a millisecond or two. At that depth pages grow instead.
inline constexpr uint32_t kPageRecords = 27;
inline constexpr uint32_t kMaxDirectoryDepth = 20;

// SCAN's default COUNT, the same as in Redis.
inline constexpr int64_t kScanCount = 10;

// HRANDFIELD and similar commands return at most so many elements for a negative count, which may
// ask for more than there are. In Redis only the client's output buffer limits them.
inline constexpr size_t kMaxRepeatedPicks = size_t{1} << 20;

// Longest name of a command, container and subcommand together.
inline constexpr size_t kMaxCommandNameBytes = 64;

// An error repeats at most so many bytes of an unknown command's name and arguments, as in Redis.
inline constexpr size_t kErrorEchoBytes = 128;

// The history of file edits keeps so many for each user and setting.
inline constexpr size_t kMaxEditsPerLine = 32;

// Room in a snapshot record besides key and value.
inline constexpr size_t kSnapshotRecordOverheadBytes = 64;
inline constexpr size_t kMaxSnapshotRecordBytes =
    kMaxKeyBytes + kMaxStringBytes + kSnapshotRecordOverheadBytes;

static_assert(kMaxStringBytes <= UINT32_MAX && kMaxKeyBytes <= UINT32_MAX);
static_assert((kSlots & (kSlots - 1)) == 0);
static_assert(kDatabases <= UINT8_MAX);
// A SCAN cursor is the slot and the top 49 bits of a hash: page boundaries must be exact in it.
inline constexpr unsigned kSlotBits = 14;
inline constexpr unsigned kCursorHashBits = 63 - kSlotBits;
static_assert(kSlots == 1U << kSlotBits && kMaxDirectoryDepth <= kCursorHashBits);

}  // namespace kvorum::store
