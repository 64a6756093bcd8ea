// SPDX-License-Identifier: Apache-2.0
#include "store/zsets/zadd.h"

#include <cmath>
#include <optional>

#include "store/keyspace/key_events.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

namespace {

enum class Outcome : uint8_t { kRefused, kSame, kUpdated, kAdded, kNotANumber };

// `score` becomes the member's new score.
Outcome AddMember(ZsetValue& zset, const ZaddOptions& add, std::string_view member, double& score) {
  const auto at = zset.Find(member);
  if (at.AtEnd()) {
    if (add.xx) return Outcome::kRefused;
    zset.Add(member, score);
    return Outcome::kAdded;
  }
  if (add.nx) return Outcome::kRefused;
  const double old = ScoreOf(*at);
  if (add.incr) score += old;
  if (std::isnan(score)) return Outcome::kNotANumber;
  if ((add.lt && score >= old) || (add.gt && score <= old)) return Outcome::kRefused;
  if (score == old) return Outcome::kSame;
  zset.Rescore(at, score);
  return Outcome::kUpdated;
}

}  // namespace

bool ZaddOptions::Take(const Options& options) {
  struct Word {
    std::string_view text;
    bool ZaddOptions::* option;
  };
  static constexpr Word kWords[] = {{"nx", &ZaddOptions::nx}, {"xx", &ZaddOptions::xx},
                                    {"gt", &ZaddOptions::gt}, {"lt", &ZaddOptions::lt},
                                    {"ch", &ZaddOptions::ch}, {"incr", &ZaddOptions::incr}};
  for (const Word& word : kWords) {
    if (!options.Is(word.text)) continue;
    this->*word.option = true;
    return true;
  }
  return false;
}

void AddMembers(Call& call, const ZaddOptions& add) {
  const std::string_view key = call.Arg(1);
  Edited<ZsetValue> zset;
  if (!(add.xx ? call.Edit(key, zset) : call.EditOrCreate(key, zset))) return;
  int64_t added = 0;
  int64_t updated = 0;
  std::optional<double> new_score;
  for (const auto& [member, score] : add.members) {
    if (!zset) break;
    double now = score;
    const Outcome outcome = AddMember(*zset, add, member, now);
    if (outcome == Outcome::kNotANumber) {
      return call.reply.Error("ERR resulting score is not a number (NaN)");
    }
    added += outcome == Outcome::kAdded ? 1 : 0;
    updated += outcome == Outcome::kUpdated ? 1 : 0;
    if (outcome != Outcome::kRefused) new_score = now;
  }
  if (added + updated > 0) call.Report(add.incr ? events::kZincr : events::kZadd, key);
  if (!add.incr) return call.reply.Integer(add.ch ? added + updated : added);
  if (!new_score.has_value()) return call.reply.Null();
  call.reply.Double(*new_score);
}

}  // namespace kvorum::store
