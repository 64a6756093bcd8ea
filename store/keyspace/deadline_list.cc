// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/deadline_list.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <bit>
#include <limits>

#include "base/check.h"

namespace kvorum::store {
namespace {

using Leaf = DeadlineLeaf;

constexpr size_t kLeafBytes = Leaf::kRecords * sizeof(Record*);
// Two neighbours with so few records become one. It is less than a leaf that has just been split.
constexpr int kMergedRecords = 3 * Leaf::kRecords / 4;

uint64_t BitOf(size_t place) { return uint64_t{1} << place; }
int CountOf(const Leaf& leaf) { return std::popcount(leaf.used); }

template <class Visit>
void ForEachPlace(const Leaf& leaf, Visit visit) {
  for (uint64_t used = leaf.used; used != 0; used &= used - 1)
    visit(static_cast<uint8_t>(std::countr_zero(used)));
}

void Fetch(const Leaf& leaf) {
  ForEachPlace(leaf, [&leaf](uint8_t place) { PrefetchLine(leaf.records[place]); });
}

using Placed = absl::InlinedVector<std::pair<DeadlineKey, uint8_t>, Leaf::kRecords>;
Placed PlacesOf(const Leaf& leaf) {
  Fetch(leaf);
  Placed places;
  ForEachPlace(leaf, [&](uint8_t place) {
    places.emplace_back(DeadlineKeyOf(*leaf.records[place]), place);
  });
  return places;
}

void Place(Leaf& leaf, size_t place, Record* record) {
  leaf.records[place] = record;
  record->set_index_place(leaf.number * Leaf::kRecords + static_cast<uint32_t>(place));
}

// The shortest key above `before` that is not above `key`.
std::string_view Separator(std::string_view before, std::string_view key) {
  return key.substr(0,
                    static_cast<size_t>(std::ranges::mismatch(before, key).in2 - key.begin()) + 1);
}

}  // namespace

// ---- DeadlineLeaves -----------------------------------------------------------------------------

DeadlineLeaf& DeadlineLeaves::Take() {
  if (unused_ == nullptr) {
    KV_CHECK_MSG(chunks_.size() < UINT32_MAX / Leaf::kRecords / kChunkLeaves, "too many TTLs");
    auto number = static_cast<uint32_t>(chunks_.size() * kChunkLeaves);
    for (Leaf& leaf : *chunks_.emplace_back(std::make_unique<std::array<Leaf, kChunkLeaves>>())) {
      leaf.number = number++;
      leaf.next = std::exchange(unused_, &leaf);
    }
  }
  ++in_use_;
  return *std::exchange(unused_, unused_->next);
}

void DeadlineLeaves::GiveBack(DeadlineLeaf& leaf) {
  leaf = {.next = unused_, .key = nullptr, .number = leaf.number};
  unused_ = &leaf;
  if (--in_use_ > 0 || chunks_.size() == 1) return;
  chunks_.clear();
  unused_ = nullptr;
}

bool DeadlineLeaves::Compact(RecordHeap& heap, size_t& next, CompactionBudget& budget) {
  for (; next < chunks_.size() * kChunkLeaves; ++next, budget.Visited()) {
    if (budget.is_spent()) return false;
    Record**& records = (*chunks_[next / kChunkLeaves])[next % kChunkLeaves].records;
    if (records == nullptr || !heap.IsDraining(static_cast<void*>(records))) continue;
    records =
        static_cast<Record**>(heap.Resize(static_cast<void*>(records), kLeafBytes, kLeafBytes));
    budget.Moved(kLeafBytes);
  }
  return true;
}

// ---- leaves and their bounds --------------------------------------------------------------------

DeadlineList::~DeadlineList() {
  while (first_ != nullptr) Remove(*first_);
}

void DeadlineList::List(Leaf& leaf) {
  if (leaf.next == nullptr || leaf.next->bound() != leaf.bound()) directory_[leaf.bound()] = &leaf;
}

// Only loose bounds repeat, so the directory's key never refers to another leaf's text.
void DeadlineList::Unlist(Leaf& leaf) {
  if (leaf.next != nullptr && leaf.next->bound() == leaf.bound()) return;
  if (leaf.previous != nullptr && leaf.previous->bound() == leaf.bound()) {
    directory_[leaf.bound()] = leaf.previous;
  } else {
    directory_.erase(leaf.bound());
  }
}

// The bound must stay between those of the neighbours.
void DeadlineList::SetBound(Leaf& leaf, UnixMs at, std::unique_ptr<std::string> key) {
  Unlist(leaf);
  leaf.at = at;
  leaf.key = std::move(key);
  List(leaf);
}

Leaf& DeadlineList::AddAfter(Leaf* previous, UnixMs at, std::string_view key) {
  Leaf& leaf = leaves_.Take();
  leaf.records = static_cast<Record**>(heap_.Allocate(kLeafBytes));
  leaf.list = this;
  leaf.at = at;
  if (!key.empty()) leaf.key = std::make_unique<std::string>(key);
  leaf.previous = previous;
  leaf.next = std::exchange(previous == nullptr ? first_ : previous->next, &leaf);
  if (leaf.next != nullptr) leaf.next->previous = &leaf;
  if (previous != nullptr && previous->bound() == leaf.bound()) leaf.run = previous->run + 1;
  if (sorted_ == previous) sorted_ = nullptr;
  List(leaf);
  return leaf;
}

void DeadlineList::Remove(Leaf& leaf) {
  Unlist(leaf);
  (leaf.previous == nullptr ? first_ : leaf.previous->next) = leaf.next;
  if (leaf.next != nullptr) leaf.next->previous = leaf.previous;
  if (hot_ == &leaf) hot_ = nullptr;
  if (sorted_ == &leaf) sorted_ = nullptr;
  heap_.Free(static_cast<void*>(leaf.records), kLeafBytes);
  leaves_.GiveBack(leaf);
}

// The last leaf whose bound is not above the position, or else the first one.
Leaf& DeadlineList::LeafFor(DeadlineKey position) {
  if (hot_ != nullptr && hot_->bound() <= position &&
      (hot_->next == nullptr || position < hot_->next->bound()))
    return *hot_;
  const auto above = directory_.upper_bound(position);
  return above == directory_.begin() ? *first_ : *std::prev(above)->second;
}

// ---- changes ------------------------------------------------------------------------------------

void DeadlineList::Put(Leaf& leaf, Record* record) {
  const auto place = static_cast<size_t>(std::countr_one(leaf.used));
  leaf.used |= BitOf(place);
  Place(leaf, place, record);
  if (sorted_ == &leaf) sorted_ = nullptr;
}

void DeadlineList::Insert(Record* record) {
  constexpr UnixMs kLowest = std::numeric_limits<UnixMs>::min();
  const DeadlineKey position = DeadlineKeyOf(*record);
  if (first_ == nullptr) AddAfter(nullptr, kLowest, {});
  if (position < first_->bound()) SetBound(*first_, kLowest, nullptr);
  for (hot_ = &LeafFor(position); hot_->used == UINT64_MAX; hot_ = &LeafFor(position))
    MakeRoom(*hot_, position);
  Put(*hot_, record);
  ++size_;
  if (earliest_ > position.first) earliest_ = position.first;
  // Only now, because it expects a record in each leaf.
  if (hot_->run >= kMostLooseLeaves) Tighten(*hot_);
}

// Most new deadlines are the latest of their leaf. Then that leaf stays full.
void DeadlineList::MakeRoom(Leaf& leaf, DeadlineKey position) {
  Fetch(leaf);
  UnixMs latest = leaf.at;
  ForEachPlace(leaf,
               [&](uint8_t one) { latest = std::max(latest, *leaf.records[one]->deadline()); });
  if (position.first > latest) {
    hot_ = &AddAfter(&leaf, latest + 1, {});
  } else if (position.first == latest && (leaf.key == nullptr || leaf.at < latest)) {
    hot_ = &AddAfter(&leaf, latest, {});
  } else {
    Split(leaf);
  }
}

void DeadlineList::Split(Leaf& leaf) {
  Placed places = PlacesOf(leaf);
  const auto middle = places.begin() + Leaf::kRecords / 2;
  std::nth_element(places.begin(), middle, places.end());
  const auto [at, key] = middle->first;
  const bool is_tight = leaf.key != nullptr && leaf.at == at;
  Leaf& upper = AddAfter(
      &leaf, at,
      is_tight ? Separator(std::max_element(places.begin(), middle)->first.second, key) : "");
  for (auto one = middle; one != places.end(); ++one) {
    leaf.used &= ~BitOf(one->second);
    Put(upper, leaf.records[one->second]);
  }
  if (upper.run >= kMostLooseLeaves) Tighten(upper);
}

void DeadlineList::Erase(Leaf& leaf, const Record& record) {
  leaf.used &= ~BitOf(record.index_place() % Leaf::kRecords);
  --size_;
  if (earliest_ == record.deadline()) earliest_.reset();
  // A look at the neighbours costs cache misses, and the first leaf is about to expire anyway.
  constexpr int kLookEvery = 4;
  const int count = CountOf(leaf);
  if (count == 0) return Remove(leaf);
  if (count < kMergedRecords && count % kLookEvery == 0 && &leaf != first_) MergeIfSparse(leaf);
}

void DeadlineList::MergeIfSparse(Leaf& leaf) {
  Leaf* const other = leaf.next != nullptr && CountOf(*leaf.next) < CountOf(*leaf.previous)
                          ? leaf.next
                          : leaf.previous;
  if (CountOf(leaf) + CountOf(*other) > kMergedRecords) return;
  const bool stays = CountOf(leaf) >= CountOf(*other);
  Leaf& to = stays ? leaf : *other;
  Leaf& from = stays ? *other : leaf;
  Fetch(from);
  ForEachPlace(from, [&](uint8_t place) { Put(to, from.records[place]); });
  if (from.next != &to) return Remove(from);
  const UnixMs at = from.at;
  auto key = from.key ? std::make_unique<std::string>(*from.key) : nullptr;
  const uint32_t run = from.run;
  Remove(from);
  SetBound(to, at, std::move(key));
  to.run = run;
}

// ---- the order ----------------------------------------------------------------------------------

// Sorts the records with the deadline of this loose bound among the places that they have.
void DeadlineList::Tighten(Leaf& loose) {
  const DeadlineKey bound = loose.bound();
  const UnixMs at = loose.at;
  Leaf* start = &loose;
  while (start->previous != nullptr && start->bound() == bound) start = start->previous;
  std::vector<std::pair<Leaf*, uint64_t>> leaves;  // with the places of such records
  std::vector<std::pair<std::string_view, Record*>> records;
  for (Leaf* leaf = start; leaf == start || (leaf != nullptr && leaf->bound() == bound);
       leaf = leaf->next) {
    uint64_t& places = leaves.emplace_back(leaf, 0).second;
    Fetch(*leaf);
    ForEachPlace(*leaf, [&](uint8_t place) {
      Record* const record = leaf->records[place];
      if (record->deadline() != at) return;
      places |= BitOf(place);
      records.emplace_back(record->key(), record);
    });
  }
  std::ranges::sort(records, {}, [](const auto& one) { return one.first; });
  sorted_ = nullptr;
  size_t end = records.size();
  // From the back, so that the bounds stay in their order.
  for (auto one = leaves.rbegin(); one != leaves.rend(); ++one) {
    auto [leaf, places] = *one;
    const size_t first = end - static_cast<size_t>(std::popcount(places));
    for (size_t i = first; i < end; ++i, places &= places - 1)
      Place(*leaf, static_cast<size_t>(std::countr_zero(places)), records[i].second);
    if (leaf != start && first == end) {
      SetBound(*leaf, at + 1, nullptr);
    } else if (first > 0) {
      const std::string_view key = Separator(records[first - 1].first, records[first].first);
      SetBound(*leaf, at, std::make_unique<std::string>(key));
    }
    if (leaf != start) leaf->run = 0;
    end = first;
  }
}

// No earlier leaf may have a record that belongs behind one of this leaf.
void DeadlineList::Sort(Leaf& leaf) {
  cursor_ = 0;
  if (sorted_ == &leaf) return;
  Placed places = PlacesOf(leaf);
  if (Leaf* const next = leaf.next; next != nullptr && next->key == nullptr) {
    const auto ties = [next](const auto& one) { return one.first.first == next->at; };
    if (std::ranges::any_of(places, ties)) {
      Tighten(*next);
      places = PlacesOf(leaf);
    }
  }
  std::ranges::sort(places);
  std::ranges::transform(places, order_.begin(), [](const auto& one) { return one.second; });
  order_size_ = places.size();
  sorted_ = &leaf;
}

Record* DeadlineList::Current() {
  for (;; Sort(*sorted_->next)) {
    for (; cursor_ < order_size_; ++cursor_) {
      if ((sorted_->used & BitOf(order_[cursor_])) != 0) return sorted_->records[order_[cursor_]];
    }
    if (sorted_->next == nullptr) return nullptr;
  }
}

Record* DeadlineList::Front() {
  if (sorted_ != first_ || !cursor_is_front_) Sort(*first_);
  cursor_is_front_ = true;
  return Current();
}

UnixMs DeadlineList::Earliest() {
  if (earliest_) return *earliest_;
  if (sorted_ == first_) return earliest_.emplace(*Front()->deadline());
  UnixMs earliest = std::numeric_limits<UnixMs>::max();
  ForEachPlace(*first_, [&](uint8_t place) {
    earliest = std::min(earliest, *first_->records[place]->deadline());
  });
  return earliest_.emplace(earliest);
}

Record* DeadlineList::Seek(DeadlineKey position) {
  if (empty()) return nullptr;
  cursor_is_front_ = false;
  Leaf* leaf = &LeafFor(position);
  if (leaf->key == nullptr && leaf->at == position.first) {
    Tighten(*leaf);
    leaf = &LeafFor(position);
  }
  Sort(*leaf);
  Record* record = Current();
  while (record != nullptr && DeadlineKeyOf(*record) < position) record = Next();
  return record;
}

Record* DeadlineList::Next() {
  ++cursor_;
  return Current();
}

std::string_view DeadlineList::BrokenInvariant() const {
  size_t records = 0;
  size_t bounds = 0;
  for (const Leaf* leaf = first_; leaf != nullptr; leaf = leaf->next) {
    const Leaf* const next = leaf->next;
    if (leaf->used == 0) return "a leaf is empty";
    if (next != nullptr && next->bound() < leaf->bound()) return "the bounds do not ascend";
    if (next == nullptr || next->bound() != leaf->bound()) {
      const auto listed = directory_.find(leaf->bound());
      if (listed == directory_.end() || listed->second != leaf) return "a bound is not listed";
      ++bounds;
    }
    for (const auto& [position, place] : PlacesOf(*leaf)) {
      ++records;
      if (leaf->records[place]->index_place() != leaf->number * Leaf::kRecords + place)
        return "a record has the wrong place";
      if (position < leaf->bound()) return "a record is before its bound";
      if (next != nullptr && (next->key ? position >= next->bound() : position.first > next->at))
        return "a record is behind the next bound";
    }
  }
  return records == size_ && bounds == directory_.size() ? "" : "a count is wrong";
}

}  // namespace kvorum::store
