// SPDX-License-Identifier: Apache-2.0
//
// The metrics of the Raft log's size and retention, and the age of its entries.
#pragma once

#include <cstdint>
#include <deque>

#include "metrics/catalog.h"
#include "replica/member.h"

namespace kvorum::server {

// The reactor's thread.
class LogMetrics {
 public:
  explicit LogMetrics(const replica::Member& member) : member_(member) {}

  void AddSeries(metrics::Catalog& catalog, const disk::StoredLog& stored) const;
  // A few times a second.
  void Publish();
  // The age of the oldest entry after `match`, or metrics::kUnknown.
  [[nodiscard]] int64_t LagMs(Index match) const;

 private:
  struct Sample {
    Index commit;
    Micros at;
  };

  const replica::Member& member_;
  std::deque<Sample> samples_;  // for entries that are not in memory
  Gauge bytes_;
  Gauge since_snapshot_;
  Gauge limit_;
  Gauge retention_;
};

}  // namespace kvorum::server
