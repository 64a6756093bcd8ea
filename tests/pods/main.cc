// SPDX-License-Identifier: Apache-2.0
//
// kvorum-pods KIND FIRST COUNT: runs the seeds from FIRST on. A single seed prints its trace.
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <map>
#include <string>

#include "tests/pods/world.h"

int main(int argc, char** argv) {
  namespace pods = kvorum::pods;
  const std::map<std::string, void (*)(pods::World&)> kinds = {{"faults", pods::RunFaults},
                                                               {"operations", pods::RunOperations},
                                                               {"crashes", pods::RunCrashPoints},
                                                               {"shards", pods::RunShards}};
  if (argc != 4 || !kinds.contains(argv[1])) {
    std::cerr << "usage: kvorum-pods faults|operations|crashes|shards FIRST COUNT\n";
    return 2;
  }
  const uint64_t first = std::strtoull(argv[2], nullptr, 10);
  const uint64_t count = std::strtoull(argv[3], nullptr, 10);
  pods::Figures figures;
  uint64_t failed = 0;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    pods::World world(seed, count == 1, figures);
    kinds.at(argv[1])(world);
    if (world.failure().empty()) continue;
    std::cout << "kvorum-pods " << argv[1] << ' ' << seed << " 1 fails: " << world.failure()
              << std::endl;
    ++failed;
  }
  std::cout << failed << " of " << count << " runs fail";
  for (const auto& [event, times] : figures) std::cout << "; " << event << ": " << times;
  std::cout << '\n';
  return failed == 0 ? 0 : 1;
}
