// SPDX-License-Identifier: Apache-2.0
#include "server/net/socket_budget.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {
namespace {

// Below this round trip, a plain buffer carries more than 100 MB a second.
constexpr Micros kDistantUs = 1'000;
constexpr uint64_t kMostDistantReserve = uint64_t{128} << 20;
// The offered window may grow by so much between a read and the check after it. A buffer below
// that window would drop packets.
constexpr size_t kWindowStepBytes = size_t{1} << 20;
constexpr Micros kReviewEveryUs = 1'000'000;

}  // namespace

uint64_t SocketPool::Rest(uint64_t most, size_t size) const {
  return most - std::min(most, used() - (size - kPlainSocketBytes));
}

void SocketPool::SetLimit(uint64_t bytes) { limit_ = std::max(bytes, kLeastBytes); }

void SocketPool::Resize(size_t& size, size_t to) {
  to = std::max(to, kPlainSocketBytes);
  used_.fetch_add(to - std::exchange(size, to), std::memory_order_relaxed);
}

// A client whose buffer shrinks may have to repeat some packets, so idle ones go first, and busy
// ones only when the node's memory has become much less.
void SocketBudget::Tend(Micros now, uint64_t available) {
  input_.SetLimit(available / 8);
  output_.SetLimit(available / 2);
  if (now < review_at_) return;
  review_at_ = now + kReviewEveryUs;
  const uint64_t goal = is_wanted_.exchange(false) ? input_.limit() / 2 : input_.limit();
  for (SocketShare* const share : shares_) {
    if (!share->IsBusy() && input_.used() > goal) share->ShrinkReceiveBuffer();
  }
  limited_ = 0;
  for (SocketShare* const share : shares_) {
    if (input_.used() > input_.limit() + input_.limit() / 4) share->ShrinkReceiveBuffer();
    const bool has_output = share->limits_output_ || share->output_bytes_ > kPlainSocketBytes;
    const size_t queued = has_output ? options_.QueuedOutputBytes(share->socket_) : 0;
    output_.Resize(share->output_bytes_, std::min(queued, share->output_bytes_));
    if ((share->wanted_bytes_ != 0 && share->IsBusy()) || (share->limits_output_ && queued != 0))
      ++limited_;
    share->received_ = 0;
  }
}

SocketShare::SocketShare(SocketBudget& budget, int socket) : budget_(budget), socket_(socket) {
  budget_.shares_.insert(this);
}

SocketShare::~SocketShare() {
  budget_.input_.Resize(receive_bytes_, 0);
  budget_.output_.Resize(output_bytes_, 0);
  budget_.shares_.erase(this);
}

// A distant client takes two thirds of the rest, so that the next one gets a large buffer too.
size_t SocketShare::Allowance(size_t wanted) {
  const SocketPool& pool = budget_.input_;
  const uint64_t reserve = std::min(pool.limit() / 2, kMostDistantReserve);
  const size_t size = kPlainSocketBytes + pool.Rest(pool.limit() - reserve, receive_bytes_);
  if (size >= wanted) return size;
  if (!is_distant_) is_distant_ = budget_.options_.RoundTrip(socket_) >= kDistantUs;
  if (!*is_distant_) return size;
  return std::max(size, kPlainSocketBytes + pool.Rest(pool.limit(), receive_bytes_) / 3 * 2);
}

void SocketShare::WillReceive() {
  const size_t next = receive_bytes_ + kWindowStepBytes;
  if (wanted_bytes_ != 0 || Allowance(next) >= next) return;
  budget_.options_.ResizeReceiveBuffer(socket_, receive_bytes_, /*may_grow=*/false);
  wanted_bytes_ = receive_bytes_ + next;
}

void SocketShare::CheckReceiveBuffer() {
  received_ += std::exchange(unchecked_in_, 0);
  const bool is_tuned = wanted_bytes_ == 0;
  if (!is_tuned && !IsBusy()) return;
  const size_t wanted = is_tuned ? budget_.options_.ReceiveBufferBytes(socket_) : wanted_bytes_;
  // The kernel may have made the buffer smaller than it was asked to.
  if (wanted <= receive_bytes_) return budget_.input_.Resize(receive_bytes_, wanted);
  const size_t size = std::clamp(Allowance(wanted), receive_bytes_, wanted);
  const bool fits = size == wanted;
  if (!fits && is_distant_.value_or(false))
    budget_.is_wanted_.store(true, std::memory_order_relaxed);
  if (!is_tuned && !fits && size < receive_bytes_ + receive_bytes_ / 4) return;  // not worth it
  if (!is_tuned || !fits) budget_.options_.ResizeReceiveBuffer(socket_, size, fits);
  wanted_bytes_ = fits ? 0 : wanted;
  budget_.input_.Resize(receive_bytes_, size);
}

void SocketShare::ShrinkReceiveBuffer() {
  if (receive_bytes_ == kPlainSocketBytes) return;
  wanted_bytes_ = std::max(wanted_bytes_, receive_bytes_);
  budget_.options_.ResizeReceiveBuffer(socket_, kPlainSocketBytes, /*may_grow=*/false);
  budget_.input_.Resize(receive_bytes_, 0);
}

// The limit does not slow down a distant client, so that needs no reserve.
void SocketShare::CheckOutput(size_t bytes, bool is_pushed) {
  unchecked_out_ = 0;
  SocketPool& pool = budget_.output_;
  const size_t queued = is_pushed ? 0 : budget_.options_.QueuedOutputBytes(socket_);
  const size_t wanted = is_pushed ? 0 : queued + bytes;
  const bool fits = wanted <= kPlainSocketBytes + pool.Rest(pool.limit(), output_bytes_);
  pool.Resize(output_bytes_, fits ? wanted : queued);
  if (std::exchange(limits_output_, !fits) == fits)
    budget_.options_.LimitUnsentBytes(socket_, fits ? 0 : kLimitedUnsentBytes);
}

}  // namespace kvorum::server
