// SPDX-License-Identifier: Apache-2.0
//
// Rows for directives that are one number, size, text or yes and no. For the tables of this folder.
#pragma once

#include <charconv>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "resp/format.h"
#include "server/config/directives.h"

namespace kvorum::server {

inline constexpr uint64_t kMaxMillis = 600'000;

inline std::optional<uint64_t> ParseNumber(std::string_view text) {
  uint64_t value = 0;
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  if (text.empty() || error != std::errc() || stop != end) return std::nullopt;
  return value;
}

inline std::string Between(uint64_t least, uint64_t most) {
  return store::NotBetween(std::to_string(least), std::to_string(most));
}

// A Field is a pointer to a member of Config, or of its TlsSettings.
template <class Value>
auto& In(auto& config, Value Config::* field) {
  return config.*field;
}
template <class Value>
auto& In(auto& config, Value TlsSettings::* field) {
  return config.tls.*field;
}

template <auto Field>
using Type = std::remove_reference_t<decltype(In(std::declval<Config&>(), Field))>;

template <auto Field, uint64_t kLeast, uint64_t kMost>
std::string SetNumber(Config& config, Words words) {
  static_assert(kMost <= std::numeric_limits<Type<Field>>::max());
  const std::optional<uint64_t> value = ParseNumber(words[0]);
  if (!value && !ParseNumber(words[0].substr(words[0].starts_with('-') ? 1 : 0))) {
    return "argument couldn't be parsed into an integer";
  }
  if (!value || *value < kLeast || *value > kMost) return Between(kLeast, kMost);
  In(config, Field) = static_cast<Type<Field>>(*value);
  return {};
}
template <auto Field>
std::string GetNumber(const Config& config) {
  return std::to_string(In(config, Field));
}

template <auto Field, uint64_t kLeast, uint64_t kMost>
std::string SetBytes(Config& config, Words words) {
  const std::optional<int64_t> value = resp::ParseMemory(words[0]);
  if (!value) return "argument must be a memory value";
  const auto bytes = static_cast<uint64_t>(*value);
  if (bytes < kLeast || bytes > kMost) return Between(kLeast, kMost);
  In(config, Field) = bytes;
  return {};
}

template <auto Field>
std::string SetYesNo(Config& config, Words words) {
  const bool yes = resp::EqualsIgnoreCase(words[0], "yes");
  if (!yes && !resp::EqualsIgnoreCase(words[0], "no")) return "argument must be 'yes' or 'no'";
  In(config, Field) = yes;
  return {};
}
template <auto Field>
std::string GetYesNo(const Config& config) {
  return In(config, Field) ? "yes" : "no";
}

// The field is an enum, and `kNames` has the name of each value.
template <auto Field, const auto& kNames>
std::string SetChoice(Config& config, Words words) {
  std::string fault = "argument(s) must be one of the following";
  for (size_t i = 0; i < std::size(kNames); ++i) {
    if (resp::EqualsIgnoreCase(words[0], kNames[i])) {
      In(config, Field) = static_cast<Type<Field>>(i);
      return {};
    }
    fault.append(i == 0 ? ": " : ", ").append(kNames[i]);
  }
  return fault;
}
template <auto Field, const auto& kNames>
std::string GetChoice(const Config& config) {
  return std::string(kNames[static_cast<size_t>(In(config, Field))]);
}

template <auto Field>
std::string SetText(Config& config, Words words) {
  In(config, Field) = words[0];
  return {};
}
template <auto Field>
std::string GetText(const Config& config) {
  return In(config, Field);
}

template <auto Field>
std::string GetWords(const Config& config) {
  return Joined(std::vector<std::string_view>(In(config, Field).begin(), In(config, Field).end()));
}

inline constexpr bool kRuntime = true;

template <auto Field, uint64_t kLeast, uint64_t kMost>
constexpr Directive Number(std::string_view name, std::string_view doc, bool runtime = false) {
  return {name, doc, SetNumber<Field, kLeast, kMost>, GetNumber<Field>, runtime};
}
template <auto Field, uint64_t kLeast, uint64_t kMost>
constexpr Directive Bytes(std::string_view name, std::string_view doc, bool runtime = false) {
  return {name, doc, SetBytes<Field, kLeast, kMost>, GetNumber<Field>, runtime};
}
template <auto Field>
constexpr Directive Text(std::string_view name, std::string_view doc, bool runtime = false) {
  return {name, doc, SetText<Field>, GetText<Field>, runtime};
}
template <auto Field>
constexpr Directive YesNo(std::string_view name, std::string_view doc, bool runtime = false) {
  return {name, doc, SetYesNo<Field>, GetYesNo<Field>, runtime};
}
template <auto Field, const auto& kNames>
constexpr Directive Choice(std::string_view name, std::string_view doc, bool runtime = false) {
  return {name, doc, SetChoice<Field, kNames>, GetChoice<Field, kNames>, runtime};
}

}  // namespace kvorum::server
