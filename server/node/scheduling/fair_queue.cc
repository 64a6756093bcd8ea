// SPDX-License-Identifier: Apache-2.0
#include "server/node/scheduling/fair_queue.h"

#include <algorithm>
#include <ranges>

namespace kvorum::server {

void FairQueue::Join(Session& session, Nanos cost, bool continues, Micros now) {
  FairPlace& place = PlaceOf(session);
  place.ticket = ++last_ticket_;
  place.finish = std::max(place.finish, virtual_time_);
  place.rank = place.finish + std::min(cost, kQuantumNs);
  place.since = now;
  place.band = continues || cost >= kQuantumNs ? kBulk : kShort;
  bands_[place.band].sessions.emplace(std::pair(place.rank, place.ticket), &session);
  ++size_;
}

void FairQueue::Leave(Session& session) {
  FairPlace& place = PlaceOf(session);
  if (!place.waits()) return;
  bands_[place.band].sessions.erase({place.rank, std::exchange(place.ticket, 0)});
  if (--size_ != 0) return;
  late_budget_ = 0;
  shortest_first_ = 0;
}

const FairQueue::Band& FairQueue::NextBand() const {
  return *std::ranges::min_element(
      bands_, {}, [](const Band& band) { return std::pair(band.sessions.empty(), band.served); });
}

Session& FairQueue::TakeNext(Micros now) {
  SetLateAside(bands_[kShort], now);
  SetLateAside(bands_[kBulk], now);
  const Band& next = NextBand();
  // An empty band saves up no credit.
  const Nanos served = next.served;
  for (Band& band : bands_) band.served = std::max<Nanos>(band.served - served, 0);
  constexpr uint32_t kFairPickEvery = 8;
  const bool by_length =
      shortest_first_ > 0 && &next == &bands_[kBulk] && ++picks_ % kFairPickEvery != 0;
  Session& session = by_length ? ShortestPipeline() : *next.sessions.begin()->second;
  Leave(session);
  return session;
}

// A client that may have timed out keeps only its fair turns. One reply shows whether it has gone,
// and the window would take many more of its requests until then.
Session& FairQueue::ShortestPipeline() const {
  constexpr size_t kMostCompared = 256;
  return *std::ranges::min(
      bands_[kBulk].sessions | std::views::values | std::views::take(kMostCompared), {},
      [](const Session* session) {
        return std::pair(session->account.may_have_timed_out,
                         session->Unparsed().size() + session->backlog.bytes());
      });
}

// With equal shares, all pipelines would time out and come again. Each timeout reorders about twice
// the share that its client has had, so a single impatient client changes little.
void FairQueue::NoteDroppedPipeline() {
  constexpr Nanos kUsualTimeoutNs = 1'000'000'000;
  if (empty()) return;
  shortest_first_ = std::min(shortest_first_ + 2 * kUsualTimeoutNs / static_cast<Nanos>(size_ + 1),
                             kUsualTimeoutNs);
}

void FairQueue::ChargeContended(Session& session, Nanos cost) {
  // After one very long command, a session must not sit out as long for each of the others.
  constexpr Nanos kMostDebtNs = 100'000'000;
  FairPlace& place = PlaceOf(session);
  shortest_first_ -= std::clamp<Nanos>(cost, 0, shortest_first_);
  virtual_time_ += cost / static_cast<Nanos>(size_ + 1);
  place.finish = std::min(place.finish + cost, virtual_time_ + kMostDebtNs);
  Band& band = bands_[place.band];
  // A session that was wrongly taken for short must not use up the share of those that are.
  band.served += band.stride * (place.band == kShort ? std::min(cost, kQuantumNs) : cost);
}

// Under a real overload, each session that is set aside gives up too, so the budget grows. A single
// impatient client changes almost nothing.
void FairQueue::NoteGivenUp(Session& session, Micros now) {
  constexpr Micros kLeastTimeoutUs = 20'000;
  constexpr size_t kLatePerTimeout = 4;
  const FairPlace& place = PlaceOf(session);
  if (!place.waits() || now - place.since < kLeastTimeoutUs) return;
  patience_ = std::max(now - place.since, patience_ - patience_ / 16);
  late_budget_ = std::min(late_budget_ + kLatePerTimeout, size_);
}

void FairQueue::SetLateAside(Band& band, Micros now) {
  for (; late_budget_ > 0 && !band.sessions.empty(); --late_budget_) {
    FairPlace& place = PlaceOf(*band.sessions.begin()->second);
    if (now - place.since < patience_ / 2) return;
    place.band = kLate;
    bands_[kLate].sessions.insert(band.sessions.extract(band.sessions.begin()));
  }
}

}  // namespace kvorum::server
