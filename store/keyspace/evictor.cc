// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/evictor.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace kvorum::store {

namespace {

constexpr size_t kNewcomersShare = 10;  // a tenth of the memory

// The keys that a policy may evict.
struct Evictable {
  size_t keys = 0;
  size_t bytes = 0;
};

Evictable EvictableIn(const Database* database, EvictionPolicy policy) {
  if (database == nullptr) return {};
  if (NeedsDeadline(policy)) return {database->with_deadline(), database->volatile_bytes()};
  return {database->size(), database->record_bytes()};
}

// The streams of capture rules are never evicted. This many of them count in EvictableIn.
size_t CountSparedStreams(const Keyspace& keyspace, EvictionPolicy policy) {
  return static_cast<size_t>(
      std::ranges::count_if(keyspace.captures().all(), [&](const CaptureRule& rule) {
        const Database* const database = keyspace.Get(rule.database);
        const Record* const record = database == nullptr ? nullptr : database->Find(rule.stream);
        return record != nullptr && record->type() == Type::kStream &&
               (!NeedsDeadline(policy) || record->has_deadline());
      }));
}

// Each database offers as much as is wanted, and the earliest of all those go.
void ChooseByDeadline(const Keyspace& keyspace, size_t bytes, size_t most,
                      std::vector<Victim>& victims) {
  struct Offer {
    UnixMs at;
    uint8_t database;
    const Record* record;
  };
  std::vector<Offer> offers;
  for (int i = 0; i < keyspace.databases(); ++i) {
    const auto number = static_cast<uint8_t>(i);
    if (keyspace.Get(number) == nullptr) continue;
    Evictable offered;
    Database::DeadlinePosition first;
    keyspace.Get(number)->VisitByDeadline(first, [&](const Record* record) {
      if (keyspace.captures().IsStreamOfRule(number, *record)) return true;
      offers.push_back({record->deadline().value_or(0), number, record});
      offered = {offered.keys + 1, offered.bytes + record->AllocatedBytes()};
      return offered.keys < most && offered.bytes < bytes;
    });
  }
  std::ranges::stable_sort(offers, {}, &Offer::at);
  size_t chosen = 0;
  for (const auto& [at, database, record] : offers) {
    if (chosen >= bytes || victims.size() >= most) return;
    victims.push_back({database, std::string(record->key()), record->AllocatedBytes()});
    chosen += victims.back().bytes;
  }
}

}  // namespace

bool Evictor::Settle(const Search& search) {
  Keyspace& keyspace = search.keyspace;
  // All databases, and the present one twice: the hand may have started in its middle.
  for (int i = 0; i <= keyspace.databases(); ++i) {
    if (EvictableIn(keyspace.Get(database_), search.policy).keys > 0 && !hand_.AtEnd()) return true;
    database_ = static_cast<uint8_t>((database_ + 1) % keyspace.databases());
    hand_ = {};
    volatile_hand_ = {};
    if (database_ == 0) ++rounds_;
  }
  return false;
}

template <class Look>
void Evictor::MoveHand(Search& search, Look look_at_evictable) {
  const Database& database = *search.keyspace.Get(database_);
  const auto look = [&](const Record* record) {
    return search.keyspace.captures().IsStreamOfRule(database_, *record) ||
           look_at_evictable(record);
  };
  if (!NeedsDeadline(search.policy)) {
    --search.budget;  // an empty page is work, too
    database.VisitPage(hand_, look);
  } else if (!database.VisitByDeadline(volatile_hand_, look)) {
    hand_ = {kSlots};
  }
}

void Evictor::EndRound(Uses& uses) {
  cutoff_.EndRound();
  // Keys that are used from now on must not tie with those that go.
  if (cutoff_.tick() == uses.ticks().now()) uses.ticks().AddTick();
}

