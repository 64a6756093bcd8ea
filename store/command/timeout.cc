// SPDX-License-Identifier: Apache-2.0
#include "store/command/timeout.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include "resp/format.h"
#include "store/command/keys.h"

namespace kvorum::store {

namespace {

std::optional<int64_t> Seconds(std::string_view text, resp::Reply& error) {
  constexpr int64_t kMostMs = std::numeric_limits<int64_t>::max() / 1000;
  const auto seconds = resp::ParseDouble(text);
  if (!seconds.has_value() || !std::isfinite(*seconds)) {
    error.Error("ERR timeout is not a float or out of range");
  } else if (*seconds < 0) {
    error.Error("ERR timeout is negative");
  } else if (*seconds * 1000 > static_cast<double>(kMostMs)) {
    error.Error("ERR timeout is out of range");
  } else {
    return static_cast<int64_t>(std::ceil(*seconds * 1000));
  }
  return std::nullopt;
}

}  // namespace

Demand DemandOf(const CommandRow& row, Argv argv) {
  constexpr size_t kMostDemanded = size_t{1} << 32;  // so that sums cannot overflow
  Demand demand{row.waits_for};
  KeysOf(row, argv, demand.keys);
  if (row.timeout == Timeout::kFirstArgument) demand.timeout_at = 1;
  if (row.timeout == Timeout::kLastArgument) demand.timeout_at = argv.size() - 1;
  if (row.demand != nullptr) row.demand(argv, demand);
  demand.most = std::min(demand.most, kMostDemanded);
  return demand;
}

std::optional<Patience> PatienceOf(const CommandRow& row, Argv argv, resp::Reply& error) {
  const size_t at = DemandOf(row, argv).timeout_at;
  if (at == 0) return Patience{};
  // The parser that has found a BLOCK option has checked it, too.
  const std::optional<int64_t> ms = row.timeout == Timeout::kBlockOption
                                        ? resp::ParseInteger(argv[at])
                                        : Seconds(argv[at], error);
  if (!ms.has_value()) return std::nullopt;
  return Patience{true, *ms};
}

void SetPatience(const CommandRow& row, std::vector<std::string>& argv, int64_t ms) {
  const size_t at =
      DemandOf(row, std::vector<std::string_view>(argv.begin(), argv.end())).timeout_at;
  if (at != 0) argv[at] = std::to_string(ms) + (row.timeout == Timeout::kBlockOption ? "" : "e-3");
}

}  // namespace kvorum::store
