// SPDX-License-Identifier: Apache-2.0
#include "server/net/socket_budget.h"

#include <gtest/gtest.h>

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <memory>

#include "base/rng.h"

namespace kvorum::server {
namespace {

// Doubles each buffer that is in use, up to the kernel's usual maximum.
class GreedyKernel final : public SocketOptions {
 public:
  static constexpr size_t kMostReceiveBytes = size_t{6} << 20;
  struct Socket {
    Micros round_trip = 50;
    size_t receive_bytes = size_t{128} << 10;
    bool may_grow = true;
    size_t queued = 0;
    size_t most_unsent = 0;
    int changes = 0;
  };

  [[nodiscard]] size_t ReceiveBufferBytes(int socket) const override {
    return sockets.at(socket).receive_bytes;
  }
  [[nodiscard]] size_t QueuedOutputBytes(int socket) const override {
    return sockets.at(socket).queued;
  }
  [[nodiscard]] Micros RoundTrip(int socket) const override {
    return sockets.at(socket).round_trip;
  }
  void ResizeReceiveBuffer(int socket, size_t bytes, bool may_grow) override {
    sockets.at(socket).receive_bytes = bytes;
    sockets.at(socket).may_grow = may_grow;
    ++sockets.at(socket).changes;
  }
  void LimitUnsentBytes(int socket, size_t bytes) override {
    sockets.at(socket).most_unsent = bytes;
    ++sockets.at(socket).changes;
  }

  std::map<int, Socket> sockets;
};

class SocketBuffers : public testing::Test {
 protected:
  static constexpr uint64_t kLittleMemory = uint64_t{200} << 20;
  static constexpr uint64_t kAmpleMemory = uint64_t{20} << 30;
  static constexpr Micros kFarUs = 40'000;
  static constexpr size_t kReplyBytes = size_t{1} << 20;

  int Open(Micros round_trip = 50) {
    kernel_.sockets[++last_].round_trip = round_trip;
    shares_[last_] = std::make_unique<SocketShare>(budget_, last_);
    return last_;
  }
  void Close(int socket) {
    shares_.erase(socket);
    kernel_.sockets.erase(socket);
  }
  void Upload(int socket, int reads = 10) {
    for (GreedyKernel::Socket& state = kernel_.sockets.at(socket); reads > 0; --reads) {
      shares_.at(socket)->WillReceive();
      if (state.may_grow)
        state.receive_bytes = std::min(2 * state.receive_bytes, GreedyKernel::kMostReceiveBytes);
      shares_.at(socket)->Received(size_t{256} << 10);
    }
  }
  void Download(int socket, bool is_pushed = false) {
    shares_.at(socket)->WillSend(kReplyBytes, is_pushed);
    GreedyKernel::Socket& state = kernel_.sockets.at(socket);
    state.queued = state.most_unsent == 0 ? state.queued + kReplyBytes
                                          : std::max(state.queued, state.most_unsent);
  }
  void PassSecond(uint64_t available) { budget_.Tend(now_ += 1'000'000, available); }
  [[nodiscard]] uint64_t AbovePlain(size_t GreedyKernel::Socket::* size) const {
    uint64_t bytes = 0;
    for (const auto& [socket, state] : kernel_.sockets)
      bytes += state.*size - std::min(state.*size, kPlainSocketBytes);
    return bytes;
  }

