// SPDX-License-Identifier: Apache-2.0
//
// SCAN, KEYS, RANDOMKEY, DBSIZE.
//
// A SCAN cursor is only a position (store/command/cursor.h): the slot in the upper 14 of 63 bits,
// and below it the top bits of the hash. Keys are visited in the order of (slot, hash), which no
// split, merge, copy or restart changes. So a key that is there during a whole iteration is
// returned exactly once, whichever nodes answer (if all have the same hash seed).
//
// Within a page the order of keys, and how many keys a page has, depends on the node: one has
// inserted them one by one, another has loaded a snapshot. A script may write what it reads, and
// all nodes must write the same. So scripts get sorted keys, and whole slots. From
// kScriptPagesLevel on, a step in a large slot ends after a number of keys in the order of their
// hashes.
#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include <array>
#include <span>
#include <utility>
#include "store/command/call.h"
#include "store/command/cursor.h"
#include "store/command/options.h"
#include "store/command/shard_scope.h"
#include "store/keys/key_tables.h"
#include "store/keyspace/glob.h"
#include "store/keyspace/slot.h"

namespace kvorum::store {

namespace {

constexpr unsigned kHashShift = 64 - kCursorHashBits;
static_assert(kSlotBits + kMaxDirectoryDepth <= CursorFormat::kKeptBits);

uint64_t ToCursor(const Database::Position& position) {
  if (position.AtEnd()) return 0;
  return (uint64_t{position.slot} << kCursorHashBits) | (position.hash >> kHashShift);
}

// A cursor that this server never gave out is harmless: the iteration ends, or begins within a
// page.
Database::Position FromCursor(uint64_t cursor) {
  const uint64_t slot = cursor >> kCursorHashBits;
  if (slot >= kSlots) return {kSlots, 0};
  return {static_cast<uint32_t>(slot), cursor << kHashShift};
}

struct ScanOptions {
  uint64_t cursor = 0;
  int64_t count = kScanCount;
  std::optional<Glob> match;
  std::optional<std::string_view> type;
};

bool ParseScan(Argv argv, CursorFormat format, resp::Reply& reply, ScanOptions& scan) {
  Options options(argv, 2);
  const auto cursor = format.Parse(argv[1]);
  if (!cursor.has_value()) options.Fail(kErrCursor);
  scan.cursor = cursor.value_or(0);
  while (options.Next()) {
    if (options.Is("count") && options.HasMore()) {
      scan.count = options.Integer();
      if (scan.count < 1) options.Syntax();
    } else if (options.Is("match") && options.HasMore()) {
      scan.match.emplace(options.Argument());
    } else if (options.Is("type") && options.HasMore()) {
      scan.type = options.Argument();
    } else {
      options.Syntax();
    }
  }
  return options.Finish(reply);
}

// Before kCorrectedLevel scripts got the keys in the order of the pages, too.
bool IsSameEverywhere(const Call& call) {
  return call.in_script() && call.feature_level() >= kCorrectedLevel;
}

// False: the key has expired or belongs to another group, and waits to be removed. Like any read,
// one that meets an overdue key runs again after the next entry.
bool IsVisible(const Call& call, const Record& record) {
  const GroupState& group = call.group();
  if (record.ExpiredAt(call.now()) ||
      (group.sweeps() && !group.own.slots.Has(SlotOf(record.key()))))
    return false;
  if (!call.is_in_log() && record.ExpiredAt(call.display_now())) *call.context().met_overdue = true;
  return true;
}

void ReplyKeys(Call& call, std::vector<std::string_view>& keys) {
  if (IsSameEverywhere(call)) std::sort(keys.begin(), keys.end());
  call.reply.Array(keys.size());
  for (const std::string_view key : keys) call.reply.Bulk(key);
}

bool Fits(const Call& call, const ScanOptions& scan, const Record& record) {
  return (!scan.match || scan.match->Matches(record.key())) &&
         (!scan.type || resp::EqualsIgnoreCase(TypeName(record.type()), *scan.type)) &&
         IsVisible(call, record);
}

// Adds the keys that fit from `position` on, and returns where to go on. COUNT limits the keys that
// are looked at, not the keys that fit. It also stops when it has more than Call::most_items.
Database::Position CollectKeys(const Call& call, const ScanOptions& scan,
                               Database::Position position, std::vector<std::string_view>& keys) {
  const Database* const db = call.Db();
  if (db == nullptr || db->size() == 0) return {kSlots, 0};
  // Records lie anywhere in memory. So many are fetched together, before the first one is read.
  constexpr size_t kFetchedTogether = 128;
  std::array<const Record*, kFetchedTogether> records;
  size_t fetched = 0;
  size_t key_bytes = 0;
  const auto read = [&] {
    for (const Record* const record : std::span(records).first(std::exchange(fetched, 0))) {
      key_bytes += record->key().size();
      if (Fits(call, scan, *record)) keys.push_back(record->key());
    }
  };
  // A walk over many keys also waits for their pages. A short one loses more than it gains by
  // fetching them ahead.
  constexpr size_t kManyKeys = 50'000;
  constexpr uint32_t kSlotsAhead = 8;
  const bool pages_ahead = std::min(db->size(), static_cast<size_t>(scan.count)) >= kManyKeys;
  int64_t seen = 0;
  const bool whole_slots = IsSameEverywhere(call);
  const auto wants_more = [&, most = call.most_items()] {
    // A script must stop at the same slot on all replicas.
    if (whole_slots && keys.size() + fetched > most) read();
    return seen < scan.count && keys.size() <= most;
  };
  while (!position.AtEnd() && (wants_more() || (whole_slots && position.hash != 0))) {
    if (pages_ahead && position.hash == 0) db->PrefetchPages({position.slot + kSlotsAhead}, 0);
    db->VisitPage(position, [&](const Record* record) {
      ++seen;
      record->Prefetch();
      records[fetched++] = record;
      if (fetched == records.size()) read();
    });
  }
  read();
  call.Charge(price::Lookups(seen) + (scan.match ? scan.match->Price(key_bytes) : 0));
  return position;
}

// As CollectKeys, but the keys, the result and the charge do not depend on where this node's pages
// end. Keys that no cursor can tell apart stay together.
Database::Position CollectKeysInOrder(const Call& call, const ScanOptions& scan,
                                      Database::Position position,
                                      std::vector<std::string_view>& keys) {
  const Database* const db = call.Db();
  if (db == nullptr || db->size() == 0) return {kSlots, 0};
  // Only the end of a step within a slot depends on the hash seed.
  constexpr size_t kMostKeysOfWholeSlot = 128;
  constexpr unsigned kLostBits = 64 - (CursorFormat::kKeptBits - kSlotBits);
  const auto count = static_cast<size_t>(scan.count);
  const size_t most = call.most_items();
  size_t seen = 0;
  size_t key_bytes = 0;
  std::vector<std::pair<uint64_t, const Record*>> page;  // with the bits of the hash that count
  const auto has_enough = [&] { return seen >= count || keys.size() > most; };
  bool is_done = false;
  while (!position.AtEnd() && !is_done) {
    auto slot = static_cast<uint16_t>(position.slot);
    page.clear();
    db->VisitPage(position, [&](const Record* record) { page.emplace_back(0, record); });
    if (!page.empty()) slot = SlotOf(page.front().second->key());  // it skips empty slots
    const bool may_stop = db->CountInSlot(slot) > kMostKeysOfWholeSlot;
    if (may_stop && (seen + page.size() >= count || keys.size() + page.size() > most)) {
      for (auto& [bits, record] : page) bits = call.keyspace().HashOf(record->key()) >> kLostBits;
      std::ranges::sort(page, {}, [](const auto& one) { return one.first; });
    }
    for (auto one = page.begin(); one != page.end() && !is_done; ++one) {
      const auto& [bits, record] = *one;
      ++seen;
      key_bytes += record->key().size();
      if (Fits(call, scan, *record)) keys.push_back(record->key());
      is_done = may_stop && has_enough() && (one + 1 == page.end() || one[1].first != bits);
      if (!is_done) continue;
      const uint64_t next = (bits + 1) << kLostBits;
      position = {slot + (next == 0 ? 1U : 0U), next};
    }
    is_done |= position.slot != slot && has_enough();
  }
  call.Charge(price::Lookups(seen) + (scan.match ? scan.match->Price(key_bytes) : 0));
  return position;
}

void Scan(Call& call) {
  ScanOptions scan;
  const CursorFormat format(call.feature_level());
  if (!ParseScan(call.argv, format, call.reply, scan)) return;
  std::vector<std::string_view> keys;
  const auto collect = call.in_script() && call.feature_level() >= kScriptPagesLevel
                           ? CollectKeysInOrder
                           : CollectKeys;
  const Database::Position position = collect(call, scan, FromCursor(scan.cursor), keys);
  format.Reply(call.reply, ToCursor(position));
  ReplyKeys(call, keys);
}

void Keys(Call& call) {
  ScanOptions scan{.count = INT64_MAX, .match = Glob(call.Arg(1))};
  if (scan.match->MatchesAll()) scan.match.reset();
  std::vector<std::string_view> keys;
  CollectKeys(call, scan, {}, keys);
  if (!call.ReserveItems(keys.size())) return;
  ReplyKeys(call, keys);
}

// Before kCorrectedLevel: chooses a random place, and from there the first page with a living key.
// Keys behind a long gap are chosen more often.
void RandomkeyByPlace(Call& call) {
  const Database* const db = call.Db();
  std::vector<std::string_view> keys;
  if (db != nullptr) {
    const Database::Position start{static_cast<uint32_t>(call.ArbitraryNumber() % kSlots),
                                   call.ArbitraryNumber()};
    for (const Database::Position& from : {start, Database::Position{}}) {
      Database::Position position = from;
      while (!position.AtEnd() && keys.empty()) {
        db->VisitPage(position, [&](const Record* record) {
          if (IsVisible(call, *record)) keys.push_back(record->key());
        });
      }
    }
  }
  if (keys.empty()) {
    call.reply.Null();
    return;
  }
  call.reply.Bulk(keys[call.ArbitraryNumber() % keys.size()]);
}

// Key number `rank` of the slot.
const Record* KeyInSlot(const Call& call, const Database& db, uint32_t slot, size_t rank) {
  if (!IsSameEverywhere(call)) {
    constexpr size_t kMostWalked = 100'000;
    if (db.CountInSlot(static_cast<uint16_t>(slot)) > kMostWalked)
      return &db.DrawInSlot(slot, rank);
    const Record* found = nullptr;
    db.ForEachInSlots(slot, slot + 1, [&](const Record* record) {
      if (rank-- == 0) found = record;
    });
    return found;
  }
  call.Charge(price::Lookups(db.CountInSlot(static_cast<uint16_t>(slot))));
  std::vector<const Record*> records;
  db.ForEachInSlots(slot, slot + 1, [&](const Record* record) { records.push_back(record); });
  const auto at = records.begin() + static_cast<ptrdiff_t>(rank);
  std::nth_element(records.begin(), at, records.end(),
                   [](const Record* a, const Record* b) { return a->key() < b->key(); });
  return *at;
}

// Each living key has the same chance.
void Randomkey(Call& call) {
  if (call.feature_level() < kCorrectedLevel) return RandomkeyByPlace(call);
  const Database* const db = call.Db();
  if (db == nullptr || db->size() == 0) return call.reply.Null();
  constexpr int kTries = 100;
  for (int i = 0; i < kTries; ++i) {
    size_t rank = call.ArbitraryNumber() % db->size();
    const uint32_t slot = db->SlotAt(rank);
    const Record* const record = KeyInSlot(call, *db, slot, rank);
    if (IsVisible(call, *record)) return call.reply.Bulk(record->key());
  }
  // Nearly all keys have expired, and were not removed yet.
  call.Charge(price::Lookups(db->size()));
  std::optional<std::string_view> first;
  db->ForEach([&](const Record* record) {
    const bool before = !first || record->key() < *first;
    if (before && IsVisible(call, *record)) first = record->key();
  });
  first ? call.reply.Bulk(*first) : call.reply.Null();
}

// Like Redis, counts keys that have expired and were not removed yet.
void Dbsize(Call& call) {
  call.reply.Integer(static_cast<int64_t>(OwnKeysIn(call.Db(), call.group())));
}

constexpr CommandRow kRows[] = {
    {.name = "scan",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagWholeDatabase,
     .scope = Scope::kAllShards,
     .docs = {"Lists the next keys of the database from a cursor, which is valid on every node.",
              "2.8.0", "generic", "O(COUNT) per call."},
     .syntax = "cursor [MATCH pattern] [COUNT count] [TYPE type]",
     .tips = "nondeterministic_output request_policy:special response_policy:special",
     .handler = Scan,
     .merge = Merge::kCursor},
    {.name = "keys",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kAclDangerous | kFlagWholeDatabase,
     .scope = Scope::kAllShards,
     .docs = {"Lists all keys that match a glob pattern.", "1.0.0", "generic",
              "O(N), for N keys in the database."},
     .syntax = "pattern",
     .tips = "request_policy:all_shards nondeterministic_output_order",
     .handler = Keys,
     .merge = Merge::kAppend},
    {.name = "randomkey",
     .arity = 1,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagWholeDatabase,
     .scope = Scope::kAllShards,
     .docs = {"Picks a random key of the database.", "1.0.0", "generic",
              "O(1), or O(N) if nearly all keys have expired."},
     .tips = "request_policy:all_shards response_policy:special nondeterministic_output",
     .handler = Randomkey,
     .merge = Merge::kRandom},
    {.name = "dbsize",
     .arity = 1,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast | kAclKeyspace | kFlagWholeDatabase,
     .scope = Scope::kAllShards,
     .docs = {"Counts the keys of the database.", "1.0.0", "server", "O(1)"},
     .tips = "request_policy:all_shards response_policy:agg_sum",
     .handler = Dbsize,
     .merge = Merge::kSum},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> IterationCommands() { return kRows; }

}  // namespace kvorum::store
