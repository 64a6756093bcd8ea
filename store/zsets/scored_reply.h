// SPDX-License-Identifier: Apache-2.0
//
// Writes members of sorted sets, with or without their scores. They stand one behind the other.
// With scores in RESP3 they are an array of pairs.
#pragma once

#include <cstddef>
#include <string_view>

#include "resp/reply.h"
#include "store/command/call.h"
#include "store/zsets/score.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

enum class Scores : uint8_t { kWithout, kWith, kInPairs /* in RESP2 as well */ };

class ScoredReply {
 public:
  // Add must follow `count` times.
  ScoredReply(resp::Reply& reply, size_t count, Scores scores)
      : reply_(reply),
        scores_(scores != Scores::kWithout),
        pairs_(scores == Scores::kInPairs ||
               (scores_ && reply.protocol() == resp::Protocol::kResp3)) {
    reply_.Array(scores_ && !pairs_ ? 2 * count : count);
  }
  void Add(std::string_view member, double score) {
    if (pairs_) reply_.Array(2);
    reply_.Bulk(member);
    if (scores_) reply_.Double(score);
  }
  void Add(std::string_view element) { Add(ZsetValue::NameOf(element), ScoreOf(element)); }

 private:
  resp::Reply& reply_;
  bool scores_;
  bool pairs_;
};

// Removes the member with the lowest (or highest) score. Replies with an array of the member and
// that score, behind the key if `names_key`. False: the error was written.
bool PopOne(Call& call, std::string_view key, Edited<ZsetValue>& zset, bool max, bool names_key);

}  // namespace kvorum::store
