// SPDX-License-Identifier: Apache-2.0
#include "store/command/timeout.h"

#include <cmath>
#include <limits>

#include "resp/format.h"

namespace kvorum::store {

namespace {

std::optional<int64_t> Milliseconds(std::string_view text, resp::Reply& error) {
  const auto ms = resp::ParseInteger(text);
  if (!ms.has_value()) {
    error.Error("ERR timeout is not an integer or out of range");
  } else if (*ms < 0) {
    error.Error("ERR timeout is negative");
  } else {
    return ms;
  }
  return std::nullopt;
}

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

std::optional<Patience> PatienceOf(const CommandRow& row, Argv argv, resp::Reply& error) {
  std::optional<int64_t> ms;
  switch (row.timeout) {
    case Timeout::kNone:
      return Patience{};
    case Timeout::kFirstArgument:
      ms = Seconds(argv[1], error);
      break;
    case Timeout::kLastArgument:
      ms = Seconds(argv.back(), error);
      break;
    case Timeout::kBlockOption:
      for (size_t i = 1; i + 1 < argv.size() && !resp::EqualsIgnoreCase(argv[i], "streams"); ++i) {
        if (resp::EqualsIgnoreCase(argv[i], "block")) {
          ms = Milliseconds(argv[i + 1], error);
          if (!ms.has_value()) return std::nullopt;
        }
      }
      return ms.has_value() ? Patience{true, *ms} : Patience{};
  }
  if (!ms.has_value()) return std::nullopt;
  return Patience{true, *ms};
}

void SetPatience(const CommandRow& row, std::vector<std::string>& argv, int64_t ms) {
  if (row.timeout != Timeout::kBlockOption) {
    (row.timeout == Timeout::kFirstArgument ? argv[1] : argv.back()) = std::to_string(ms) + "e-3";
    return;
  }
  size_t at = 0;
  for (size_t i = 1; i + 1 < argv.size() && !resp::EqualsIgnoreCase(argv[i], "streams"); ++i) {
    if (resp::EqualsIgnoreCase(argv[i], "block")) at = i + 1;
  }
  if (at != 0) argv[at] = std::to_string(ms);
}

}  // namespace kvorum::store
