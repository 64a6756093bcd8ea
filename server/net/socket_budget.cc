// SPDX-License-Identifier: Apache-2.0
#include "server/net/socket_budget.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {
namespace {

// Below this round trip, a plain buffer carries more than 100 MB a second.
constexpr Micros kDistantUs = 1'000;
constexpr uint64_t kMostDistantReserve = uint64_t{128} << 20;
constexpr Micros kReviewEveryUs = 1'000'000;

}  // namespace

// A distant client takes two thirds of the rest, so that the next one gets a large buffer too.
size_t SocketBudget::Allowance(size_t size, bool is_distant) const {
  const uint64_t others = used() - (size - kPlainSocketBytes);
  const uint64_t most = is_distant ? limit_ : limit_ - std::min(limit_ / 2, kMostDistantReserve);
  const uint64_t rest = most - std::min(most, others);
  return kPlainSocketBytes + (is_distant ? rest / 3 * 2 : rest);
}

void SocketBudget::Resize(size_t& size, size_t to) {
  used_.fetch_add(to - std::exchange(size, to), std::memory_order_relaxed);
}

// A client whose buffer shrinks may have to repeat some packets, so idle ones go first, and busy
// ones only when the node's memory has become much less.
void SocketBudget::Tend(Micros now, uint64_t available) {
  limit_ = std::max(available / 8, kLeastBytes);
  if (now < review_at_) return;
  review_at_ = now + kReviewEveryUs;
  const uint64_t goal = is_wanted_.exchange(false) ? limit_ / 2 : limit_;
  for (SocketShare* const share : shares_) {
    if (std::exchange(share->moved_, 0) < kPlainSocketBytes && used() > goal) share->Shrink();
  }
  limited_ = 0;
  for (SocketShare* const share : shares_) {
    if (used() > limit_ + limit_ / 4) share->Shrink();
    if (share->wanted_bytes_ != 0 || share->limits_output_) ++limited_;
  }
}

SocketShare::SocketShare(SocketBudget& budget, int socket) : budget_(budget), socket_(socket) {
  budget_.shares_.insert(this);
}

SocketShare::~SocketShare() {
  budget_.Resize(receive_bytes_, kPlainSocketBytes);
  budget_.Resize(send_bytes_, kPlainSocketBytes);
  budget_.shares_.erase(this);
}

bool SocketShare::IsDistant() {
  if (!is_distant_) is_distant_ = budget_.options_.RoundTrip(socket_) >= kDistantUs;
  return *is_distant_;
}

void SocketShare::CheckReceiveBuffer() {
  moved_ += std::exchange(unchecked_in_, 0);
  const bool is_tuned = wanted_bytes_ == 0;
  const size_t wanted = is_tuned ? budget_.options_.ReceiveBufferBytes(socket_) : wanted_bytes_;
  if (wanted <= receive_bytes_) return;
  size_t size = budget_.Allowance(receive_bytes_, /*is_distant=*/false);
  if (size < wanted && IsDistant()) {
    size = std::max(size, budget_.Allowance(receive_bytes_, /*is_distant=*/true));
    if (size < wanted) budget_.is_wanted_.store(true, std::memory_order_relaxed);
  }
  size = std::clamp(size, receive_bytes_, wanted);
  const bool fits = size == wanted;
  if (!is_tuned && !fits && size < receive_bytes_ + receive_bytes_ / 4) return;  // not worth it
  if (!is_tuned || !fits) budget_.options_.ResizeReceiveBuffer(socket_, size, fits);
  wanted_bytes_ = fits ? 0 : wanted;
  budget_.Resize(receive_bytes_, size);
}

// The limit does not slow down a distant client, so that needs no reserve.
void SocketShare::CheckSendBuffer(bool is_pushed) {
  moved_ += std::exchange(unchecked_out_, 0);
  const size_t size = is_pushed ? 0 : budget_.options_.SendBufferBytes(socket_);
  const bool fits = size <= std::max(send_bytes_, budget_.Allowance(send_bytes_, false));
  budget_.Resize(send_bytes_, fits ? std::max(size, kPlainSocketBytes) : kPlainSocketBytes);
  LimitOutput(!fits);
}

void SocketShare::LimitOutput(bool is_limited) {
  if (std::exchange(limits_output_, is_limited) != is_limited)
    budget_.options_.LimitUnsentBytes(socket_, is_limited ? kLimitedUnsentBytes : 0);
}

void SocketShare::Shrink() {
  if (receive_bytes_ > kPlainSocketBytes) {
    wanted_bytes_ = std::max(wanted_bytes_, receive_bytes_);
    budget_.options_.ResizeReceiveBuffer(socket_, kPlainSocketBytes, /*may_grow=*/false);
    budget_.Resize(receive_bytes_, kPlainSocketBytes);
  }
  if (send_bytes_ > kPlainSocketBytes) {
    budget_.Resize(send_bytes_, kPlainSocketBytes);
    LimitOutput(true);
  }
}

}  // namespace kvorum::server
