// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/client_memory.h"

#include <functional>
#include <tuple>

#include "server/config/limits.h"

namespace kvorum::server {
namespace {

// A client cannot help what the node has taken in one read, and not executed yet.
size_t ReadAheadOf(const Session& session) {
  if (!session.WaitsForNode()) return 0;
  return std::min(session.input.size() + session.backlog.bytes() + session.queue.bytes(),
                  2 * resp::kReadStepBytes);
}

}  // namespace

std::vector<Session*> ClientMemory::ChooseVictims(
    const std::map<uint64_t, std::unique_ptr<Session>>& all, Micros now) {
  const auto is_stalled = [now](const Session& session) {
    return session.unread_since != 0 && now - session.unread_since >= kStalledClientUs;
  };
  std::vector<Session*> candidates;
  Session* reader = nullptr;  // of the largest reply
  size_t reply_bytes = 0;
  uint64_t exempt_bytes = 0;
  for (const auto& [id, session] : all) {
    Count(*session);
    if (session->no_evict) exempt_bytes += session->counted_bytes;
    if (session->no_evict || session->counted_bytes == 0) continue;
    exempt_bytes += ReadAheadOf(*session);
    candidates.push_back(session.get());
    const size_t bytes =
        std::min(session->largest_reply, session->output.size() - session->pushed_bytes) +
        (session->pushed_bytes == 0 ? UnusedOutputBytes(*session) : 0);
    if (bytes > reply_bytes && !is_stalled(*session)) {
      reader = session.get();
      reply_bytes = bytes;
    }
  }
  const auto bytes_of = [&](const Session* session) {
    return session->counted_bytes - ReadAheadOf(*session) - (session == reader ? reply_bytes : 0);
  };
  std::ranges::sort(candidates, std::greater(), [&](const Session* session) {
    return std::tuple(is_stalled(*session), bytes_of(session), session->id);
  });
  // Clients with NO-EVICT do not count. Otherwise one of them could get all others disconnected.
  tolerated_ = exempt_bytes + reply_bytes;
  uint64_t left = total_ - tolerated_;
  size_t victims = 0;
  for (; left > limit_; ++victims) {
    left -= bytes_of(candidates[victims]);
    if (candidates[victims] == reader) tolerated_ = exempt_bytes;
  }
  candidates.resize(victims);
  return candidates;
}

}  // namespace kvorum::server
