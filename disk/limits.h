// SPDX-License-Identifier: Apache-2.0
//
// Every size and count of the disk folder, with its unit in the name.
#pragma once

#include <cstddef>
#include <cstdint>

#include "raft/types.h"

namespace kvorum::disk {

// Each batch of the log starts at a multiple of this.
inline constexpr uint64_t kSectorBytes = 512;
// The physical sector of real disks, whatever they report. A write that a power loss cuts short may
// damage all of it. So bytes that were reported safe never share one with a later write.
inline constexpr uint64_t kBlockBytes = 4096;

inline constexpr uint64_t kSegmentHeaderBytes = kBlockBytes;
inline constexpr uint64_t kDefaultSegmentBytes = uint64_t{16} << 20;
inline constexpr uint64_t kMinSegmentBytes = 2 * kBlockBytes;
inline constexpr uint32_t kDefaultSpareSegments = 2;
// The granularity of the log's index: 256 KiB by default, for about 80 bytes of memory.
inline constexpr uint64_t kExtentsPerSegment = 64;

// The body of one record. It has room for twice the largest value (512 MiB) with its command.
inline constexpr uint64_t kMaxRecordBytes = uint64_t{1} << 30;
// Payloads up to this size are copied next to their record header. Larger ones are written from
// where they are. For tiny pieces a gather list costs more than the copy.
inline constexpr size_t kInlinePayloadBytes = 1024;

inline constexpr uint32_t kMaxVoters = 256;

// The ids that a node may ever meet: 64 KiB of them. Ids are not reused.
inline constexpr size_t kMaxAcquaintances = 4096;

inline constexpr uint64_t kVoteSlotBytes = kSectorBytes;
inline constexpr uint64_t kVoteFileBytes = 4 * kBlockBytes;

inline constexpr uint32_t kSnapshotChunkBytes = 256 * 1024;
inline constexpr uint32_t kMaxSnapshotChunkBytes = 1024 * 1024;
// A snapshot is synced after so many bytes, so that the log's syncs never wait behind a gigabyte.
inline constexpr uint64_t kSnapshotSyncBytes = uint64_t{512} << 10;
inline constexpr size_t kSnapshotsKept = 2;
// A removed snapshot is first shortened, by so much at a time. The log's sync would wait while the
// device discards the blocks of a gigabyte.
inline constexpr uint64_t kSnapshotRemoveBytes = uint64_t{16} << 20;

// Zeroes are written ahead in pieces of this size. The log's thread is idle for a moment between
// any two batches, and the next batch waits for the piece.
inline constexpr size_t kZeroPieceBytes = 256 * 1024;

static_assert(kBlockBytes % kSectorBytes == 0);
static_assert(kDefaultSegmentBytes % kBlockBytes == 0);
static_assert(kMinSegmentBytes > kSegmentHeaderBytes);
static_assert(kSegmentHeaderBytes >= 256 + 8 * kMaxVoters, "a header restates the voters");
static_assert(kSegmentHeaderBytes >= 256 + raft::kMaxConfigurationBytes, "or the configuration");
static_assert(kVoteSlotBytes <= kBlockBytes);
static_assert(kSnapshotChunkBytes <= kMaxSnapshotChunkBytes);
static_assert(kMaxRecordBytes >= (uint64_t{512} << 20) + (uint64_t{1} << 20));
static_assert(kMaxRecordBytes <= UINT32_MAX, "record lengths are 32 bits");

}  // namespace kvorum::disk
