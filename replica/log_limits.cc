// SPDX-License-Identifier: Apache-2.0
#include "replica/log_limits.h"

#include <algorithm>

#include "replica/limits.h"

namespace kvorum::replica {
namespace {

uint64_t LogAtPercent(const LogSettings& settings, const LogFacts& facts, uint32_t percent) {
  return std::max(settings.snapshot_bytes,
                  facts.data_bytes / 100 * std::min(percent, settings.snapshot_percent));
}

// The log grows while a snapshot waits for its turn and is written.
uint64_t PeakOf(uint64_t limit) { return limit + limit / 2; }

}  // namespace

LogLimits LimitsOf(const LogSettings& settings, const LogFacts& facts) {
  const uint64_t least = LogAtPercent(settings, facts, kShortLogPercent);
  const uint64_t most = LogAtPercent(settings, facts, UINT32_MAX);
  const uint64_t limit = std::clamp(facts.disk_budget / 3 * 2, least, most);
  const bool scales = settings.entries_is_default;
  const bool takes_turns = settings.snapshot_percent >= 100 && facts.disk_budget >= PeakOf(least);

  LogLimits limits;
  limits.snapshot_bytes = limit;
  limits.snapshot_entries =
      settings.snapshot_entries * (scales ? limit / settings.snapshot_bytes : 1);
  limits.quiet_bytes =
      std::max(settings.keep_bytes + settings.snapshot_bytes / 4,
               std::min(limit, facts.data_bytes / 100 * settings.snapshot_percent) / 4 * 3);
  limits.overdue_bytes = takes_turns ? limit + limit / 4 : 0;
  if (facts.disk_is_short) return limits;

  const uint64_t share = settings.keep_is_default ? std::min(facts.data_bytes, limit) / 4 * 3 : 0;
  limits.keep_bytes = std::max(settings.keep_bytes, share);
  limits.keep_entries = scales ? UINT64_MAX : settings.snapshot_entries / 4;
  limits.catch_up_bytes = std::clamp(facts.disk_budget, kCatchUpLogs * least, kCatchUpLogs * most);
  if (settings.keep_is_default)
    limits.silent_bytes = std::min(limits.catch_up_bytes, facts.disk_budget);
  limits.file_bytes = std::clamp(facts.disk_budget, PeakOf(limit), 2 * limit);
  return limits;
}

uint64_t WantedBudget(const LogSettings& settings, const LogFacts& facts) {
  const uint64_t most = LogAtPercent(settings, facts, UINT32_MAX);
  return most > LogAtPercent(settings, facts, kShortLogPercent) ? PeakOf(most) : 0;
}

}  // namespace kvorum::replica