// Uses up the budget, unless a round of the hand would be cheaper or has begun.
void Evictor::DrawFirstSample(Search& search, size_t evictable) {
  constexpr size_t kPassedPerDraw = 32;
  Keyspace& keyspace = search.keyspace;
  const auto keys_in = [&](size_t number) {
    return keyspace.Get(number) == nullptr ? 0 : keyspace.Get(number)->size();
  };
  size_t all = 0;
  for (size_t number = 0; number < kDatabases; ++number) all += keys_in(number);
  has_walked_ |= AgeCutoff::kSampleSize * kPassedPerDraw * (all / evictable) > evictable;
  if (has_walked_) return;
  for (size_t draws = std::exchange(search.budget, 0) / kPassedPerDraw; draws > 0; --draws) {
    size_t rank = rng_.Below(all);
    size_t number = 0;
    while (rank >= keys_in(number)) rank -= keys_in(number++);
    const Database& database = *keyspace.Get(number);
    const Record& record = database.DrawInSlot(database.SlotAt(rank), rng_.Next());
    if (!NeedsDeadline(search.policy) || record.has_deadline())
      cutoff_.Spared(keyspace.uses().LastOf(record), rng_);
  }
  if (cutoff_.HasFullSample()) EndRound(keyspace.uses());
}

// A call that has victims ends with the round, because the next one would meet them again.
void Evictor::ChooseByAge(Search& search, size_t bytes, size_t most, std::vector<Victim>& victims) {
  constexpr size_t kPagesAhead = 8;
  Uses& uses = search.keyspace.uses();
  size_t chosen = 0;
  const auto wants_more = [&] { return chosen < bytes && victims.size() < most; };
  const auto look = [&](const Record* record) {
    search.budget -= std::min<size_t>(search.budget, 1);
    const uint64_t last_use = uses.LastOf(*record);
    if (last_use <= cutoff_.tick() && wants_more()) {
      victims.push_back({database_, std::string(record->key()), record->AllocatedBytes()});
      chosen += victims.back().bytes;
    } else {
      cutoff_.Spared(last_use, rng_);
    }
    return wants_more() && search.budget > 0;
  };
  for (size_t page = 0; wants_more() && search.budget > 0; ++page) {
    const uint64_t rounds = rounds_;
    if (!Settle(search)) return;
    if (rounds_ != rounds) {
      EndRound(uses);
      if (!victims.empty()) return;
    }
    if (page % kPagesAhead == 0 && !NeedsDeadline(search.policy))
      search.keyspace.Get(database_)->PrefetchPages(hand_, kPagesAhead);
    MoveHand(search, look);
  }
}

uint64_t Evictor::WorthOf(const Record& record, const Search& search) {
  if (!IsLfu(search.policy)) return rng_.Below(kMostLooks);
  const Use::Frequency use = record.use().frequency();
  if (use.hits > 0) search.keyspace.uses().SetHits(record, use.hits - 1, use.newcomer);
  return use.hits;
}

// The hand moves by whole pages. If it took only one key from each, the first places of a page
// would change all the time, and unused keys would stay in the others.
Evictor::Candidate Evictor::FromLastPage(const Search& search) {
  if (search.policy != EvictionPolicy::kAllkeysLfu) unused_.clear();
  while (!unused_.empty()) {
    const KeyPlace place = unused_.back();
    unused_.pop_back();
    const Record* const record = search.keyspace.Find(place);
    if (record == nullptr || search.keyspace.captures().IsStreamOfRule(place.database(), *record))
      continue;
    const Use::Frequency use = record->use().frequency();
    if (use.hits == 0 && !use.newcomer) return {place.database(), record, 0};
  }
  return {};
}

// Chooses the first record that was not used lately, or the one of kMostLooks with the least worth.
Evictor::Candidate Evictor::FromHand(Search& search) {
  const EvictionPolicy policy = search.policy;
  Candidate best = FromLastPage(search);
  size_t looks = 0;
  const auto goes_on = [&] { return best.worth > 0 && looks < kMostLooks && search.budget > 0; };
  const auto look = [&](const Record* record) {
    search.budget -= std::min<size_t>(search.budget, 1);
    if (IsLfu(policy) ? !record->use().frequency().newcomer : best.worth > 0) {
      ++looks;
      const uint64_t worth = WorthOf(*record, search);
      if (worth < best.worth) {
        best = {database_, record, worth};
      } else if (worth == 0) {
        unused_.emplace_back(database_, hand_.slot, search.keyspace.HashOf(record->key()));
      }
    }
    return goes_on();
  };
  while (goes_on() && Settle(search)) MoveHand(search, look);
  return best;
}

