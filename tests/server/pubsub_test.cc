// SPDX-License-Identifier: Apache-2.0
//
// In which order a subscriber gets what it listens to. tests/scripts/server/pubsub.txt has the
// commands.
#include "server/node/push/pubsub.h"

#include <gtest/gtest.h>

#include <string>

namespace kvorum::server {
namespace {

class Messages : public ::testing::Test {
 protected:
  Messages() { pubsub_.Subscribe(session_, Subject::kChannel, "c", Now()); }
  ~Messages() override { pubsub_.UnsubscribeAll(session_); }

  static Published Of(uint64_t seen, std::string text) {
    return {.seen = Index(seen), .channel = "c", .text = std::move(text)};
  }
  // The texts that are delivered at this index.
  std::string At(uint64_t applied) {
    std::string texts;
    pubsub_.Flush(Index(applied), [&](Session& /*session*/, std::string_view bytes) {
      const size_t end = bytes.rfind("\r\n");
      const size_t begin = bytes.rfind('\n', end - 1) + 1;
      texts += (texts.empty() ? "" : " ") + std::string(bytes.substr(begin, end - begin));
    });
    return texts;
  }

  PubSub pubsub_;
  Session session_;
};

TEST_F(Messages, WaitForWhatTheirPublisherHasSeen) {
  pubsub_.Publish(Of(7, "seven"));
  EXPECT_FALSE(pubsub_.Due(Index(6)));
  EXPECT_EQ(At(6), "");
  EXPECT_EQ(At(7), "seven");
}

// The message was here first, because the log was slower than the publisher's link.
TEST_F(Messages, ComeBehindWhatTheirEntryTells) {
  pubsub_.Publish(Of(7, "message"));
  pubsub_.PublishOfEntry(Of(6, "six"));
  pubsub_.PublishOfEntry(Of(7, "seven"));
  pubsub_.PublishOfEntry(Of(8, "eight"));
  EXPECT_EQ(At(8), "six seven message eight");
}

TEST_F(Messages, DoNotHoldUpWhatEntriesTell) {
  pubsub_.Publish(Of(9, "message"));
  pubsub_.PublishOfEntry(Of(7, "seven"));
  EXPECT_EQ(At(7), "seven");
  EXPECT_EQ(At(9), "message");
}

TEST_F(Messages, ThoseThatWaitForAnEntryAreLimited) {
  pubsub_.Publish(Of(5, "a long one"));
  EXPECT_FALSE(pubsub_.DropWaitingAbove(3));
  pubsub_.Publish(Of(5, "b"));
  EXPECT_TRUE(pubsub_.DropWaitingAbove(3));
  EXPECT_EQ(At(5), "");
}

}  // namespace
}  // namespace kvorum::server
