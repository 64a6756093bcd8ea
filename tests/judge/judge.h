// SPDX-License-Identifier: Apache-2.0
//
// Plays the same commands to Kvorum's state machine and to redis-server. If the replies differ, it
// makes the sequence as short as possible.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "tests/judge/redis.h"
#include "tests/judge/sequence.h"
#include "tests/judge/table.h"

namespace kvorum::judge {

struct Difference {
  size_t step = 0;
  std::string kvorum;
  std::string redis;
};

class Judge {
 public:
  Judge(const Differences& differences, const Release& release)
      : differences_(differences), redis_(release.program) {}

  // Returns the first difference that is not meant. Changes `sequence` as Redis::Play says.
  std::optional<Difference> Compare(Sequence& sequence);

  // Leaves out commands, then arguments, as long as the last command still gets different replies.
  // `sequence` differs at `difference`.
  Difference Shrink(Sequence& sequence, Difference difference);

  Redis& redis() { return redis_; }

 private:
  // Keeps `shorter` if it still shows the difference at its last step.
  bool Try(Sequence shorter, Sequence& sequence, Difference& difference);

  const Differences& differences_;
  Redis redis_;
};

}  // namespace kvorum::judge
