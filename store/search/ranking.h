// SPDX-License-Identifier: Apache-2.0
//
// The best matches of a query: by a property, the distance of KNN, or the score. Ties go by key, so
// every node has the same order.
//
// Matches can be removed while the query runs, so a few spare ones are kept. The invariant: the
// kept matches are all that rank before `bound_`. If too few remain, the scan starts again with
// twice as many spares.
#pragma once

#include <absl/container/btree_map.h>

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store/search/property.h"
#include "store/search/scan.h"

namespace kvorum::store::search {

struct SortOrder {
  Property property;
  bool descends = false;
};

// Whether the first order of the matches descends. With KNN, that is the order of the distances.
[[nodiscard]] bool Descends(const Query& query, const SortOrder* order);
// Whether the nearest matches then need another order.
[[nodiscard]] bool SortsNearestAgain(const Query& query, const SortOrder* order);

class Ranking final : private Collector {
 public:
  struct Hit {
    Value value;
    std::string key;
    RowId row = 0;
    double score = 0;
  };

  // `wanted`: so many are needed from the front. Without an order, the nearest or the best scores
  // come first. The query and the order must outlive it.
  Ranking(Index& index, const Query& query, const SortOrder* order, size_t wanted, bool scores);

  // As Scan::Advance.
  bool Advance(Slice& slice);
  // These three are for the slice in which Advance was true.
  [[nodiscard]] size_t matches() const;
  [[nodiscard]] std::vector<const Hit*> Best(Slice& slice);
  [[nodiscard]] Matcher& matcher() { return scan_->matcher(); }

  [[nodiscard]] size_t bytes() const { return bytes_ + scan_->bytes(); }

 private:
  struct Before {
    bool descends;

    bool operator()(const Hit& a, const Hit& b) const {
      const int order = Compare(a.value, b.value, descends);
      return order != 0 ? order < 0 : a.key < b.key;
    }
  };
  using Hits = std::set<Hit, Before>;

  void Add(RowId id, double score, Matcher& matcher, Slice& slice) override;
  void Remove(RowId id) override;
  [[nodiscard]] double most_distance() const override {
    return bound_ ? bound_->value.number : HUGE_VAL;
  }

  Index& index_;
  const Query& query_;
  const SortOrder* order_;
  size_t wanted_;
  size_t needed_;  // in hits_
  size_t spares_;
  bool scores_;
  Hits hits_;
  absl::btree_map<RowId, Hits::iterator> by_row_;
  std::optional<Hit> bound_;  // the best one that was dropped
  std::vector<Hit> sorted_again_;
  size_t bytes_ = 0;
  std::optional<Scan> scan_;
};

}  // namespace kvorum::store::search
