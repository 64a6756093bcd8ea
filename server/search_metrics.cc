// SPDX-License-Identifier: Apache-2.0
#include "server/search_metrics.h"

namespace kvorum::server {

void SearchMetrics::AddSeries(metrics::Catalog& catalog) const {
  catalog.Add("kvorum_search_indexes", "Search indexes that are defined.", indexes_);
  catalog.Add("kvorum_search_documents", "Documents in this node's search indexes.", documents_);
  catalog.Add("kvorum_search_unfit_documents",
              "Documents that an index leaves out, because a value does not fit its field.",
              failures_);
  catalog.Add("kvorum_search_index_bytes", "Memory of search indexes. It counts for maxmemory.",
              bytes_);
  catalog.Add("kvorum_search_backfills", "Search indexes that this node is building.", backfills_);
  catalog.Add("kvorum_search_backfill_percent",
              "Progress of the slowest backfill, or 100 if there is none.", progress_);
  catalog.Add("kvorum_search_indexes_without_memory",
              "Search indexes that this node has dropped for lack of memory.", without_memory_);
  catalog.Add("kvorum_search_running_queries", "Queries that have begun and have no reply yet.",
              queries_);
  catalog.Add("kvorum_search_query_bytes", "Memory of running queries and of cursors.",
              query_bytes_);
}

void SearchMetrics::Publish(const store::search::Summary& all) {
  const auto set = [](Gauge& gauge, auto value) { gauge.Set(static_cast<int64_t>(value)); };
  set(indexes_, all.indexes);
  set(documents_, all.documents);
  set(failures_, all.failures);
  set(bytes_, all.bytes);
  set(backfills_, all.backfills);
  set(progress_, 100 * all.progress);
  set(without_memory_, all.without_memory);
  set(queries_, all.queries);
  set(query_bytes_, all.query_bytes);
}

}  // namespace kvorum::server
