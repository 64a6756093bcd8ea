// SPDX-License-Identifier: Apache-2.0
//
// IDMP and IDMPAUTO of XADD: a producer may send an entry again, and it is added only once.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "store/command/call.h"
#include "store/command/options.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

class Idempotence {
 public:
  // Whether the current word was IDMP or IDMPAUTO.
  bool Take(Options& options, FeatureLevel level);
  [[nodiscard]] bool given() const { return !producer_.empty(); }
  // Call it before the next two, with the entry's names and values.
  void SetFields(Argv fields);
  // The entry that an earlier XADD with these ids has made.
  [[nodiscard]] std::optional<StreamId> FindEarlier(const Call& call,
                                                    const StreamValue& stream) const;
  // Call it for every new entry.
  void Remember(const Call& call, StreamValue& stream, StreamId entry) const;

 private:
  std::string_view producer_;
  std::string id_;  // IDMPAUTO: empty until SetFields
};

}  // namespace kvorum::store