// Chooses the first newcomer that was not used since it came.
Evictor::Candidate Evictor::FromNewcomers(Search& search) {
  Newcomers& newcomers = search.keyspace.uses().newcomers();
  while (search.budget > 0 && IsLfu(search.policy)) {
    const std::optional<KeyPlace> place = newcomers.TakeOldest();
    if (!place) break;
    --search.budget;
    const Record* const record = search.keyspace.Find(*place);
    newcomers.Forget(record == nullptr ? 0 : record->AllocatedBytes());
    if (record == nullptr || !record->use().frequency().newcomer) continue;
    const uint8_t hits = record->use().frequency().hits;
    search.keyspace.uses().SetHits(*record, 0, /*newcomer=*/false);
    if (hits > 0 || (NeedsDeadline(search.policy) && !record->has_deadline()) ||
        search.keyspace.captures().IsStreamOfRule(place->database(), *record))
      continue;
    newcomers.Left(*place);
    return {place->database(), record, 0};
  }
  return {};
}

bool Evictor::Choose(Keyspace& keyspace, EvictionPolicy policy, size_t bytes, size_t most,
                     std::vector<Victim>& victims) {
  size_t keys = 0;
  size_t bytes_of_all = 0;
  for (int i = 0; i < keyspace.databases(); ++i) {
    const Evictable evictable = EvictableIn(keyspace.Get(static_cast<size_t>(i)), policy);
    keys += evictable.keys;
    bytes_of_all += evictable.bytes;
  }
  is_searching_ = false;
  if (keys == CountSparedStreams(keyspace, policy)) return false;
  // The sample must come from a whole round over the keys of this policy.
  if (std::exchange(cutoff_for_, policy) != policy && IsLru(policy)) {
    cutoff_ = {};
    has_walked_ = false;
    database_ = 0;
    hand_ = {};
    volatile_hand_ = {};
  }
  if (policy == EvictionPolicy::kVolatileTtl) {
    ChooseByDeadline(keyspace, bytes, most, victims);
    return true;
  }
  if (IsLru(policy)) {
    Search search{keyspace, policy, kMostPassedByAge};
    if (cutoff_.tick() == 0) DrawFirstSample(search, keys);
    ChooseByAge(search, bytes, most, victims);
    is_searching_ = victims.empty();
    return true;
  }
  Newcomers& newcomers = keyspace.uses().newcomers();
  if (IsLfu(policy)) newcomers.Follow(keys);
  const size_t newcomers_aim = bytes_of_all / kNewcomersShare;
  // At most once around, and a little more, because empty pages count, too.
  const size_t all = keys + keys / 4 + 1;
  const size_t granted = std::min(kMostPassed, all);
  Search search{keyspace, policy, granted};
  for (size_t chosen = 0; chosen < bytes && victims.size() < most;) {
    Candidate candidate;
    if (newcomers.bytes() > newcomers_aim) candidate = FromNewcomers(search);
    if (candidate.record == nullptr) candidate = FromHand(search);
    // If the hand has spared all keys on the way, the newcomers are left.
    if (victims.empty()) search.budget = std::max(search.budget, kMostLooks);
    if (candidate.record == nullptr) candidate = FromNewcomers(search);
    if (candidate.record == nullptr) break;
    const Record& record = *candidate.record;
    victims.push_back({candidate.database, std::string(record.key()), record.AllocatedBytes()});
    chosen += victims.back().bytes;
    // So it is not chosen again. If it stays, a client has written it meanwhile.
    if (IsLfu(policy)) keyspace.uses().SetHits(record, Use::kMostHits, /*newcomer=*/false);
  }
  in_vain_ = victims.empty() ? in_vain_ + granted - search.budget : 0;
  return in_vain_ < all;
}

void Evictor::Practise(Keyspace& keyspace, EvictionPolicy policy, size_t keys) {
  if (!IsLfu(policy)) return;
  std::vector<Victim> victims;
  Choose(keyspace, policy, SIZE_MAX, keys, victims);
  for (const Victim& victim : victims) {
    const Record* const record = keyspace.Get(victim.database)->Find(victim.key);
    keyspace.uses().SetHits(*record, 0, /*newcomer=*/false);
  }
}

}  // namespace kvorum::store
