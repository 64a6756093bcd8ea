// SPDX-License-Identifier: Apache-2.0
//
// Records the start and the end of each problem, in the server log and as an event. A problem that
// comes and goes is one episode. One that makes no request fail counts only if it lasts, because
// every start and every election has some.
#pragma once

#include <array>
#include <iterator>

#include "server/commands/diagnosis.h"

namespace kvorum::server {

// The node's thread.
class ProblemLog {
 public:
  explicit ProblemLog(Node& node) : node_(node) {}

  // A few times a second.
  void Follow(const Diagnosis& diagnosis);

 private:
  struct Episode {
    bool is_open = false;
    Micros differs_since = 0;  // since when the diagnosis says otherwise; 0: it agrees
  };

  Node& node_;
  std::array<Episode, std::size(kProblems)> episodes_{};
};

}  // namespace kvorum::server
