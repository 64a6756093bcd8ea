// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/uses.h"

#include <algorithm>

namespace kvorum::store {
namespace {

constexpr uint64_t kTicksPerMaxmemory = 64;
// These two are Redis's defaults. A counter reaches its end after about 300,000 uses.
constexpr uint64_t kExactCounts = 5;
constexpr uint64_t kLogFactor = 10;

}  // namespace

void Uses::Added(const Record& record, KeyPlace place) {
  if (!counts_frequency()) return Loaded(record);
  // Without a hit, a key that returns just before the hand would go again at once.
  if (newcomers_.TakeFingerprint(place))
    return record.set_use(Use::Counted(clock_.now(), {.hits = 1}));
  const bool newcomer = newcomers_.Add(place, record.AllocatedBytes());
  record.set_use(Use::Counted(clock_.now(), {.newcomer = newcomer}));
}

// The other node may not have heard of a recent read here yet. A key that is marked as a newcomer
// must be in the queue, because the hand passes over it.
void Uses::Adopt(const Record& record, KeyPlace place, Use use, uint64_t tick) {
  if (!counts_frequency()) {
    const uint64_t last = clock_.now() - use.AgeAt(tick);
    const uint64_t own = LastOf(record);
    return record.set_use(Use::At(clock_.IsSinceStart(own) ? std::max(own, last) : last));
  }
  Use::Frequency frequency = use.frequency();
  if (frequency.newcomer && !record.use().frequency().newcomer)
    frequency.newcomer = newcomers_.Add(place, record.AllocatedBytes());
  // The periods of two clocks begin at different ticks.
  const uint64_t periods = use.AgeAt(tick) / Use::kTicksPerPeriod;
  record.set_use(Use::Counted(clock_.now() - periods * Use::kTicksPerPeriod, frequency));
}

// A use that raises no hits may still be news to a node that has restarted.
Uses::News Uses::Count(const Record& record) {
  Use::Frequency frequency = record.use().frequency();
  const bool rises = frequency.hits < Use::kMostHits;
  if (rises) ++frequency.hits;
  frequency.counter = CounterOf(record);
  const uint64_t beyond = frequency.counter - std::min<uint64_t>(frequency.counter, kExactCounts);
  if (frequency.counter < UINT8_MAX && rng_.OneIn(1, beyond * kLogFactor + 1)) ++frequency.counter;
  record.set_use(Use::Counted(clock_.now(), frequency));
  return rises ? News::kImportant : News::kSlight;
}

void Uses::Grew(size_t bytes, uint64_t maxmemory) {
  if (maxmemory == 0 || is_held_ || !IsLru(PolicyOf(settings_))) return;
  grown_ += bytes;
  if (grown_ < maxmemory / kTicksPerMaxmemory) return;
  grown_ = 0;
  clock_.AddTick();
}

void Uses::SetIdleSeconds(const Record& record, uint64_t seconds) const {
  record.set_use(Use::At(clock_.TickBefore(seconds)));
}

uint8_t Uses::CounterOf(const Record& record) const {
  const uint64_t periods = record.use().AgeAt(clock_.now()) / Use::kTicksPerPeriod;
  const uint8_t counter = record.use().frequency().counter;
  return static_cast<uint8_t>(counter - std::min<uint64_t>(counter, periods));
}

void Uses::SetCounter(const Record& record, uint8_t counter) const {
  const bool newcomer = record.use().frequency().newcomer;
  record.set_use(
      Use::Counted(clock_.now(), {std::min(counter, Use::kMostHits), newcomer, counter}));
}

void Uses::SetHits(const Record& record, uint8_t hits, bool newcomer) const {
  record.set_use(Use::Counted(LastOf(record), {hits, newcomer, record.use().frequency().counter}));
}

}  // namespace kvorum::store
