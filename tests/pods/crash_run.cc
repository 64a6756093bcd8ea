// SPDX-License-Identifier: Apache-2.0
//
// One pod of a new cluster loses power at the first change of its disk, in the next cluster at the
// second, and so on, until a cluster is healthy without that crash. The seed chooses the kind of
// ids, and whether that pod bootstraps or joins.
#include "tests/pods/world.h"

namespace kvorum::pods {

void RunCrashPoints(World& world) {
  Rng& rng = world.rng();
  const Chart chart{.auto_id = rng.OneIn(1, 2),
                    .seeds = rng.OneIn(1, 2) ? 1 : kSeeds,
                    .lists_extras = false,
                    .is_reliable = true};
  const int ordinal = static_cast<int>(rng.Between(1, kSeeds));
  // The others have the first pod's full cluster-nodes, and find out that they must join it.
  const bool grows = chart.seeds == 1 && rng.OneIn(1, 2);
  for (uint64_t change = 1; world.failure().empty(); ++change) {
    world.Trace("a crash at change " + std::to_string(change));
    world.Count("crash points");
    StatefulSet& set = world.Install(chart);
    set.At(ordinal).crash_at = change;
    if (grows) {
      set.Scale(1);
      set.AwaitHealth();
      set.chart().seeds = kSeeds;
    }
    set.Scale(kSeeds);
    set.AwaitHealth();
    if (set.At(ordinal).volume->changes() < change) return;
    world.Delete(set);
  }
}

}  // namespace kvorum::pods
