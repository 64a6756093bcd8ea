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
  Gauge first_slot_;
  Gauge slots_;
  Gauge closed_;
  Gauge groups_;
  Gauge down_;
  Gauge differing_;
};

}  // namespace kvorum::server
