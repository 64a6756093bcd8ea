// SPDX-License-Identifier: Apache-2.0
#include "server/node/scheduling/cost_model.h"

namespace kvorum::server {

bool CostEstimate::Doubts(Nanos measured) {
  const bool was_trusted = trusted_ > 0;
  if (was_trusted) --trusted_;
  if (measured <= kNoiseNs || measured <= kOutlierFactor * ns() + kNoiseNs) return false;
  trusted_ = kTrustedAfterOutlier;
  return !was_trusted;
}

void CostEstimate::Add(Nanos measured) {
  if (count_ > kRecentRequests || sum_ > kRecentNs) {
    sum_ = sum_ < 1 ? 0 : sum_ / 2;  // subnormal numbers are slow
    count_ /= 2;
  }
  sum_ += static_cast<float>(measured);
  ++count_;
}

Nanos CostModel::Learn(SessionCosts& own, const RequestCost& expected, Nanos measured) {
  CostEstimate& of_session = own.kinds[expected.kind % own.kinds.size()];
  CostEstimate& of_node = kinds_[expected.kind % kinds_.size()];
  if (of_node.kind() != expected.kind) {
    of_node = {expected.kind, measured};
    if (expected.is_new_script) own.new_script_ns += (measured - own.new_script_ns) / 8;
  }
  if (of_session.kind() != expected.kind) of_session = {expected.kind, of_node.ns()};
  // Both must see it: a client may open a new connection for each request.
  const bool node_doubts = of_node.Doubts(measured);
  if (of_session.Doubts(measured) && node_doubts) return expected.ns;
  of_session.Add(measured);
  of_node.Add(measured);
  return measured;
}

}  // namespace kvorum::server
