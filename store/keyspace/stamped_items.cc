// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/stamped_items.h"

#include <xxhash.h>
#include <algorithm>
#include <utility>

namespace kvorum::store {
namespace {

// Far in the future, and far from an overflow.
constexpr uint64_t kLatestTime = uint64_t{1} << 62;

void PutStamp(std::string& out, Stamp stamp) {
  PutVarint(out, stamp.time);
  PutVarint(out, stamp.branch);
}

Stamp GetStamp(Reader& in) {
  const Stamp stamp{in.Varint(), in.Varint()};
  if (stamp.time > kLatestTime) in.Fail();
  return stamp;
}

void PutItem(std::string& out, std::string_view name, const StampedItem& item) {
  PutString(out, name);
  PutStamp(out, item.deleted);
  PutVarint(out, item.changes.size());
  for (const StampedChange& change : item.changes) {
    PutStamp(out, change.stamp);
    PutU8(out, change.whole ? 1 : 0);
    PutVarint(out, change.words.size());
    for (const std::string& word : change.words) PutString(out, word);
  }
}

StampedChange GetChange(Reader& in) {
  StampedChange change{GetStamp(in), in.U8() != 0, {}};
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left)
    change.words.emplace_back(in.String());
  if (change.words.empty()) in.Fail();
  return change;
}

uint64_t HashOf(std::string_view name, const StampedItem& item) {
  std::string bytes;
  PutItem(bytes, name, item);
  return XXH3_64bits(bytes.data(), bytes.size());
}

// Sorts the changes, and drops those that no longer matter. A whole value sorts behind the change
// with the same stamp whose result it is.
void Normalize(StampedItem& item, Stamp cleared) {
  std::vector<StampedChange>& changes = item.changes;
  std::ranges::sort(changes);
  changes.erase(std::ranges::unique(changes).begin(), changes.end());
  const auto whole =
      std::ranges::find(changes.rbegin(), changes.rend(), true, &StampedChange::whole);
  if (whole != changes.rend()) changes.erase(changes.begin(), std::prev(whole.base()));
  std::erase_if(changes, [&](const StampedChange& change) {
    return change.stamp <= item.deleted || change.stamp < cleared;
  });
  if (item.deleted < cleared) item.deleted = {};
}

}  // namespace

const StampedItem* StampedItems::Find(std::string_view name) const {
  const auto found = items_.find(name);
  return found == items_.end() ? nullptr : &found->second;
}

uint64_t StampedItems::hash() const {
  if (cleared_ == Stamp()) return sum_;
  std::string bytes;
  PutStamp(bytes, cleared_);
  return sum_ + XXH3_64bits(bytes.data(), bytes.size());
}

Stamp StampedItems::Next(UnixMs log_time, Branch branch) const {
  return {std::max(StampTimeOf(log_time), latest_ + 1), branch.value()};
}

void StampedItems::RaiseLatest(uint64_t time) {
  latest_ = std::max(latest_, std::min(time, kLatestTime));
}

void StampedItems::Put(const std::string& name, StampedItem item) {
  Normalize(item, cleared_);
  RaiseLatest(item.last().time);
  if (const auto old = items_.extract(name)) sum_ -= HashOf(name, old.mapped());
  if (item.last() == Stamp()) return;
  sum_ += HashOf(name, item);
  items_.emplace(name, std::move(item));
}

void StampedItems::Clear(Stamp stamp) {
  cleared_ = std::max(cleared_, stamp);
  RaiseLatest(stamp.time);
  sum_ = 0;
  for (auto& [name, item] : std::exchange(items_, {})) Put(name, std::move(item));
}

void StampedItems::Add(const std::string& name, StampedChange change) {
  StampedItem item = items_.contains(name) ? items_.at(name) : StampedItem();
  item.changes.push_back(std::move(change));
  Put(name, std::move(item));
}

void StampedItems::Delete(const std::string& name, Stamp stamp) {
  StampedItem item = items_.contains(name) ? items_.at(name) : StampedItem();
  item.deleted = std::max(item.deleted, stamp);
  Put(name, std::move(item));
}

