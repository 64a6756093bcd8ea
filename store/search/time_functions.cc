// SPDX-License-Identifier: Apache-2.0
//
// The functions of expressions for dates. A time is in seconds since 1970, and in UTC.
#include <absl/time/civil_time.h>
#include <absl/time/time.h>

#include <cmath>
#include <optional>
#include <string>
#include <utility>

#include "store/search/functions.h"

namespace kvorum::store::search {
namespace {

constexpr size_t kMostFormatBytes = 1024;

std::optional<int64_t> SecondsIn(const Value& value) {
  constexpr double kLatest = 1e15;
  const std::optional<double> number = value.AsNumber();
  if (!number || !(std::abs(*number) < kLatest)) return std::nullopt;
  return static_cast<int64_t>(*number);
}

// As in Redis, a time before 1970 gives null.
template <int64_t (*kCompute)(absl::CivilSecond)>
Value OfDate(Operands arguments, Slice& /*slice*/) {
  const std::optional<int64_t> seconds = SecondsIn(arguments[0]);
  if (!seconds || arguments[0].AsNumber() < 0) return Value::Null();
  return Value::Number(static_cast<double>(kCompute(absl::CivilSecond() + *seconds)));
}

template <class Period>
int64_t StartOf(absl::CivilSecond date) {
  return absl::CivilSecond(Period(date)) - absl::CivilSecond();
}

// Sunday is 0.
int64_t DayOfWeek(absl::CivilSecond date) {
  return (std::to_underlying(absl::GetWeekday(date)) + 1) % 7;
}

Value FormatTime(Operands arguments, Slice& /*slice*/) {
  const std::optional<int64_t> seconds = SecondsIn(arguments[0]);
  const std::string format = arguments.size() > 1 ? arguments[1].text : "%Y-%m-%dT%H:%M:%SZ";
  if (!seconds || format.size() > kMostFormatBytes) return Value::Null();
  std::string text = absl::FormatTime(format, absl::FromUnixSeconds(*seconds), absl::UTCTimeZone());
  return text.empty() ? Value::Null() : Value::Text(std::move(text));
}

// The fields that the format leaves out are those of the start of 1970.
Value ParseTime(Operands arguments, Slice& /*slice*/) {
  absl::Time parsed;
  if (arguments[1].text.size() > kMostFormatBytes ||
      !absl::ParseTime(arguments[1].text, arguments[0].text, &parsed, nullptr))
    return Value::Null();
  const Value seconds = Value::Number(static_cast<double>(absl::ToUnixSeconds(parsed)));
  return SecondsIn(seconds) ? seconds : Value::Null();
}

using Date = absl::CivilSecond;
constexpr Function kTimeFunctions[] = {
    {"timefmt", 1, 2, "vt", FormatTime},
    {"parsetime", 2, 2, "tt", ParseTime},
    {"minute", 1, 1, "v", OfDate<StartOf<absl::CivilMinute>>},
    {"hour", 1, 1, "v", OfDate<StartOf<absl::CivilHour>>},
    {"day", 1, 1, "v", OfDate<StartOf<absl::CivilDay>>},
    {"month", 1, 1, "v", OfDate<StartOf<absl::CivilMonth>>},
    {"dayofweek", 1, 1, "v", OfDate<DayOfWeek>},
    {"dayofmonth", 1, 1, "v", OfDate<[](Date date) -> int64_t { return date.day(); }>},
    {"dayofyear", 1, 1, "v",
     OfDate<[](Date date) -> int64_t { return absl::GetYearDay(date) - 1; }>},
    {"monthofyear", 1, 1, "v", OfDate<[](Date date) -> int64_t { return date.month() - 1; }>},
    {"year", 1, 1, "v", OfDate<[](Date date) -> int64_t { return date.year(); }>},
};

}  // namespace

std::span<const Function> TimeFunctions() { return kTimeFunctions; }

}  // namespace kvorum::store::search