  GreedyKernel kernel_;
  SocketBudget budget_{kernel_};
  std::map<int, std::unique_ptr<SocketShare>> shares_;
  int last_ = 0;
  Micros now_ = 0;
};

TEST_F(SocketBuffers, AmpleMemoryKeepsTheKernelsTuning) {
  PassSecond(kAmpleMemory);
  for (int client = 0; client < 200; ++client) {
    Upload(Open());
    Download(last_);
  }
  for (int second = 0; second < 3; ++second) PassSecond(kAmpleMemory);
  for (const auto& [socket, state] : kernel_.sockets) EXPECT_EQ(state.changes, 0);
  EXPECT_EQ(budget_.limited(), 0);
}

TEST_F(SocketBuffers, NearClientsLeaveADistantLoaderItsWholeBuffer) {
  PassSecond(kLittleMemory);
  for (int client = 0; client < 2'000; ++client) Upload(Open());
  const int loader = Open(kFarUs);
  Upload(loader);
  EXPECT_EQ(kernel_.sockets[loader].receive_bytes, GreedyKernel::kMostReceiveBytes);
  EXPECT_EQ(kernel_.sockets[loader].changes, 0);
  PassSecond(kLittleMemory);
  EXPECT_GT(budget_.limited(), 1'990);
}

TEST_F(SocketBuffers, IdleClientsYieldToADistantLoaderAndGetTheirBuffersBack) {
  PassSecond(kLittleMemory);
  for (int client = 0; client < 20; ++client) Upload(Open(kFarUs));
  const int loader = Open(kFarUs);
  for (int second = 0; second < 3; ++second) {
    Upload(loader);
    PassSecond(kLittleMemory);
  }
  EXPECT_EQ(kernel_.sockets[loader].receive_bytes, GreedyKernel::kMostReceiveBytes);
  EXPECT_TRUE(kernel_.sockets[loader].may_grow);
  PassSecond(kAmpleMemory);
  for (const auto& [socket, state] : kernel_.sockets) {
    Upload(socket);
    EXPECT_EQ(state.receive_bytes, GreedyKernel::kMostReceiveBytes);
  }
}

TEST_F(SocketBuffers, ABufferWithoutRoomIsFixedBeforeItCanGrow) {
  PassSecond(kLittleMemory);
  for (int client = 0; client < 20; ++client) Upload(Open());
  shares_[Open()]->WillReceive();
  EXPECT_FALSE(kernel_.sockets[last_].may_grow);
  EXPECT_EQ(kernel_.sockets[last_].receive_bytes, kPlainSocketBytes);
}

TEST_F(SocketBuffers, UnreadRepliesTakeHalfOfTheMemoryAndSubscribersHaveNoLimit) {
  PassSecond(kLittleMemory);
  for (int client = 0; client < 200; ++client) Download(Open());
  EXPECT_EQ(kernel_.sockets[100].most_unsent, 0);
  EXPECT_EQ(kernel_.sockets[199].most_unsent, kLimitedUnsentBytes);
  Download(200, /*is_pushed=*/true);
  EXPECT_EQ(kernel_.sockets[200].most_unsent, 0);
  kernel_.sockets[1].queued = kernel_.sockets[2].queued = 0;
  PassSecond(kLittleMemory);
  Download(199);
  EXPECT_EQ(kernel_.sockets[199].most_unsent, 0);
}

TEST_F(SocketBuffers, DrawnClientsStayWithinTheBudget) {
  Rng rng(1);
  PassSecond(kLittleMemory);
  for (int step = 0; step < 5'000; ++step) {
    if (shares_.empty() || rng.OneIn(1, 8)) Open(rng.OneIn(1, 3) ? kFarUs : 50);
    const int socket =
        std::next(shares_.begin(), static_cast<ptrdiff_t>(rng.Below(shares_.size())))->first;
    if (rng.OneIn(1, 12)) {
      Close(socket);
    } else if (rng.OneIn(1, 40)) {
      PassSecond(rng.OneIn(1, 5) ? kAmpleMemory : rng.Below(4 * kLittleMemory));
    } else if (rng.OneIn(1, 3)) {
      const uint64_t before = budget_.output().used();
      Download(socket);
      ASSERT_LE(budget_.output().used(), std::max(before, budget_.output().limit()));
      if (rng.OneIn(1, 4)) kernel_.sockets[socket].queued = 0;
    } else {
      Upload(socket, static_cast<int>(1 + rng.Below(4)));
    }
    const SocketPool& input = budget_.input();
    ASSERT_EQ(AbovePlain(&GreedyKernel::Socket::receive_bytes), input.used()) << "step " << step;
    ASSERT_LE(input.used(), input.limit() + input.limit() / 4) << "step " << step;
    ASSERT_LE(AbovePlain(&GreedyKernel::Socket::queued), budget_.output().used());
  }
  shares_.clear();
  EXPECT_EQ(budget_.input().used() + budget_.output().used(), 0);
}

TEST(KernelSockets, AReceiveBufferShrinksAndGrowsAgain) {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  ASSERT_GE(socket, 0);
  SocketOptions& options = KernelSocketOptions();
  // Older kernels stop at twice net.core.rmem_max.
  options.ResizeReceiveBuffer(socket, size_t{2} << 20, /*may_grow=*/true);
  EXPECT_GT(options.ReceiveBufferBytes(socket), kPlainSocketBytes);
  EXPECT_LE(options.ReceiveBufferBytes(socket), size_t{2} << 20);
  options.ResizeReceiveBuffer(socket, kPlainSocketBytes, /*may_grow=*/false);
  EXPECT_EQ(options.ReceiveBufferBytes(socket), kPlainSocketBytes);
  int low_water = 0;
  socklen_t size = sizeof(low_water);
  EXPECT_EQ(::getsockopt(socket, SOL_SOCKET, SO_RCVLOWAT, &low_water, &size), 0);
  EXPECT_EQ(low_water, 1);
  ::close(socket);
}

}  // namespace
}  // namespace kvorum::server
