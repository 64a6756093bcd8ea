// SPDX-License-Identifier: Apache-2.0
#include "server/tool/rebalance_plan.h"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace kvorum::server {
namespace {

// Slots without keys get so much of the weight, so that they spread, too. The tolerance leaves room
// for that.
constexpr double kShareOfSlots = 0.001;
constexpr double kTolerance = 0.045;

class MovePlanner {
 public:
  MovePlanner(std::vector<SlotSet>& shards, const SlotWeights& weights,
              std::optional<size_t> drained)
      : shards_(shards), drained_(drained) {
    const auto total = static_cast<double>(std::max<uint64_t>(WeightOf(weights, {}), 1));
    const double floor = total * kShareOfSlots / static_cast<double>(weights.size());
    for (const uint64_t weight : weights)
      sums_.push_back(sums_.back() + static_cast<double>(weight) + floor);
    goal_ = sums_.back() / static_cast<double>(shards.size() - (drained ? 1 : 0));
    if (drained) LowerGoal();
  }

  std::optional<SlotMove> Next() {
    best_.reset();
    best_score_ = 0;
    for (size_t from = 0; from < shards_.size(); ++from) {
      for (size_t to = 0; to < shards_.size() && drained_.value_or(from) == from; ++to) {
        if (to != from) drained_ ? ConsiderDraining(from, to) : ConsiderBalancing(from, to);
      }
    }
    if (!best_) return std::nullopt;
    shards_[best_->from] = shards_[best_->from].Without(best_->range);
    shards_[best_->to] = shards_[best_->to].With(best_->range);
    return best_;
  }

 private:
  [[nodiscard]] double Weight(SlotRange range) const {
    return sums_[range.last + 1U] - sums_[range.first];
  }
  [[nodiscard]] double Load(size_t shard) const {
    double load = 0;
    for (const SlotRange range : shards_[shard].ranges) load += Weight(range);
    return load;
  }

  // A drain takes nothing from the shards above the goal.
  void LowerGoal() {
    for (size_t round = 0; round < shards_.size(); ++round) {
      double load = Load(*drained_);
      double below = 0;
      for (size_t shard = 0; shard < shards_.size(); ++shard) {
        if (shard == drained_ || Load(shard) > goal_) continue;
        load += Load(shard);
        ++below;
      }
      goal_ = load / std::max(below, 1.0);
    }
  }

  // The lower or upper end of `range` whose weight is nearest to `wanted`.
  [[nodiscard]] SlotRange EndOf(SlotRange range, bool lower, double wanted) const {
    SlotRange end = lower ? SlotRange{range.first, range.first} : SlotRange{range.last, range.last};
    while (end != range) {
      SlotRange more = end;
      lower ? ++more.last : --more.first;
      if (Weight(more) - wanted > wanted - Weight(end)) break;
      end = more;
    }
    return end;
  }

  void Offer(const SlotMove& move, double worth) {
    const SlotSet left = shards_[move.from].Without(move.range);
    const SlotSet joined = shards_[move.to].With(move.range);
    const SlotRange start = EndOf(move.range, move.upwards, 0);
    if (!left.IsValidOrEmpty() || !joined.IsValid() || !shards_[move.to].With(start).IsValid() ||
        !shards_[move.from].Without(start).IsValidOrEmpty())
      return;
    const auto saved = std::ssize(shards_[move.from].ranges) + std::ssize(shards_[move.to].ranges) -
                       std::ssize(left.ranges) - std::ssize(joined.ranges);
    const double score = worth * std::pow(4.0, static_cast<double>(saved));
    if (score <= best_score_) return;
    best_score_ = score;
    best_ = move;
  }

  // A shard at the goal takes a range only if no other can.
  void ConsiderDraining(size_t from, size_t to) {
    const double slack = kTolerance * goal_ / static_cast<double>(shards_.size());
    const double room = goal_ - Load(to);
    for (const SlotRange range : shards_[from].ranges) {
      const bool is_whole = room < slack || Weight(range) < room + slack;
      for (const bool lower : {true, false}) {
        Offer({from, to, is_whole ? range : EndOf(range, lower, room), lower},
              room < slack ? slack * goal_ / (goal_ - room) / 1000 : room);
      }
    }
  }

  // A move is worth what it takes off the sum of the squared deviations.
  void ConsiderBalancing(size_t from, size_t to) {
    const double slack = kTolerance * goal_;
    const double excess = Load(from) - goal_;
    const double room = goal_ - Load(to);
    const double gap = excess + room;
    if (std::max(excess, room) <= slack || gap <= slack) return;
    const double wanted = std::min(excess, room) > 0 ? std::min(excess, room) : gap / 2;
    // Keys should move once, so a shard that must give takes none while others have room.
    const double preference = std::min(excess, room) > 0 ? 1 : 1e-6;
    for (const SlotRange range : BetweenLargeSlots(shards_[from], gap / 2)) {
      for (const bool lower : {true, false}) {
        const SlotRange end = EndOf(range, lower, wanted);
        if (std::min(Weight(end), gap - Weight(end)) > slack / 8)
          Offer({from, to, end, lower}, preference * Weight(end) * (gap - Weight(end)));
      }
    }
  }

  // The shard's ranges, cut so that each slot above `large` is a range of its own.
  [[nodiscard]] std::vector<SlotRange> BetweenLargeSlots(const SlotSet& slots, double large) const {
    std::vector<SlotRange> parts;
    for (const SlotRange range : slots.ranges) {
      bool begins = true;
      for (uint16_t slot = range.first; slot <= range.last; ++slot) {
        const bool is_large = Weight({slot, slot}) > large;
        if (begins || is_large) parts.push_back({slot, slot});
        parts.back().last = slot;
        begins = is_large;
      }
    }
    return parts;
  }

  std::vector<SlotSet>& shards_;
  std::optional<size_t> drained_;
  std::vector<double> sums_{0};  // of the weights before each slot
  double goal_ = 0;
  std::optional<SlotMove> best_;
  double best_score_ = 0;
};

}  // namespace

uint64_t WeightOf(const SlotWeights& weights, const SlotSet& slots) {
  uint64_t sum = 0;
  for (const SlotRange range : slots.ranges)
    sum = std::accumulate(weights.begin() + range.first, weights.begin() + range.last + 1, sum);
  return sum;
}

std::vector<SlotMove> PlanMoves(std::vector<SlotSet>& shards, const SlotWeights& weights,
                                std::optional<size_t> drained) {
  std::vector<SlotMove> moves;
  if (shards.size() < 2) return moves;
  MovePlanner planner(shards, weights, drained);
  while (const std::optional<SlotMove> move = planner.Next()) moves.push_back(*move);
  return moves;
}

std::vector<SlotRange> PartsOf(const SlotMove& move, const SlotWeights& bytes,
                               uint64_t most_bytes) {
  std::vector<SlotRange> parts;
  uint64_t sum = 0;
  for (size_t i = 0; i < move.range.size(); ++i) {
    const auto slot =
        static_cast<uint16_t>(move.upwards ? move.range.first + i : move.range.last - i);
    if (parts.empty() || (sum > 0 && bytes[slot] > 0 && sum + bytes[slot] > most_bytes)) {
      parts.push_back({slot, slot});
      sum = 0;
    }
    (move.upwards ? parts.back().last : parts.back().first) = slot;
    sum += bytes[slot];
  }
  return parts;
}

}  // namespace kvorum::server
