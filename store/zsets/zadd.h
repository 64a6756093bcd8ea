// SPDX-License-Identifier: Apache-2.0
//
// How ZADD, ZINCRBY and GEOADD add members.
#pragma once

#include <string_view>

#include "absl/container/inlined_vector.h"
#include "store/command/call.h"
#include "store/command/options.h"
#include "store/zsets/score.h"

namespace kvorum::store {

struct ZaddOptions {
  bool nx = false;    // only new members
  bool xx = false;    // only existing members
  bool gt = false;    // only if the new score is greater
  bool lt = false;    // only if the new score is lower
  bool ch = false;    // reply with the number of changed members, not of new ones
  bool incr = false;  // add to the old score, and reply with the sum
  absl::InlinedVector<ScoredMember, 4> members{};

  // Whether the current word was one of the options above.
  bool Take(const Options& options);
};

// Adds to the sorted set at call.Arg(1), and writes the reply.
void AddMembers(Call& call, const ZaddOptions& add);

}  // namespace kvorum::store
