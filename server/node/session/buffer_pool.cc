// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/buffer_pool.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {

size_t BufferPool::HeldBy(const Session& session) const {
  if (session.killed()) return 0;
  if (kind_ == Kind::kRequests) return session.backlog.bytes() + session.queue.bytes();
  return session.output.size() - std::min(session.pushed_bytes, session.output.size());
}

bool BufferPool::Claim(Session& session, uint64_t sequence, size_t held, size_t bytes,
                       const Limits& limits) {
  BufferClaim& claim = ClaimOf(session);
  if (claim.waits()) return false;
  const bool is_reserved = std::exchange(claim.sequence, sequence) == sequence;
  const size_t all = held + bytes;
  // A reply that has grown a little since it was measured must not wait again.
  const bool is_covered = all <= claim.granted + (kind_ == Kind::kReplies ? claim.granted / 8 : 0);
  if (is_reserved && (is_covered || &session == overdrawn_)) {
    SetGrant(session, all);
    return true;
  }
  if (waiting_.empty() && TryGrant(session, all, limits)) return true;
  claim.wanted = std::max<size_t>(bytes, 1);
  waiting_.push_back(&session);
  has_changed_ = true;
  return false;
}

bool BufferPool::TryGrant(Session& session, size_t bytes, const Limits& limits) {
  const bool other_is_overdrawn = overdrawn_ != nullptr && overdrawn_ != &session;
  const uint64_t of_others =
      granted_ - ClaimOf(session).granted - (other_is_overdrawn ? ClaimOf(*overdrawn_).granted : 0);
  // Each claim leaves room for smaller ones, so that those do not wait for slow clients.
  const uint64_t left_free = std::min<uint64_t>(4 * bytes, limits.pool / 4);
  // A client that has closed frees its memory at once, and would otherwise keep its connection.
  const uint64_t most = session.hung_up ? limits.overdraft : limits.pool - left_free;
  if (bytes > kSmallBufferBytes && of_others + bytes > most) {
    // A pipeline keeps the overdraft only while nobody else wants it.
    const bool may_extend =
        bytes <= limits.overdraft && (waiting_.empty() || waiting_.front() == &session);
    if (other_is_overdrawn || (overdrawn_ == &session && !may_extend)) return false;
    overdrawn_ = &session;
  } else if (overdrawn_ == &session) {
    overdrawn_ = nullptr;
  }
  SetGrant(session, bytes);
  return true;
}

void BufferPool::SetGrant(Session& session, size_t bytes) {
  BufferClaim& claim = ClaimOf(session);
  has_changed_ |= bytes < claim.granted;
  granted_ += bytes - std::exchange(claim.granted, bytes);
  if (bytes != 0) return;
  claim.idle_looks = 0;
  if (overdrawn_ == &session) overdrawn_ = nullptr;
}

void BufferPool::Shrink(Session& session) {
  const BufferClaim& claim = ClaimOf(session);
  if (claim.sequence != 0 && !claim.waits()) return;
  size_t held = HeldBy(session);
  // An output buffer keeps its size until it is empty.
  if (kind_ == Kind::kReplies && held > kSmallBufferBytes) return;
  if (held <= kSmallBufferBytes) held = 0;
  // A request with many arguments waits with the part that has arrived.
  if (kind_ == Kind::kRequests && claim.waits() && &session != overdrawn_)
    held += session.Unparsed().size();
  SetGrant(session, std::min(claim.granted, held));
}

void BufferPool::Withdraw(Session& session) {
  BufferClaim& claim = ClaimOf(session);
  claim.sequence = 0;
  if (std::exchange(claim.wanted, 0) != 0) std::erase(waiting_, &session);
  Follow(session);
}

std::vector<Session*> BufferPool::Serve(const Limits& limits) {
  if (granted_ <= limits.pool / 4 * 3) overdrawn_ = nullptr;
  std::vector<Session*> served;
  for (Session* const session : waiting_) {
    BufferClaim& claim = ClaimOf(*session);
    if (!TryGrant(*session, HeldBy(*session) + claim.wanted, limits)) continue;
    claim.wanted = 0;
    served.push_back(session);
  }
  if (!served.empty())
    std::erase_if(waiting_, [this](Session* session) { return !ClaimOf(*session).waits(); });
  has_changed_ = false;
  return served;
}

bool BufferPool::IsBlockedBy(Session& session, uint8_t looks) {
  BufferClaim& claim = ClaimOf(session);
  if (claim.granted == 0) return false;
  const bool owes_input = kind_ == Kind::kRequests && claim.sequence != 0 && !claim.waits() &&
                          session.WantsInput(kStalledInputBytes);
  const uint64_t moved = session.bytes_in + session.bytes_out;
  if ((!owes_input && session.unread_since == 0) || moved - claim.moved >= kPartialStepBytes) {
    claim.moved = moved;
    claim.idle_looks = 0;
    return false;
  }
  if (claim.idle_looks < looks) ++claim.idle_looks;
  return claim.idle_looks == looks && has_waiters();
}

}  // namespace kvorum::server
