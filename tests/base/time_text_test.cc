// SPDX-License-Identifier: Apache-2.0
#include "base/time_text.h"

#include <gtest/gtest.h>

namespace kvorum {
namespace {

TEST(TimeText, IsReadWithAnyZone) {
  for (const char* text : {"2023-11-14T22:13:20Z", "2023-11-14 22:13:20",
                           "2023-11-15 03:43:20+05:30", "2023-11-14T21:13:20.000999-01:00"}) {
    EXPECT_EQ(ParseTime(text), 1'700'000'000'000) << text;
  }
  EXPECT_EQ(ParseTime("2023-11-14 22:13:20.5"), 1'700'000'000'500);
  EXPECT_EQ(ParseTime(TimeText(1'709'164'800'123)), 1'709'164'800'123);
}

TEST(TimeText, NonsenseIsNoTime) {
  for (const char* text : {"", "yesterday", "2023-11-14", "2023-02-29 00:00:00",
                           "2023-11-14 24:00:00", "2023-11-14 22:13:20.", "2023-11-14 22:13:20 CET",
                           "2023-11-14 22:13:20+1", "1969-01-01 00:00:00"}) {
    EXPECT_FALSE(ParseTime(text)) << text;
  }
}

}  // namespace

}  // namespace kvorum
