// SPDX-License-Identifier: Apache-2.0
#include "store/search/query_memory.h"

#include <algorithm>

#include "base/deduct.h"

namespace kvorum::store::search {
namespace {

// A query may use so much in a slice, however much the others hold.
constexpr size_t kAlwaysAllowedBytes = size_t{1} << 20;
constexpr size_t kLeastGrantBytes = size_t{64} << 10;

}  // namespace

void MemoryShare::Set(size_t used, size_t least_granted) {
  Deduct(all_->used, std::exchange(used_, used));
  Deduct(all_->granted, std::exchange(granted_, std::max(used, least_granted)));
  all_->used += used_;
  all_->granted += granted_;
}

Admission::Admission(std::shared_ptr<QueryMemory> all)
    : share_(std::move(all)), ticket_(++share_.all().tickets), wanted_(kLeastGrantBytes) {}

void Admission::Become(State state) {
  QueryMemory& all = share_.all();
  if (state_ == State::kWaiting) all.waiting.erase(ticket_);
  if (state_ == State::kRunning) Deduct(all.running, 1);
  state_ = state;
  if (state_ == State::kWaiting) all.waiting.insert(ticket_);
  if (state_ == State::kRunning) ++all.running;
}

// A quarter stays free for the growth of those that run.
bool Admission::HasRoomFor(size_t grant) const {
  const QueryMemory& all = share_.all();
  const bool is_next = all.waiting.empty() || *all.waiting.begin() >= ticket_;
  return is_next && (all.running == 0 || all.granted + grant <= all.limit / 4 * 3);
}

bool Admission::MayRun() {
  if (state_ != State::kWaiting) return true;
  if (!HasRoomFor(wanted_)) return false;
  Become(State::kRunning);
  share_.Set(0, wanted_);
  return true;
}

size_t Admission::most_bytes() const {
  const QueryMemory& all = share_.all();
  const size_t left = all.limit - std::min(all.limit, all.granted - share_.granted());
  return std::max(left, kAlwaysAllowedBytes);
}

bool Admission::Keep(size_t bytes) {
  const QueryMemory& all = share_.all();
  if (state_ == State::kNew) {
    if (!HasRoomFor(std::max(wanted_, 2 * bytes))) return false;
    wanted_ = std::max(wanted_, 2 * bytes);
    Become(State::kRunning);
  } else if (all.running > 1 && bytes > share_.granted() &&
             all.granted - share_.granted() + bytes > all.limit) {
    return false;
  }
  share_.Set(bytes, std::max(wanted_, share_.granted()));
  return true;
}

bool Admission::MayHopeFor(size_t bytes) const {
  const QueryMemory& all = share_.all();
  return bytes <= all.limit && all.running > (state_ == State::kRunning ? 1 : 0);
}

void Admission::Wait(size_t bytes) {
  wanted_ = std::min(2 * std::max(wanted_, bytes), share_.all().limit);
  share_.Set(0);
  Become(State::kWaiting);
}

}  // namespace kvorum::store::search
