// SPDX-License-Identifier: Apache-2.0
#include "server/node/scheduling/fair_queue.h"

#include <algorithm>
#include <ranges>

#include "base/check.h"

namespace kvorum::server {

void FairQueue::Join(Account& account, Nanos cost, bool continues) {
  FairPlace& place = PlaceOf(account);
  KV_CHECK(!place.waits());
  place.ticket = ++last_ticket_;
  place.finish = std::max(place.finish, virtual_time_);
  place.rank = place.finish + std::min(cost, kQuantumNs);
  place.since = facts_.Time();
  place.band = continues || cost >= kQuantumNs ? kBulk : kShort;
  bands_[place.band].accounts.emplace(std::pair(place.rank, place.ticket), &account);
  ++size_;
}

void FairQueue::Leave(Account& account) {
  FairPlace& place = PlaceOf(account);
  if (!place.waits()) return;
  bands_[place.band].accounts.erase({place.rank, std::exchange(place.ticket, 0)});
  if (--size_ != 0) return;
  late_budget_ = 0;
  shortest_first_ = 0;
}

const FairQueue::Band& FairQueue::NextBand() const {
  return *std::ranges::min_element(
      bands_, {}, [](const Band& band) { return std::pair(band.accounts.empty(), band.served); });
}

Account& FairQueue::TakeNext() {
  const Micros now = facts_.Time();
  SetLateAside(bands_[kShort], now);
  SetLateAside(bands_[kBulk], now);
  const Band& next = NextBand();
  // An empty band saves up no credit.
  const Nanos served = next.served;
  for (Band& band : bands_) band.served = std::max<Nanos>(band.served - served, 0);
  const bool by_length =
      shortest_first_ > 0 && &next == &bands_[kBulk] && ++picks_ % kFairPickEvery != 0;
  Account& account = by_length ? ShortestPipeline() : *next.accounts.begin()->second;
  Leave(account);
  return account;
}

// A client that may have timed out keeps only its fair turns. One reply shows whether it has gone,
// and the window would take many more of its requests until then.
Account& FairQueue::ShortestPipeline() const {
  return *std::ranges::min(
      bands_[kBulk].accounts | std::views::values | std::views::take(kMostComparedPipelines), {},
      [this](const Account* account) {
        const Workload work = facts_.WorkloadOf(*account);
        return std::pair(account->may_have_timed_out, work.unparsed_bytes + work.backlog_bytes);
      });
}

// With equal shares, all pipelines would time out and come again. Each timeout reorders about twice
// the share that its client has had, so a single impatient client changes little.
void FairQueue::NoteDroppedPipeline() {
  if (empty()) return;
  shortest_first_ = std::min(shortest_first_ + 2 * kUsualTimeoutNs / static_cast<Nanos>(size_ + 1),
                             kUsualTimeoutNs);
}

void FairQueue::ChargeContended(Account& account, Nanos cost) {
  FairPlace& place = PlaceOf(account);
  shortest_first_ -= std::clamp<Nanos>(cost, 0, shortest_first_);
  virtual_time_ += cost / static_cast<Nanos>(size_ + 1);
  place.finish = std::min(place.finish + cost, virtual_time_ + kMostDebtNs);
  Band& band = bands_[place.band];
  band.served += band.stride * cost;
}

// Under a real overload, each session that is set aside gives up too, so the budget grows. A single
// impatient client changes almost nothing.
void FairQueue::NoteGivenUp(Account& account) {
  const Micros now = facts_.Time();
  const FairPlace& place = PlaceOf(account);
  if (!place.waits() || now - place.since < kLeastTimeoutUs) return;
  // A request may have spent most of its client's timeout elsewhere, as at a follower.
  patience_ = std::max(now - place.since, patience_ - patience_ / kPatienceDecay);
  late_budget_ = std::min(late_budget_ + kLatePerTimeout, size_);
}

void FairQueue::SetLateAside(Band& band, Micros now) {
  for (; late_budget_ > 0 && !band.accounts.empty(); --late_budget_) {
    FairPlace& place = PlaceOf(*band.accounts.begin()->second);
    if (now - place.since < patience_ / 2) return;
    place.band = kLate;
    bands_[kLate].accounts.insert(band.accounts.extract(band.accounts.begin()));
  }
}

bool FairQueue::IsConsistent() const {
  size_t count = 0;
  for (const Band& band : bands_) {
    count += band.accounts.size();
    for (const auto& [key, account] : band.accounts) {
      const FairPlace& place = PlaceOf(*account);
      if (&bands_[place.band] != &band || key != std::pair(place.rank, place.ticket)) return false;
    }
  }
  return count == size_ && (size_ != 0 || (late_budget_ == 0 && shortest_first_ == 0));
}

}  // namespace kvorum::server
