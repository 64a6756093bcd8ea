// SPDX-License-Identifier: Apache-2.0
#include "store/search/ranking.h"

#include <algorithm>
#include <utility>

#include "base/deduct.h"

namespace kvorum::store::search {
namespace {

size_t BytesOfHit(const Ranking::Hit& hit) {
  return sizeof(hit) + 64 + hit.key.size() + hit.value.text.size();
}

}  // namespace

bool Descends(const Query& query, const SortOrder* order) {
  return !query.nearest && (order == nullptr || order->descends);
}

bool SortsNearestAgain(const Query& query, const SortOrder* order) {
  return query.nearest && order != nullptr &&
         (order->descends || order->property.kind != Property::Kind::kDistance ||
          order->property.number != query.nearest->clause);
}

Ranking::Ranking(Index& index, const Query& query, const SortOrder* order, size_t wanted,
                 bool scores)
    : index_(index),
      query_(query),
      order_(order),
      wanted_(query.nearest ? std::min(wanted, query.nearest->count) : wanted),
      needed_(wanted_ > 0 && SortsNearestAgain(query, order) ? query.nearest->count : wanted_),
      spares_(2 + needed_ / 8),
      scores_(scores),
      hits_(Before{Descends(query, order)}) {
  scan_.emplace(index_, query_, scores_, static_cast<Collector&>(*this));
}

bool Ranking::Advance(Slice& slice) {
  if (!scan_->Advance(slice)) return false;
  if (hits_.size() >= std::min(needed_, scan_->matches())) return true;
  spares_ = 2 * spares_ + needed_;
  hits_.clear();
  by_row_.clear();
  bound_.reset();
  bytes_ = 0;
  scan_.emplace(index_, query_, scores_, static_cast<Collector&>(*this));
  return false;
}

void Ranking::Add(RowId id, double score, Matcher& matcher, Slice& slice) {
  if (needed_ == 0) return;
  Value value;
  if (query_.nearest) {
    const std::optional<double> distance =
        matcher.DistanceOf(id, query_.nearest->clause, slice, most_distance());
    if (!distance) return;
    value = Value::Number(*distance);
  } else if (order_ != nullptr) {
    value =
        Loader(index_, id, score, matcher, /*as_arrays=*/false, slice).SortValue(order_->property);
  } else {
    value = Value::Number(score);
  }
  slice.work += kMissWork / 2;
  const std::string& key = index_.row(id).key;
  if (bound_) {
    const int order = Compare(value, bound_->value, hits_.key_comp().descends);
    if (order > 0 || (order == 0 && key >= bound_->key)) return;
  }
  slice.work += 2 * kLookupWork;
  const auto added = hits_.insert({std::move(value), key, id, score}).first;
  by_row_.emplace(id, added);
  bytes_ += BytesOfHit(*added);
  if (hits_.size() <= needed_ + spares_) return;
  bound_ = std::move(hits_.extract(std::prev(hits_.end())).value());
  by_row_.erase(bound_->row);
  Deduct(bytes_, BytesOfHit(*bound_));
}

void Ranking::Remove(RowId id) {
  const auto found = by_row_.find(id);
  if (found == by_row_.end()) return;
  Deduct(bytes_, BytesOfHit(*found->second));
  hits_.erase(found->second);
  by_row_.erase(found);
  KV_CHECK(hits_.size() == by_row_.size());
}

size_t Ranking::matches() const {
  return std::min(scan_->matches(), query_.nearest ? query_.nearest->count : SIZE_MAX);
}

std::vector<const Ranking::Hit*> Ranking::Best(Slice& slice) {
  std::vector<const Hit*> best;
  for (auto hit = hits_.begin(); hit != hits_.end() && best.size() < needed_; ++hit)
    best.push_back(&*hit);
  if (!SortsNearestAgain(query_, order_)) return best;
  sorted_again_.clear();
  size_t bytes = bytes_;
  for (const Hit* const hit : best) {
    Loader loader(index_, hit->row, hit->score, matcher(), /*as_arrays=*/false, slice);
    sorted_again_.push_back({loader.SortValue(order_->property), hit->key, hit->row, hit->score});
    bytes += BytesOfHit(sorted_again_.back());
    if (!slice.HasRoomFor(bytes) || !slice.AllowsResultsOf(bytes)) return {};
  }
  std::ranges::sort(sorted_again_, Before{order_->descends});
  best.resize(std::min(best.size(), wanted_));
  for (size_t i = 0; i < best.size(); ++i) best[i] = &sorted_again_[i];
  return best;
}

}  // namespace kvorum::store::search
