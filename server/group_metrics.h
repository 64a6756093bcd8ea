// SPDX-License-Identifier: Apache-2.0
//
// The series about slots and the other groups.
#pragma once

#include "metrics/catalog.h"
#include "server/node/node.h"

namespace kvorum::server {

class GroupMetrics {
 public:
  GroupMetrics(const Node& node, metrics::Catalog& catalog);

  // Reactor's thread.
  void Publish();

 private:
  const Node& node_;
  Gauge map_version_;
  Gauge first_slot_;
  Gauge slots_;
  Gauge closed_;
  Gauge groups_;
  Gauge down_;
  Gauge differing_;
  Gauge jobs_;
  Gauge waits_;
  Gauge failed_;
  Gauge backlog_;
  Gauge staged_;
};

}  // namespace kvorum::server
