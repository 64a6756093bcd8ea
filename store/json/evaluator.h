// SPDX-License-Identifier: Apache-2.0
//
// Finds the matches of paths, within the limits of one command.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "store/json/document.h"
#include "store/json/limits.h"
#include "store/json/path.h"

namespace kvorum::store::json {

struct Match {
  Node node;
  uint32_t trail = 0;  // for Evaluator::PlacesOf
};
using Matches = absl::InlinedVector<Match, 2>;

class Evaluator {
 public:
  enum class Fault : uint8_t { kNone, kSteps, kMatches, kMemory, kPattern };
  // Cases in which another server would have found other matches.
  struct Doubts {
    bool of_redis = false;
    bool of_valkey = false;
  };

  // `most_items` limits the matches and the steps of their trails. Without `seeks_doubts`, only
  // doubts that take no work are noted.
  Evaluator(uint64_t most_items, bool keeps_places, bool seeks_doubts)
      : most_items_(most_items), keeps_places_(keeps_places), seeks_doubts_(seeks_doubts) {}

  // In the order of RFC 9535, with duplicates. They mean nothing after a fault.
  [[nodiscard]] Matches Find(std::span<const Segment> segments, Node root);
  // Needs `keeps_places`.
  [[nodiscard]] PlaceList PlacesOf(const Match& match) const;
  [[nodiscard]] size_t DepthOf(const Match& match) const { return trail_[match.trail].depth; }

  // `a` may be a large packed value, and `b` must not. If `strict`, 2 differs from 2.0.
  [[nodiscard]] bool AreEqual(Node a, Node b, bool strict);
  // Counts work. False: there is a fault.
  bool Step(uint64_t steps) {
    steps_ += steps;
    if (steps_ > kMaxSteps) Fail(Fault::kSteps);
    return ok();
  }

  [[nodiscard]] bool ok() const { return fault_ == Fault::kNone; }
  [[nodiscard]] Fault fault() const { return fault_; }
  [[nodiscard]] uint64_t steps() const { return steps_; }
  [[nodiscard]] Doubts doubts() const { return doubts_; }

 private:
  struct TrailStep {
    uint32_t parent = 0;
    uint32_t depth = 0;
    uint64_t place = 0;
  };

  void Fail(Fault fault) {
    if (ok()) fault_ = fault;
  }
  bool Enter(Node container) { return Step(container.is_spread() ? kStepsPerSearch : 2); }
  Matches Follow(std::span<const Segment> segments, Node first);
  Match MatchOf(const Match& parent, const Child& child);
  void Add(const Match& match, Matches& found);
  void Descend(const Segment& segment, const Match& top, Matches& found);
  void Select(const PathSelector& selector, const Match& parent, Matches& found);
  std::optional<Child> SelectOne(const PathSelector& selector, Node parent);
  void SelectSlice(const PathSelector& slice, const Match& parent, Matches& found);

  bool Holds(const Expression& condition, Node current);
  bool Compare(const Expression& comparison, Node current);
  bool HasPattern(const Expression& test, Node current);
  Matches FindInFilter(const Query& query, Node current);
  // A computed value is packed into `room`.
  std::optional<Node> ValueOf(const Expression& operand, Node current, std::string& room);

  uint64_t most_items_;
  bool keeps_places_;
  bool seeks_doubts_;
  Node root_;
  absl::InlinedVector<TrailStep, 6> trail_{TrailStep()};
  uint64_t held_ = 0;   // matches in the lists of the enclosing queries
  size_t filters_ = 0;  // so many are being evaluated
  size_t negations_ = 0;
  uint64_t steps_ = 0;
  Fault fault_ = Fault::kNone;
  Doubts doubts_;
};

}  // namespace kvorum::store::json
