// SPDX-License-Identifier: Apache-2.0
#include "base/time_text.h"

#include <chrono>
#include <cstdio>

namespace kvorum {

std::string TimeText(UnixMs at) {
  using std::chrono::floor;
  const std::chrono::sys_time<std::chrono::milliseconds> time{std::chrono::milliseconds(at)};
  const auto day = floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock(time - day);
  char text[64];
  std::snprintf(
      text, sizeof text, "%04d-%02u-%02uT%02d:%02d:%02d.%03dZ", static_cast<int>(date.year()),
      static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
      static_cast<int>(clock.hours().count()), static_cast<int>(clock.minutes().count()),
      static_cast<int>(clock.seconds().count()), static_cast<int>(clock.subseconds().count()));
  return text;
}

std::optional<UnixMs> ParseTime(std::string_view text) {
  bool ok = true;
  const auto next_is = [&](std::string_view any) {
    return !text.empty() && any.find(text[0]) != std::string_view::npos;
  };
  const auto take = [&](std::string_view any) {
    ok = ok && next_is(any);
    if (!ok) return '0';
    const char taken = text[0];
    text.remove_prefix(1);
    return taken;
  };
  constexpr std::string_view kDigits = "0123456789";
  const auto two_digits = [&](std::string_view before, int most) {
    if (!before.empty()) take(before);
    const int tens = take(kDigits) - '0';
    const int value = 10 * tens + (take(kDigits) - '0');
    ok = ok && value <= most;
    return value;
  };
  const int century = two_digits("", 99);
  const std::chrono::year year(100 * century + two_digits("", 99));
  const int month = two_digits("-", 12);
  const std::chrono::year_month_day date = year / month / two_digits("-", 31);
  if (!date.ok()) return std::nullopt;
  UnixMs at = std::chrono::sys_days(date).time_since_epoch().count();
  at = 24 * at + two_digits("T ", 23);
  at = 60 * at + two_digits(":", 59);
  at = 1000 * (60 * at + two_digits(":", 59));
  if (next_is(".")) {
    take(".");
    for (UnixMs unit = 100; ok && (unit == 100 || next_is(kDigits)); unit /= 10)
      at += unit * (take(kDigits) - '0');
  }
  if (next_is("+-")) {
    const UnixMs minute_ms = take("+-") == '+' ? 60'000 : -60'000;
    at -= 60 * minute_ms * two_digits("", 23);
    at -= minute_ms * two_digits(":", 59);
  } else if (next_is("Z")) {
    take("Z");
  }
  if (!ok || !text.empty() || at <= 0) return std::nullopt;
  return at;
}

}  // namespace kvorum