StampedItems::Effects StampedItems::Merge(const StampedItems& other) {
  Effects effects;
  RaiseLatest(other.latest_);
  if (other.cleared_ > cleared_) {
    for (const auto& [name, item] : items_)
      effects[name] = {.oldest = other.cleared_.time, .newer = item.last() < other.cleared_};
    Clear(other.cleared_);
  }
  for (const auto& [name, theirs] : other.items_) {
    const StampedItem before = items_.contains(name) ? items_.at(name) : StampedItem();
    StampedItem item{std::max(before.deleted, theirs.deleted), before.changes};
    item.changes.insert(item.changes.end(), theirs.changes.begin(), theirs.changes.end());
    Normalize(item, cleared_);
    if (item.deleted == before.deleted && item.changes == before.changes) continue;
    Effect& effect = effects[name];
    effect.deleted = item.deleted > before.deleted;
    effect.newer |= item.last() > before.last() || item.changes.empty() != before.changes.empty();
    for (const StampedChange& change : item.changes) {
      if (std::ranges::count(before.changes, change.stamp, &StampedChange::stamp) == 0)
        effect.oldest = std::min(effect.oldest, change.stamp.time);
    }
    Put(name, std::move(item));
  }
  return effects;
}

StampedItems StampedItems::Since(uint64_t time) const {
  StampedItems some;
  if (cleared_.time > time) some.Clear(cleared_);
  for (const auto& [name, item] : items_) {
    if (item.last().time > time) some.Put(name, item);
  }
  return some;
}

void StampedItems::Save(std::string& out) const {
  PutVarint(out, latest_);
  PutStamp(out, cleared_);
  PutVarint(out, items_.size());
  for (const auto& [name, item] : items_) PutItem(out, name, item);
}

StampedItems StampedItems::Load(Reader& in) {
  StampedItems loaded;
  loaded.RaiseLatest(in.Varint());
  loaded.Clear(GetStamp(in));
  for (uint64_t items = in.Varint(); items > 0 && in.ok(); --items) {
    const std::string name(in.String());
    StampedItem item{GetStamp(in)};
    for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left)
      item.changes.push_back(GetChange(in));
    loaded.Put(name, std::move(item));
  }
  return loaded;
}

bool UserPast::Keeps(uint64_t login_version, uint64_t login_time) const {
  return login_version == version || std::ranges::any_of(former, [&](const Former& one) {
           return one.version == login_version && login_time <= one.until;
         });
}

const UserPast* SharedChanges::PastOf(std::string_view user) const {
  const auto found = pasts.find(user);
  return found == pasts.end() ? nullptr : &found->second;
}

SharedHashes SharedChanges::Hashes() const {
  SharedHashes hashes{};
  std::ranges::transform(kinds, hashes.begin(), &StampedItems::hash);
  return hashes;
}

bool SharedChanges::exists() const {
  return agreed != 0 ||
         std::ranges::any_of(kinds, [](const StampedItems& kind) { return kind.latest() != 0; });
}

void SharedChanges::Begin(UnixMs log_time) {
  for (StampedItems& kind : kinds) kind.RaiseLatest(std::max<uint64_t>(StampTimeOf(log_time), 1));
}

void SharedChanges::Save(std::string& out) const {
  for (const StampedItems& kind : kinds) kind.Save(out);
  PutVarint(out, agreed);
  for (const auto& [name, past] : pasts) {
    PutString(out, name);
    PutU8(out, past.unstamped ? 1 : 0);
    if (past.unstamped) PutString(out, *past.unstamped);
    PutU64(out, past.version);
    PutVarint(out, past.former.size());
    for (const UserPast::Former& one : past.former) {
      PutU64(out, one.version);
      PutVarint(out, one.until);
    }
  }
}

bool SharedChanges::Load(std::string_view bytes) {
  if (exists()) return false;
  Reader in(bytes);
  for (StampedItems& kind : kinds) kind = StampedItems::Load(in);
  agreed = in.Varint();
  while (in.ok() && in.remaining() > 0) {
    UserPast& past = pasts[std::string(in.String())];
    if (in.U8() != 0) past.unstamped = in.String();
    past.version = in.U64();
    for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left)
      past.former.push_back({in.U64(), in.Varint()});
  }
  return in.Done();
}

}  // namespace kvorum::store
