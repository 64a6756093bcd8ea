// SPDX-License-Identifier: Apache-2.0
//
// Notes in each record when or how often its key is used (store/keyspace/use.h), for eviction and
// for OBJECT. Each node does this for itself, and tells the others what its clients have read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "store/keyspace/eviction_policy.h"
#include "store/keyspace/newcomers.h"
#include "store/keyspace/record.h"
#include "store/keyspace/use_clock.h"

namespace kvorum::store {

class Uses {
 public:
  // The importance of a read to the other nodes.
  enum class News : uint8_t { kNone, kSlight, kImportant };

  // `settings` must outlive it.
  explicit Uses(const Settings& settings) : settings_(settings) {}

  [[nodiscard]] UseClock& ticks() { return clock_; }
  [[nodiscard]] Newcomers& newcomers() { return newcomers_; }
  [[nodiscard]] bool counts_frequency() const { return IsLfu(PolicyOf(settings_)); }

  // The clock starts when the node has caught up. Reads are not in the log, so a replay would
  // make the keys oldest that have survived longest because they are popular.
  void TellTime(Micros now, bool catches_up) {
    is_held_ = catches_up && !clock_.has_started();
    if (!is_held_) clock_.TellTime(now);
  }
  // Another node has this note on the key, and its clock shows `tick`.
  void Adopt(const Record& record, KeyPlace place, Use use, uint64_t tick);

  // A snapshot or another shard has brought the key.
  void Loaded(const Record& record) const { record.set_use(Use::At(clock_.now())); }
  // A command has created the key.
  void Added(const Record& record, KeyPlace place);
  // A command has read or changed the value.
  News Used(const Record& record) { return counts_frequency() ? Count(record) : Stamp(record); }
  // A write has looked at the key. That makes it recent, but not frequent.
  void Met(const Record& record) const {
    if (!counts_frequency()) Stamp(record);
  }
  // The heap has grown. An LRU cache gets a tick for each 64th of `maxmemory`.
  void Grew(size_t bytes, uint64_t maxmemory);

  // The tick of the last use.
  [[nodiscard]] uint64_t LastOf(const Record& record) const {
    return clock_.now() - record.use().AgeAt(clock_.now());
  }
  [[nodiscard]] uint64_t IdleSecondsOf(const Record& record) const {
    return clock_.SecondsSince(LastOf(record));
  }
  void SetIdleSeconds(const Record& record, uint64_t seconds) const;
  // As in Redis, the counter grows logarithmically, and loses one in about each minute without use.
  [[nodiscard]] uint8_t CounterOf(const Record& record) const;
  void SetCounter(const Record& record, uint8_t counter) const;
  // Changes nothing else.
  void SetHits(const Record& record, uint8_t hits, bool newcomer) const;

  // --- The report for the other nodes. Slight news gets half of its room.
  [[nodiscard]] bool HasRoomFor(News news) const {
    return news != News::kNone &&
           report_.size() < (news == News::kImportant ? kMostReported : kMostReported / 2);
  }
  void Report(KeyPlace place) { report_.push_back(place.bits()); }
  [[nodiscard]] std::vector<uint64_t> TakeReport() { return std::exchange(report_, {}); }

 private:
  static constexpr size_t kMostReported = 4096;
  // The first read of a key in so many ticks is important.
  static constexpr uint64_t kTicksOfOneNews = 16;

  News Stamp(const Record& record) const {
    const uint64_t age = record.use().AgeAt(clock_.now());
    if (age == 0) return News::kNone;
    record.set_use(Use::At(clock_.now()));
    return age > clock_.now() % kTicksOfOneNews ? News::kImportant : News::kSlight;
  }
  News Count(const Record& record);

  const Settings& settings_;
  UseClock clock_;
  Newcomers newcomers_;
  Rng rng_{0};
  uint64_t grown_ = 0;  // bytes, since the last tick for them
  std::vector<uint64_t> report_;
  bool is_held_ = false;
};

}  // namespace kvorum::store
