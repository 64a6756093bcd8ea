// SPDX-License-Identifier: Apache-2.0
#include "replica/log_limits.h"

#include <gtest/gtest.h>

#include <deque>

#include "replica/transfer_window.h"

namespace kvorum::replica {
namespace {

constexpr uint64_t kMB = 1'000'000;
constexpr uint64_t kData = 4'000 * kMB;
constexpr LogSettings kDefaults{.entries_is_default = true, .keep_is_default = true};

TEST(LogLimits, DefaultsFollowTheData) {
  const LogLimits large = LimitsOf(kDefaults, {.data_bytes = kData});
  EXPECT_EQ(large.snapshot_bytes, kData);
  EXPECT_EQ(large.keep_bytes, 3'000 * kMB);
  EXPECT_EQ(large.quiet_bytes, 3'000 * kMB);
  EXPECT_EQ(large.snapshot_entries, 29'000'000U);
  const LogLimits small = LimitsOf(kDefaults, {.data_bytes = kMB});
  EXPECT_EQ(small.snapshot_bytes, 128U << 20);
  EXPECT_EQ(small.keep_bytes, 16U << 20);
  EXPECT_EQ(small.quiet_bytes, 48U << 20);
}

TEST(LogLimits, GivenValuesDoNot) {
  const LogLimits limits = LimitsOf(
      {.snapshot_percent = 5, .snapshot_entries = 4'000, .keep_bytes = kMB}, {.data_bytes = kData});
  EXPECT_EQ(limits.snapshot_bytes, 200 * kMB);
  EXPECT_EQ(limits.overdue_bytes, 0U);
  EXPECT_EQ(limits.snapshot_entries, 4'000U);
  EXPECT_EQ(limits.keep_entries, 1'000U);
  EXPECT_EQ(limits.keep_bytes, kMB);
}

TEST(LogLimits, ASmallDiskShortensTheLogDownToATenthOfTheData) {
  LogFacts facts{.data_bytes = kData};
  facts.disk_budget = WantedBudget(kDefaults, facts);
  EXPECT_EQ(LimitsOf(kDefaults, facts).snapshot_bytes, kData);
  facts.disk_budget = 3'000 * kMB;
  EXPECT_EQ(LimitsOf(kDefaults, facts).snapshot_bytes, 2'000 * kMB);
  EXPECT_EQ(LimitsOf(kDefaults, facts).keep_bytes, 1'500 * kMB);
  EXPECT_EQ(LimitsOf(kDefaults, facts).catch_up_bytes, facts.disk_budget);
  EXPECT_EQ(LimitsOf(kDefaults, facts).file_bytes, facts.disk_budget);
  facts.disk_budget = 0;
  EXPECT_EQ(LimitsOf(kDefaults, facts).snapshot_bytes, kData / 10);
  EXPECT_EQ(LimitsOf(kDefaults, facts).silent_bytes, 0U);
  facts.disk_is_short = true;
  EXPECT_EQ(LimitsOf(kDefaults, facts).keep_bytes, 0U);
  EXPECT_EQ(LimitsOf(kDefaults, facts).catch_up_bytes, 0U);
}

TEST(TransferWindow, FillsALongLinkAndQueuesLittleOnAThinOne) {
  constexpr Micros kRoundTripUs = 40'000;
  constexpr Micros kPieces = 1'000;
  for (const Micros piece_us : {2'000, 70'000}) {  // 1 Gbit/s and 30 Mbit/s
    TransferWindow window;
    std::deque<Micros> acks;
    Micros now = 0;
    Micros link_free_at = 0;
    for (uint64_t acked = 0; acked < kPieces * kSnapshotPieceBytes;) {
      while (acks.size() * kSnapshotPieceBytes < window.bytes()) {
        link_free_at = std::max(link_free_at, now) + piece_us;
        acks.push_back(link_free_at + kRoundTripUs);
        window.Sent(acked, acked + acks.size() * kSnapshotPieceBytes, now);
      }
      EXPECT_LE(link_free_at - now, kRoundTripUs + 7 * piece_us);
      now = acks.front();
      acks.pop_front();
      window.Acked(acked += kSnapshotPieceBytes, now);
    }
    EXPECT_LE(now, kPieces * piece_us + 4 * kRoundTripUs);
  }
}

}  // namespace
}  // namespace kvorum::replica
