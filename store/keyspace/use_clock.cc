// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/use_clock.h"

#include <algorithm>
#include <iterator>

namespace kvorum::store {
namespace {

constexpr Micros kUsPerSecond = 1'000'000;
constexpr size_t kMostBends = 4096;

}  // namespace

void UseClock::TellTime(Micros now) {
  if (!next_second_at_) {
    next_second_at_ = now + kUsPerSecond;
    Restart();
  }
  if (now < *next_second_at_) return;
  const Micros seconds = (now - *next_second_at_) / kUsPerSecond + 1;
  *next_second_at_ += seconds * kUsPerSecond;
  now_ = {now_.tick + static_cast<uint64_t>(seconds), now_.second + static_cast<uint64_t>(seconds)};
}

void UseClock::AddTick() {
  // Each second with extra ticks has two bends: before and behind them.
  if (bends_.back().second != now_.second) bends_.insert(bends_.end(), 2, now_);
  bends_.back().tick = ++now_.tick;
  if (bends_.size() <= kMostBends) return;
  // The older half loses every other bend, but not the first two.
  size_t kept = 2;
  for (size_t i = 3; i < bends_.size(); i += i < kMostBends / 2 ? 2 : 1) bends_[kept++] = bends_[i];
  bends_.resize(kept);
}

std::vector<UseAge> UseClock::History() const {
  std::vector<UseAge> history;
  for (const Moment& bend : std::span(bends_).subspan(1))
    history.push_back({now_.tick - bend.tick, now_.second - bend.second});
  return history;
}

void UseClock::AdoptHistory(std::span<const UseAge> history) {
  bends_.resize(1);
  for (const UseAge& age : history.first(std::min(history.size(), kMostBends))) {
    if (age.ticks >= kStart || age.seconds >= kStart) continue;
    const Moment bend{now_.tick - age.ticks, now_.second - age.seconds};
    if (bend.tick >= bends_.back().tick && bend.second >= bends_.back().second)
      bends_.push_back(bend);
  }
}

uint64_t UseClock::TickBefore(uint64_t seconds) const {
  constexpr uint64_t kMostAge = kStart / 2;  // far from where ages wrap
  const uint64_t second = now_.second - std::min(seconds, kMostAge);
  return std::max(now_.tick - kMostAge, Convert(second, &Moment::second, &Moment::tick));
}

uint64_t UseClock::Convert(uint64_t value, uint64_t Moment::* from, uint64_t Moment::* to) const {
  if (value >= now_.*from) return now_.*to;
  const auto behind = std::ranges::upper_bound(bends_, value, {}, from);
  const Moment& first = *std::prev(behind);
  const Moment& last = behind == bends_.end() ? now_ : *behind;
  const auto passed = static_cast<unsigned __int128>(value - first.*from) * (last.*to - first.*to);
  return first.*to + static_cast<uint64_t>(passed / (last.*from - first.*from));
}

}  // namespace kvorum::store
