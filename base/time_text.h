// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace kvorum {

// The time in UTC, as RFC 3339 writes it: 2026-01-31T10:00:00.123Z
[[nodiscard]] std::string TimeText(UnixMs at);
// Reads that form, from 1970 on. A blank may stand for the T, and the fraction may be missing. The
// zone is Z, or like +01:00; without one the time is UTC.
[[nodiscard]] std::optional<UnixMs> ParseTime(std::string_view text);

}  // namespace kvorum
