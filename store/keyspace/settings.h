// SPDX-License-Identifier: Apache-2.0
//
// Settings that the whole group shares. They are part of the replicated state: an entry of the log
// changes them, snapshots contain them, and replicas compare them. So CONFIG SET through any port
// counts everywhere.
//
// The settings about the shapes of values (*-max-*) are stored and returned, but change nothing:
// store/tree/shapes.h has the limits in force. Only trimming a stream follows its two
// (store/streams/stream_trim.h).
//
// A value is a number, whatever its text looks like, so a handler reads it at the price of an array
// access. A new setting is an enumerator and a row of kSettings at the same place.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "store/keyspace/feature.h"

namespace kvorum::store {

enum class Setting : uint8_t {
  kMaxmemory,
  kMaxmemoryPolicy,
  kNotifyKeyspaceEvents,
  kHashMaxListpackEntries,
  kHashMaxListpackValue,
  kListMaxListpackSize,
  kSetMaxIntsetEntries,
  kSetMaxListpackEntries,
  kSetMaxListpackValue,
  kZsetMaxListpackEntries,
  kZsetMaxListpackValue,
  kHllSparseMaxBytes,
  kStreamNodeMaxBytes,
  kStreamNodeMaxEntries,
  kMaxmemoryHard,
  kScriptWorkLimit,
  kStreamIdmpDuration,
  kStreamIdmpMaxsize,
  kDisabledCommands,
  kScriptMemoryLimit,
  kBuiltinModules,
  kBfErrorRate,
  kBfInitialSize,
  kBfExpansionFactor,
  kSearchDefaultDialect,
  kEnd,
};
inline constexpr size_t kSettingCount = static_cast<size_t>(Setting::kEnd);

// How the text of a value is read and written.
enum class SettingKind : uint8_t {
  kNumber,
  kBytes,         // accepts "100mb", too
  kMemory,        // the same, or "50%" of a node's memory, which is stored as -50
  kFraction,      // above 0 and below 1, stored as the bits of a double
  kChoice,        // the number of a word in `choices`
  kChoices,       // "a,b": a bit for each word of `choices`
  kEventClasses,  // "KEA": bits, see EventClass
};

// Redis's letters for the classes of keyspace events. kEventClasses[i] is bit i of a value. "A"
// stands for the first ten.
inline constexpr std::string_view kEventClasses = "g$lshzxetdnKEmoc";
constexpr int64_t EventClass(char letter) { return int64_t{1} << kEventClasses.find(letter); }
inline constexpr int64_t kOverwriteEvents = EventClass('o') | EventClass('c');

// Everything but `doc` is replicated behaviour: the same on all nodes of a group.
struct SettingRow {
  Setting setting;
  std::string_view name;
  std::string_view old_name;  // Redis's name before 7.0; or empty
  SettingKind kind;
  int64_t by_default;  // Redis's default
  int64_t least;
  int64_t most;
  std::string_view doc;
  // For kChoice and kChoices: words between blanks. Append-only, because the number of a word is
  // stored.
  std::string_view choices = {};
  // The feature level that brought it. An older release rejects an entry that sets it.
  FeatureLevel level = kFirstFeatureLevel;
};

[[nodiscard]] const SettingRow& RowOf(Setting setting);
// Finds a setting by its name or its old name, in any case. nullptr: there is none.
[[nodiscard]] const SettingRow* FindSetting(std::string_view name);

// Parses `text` into `value`. Returns an empty string, or what is wrong, for people.
[[nodiscard]] std::string ParseSetting(const SettingRow& row, std::string_view text,
                                       int64_t& value);
// The feature level that brought the setting, or this value of it.
[[nodiscard]] FeatureLevel LevelOf(const SettingRow& row, int64_t value);
// A text that ParseSetting reads as this value.
[[nodiscard]] std::string SettingText(const SettingRow& row, int64_t value);

// Whether this value of kDisabledCommands has the command, whose name may be in any case.
[[nodiscard]] bool IsDisabled(int64_t disabled, std::string_view command);

class Settings {
 public:
  Settings();

  [[nodiscard]] int64_t Get(Setting setting) const { return values_[At(setting)]; }
  // False: the leader's configuration may still give the first value.
  [[nodiscard]] bool IsSet(Setting setting) const { return set_[At(setting)]; }
  // Whether the commands and types of Redis's modules exist.
  [[nodiscard]] bool has_modules() const { return Get(Setting::kBuiltinModules) != 0; }
  // Modules stay on, because their keys may exist.
  void Set(Setting setting, int64_t value) {
    if (setting != Setting::kBuiltinModules || !has_modules()) values_[At(setting)] = value;
    set_[At(setting)] = true;
  }
  friend bool operator==(const Settings&, const Settings&) = default;

 private:
  static size_t At(Setting setting) { return static_cast<size_t>(setting); }

  std::array<int64_t, kSettingCount> values_;
  std::array<bool, kSettingCount> set_{};
};

// "argument must be between 1 and 5 inclusive".
[[nodiscard]] std::string NotBetween(const std::string& least, const std::string& most);

}  // namespace kvorum::store
