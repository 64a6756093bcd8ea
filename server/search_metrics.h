// SPDX-License-Identifier: Apache-2.0
//
// The metrics of this node's search indexes.
#pragma once

#include "metrics/catalog.h"
#include "store/search/status.h"

namespace kvorum::server {

// The reactor's thread.
class SearchMetrics {
 public:
  void AddSeries(metrics::Catalog& catalog) const;
  void Publish(const store::search::Summary& all);

 private:
  Gauge indexes_;
  Gauge documents_;
  Gauge failures_;
  Gauge bytes_;
  Gauge backfills_;
  Gauge progress_;
  Gauge without_memory_;
  Gauge queries_;
  Gauge query_bytes_;
};

}  // namespace kvorum::server
