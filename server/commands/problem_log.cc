// SPDX-License-Identifier: Apache-2.0
#include "server/commands/problem_log.h"

#include <algorithm>
#include <string>

namespace kvorum::server {
namespace {

constexpr Micros kProblemSettlesUs = 5'000'000;

// Other shards seem to be missing whenever a node starts, until it has heard from them.
bool IsRecordedAtOnce(Problem problem) {
  return RowOf(problem).impact == ProblemRow::Impact::kFailing && problem != Problem::kShardDown &&
         problem != Problem::kSlotsUnowned;
}

}  // namespace

void ProblemLog::Follow(const Diagnosis& diagnosis) {
  const Micros now = node_.now().boot_us;
  for (size_t i = 0; i < episodes_.size(); ++i) {
    Episode& episode = episodes_[i];
    const auto finding = std::ranges::find(diagnosis.findings, static_cast<Problem>(i),
                                           &Diagnosis::Finding::problem);
    const bool exists = finding != diagnosis.findings.end();
    if (exists == episode.is_open) {
      episode.differs_since = 0;
      continue;
    }
    if (episode.differs_since == 0) episode.differs_since = now;
    const bool is_urgent = exists && IsRecordedAtOnce(finding->problem);
    if (!is_urgent && now - episode.differs_since < kProblemSettlesUs) continue;
    episode = {.is_open = exists};
    const std::string name(kProblems[i].name);
    std::string line = "problem " + name;
    line += exists ? ": " + finding->Text() : " has ended";
    node_.host().Log(exists ? Host::Level::kWarning : Host::Level::kNotice, line);
    node_.Happened(
        {exists ? "problem" : "problem-ended", node_.member().core().term(), {{"name", name}}});
  }
}

}  // namespace kvorum::server
