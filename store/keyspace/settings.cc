// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/settings.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <limits>
#include <utility>
#include <vector>

#include "base/check.h"
#include "resp/format.h"
#include "store/keyspace/limits.h"

namespace kvorum::store {

namespace {

constexpr int64_t kMostInt64 = std::numeric_limits<int64_t>::max();
constexpr int64_t kMostInt = std::numeric_limits<int32_t>::max();
constexpr int64_t kLeastInt = std::numeric_limits<int32_t>::min();
constexpr size_t kAllEvents = 10;  // "A" stands for these
constexpr int64_t kAllEventBits = (int64_t{1} << kAllEvents) - 1;

constexpr SettingRow kSettings[] = {
    {Setting::kMaxmemory, "maxmemory", "", SettingKind::kMemory, 0, 0, kMostInt64,
     "Data size above which maxmemory-policy applies. Give it in bytes, or as a percentage of the "
     "memory of the voter that has the least. 0: no limit."},
    {Setting::kMaxmemoryPolicy, "maxmemory-policy", "", SettingKind::kChoice, 0, 0, 7,
     "Which keys are evicted when the data exceeds maxmemory. With noeviction, no keys are "
     "evicted, and writes that add data are refused.",
     "noeviction allkeys-lru allkeys-lfu allkeys-random volatile-lru volatile-lfu volatile-random "
     "volatile-ttl"},
    {Setting::kNotifyKeyspaceEvents, "notify-keyspace-events", "", SettingKind::kEventClasses, 0, 0,
     kMostInt64,
     "Which keyspace notifications to publish, written with the same letters as in Redis. K and E "
     "select the channels, g$lshzxetdnmoc select event types, and A selects most types."},
    {Setting::kHashMaxListpackEntries, "hash-max-listpack-entries", "hash-max-ziplist-entries",
     SettingKind::kNumber, 512, 0, kMostInt64,
     "Fields of a hash that is kept as one packed block."},
    {Setting::kHashMaxListpackValue, "hash-max-listpack-value", "hash-max-ziplist-value",
     SettingKind::kBytes, 64, 0, kMostInt64, "And the longest of its fields and values, bytes."},
    {Setting::kListMaxListpackSize, "list-max-listpack-size", "list-max-ziplist-size",
     SettingKind::kNumber, -2, kLeastInt, kMostInt,
     "Elements of a list's block; -1 to -5: 4 kb to 64 kb of them."},
    {Setting::kSetMaxIntsetEntries, "set-max-intset-entries", "", SettingKind::kNumber, 512, 0,
     kMostInt64, "Members of a set of integers that is kept as one packed block."},
    {Setting::kSetMaxListpackEntries, "set-max-listpack-entries", "", SettingKind::kNumber, 128, 0,
     kMostInt64, "Members of any other set that is kept so."},
    {Setting::kSetMaxListpackValue, "set-max-listpack-value", "", SettingKind::kBytes, 64, 0,
     kMostInt64, "And the longest of them, bytes."},
    {Setting::kZsetMaxListpackEntries, "zset-max-listpack-entries", "zset-max-ziplist-entries",
     SettingKind::kNumber, 128, 0, kMostInt64,
     "Members of a sorted set that is kept as one packed block."},
    {Setting::kZsetMaxListpackValue, "zset-max-listpack-value", "zset-max-ziplist-value",
     SettingKind::kBytes, 64, 0, kMostInt64, "And the longest of them, bytes."},
    {Setting::kHllSparseMaxBytes, "hll-sparse-max-bytes", "", SettingKind::kBytes, 3000, 0,
     kMostInt64, "A HyperLogLog of more bytes becomes a dense one."},
    {Setting::kStreamNodeMaxBytes, "stream-node-max-bytes", "", SettingKind::kBytes, 4096, 0,
     kMostInt64,
     "Approximate trimming (~ in XADD and XTRIM) removes whole blocks of at most this many bytes. "
     "0: no limit."},
    {Setting::kStreamNodeMaxEntries, "stream-node-max-entries", "", SettingKind::kNumber, 100, 0,
     kMostInt64,
     "Approximate trimming (~ in XADD and XTRIM) removes whole blocks of at most this many "
     "entries. 0: no limit."},
    {Setting::kMaxmemoryHard,
     "maxmemory-hard",
     "",
     SettingKind::kBytes,
     0,
     0,
     kMostInt64,
     "Size in bytes that the data can never exceed, even within a transaction or script. One "
     "command may use at most half of the memory that remains below it. 0: compute it from "
     "maxmemory and the memory of the voter that has the least.",
     {},
     kBoundsLevel},
    {Setting::kScriptWorkLimit,
     "script-work-limit",
     "",
     SettingKind::kNumber,
     30'000,
     0,
     kMostInt,
     "Estimated CPU time, in milliseconds, after which a script is stopped. It is computed from "
     "the script's operations, not from a clock. 0: stop only endless scripts, at 600000.",
     {},
     kBoundsLevel},
    {Setting::kStreamIdmpDuration,
     "stream-idmp-duration",
     "",
     SettingKind::kNumber,
     100,
     1,
     86'400,
     "Seconds for which a stream remembers an idempotent id of XADD. A stream takes the value when "
     "it "
     "gets its first id, and XCFGSET changes it.",
     {},
     kNewCommandsLevel},
    {Setting::kStreamIdmpMaxsize,
     "stream-idmp-maxsize",
     "",
     SettingKind::kNumber,
     100,
     1,
     10'000,
     "How many idempotent ids a stream remembers for each producer. A stream takes the value when "
     "it "
     "gets its first id, and XCFGSET changes it.",
     {},
     kNewCommandsLevel},
    {Setting::kDisabledCommands, "disabled-commands", "", SettingKind::kChoices, 0, 0, kMostInt64,
     "Commands that count as unknown for all clients and scripts, separated by commas. "
     "rename-command NAME \"\" adds one. CONFIG SET cannot change it.",
     "acl bgrewriteaof bgsave client cluster config debug del dump eval eval_ro evalsha evalsha_ro "
     "expire failover fcall fcall_ro flushall flushdb function info keys lastsave latency memory "
     "migrate module monitor move object pexpire pfdebug pfselftest psync randomkey rename "
     "renamenx replconf replicaof restore role save scan script select shutdown slaveof slowlog "
     "sort spop srem swapdb sync unlink",
     kNewCommandsLevel},
    {Setting::kScriptMemoryLimit,
     "script-memory-limit",
     "",
     SettingKind::kBytes,
     int64_t{1} << 30,
     kLeastLuaBytes,
     kMostLuaBytes,
     "Most memory in bytes for Lua during one script. A script gets less when memory is short, but "
     "always 64 MiB.",
     {},
     kLargeScriptsLevel},
    {Setting::kBuiltinModules, "builtin-modules", "", SettingKind::kChoice, 0, 0, 1,
     "JSON, Bloom filters and search are always on, so only yes is accepted. The value is no in "
     "the data of an older release, until they are converted.",
     "no yes", kModulesLevel},
    {Setting::kBfErrorRate,
     "bf-error-rate",
     "",
     SettingKind::kFraction,
     std::bit_cast<int64_t>(0.01),
     0,
     kMostInt64,
     "The rate of false positives of a Bloom filter that BF.ADD, BF.MADD or BF.INSERT creates.",
     {},
     kModulesLevel},
    {Setting::kBfInitialSize,
     "bf-initial-size",
     "",
     SettingKind::kNumber,
     100,
     1,
     int64_t{1} << 30,
     "The capacity of the first layer of a Bloom filter without a given size, in items.",
     {},
     kModulesLevel},
    {Setting::kBfExpansionFactor,
     "bf-expansion-factor",
     "",
     SettingKind::kNumber,
     2,
     0,
     32'768,
     "How many times larger each new layer of a Bloom filter is, unless its command says so. 0: a "
     "filter has only one layer.",
     {},
     kModulesLevel},
    {Setting::kSearchDefaultDialect,
     "search-default-dialect",
     "",
     SettingKind::kNumber,
     1,
     1,
     4,
     "The dialect of a search query that has no DIALECT.",
     {},
     kWiderSearchLevel},
};

consteval bool ValidSettings() {
  for (size_t i = 0; i < std::size(kSettings); ++i) {
    if (static_cast<size_t>(kSettings[i].setting) != i) return false;
  }
  return std::size(kSettings) == kSettingCount;
}
static_assert(ValidSettings());

template <class Visit>
void ForEachWord(std::string_view words, const Visit& visit) {
  while (!words.empty()) {
    const size_t size = std::min(words.find(' '), words.size());
    visit(words.substr(0, size));
    words.remove_prefix(std::min(size + 1, words.size()));
  }
}

std::string ParseChoice(const SettingRow& row, std::string_view text, int64_t& value) {
  std::string fault = "argument(s) must be one of the following: ";
  int64_t number = 0;
  std::optional<int64_t> found;
  ForEachWord(row.choices, [&](std::string_view word) {
    if (resp::EqualsIgnoreCase(word, text)) found = number;
    if (number++ > 0) fault += ", ";
    fault += word;
  });
  if (!found) return fault;
  value = *found;
  return {};
}

std::string ParseChoices(const SettingRow& row, std::string_view text, int64_t& value) {
  int64_t bits = 0;
  while (!text.empty()) {
    const size_t size = std::min(text.find(','), text.size());
    int64_t number = 0;
    if (std::string fault = ParseChoice(row, text.substr(0, size), number); !fault.empty())
      return fault;
    bits |= int64_t{1} << number;
    text.remove_prefix(std::min(size + 1, text.size()));
  }
  value = bits;
  return {};
}

template <class Visit>
void ForEachChosen(const SettingRow& row, int64_t bits, const Visit& visit) {
  ForEachWord(row.choices, [&](std::string_view word) {
    if ((bits & 1) != 0) visit(word);
    bits >>= 1;
  });
}

std::string ParseShare(std::string_view text, int64_t& value) {
  const std::optional<int64_t> percent = resp::ParseInteger(text.substr(0, text.size() - 1));
  if (!percent || *percent < 1 || *percent > 100)
    return "argument must be a memory value or 1% to 100%";
  value = -*percent;
  return {};
}

std::string ParseFraction(std::string_view text, int64_t& value) {
  const double fraction = resp::ParseDouble(text).value_or(0);
  if (!(fraction > 0 && fraction < 1)) return "argument must be above 0 and below 1";
  value = std::bit_cast<int64_t>(fraction);
  return {};
}

std::string ParseEvents(std::string_view text, int64_t& value) {
  int64_t bits = 0;
  for (const char letter : text) {
    if (letter == 'A') {
      bits |= kAllEventBits;
    } else if (kEventClasses.find(letter) != std::string_view::npos) {
      bits |= EventClass(letter);
    } else {
      return "Invalid event class character. Use 'Ag$lshzxeKEtmdnoc'.";
    }
  }
  value = bits;
  return {};
}

std::string EventsText(int64_t bits) {
  const bool all = (bits & kAllEventBits) == kAllEventBits;
  std::string text(all ? "A" : "");
  for (size_t i = all ? kAllEvents : 0; i < kEventClasses.size(); ++i) {
    if ((bits >> i & 1) != 0) text.push_back(kEventClasses[i]);
  }
  return text;
}

}  // namespace

const SettingRow& RowOf(Setting setting) { return kSettings[static_cast<size_t>(setting)]; }

const SettingRow* FindSetting(std::string_view name) {
  for (const SettingRow& row : kSettings) {
    const bool old = !row.old_name.empty() && resp::EqualsIgnoreCase(row.old_name, name);
    if (old || resp::EqualsIgnoreCase(row.name, name)) return &row;
  }
  return nullptr;
}

std::string NotBetween(const std::string& least, const std::string& most) {
  return "argument must be between " + least + " and " + most + " inclusive";
}

std::string ParseSetting(const SettingRow& row, std::string_view text, int64_t& value) {
  if (row.kind == SettingKind::kChoice) return ParseChoice(row, text, value);
  if (row.kind == SettingKind::kChoices) return ParseChoices(row, text, value);
  if (row.kind == SettingKind::kEventClasses) return ParseEvents(text, value);
  if (row.kind == SettingKind::kFraction) return ParseFraction(text, value);
  const bool memory = row.kind == SettingKind::kMemory;
  if (memory && text.ends_with('%')) return ParseShare(text, value);
  const bool bytes = memory || row.kind == SettingKind::kBytes;
  const std::optional<int64_t> number = bytes ? resp::ParseMemory(text) : resp::ParseInteger(text);
  if (!number) {
    return bytes ? "argument must be a memory value"
                 : "argument couldn't be parsed into an integer";
  }
  if (*number < row.least || *number > row.most) {
    return NotBetween(std::to_string(row.least), std::to_string(row.most));
  }
  value = *number;
  return {};
}

FeatureLevel LevelOf(const SettingRow& row, int64_t value) {
  const bool newer = row.kind == SettingKind::kEventClasses && (value & kOverwriteEvents) != 0;
  return newer ? kNewCommandsLevel : row.level;
}

std::string SettingText(const SettingRow& row, int64_t value) {
  if (row.kind == SettingKind::kEventClasses) return EventsText(value);
  if (row.kind == SettingKind::kMemory && value < 0) return std::to_string(-value) + "%";
  if (row.kind == SettingKind::kFraction) {
    char digits[resp::kDoubleChars];
    return std::string(resp::FormatDouble(std::bit_cast<double>(value), digits));
  }
  std::string text;
  if (row.kind == SettingKind::kChoices) {
    ForEachChosen(row, value, [&](std::string_view word) {
      text.append(text.empty() ? "" : ",").append(word);
    });
    return text;
  }
  if (row.kind != SettingKind::kChoice) return std::to_string(value);
  ForEachWord(row.choices, [&](std::string_view word) {
    if (value-- == 0) text = word;
  });
  return text;
}

bool IsDisabled(int64_t disabled, std::string_view command) {
  bool found = false;
  ForEachChosen(RowOf(Setting::kDisabledCommands), disabled,
                [&](std::string_view word) { found |= resp::EqualsIgnoreCase(word, command); });
  return found;
}

Settings::Settings() {
  for (const SettingRow& row : kSettings) values_[At(row.setting)] = row.by_default;
}

}  // namespace kvorum::store
