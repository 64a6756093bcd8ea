// SPDX-License-Identifier: Apache-2.0
//
// Host names whose look-up is slow or fails.
#include "server/net/peer_place.h"

#include <gtest/gtest.h>

#include <semaphore>
#include <string>

#include "server/net/event_loop.h"

namespace kvorum::server {
namespace {

using boost::system::error_code;

class PeerPlaceTest : public testing::Test {
 protected:
  std::shared_ptr<PeerPlace> At(const std::string& name, PeerPlace::Resolve resolve) {
    return std::make_shared<PeerPlace>(loop_.handle(), name, 7, std::move(resolve));
  }
  static PeerPlace::Endpoints To(const char* address) {
    return {{boost::asio::ip::make_address(address), 7}};
  }
  // Runs the loop until `count` look-ups have succeeded.
  void RunUntilFound(int count) {
    while (found_ < count) {
      loop_.Wait(1'000'000);
      loop_.Dispatch();
    }
  }
  PeerPlace::Found Note() {
    return [this](const error_code& /*error*/, const PeerPlace::Endpoints& endpoints) {
      ++found_;
      last_ = endpoints;
    };
  }

  EventLoop loop_;
  int found_ = 0;
  PeerPlace::Endpoints last_;
};

TEST_F(PeerPlaceTest, ASlowNameDoesNotDelayTheOthers) {
  std::binary_semaphore go_on{0};
  std::binary_semaphore gone{0};
  const auto slow = At("slow.example", [&](const auto&, auto, error_code&) {
    go_on.acquire();
    gone.release();
    return To("10.0.0.1");
  });
  const auto fast =
      At("fast.example", [](const auto&, auto, error_code&) { return To("10.0.0.2"); });
  slow->Find(Note());
  fast->Find(Note());
  RunUntilFound(1);
  EXPECT_EQ(last_, To("10.0.0.2"));
  go_on.release();
  RunUntilFound(2);
  EXPECT_EQ(last_, To("10.0.0.1"));
  gone.acquire();
}

TEST_F(PeerPlaceTest, TheLastAddressIsKeptWhenTheNameIsLost) {
  int asked = 0;
  const auto place = At("peer.example", [&](const auto&, auto, error_code& error) {
    if (++asked == 1) return To("10.0.0.1");
    error = boost::asio::error::host_not_found;
    return PeerPlace::Endpoints();
  });
  place->Find(Note());
  RunUntilFound(1);
  place->Worked(last_.front());
  for (int i = 0; i < 3; ++i) {
    place->Failed();
    place->Find(Note());  // at once
  }
  EXPECT_EQ(found_, 4);
  EXPECT_EQ(last_, To("10.0.0.1"));
}

TEST_F(PeerPlaceTest, AnAddressIsNotLookedUp) {
  const auto place = At("10.0.0.3", {});
  place->Find(Note());
  place->Failed();
  place->Find(Note());
  EXPECT_EQ(found_, 2);
  EXPECT_EQ(last_, To("10.0.0.3"));
}

}  // namespace
}  // namespace kvorum::server
