// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "replica/member.h"
#include "store/entry/envelope.h"

namespace kvorum::server {

// Entries that a leader proposes by itself, between batches of clients. No client waits for them.
class OwnEntries {
 public:
  // Nothing: the log accepts none now.
  virtual std::optional<replica::ProposalId> ProposeOwn(store::EnvelopeWriter& writer) = 0;
  // Whether this proposal or an earlier one is still under way.
  [[nodiscard]] virtual bool IsUnderWay(replica::ProposalId own) const = 0;
  // About how much data the writes of clients will add that are accepted and not applied yet.
  [[nodiscard]] virtual uint64_t GrowthInFlight() const = 0;

 protected:
  ~OwnEntries() = default;
};

}  // namespace kvorum::server
