// SPDX-License-Identifier: Apache-2.0
//
// The page for people at the metrics port. / is status_page.html, which never changes. Its script
// fetches /status.json every second, computes rates from the totals in it, and writes values into
// the page as text only. Nothing in the JSON comes from keys, values or names of clients.
#pragma once

#include <mutex>
#include <string>

#include "base/stats.h"
#include "metrics/http_endpoint.h"
#include "server/commands/diagnosis.h"
#include "server/node/node.h"

namespace kvorum::server {

[[nodiscard]] bool HasStatusPage(const Config& config);

class StatusPage {
 public:
  // All are borrowed. `sync_us`: the syncs of the log.
  StatusPage(const Node& node, const Histogram& sync_us, metrics::HttpEndpoint& http);

  // Reactor's thread, a few times a second.
  void Publish(const Diagnosis& diagnosis);

 private:
  const Node& node_;
  const Histogram& sync_us_;
  const bool shown_;
  std::mutex mutex_;  // guards json_
  std::string json_;
};

}  // namespace kvorum::server
