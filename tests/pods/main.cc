// SPDX-License-Identifier: Apache-2.0
//
// kvorum-pods FIRST COUNT: runs the seeds from FIRST on. A single seed prints its trace.
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>

#include "tests/pods/stateful_set.h"

int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: kvorum-pods FIRST COUNT\n";
    return 2;
  }
  const uint64_t first = std::strtoull(argv[1], nullptr, 10);
  const uint64_t count = std::strtoull(argv[2], nullptr, 10);
  kvorum::pods::StatefulSet::Figures figures;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const std::string failure = kvorum::pods::StatefulSet(seed, count == 1, figures).Run();
    if (failure.empty()) continue;
    std::cout << "kvorum-pods " << seed << " 1 fails: " << failure << '\n';
    return 1;
  }
  std::cout << count << " runs: " << figures.writes << " writes, " << figures.new_ids << " ids, "
            << figures.lost_volumes << " lost volumes, " << figures.lingering_pods
            << " deleted pods that ran on, " << figures.lost_majorities << " lost majorities, "
            << figures.failed_bootstraps << " failed bootstraps\n";
  return 0;
}
