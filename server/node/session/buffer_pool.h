// SPDX-License-Identifier: Apache-2.0
//
// The memory for large requests, or for large replies to reads. A session claims the bytes before
// it fills its buffer, and waits if the pool is used up (docs/decisions/0047-admission.md). Its
// grant then shrinks with the buffer.
//
// One session at a time has an overdraft, which does not count towards the pool. So the oldest
// claim succeeds sooner or later, whatever its size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "server/node/session/session.h"

namespace kvorum::server {

class BufferPool {
 public:
  enum class Kind : uint8_t { kRequests, kReplies };
  struct Limits {
    uint64_t pool = 0;
    uint64_t overdraft = 0;  // if it covers several requests
  };

  explicit BufferPool(Kind kind) : kind_(kind) {}

  // Reserves `bytes` for the request `sequence`, beside the `held` bytes of earlier ones. False:
  // the session waits until Serve returns it.
  [[nodiscard]] bool Claim(Session& session, uint64_t sequence, size_t held, size_t bytes,
                           const Limits& limits);
  // The requests up to this one need no reservation any more.
  void Finish(Session& session, uint64_t sequence) {
    const BufferClaim& claim = ClaimOf(session);
    if (claim.sequence != 0 && claim.sequence <= sequence) Withdraw(session);
  }
  // The session's buffers may have shrunk.
  void Follow(Session& session) {
    if (ClaimOf(session).granted != 0) Shrink(session);
  }
  [[nodiscard]] std::vector<Session*> Serve(const Limits& limits);
  // Call it regularly. True: the session has not used its grant for `looks` calls, and a
  // request waits for that memory.
  [[nodiscard]] bool IsBlockedBy(Session& session, uint8_t looks);

  [[nodiscard]] size_t HeldBy(const Session& session) const;
  [[nodiscard]] uint64_t granted() const { return granted_; }
  [[nodiscard]] size_t waiters() const { return waiting_.size(); }
  [[nodiscard]] bool has_waiters() const { return !waiting_.empty(); }
  [[nodiscard]] bool WantsTurn() const { return has_changed_ && has_waiters(); }

 private:
  [[nodiscard]] BufferClaim& ClaimOf(Session& session) const {
    return kind_ == Kind::kRequests ? session.account.request : session.account.reply;
  }
  [[nodiscard]] bool TryGrant(Session& session, size_t bytes, const Limits& limits);
  void SetGrant(Session& session, size_t bytes);
  void Shrink(Session& session);
  void Withdraw(Session& session);

  Kind kind_;
  uint64_t granted_ = 0;
  Session* overdrawn_ = nullptr;
  std::vector<Session*> waiting_;  // oldest first
  bool has_changed_ = false;       // since Serve
};

}  // namespace kvorum::server
