// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/client_memory.h"

#include <functional>
#include <tuple>

#include "server/config/limits.h"

namespace kvorum::server {
namespace {

size_t InputOf(const Session& session) {
  return session.input.size() + session.backlog.bytes() + session.queue.bytes();
}

// Relayed requests cannot wait in a socket, but each node sends only a window of them. So they are
// accepted, unless many nodes together could exhaust the memory.
bool RelayedInputFits(const std::map<uint64_t, std::unique_ptr<Session>>& all, uint64_t available) {
  uint64_t bytes = 0;
  for (const auto& [id, session] : all) {
    if (session->source == Source::kRelayed) bytes += InputOf(*session);
  }
  return bytes <= std::max<uint64_t>(2 * kCarriedBytes, available / 3);
}

// A client cannot help what the node has granted, or has taken in one read and not executed yet.
size_t AcceptedInputOf(const Session& session) {
  const BufferClaim& claim = session.account.request;
  const size_t held = InputOf(session);
  const bool is_ahead = session.WaitsForNode() || claim.sequence != 0;
  return std::min(held, claim.granted + (claim.waits() ? session.input.size() : 0) +
                            (is_ahead ? 2 * resp::kReadStepBytes : 0));
}

// A slow sender must not keep memory from others that it will not fill for seconds.
size_t ExpectedSoon(Session& session) {
  constexpr Micros kMeasureUs = 50'000;
  constexpr Micros kSoonUs = 250'000;
  Upload& upload = session.account.upload;
  const size_t arrived = session.Unparsed().size();
  if (session.account.request.sequence == 0) upload = {};
  const Micros passed = session.input_at - upload.since;
  if (upload.since == 0) {
    upload = {session.last_active, arrived, upload.soon};
  } else if (passed >= kMeasureUs) {
    const size_t soon = (arrived - upload.arrived) * kSoonUs / static_cast<size_t>(passed);
    upload = {session.input_at, arrived, soon + resp::kReadStepBytes};
  }
  return upload.soon;
}

}  // namespace

size_t ClientMemory::AcceptedOutputOf(const Session& session, Micros now) {
  if (session.unread_since != 0 && now - session.unread_since >= kUnusedGrantUs) return 0;
  const size_t granted = session.account.reply.granted;
  return std::min(session.output.size() - session.pushed_bytes, granted + kSmallBufferBytes) +
         std::min(UnusedOutputBytes(session), granted);
}

// Each pool keeps a quarter of the limit, whatever the other buffers take.
BufferPool::Limits ClientMemory::LimitsOf(const BufferPool& pool) const {
  if (limit_ == 0) return {UINT64_MAX, UINT64_MAX};
  // The total includes the unused half of large output buffers.
  const uint64_t own = &pool == &replies_ ? 2 * pool.granted() : pool.granted();
  const uint64_t others = total_ - std::min(total_, own);
  return {.pool = limit_ / 4 * 3 - std::min(others, limit_ / 2), .overdraft = limit_};
}

// A request above the limit gets no grant, so its client is evicted while it arrives.
void ClientMemory::ClaimRequest(Session& session) {
  const size_t bytes = std::max(session.parser.AnnouncedBytes(), session.Unparsed().size());
  if (bytes <= kSmallBufferBytes || bytes > limit_ || !MayWait(session)) return;
  const size_t arrived = session.Unparsed().size();
  const size_t wanted = arrived + std::min(bytes - arrived, ExpectedSoon(session));
  if (!requests_.Claim(session, session.last_sequence + 1, requests_.HeldBy(session), wanted,
                       LimitsOf(requests_)))
    session.account.upload.since = 0;
}

std::vector<Session*> ClientMemory::ServeWaiters() {
  std::vector<Session*> served = requests_.Serve(LimitsOf(requests_));
  for (Session* const session : replies_.Serve(LimitsOf(replies_))) served.push_back(session);
  return served;
}

// Counts looks instead of time, because this process itself may have been paused.
std::vector<Session*> ClientMemory::FindBlockers(
    const std::map<uint64_t, std::unique_ptr<Session>>& all, Micros now) {
  constexpr uint8_t kLooks = 8;
  std::vector<Session*> blockers;
  if (now < look_at_) return blockers;
  look_at_ = now + kUnusedGrantUs / kLooks;
  for (const auto& [id, session] : all) {
    Count(*session);
    const bool blocks =
        requests_.IsBlockedBy(*session, kLooks) || replies_.IsBlockedBy(*session, kLooks);
    if (blocks && !session->no_evict) blockers.push_back(session.get());
  }
  return blockers;
}

std::vector<Session*> ClientMemory::ChooseVictims(
    const std::map<uint64_t, std::unique_ptr<Session>>& all, Micros now) {
  const auto is_stalled = [now](const Session& session) {
    return session.unread_since != 0 && now - session.unread_since >= kStalledClientUs;
  };
  const bool relayed_fits = RelayedInputFits(all, available_);
  const auto accepted = [&](const Session& session) {
    const bool takes_all = relayed_fits && session.source == Source::kRelayed;
    return (takes_all ? InputOf(session) : AcceptedInputOf(session)) +
           AcceptedOutputOf(session, now);
  };
  std::vector<Session*> candidates;
  Session* reader = nullptr;  // of the largest reply
  size_t reply_bytes = 0;
  uint64_t exempt_bytes = 0;
  uint64_t unused_bytes = 0;
  for (const auto& [id, session] : all) {
    Count(*session);
    if (session->no_evict) exempt_bytes += session->counted_bytes;
    if (session->no_evict || session->counted_bytes == 0) continue;
    exempt_bytes += accepted(*session);
    unused_bytes += UnusedOutputBytes(*session);
    candidates.push_back(session.get());
    const size_t reply =
        std::min(session->largest_reply, session->output.size() - session->pushed_bytes) +
        (session->pushed_bytes == 0 ? UnusedOutputBytes(*session) : 0);
    const size_t bytes = reply - std::min(reply, AcceptedOutputOf(*session, now));
    if (bytes > reply_bytes && !is_stalled(*session)) {
      reader = session.get();
      reply_bytes = bytes;
    }
  }
  const auto bytes_of = [&](const Session* session) {
    return session->counted_bytes - accepted(*session) - (session == reader ? reply_bytes : 0);
  };
  std::erase_if(candidates, [&](const Session* session) { return bytes_of(session) == 0; });
  std::ranges::sort(candidates, std::greater(), [&](const Session* session) {
    return std::tuple(is_stalled(*session), bytes_of(session), session->id);
  });
  // Clients with NO-EVICT do not count. Otherwise one of them could get all others disconnected.
  tolerated_ = exempt_bytes + reply_bytes;
  uint64_t left = total_ - tolerated_;
  // The buffer of a long reply reserves up to a third more than was freed for it.
  const uint64_t most = limit_ + freed_ + std::min(unused_bytes, freed_ / 3);
  size_t victims = 0;
  for (; left > most; ++victims) {
    left -= bytes_of(candidates[victims]);
    if (candidates[victims] == reader) tolerated_ = exempt_bytes;
  }
  candidates.resize(victims);
  return candidates;
}

}  // namespace kvorum::server
