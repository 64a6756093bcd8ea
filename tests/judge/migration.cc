// SPDX-License-Identifier: Apache-2.0
#include "tests/judge/migration.h"

#include "base/rng.h"
#include "resp/format.h"
#include "tests/store/moving_slots.h"

namespace kvorum::judge {

std::string CompareMigrated(const Sequence& sequence, uint64_t seed) {
  Rng rng(seed);
  store::MovingSlots move(SlotRange{});
  move.Begin();
  for (size_t before_walk = rng.Below(sequence.size()); const Step& step : sequence) {
    if (step.kind == Step::Kind::kCommand && !resp::EqualsIgnoreCase(step.command[0], "swapdb"))
      move.source.Bytes(step.command);
    if (step.kind == Step::Kind::kDatabase)
      move.source.SetDatabase(static_cast<uint8_t>(step.number));
    if (step.kind == Step::Kind::kAdvance) move.source.Advance(step.number);
    if (before_walk > 0) --before_walk;
    if (before_walk > 0) continue;
    move.keys().Walk(32 + rng.Below(500));
    move.Send();
  }
  move.Close();
  if (!move.arriving().arrival) return "the target " + move.arriving().failure;
  const auto sent = store::ContentIn(move.source.machine(), {});
  move.Give();
  move.Adopt();
  return store::ContentIn(move.target.machine(), {}) == sent ? "" : "the keys differ";
}

}  // namespace kvorum::judge
