// SPDX-License-Identifier: Apache-2.0
//
// All that the scheduler asks about the node and its clients.
#pragma once

#include <cstddef>
#include <optional>

#include "base/time.h"
#include "server/node/scheduling/account.h"

namespace kvorum::server {

// A client's requests that have no reply yet.
struct Workload {
  size_t in_flight = 0;  // admitted requests
  size_t unparsed_bytes = 0;
  size_t backlog_bytes = 0;  // parsed, and not admitted
};

class SchedulerFacts {
 public:
  virtual ~SchedulerFacts() = default;
  [[nodiscard]] virtual Micros Time() const = 0;
  // Nothing: this node does not lead.
  [[nodiscard]] virtual std::optional<size_t> UncommittedBytes() const = 0;
  [[nodiscard]] virtual Workload WorkloadOf(const Account& account) const = 0;
};

}  // namespace kvorum::server
