// SPDX-License-Identifier: Apache-2.0
//
// The memory of all clients together, for maxmemory-clients: unread input, requests that wait,
// open transactions and unsent output. Large requests and the replies to reads wait for their
// memory. Other buffers cannot wait, so their clients are evicted above the limit.
//
// The total is updated whenever a client's buffers grow, so it is never too low. It may be too
// high, because nobody reports every byte that leaves. So all clients are counted again before one
// is chosen for eviction.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "server/node/session/buffer_pool.h"
#include "server/node/session/session.h"

namespace kvorum::server {

// The node's thread.
class ClientMemory {
 public:
  // `limit` 0: none. `available`: the node's memory that neither the data nor the log uses.
  // `relayed`: replies that have left their sessions, and wait for a link to another shard.
  void SetLimit(uint64_t limit, uint64_t available, uint64_t relayed) {
    limit_ = limit;
    available_ = available;
    relayed_ = relayed;
  }
  // The memory that the data has lately given up. A pop moves its bytes into a reply that cannot
  // wait, so the clients may hold that much beyond the limit.
  void SetFreed(uint64_t bytes) { freed_ = bytes; }
  // The largest reply that can be built now. A buffer that doubles briefly needs three times its
  // size.
  [[nodiscard]] size_t MostReplyBytes() const {
    return std::max<uint64_t>(FreeBytes() / 3, kAlwaysFitsBytes);
  }
  // The unread output at which a client's commands wait. The buffer may double beyond it.
  [[nodiscard]] size_t OutputLimit(uint64_t output_soft_limit) const {
    return std::min(output_soft_limit, std::max<uint64_t>(available_ / 4, kAlwaysFitsBytes / 4));
  }
  // One value may be larger, but only while the node holds no other large buffers. For a client of
  // another node, its copy in a frame must fit, too.
  [[nodiscard]] size_t MostValueBytes(const Session& session) const {
    if (total_ + relayed_ > kAlwaysFitsBytes) return 0;
    return session.link == nullptr ? SIZE_MAX : FreeBytes() / 2;
  }

  // Replicas have a backlog with its own limit, and forwarded commands count at their client's
  // node.
  [[nodiscard]] static size_t BytesOf(const Session& session) {
    if (session.killed() || !WaitsHere(session.source) || session.replica.follows_by != nullptr) {
      return 0;
    }
    return session.BufferedBytes() + UnusedOutputBytes(session);
  }
  [[nodiscard]] static size_t BytesOf(const std::map<uint64_t, std::unique_ptr<Session>>& all) {
    size_t bytes = 0;
    for (const auto& [id, session] : all) bytes += BytesOf(*session);
    return bytes;
  }
  void Count(Session& session) {
    const size_t bytes = BytesOf(session);
    total_ += bytes - std::exchange(session.counted_bytes, bytes);
    session.pushed_bytes = std::min(session.pushed_bytes, session.output.size());
    if (total_ <= limit_) tolerated_ = 0;
    requests_.Follow(session);
    replies_.Follow(session);
  }
  [[nodiscard]] uint64_t bytes() const { return total_ + relayed_ + kept_; }

  // An empty buffer keeps its memory for the next request or reply, unless it is very large, or
  // other sessions keep too much already. `kept` is the buffer's share of that.
  void KeepOrFree(std::string& buffer, size_t& kept) {
    kept_ -= std::exchange(kept, 0);
    if (buffer.capacity() <= kAlwaysKeptBufferBytes) return;
    if (buffer.capacity() > kKeptBufferBytes || kept_ + buffer.capacity() > most_kept_)
      return buffer.shrink_to_fit();
    kept = buffer.capacity();
    kept_ += kept;
  }
  // 0: it is not known.
  void SetProcessLimit(uint64_t bytes) {
    most_kept_ = bytes == 0 ? kAllKeptBufferBytes : std::min(kAllKeptBufferBytes, bytes / 64);
  }
  // The session is about to be destroyed.
  void Forget(Session& session) {
    Count(session);
    kept_ -= session.kept_input_bytes + session.kept_output_bytes;
  }

  // Reserves memory for the request that is arriving. Without it, the socket is not read.
  void ClaimRequest(Session& session);
  void RequestArrived(Session& session) { requests_.Finish(session, UINT64_MAX); }
  // For a reply of `bytes` behind `held` bytes of output. False: the read must run again later.
  [[nodiscard]] bool ClaimReply(Session& session, uint64_t sequence, size_t held, size_t bytes) {
    return held + bytes <= kSmallBufferBytes || !MayWait(session) ||
           replies_.Claim(session, sequence, held - std::min(held, session.pushed_bytes), bytes,
                          LimitsOf(replies_));
  }
  void ReplyEnded(Session& session, uint64_t sequence) { replies_.Finish(session, sequence); }
  [[nodiscard]] bool has_waiters() const {
    return requests_.has_waiters() || replies_.has_waiters();
  }
  [[nodiscard]] size_t waiting_requests() const { return requests_.waiters(); }
  [[nodiscard]] size_t waiting_replies() const { return replies_.waiters(); }
  [[nodiscard]] bool WantsTurn() const { return requests_.WantsTurn() || replies_.WantsTurn(); }
  // The sessions that have got the memory that they waited for.
  [[nodiscard]] std::vector<Session*> ServeWaiters();
  // The clients that have stopped sending or reading, and hold memory that others wait for.
  [[nodiscard]] std::vector<Session*> FindBlockers(
      const std::map<uint64_t, std::unique_ptr<Session>>& all, Micros now);

  // The node must stop reading ahead, or its own queues would get clients evicted.
  [[nodiscard]] bool IsShort() const { return limit_ != 0 && total_ > limit_ / 2; }
  [[nodiscard]] bool MayBeOverLimit() const {
    return limit_ != 0 && total_ > limit_ + freed_ + tolerated_;
  }
  // The clients to disconnect so that the rest fits: first those that have stopped reading, then
  // the largest. One reply that is being read may exceed the limit, so that any value can be
  // fetched.
  [[nodiscard]] std::vector<Session*> ChooseVictims(
      const std::map<uint64_t, std::unique_ptr<Session>>& all, Micros now);

 private:
  // The links between nodes have their own limits.
  [[nodiscard]] bool MayWait(const Session& session) const {
    return limit_ != 0 && IsOwnClient(session.source) && session.authenticated &&
           !session.no_evict && !session.killed() && session.blocked == nullptr;
  }
  [[nodiscard]] BufferPool::Limits LimitsOf(const BufferPool& pool) const;
  [[nodiscard]] static size_t AcceptedOutputOf(const Session& session, Micros now);
  [[nodiscard]] uint64_t FreeBytes() const {
    return available_ - std::min(available_, total_ + relayed_);
  }
  // A large buffer can be twice as large as its content, and keeps its size while it is sent.
  [[nodiscard]] static size_t UnusedOutputBytes(const Session& session) {
    const std::string& output = session.output;
    return output.capacity() > kAlwaysFitsBytes ? output.capacity() - output.size() : 0;
  }

  BufferPool requests_{BufferPool::Kind::kRequests};
  BufferPool replies_{BufferPool::Kind::kReplies};
  Micros look_at_ = 0;  // for FindBlockers
  uint64_t limit_ = 0;
  uint64_t available_ = UINT64_MAX;
  uint64_t relayed_ = 0;
  uint64_t freed_ = 0;
  uint64_t total_ = 0;
  uint64_t kept_ = 0;
  uint64_t most_kept_ = kAllKeptBufferBytes;
  uint64_t tolerated_ = 0;  // above the limit, as found by the last ChooseVictims
};

}  // namespace kvorum::server
