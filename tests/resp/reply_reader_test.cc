// SPDX-License-Identifier: Apache-2.0
#include "resp/reply_reader.h"

#include <gtest/gtest.h>

#include "base/rng.h"
#include "resp/limits.h"

namespace kvorum::resp {
namespace {

using ScanState = ReplyScanner::State;

TEST(ReplyReader, FindsTheEndOfNestedRepliesByteByByte) {
  for (const std::string reply :
       {"+OK\r\n", ":12\r\n", "$-1\r\n", "*-1\r\n", "_\r\n", "$4\r\n*1\r\n\r\n",
        "%1\r\n+a\r\n~2\r\n,1.5\r\n=5\r\ntxt:a\r\n", "*0\r\n"}) {
    EXPECT_EQ(ReplyLength(reply + ":1\r\n"), reply.size()) << reply;
    ReplyScanner scanner;
    for (size_t size = 0; size < reply.size(); ++size)
      ASSERT_EQ(scanner.Scan(reply.substr(0, size)), ScanState::kIncomplete) << reply;
    EXPECT_EQ(scanner.Scan(reply), ScanState::kComplete);
    EXPECT_EQ(scanner.length(), reply.size());
  }
}

TEST(ReplyReader, RefusesOtherProtocolsAndEndlessReplies) {
  for (const char* const bytes : {"HTTP", "*1\r\nK", "$x\r\n", "%9223372036854775807\r\n"})
    EXPECT_EQ(ReplyScanner().Scan(bytes), ScanState::kInvalid) << bytes;
  EXPECT_EQ(ReplyScanner().Scan(std::string(kMaxInlineBytes + 1, '+')), ScanState::kInvalid);
}

TEST(ReplyReader, DoesNotTakeAValueForAFieldName) {
  const ReplyView map("*6\r\n$4\r\nhost\r\n$2\r\nid\r\n$2\r\nid\r\n:7\r\n$4\r\nnone\r\n$-1\r\n");
  EXPECT_EQ(map.Field("id"), "7");
  EXPECT_EQ(map.Field("host"), "id");
  EXPECT_EQ(map.Field("none"), "");
  EXPECT_EQ(map.Field("missing"), "");
}

TEST(ReplyReader, FlattensValues) {
  EXPECT_EQ(ValuesIn("*3\r\n*1\r\n$3\r\na\r\n\r\n$-1\r\n*0\r\n-ERR b\r\n"),
            (std::vector<std::string>{"a\r\n", "", "ERR b"}));
}

TEST(ReplyReader, StaysInsideRandomBytes) {
  constexpr std::string_view kParts[] = {"*", "$", "%", "-", ":", "1", "9", "\r\n", "\r\n", "x"};
  Rng rng(1);
  for (int round = 0; round < 20'000; ++round) {
    std::string bytes;
    for (uint64_t left = rng.Below(12); left > 0; --left)
      bytes += kParts[rng.Below(std::size(kParts))];
    ASSERT_LE(ReplyLength(bytes), bytes.size());
    ASSERT_LE(ValuesIn(bytes).size(), bytes.size());
    ASSERT_LE(ReplyView(bytes).Field("1").size(), bytes.size());
  }
}

}  // namespace
}  // namespace kvorum::resp
