// SPDX-License-Identifier: Apache-2.0
#include "store/command/owed_replies.h"

#include "resp/format.h"
#include "store/command/keys.h"
#include "store/command/opcode.h"

namespace kvorum::store {
namespace {

void ShortenToCommon(std::optional<std::string_view>& prefix, std::string_view other) {
  const std::string_view known = prefix.value_or(other);
  prefix = std::string_view(other.begin(), std::ranges::mismatch(other, known).in1);
}

bool OnlySetsTtl(const CommandRow& row, Argv argv) {
  return row.name == "persist" || ((row.name == "expire" || row.name == "pexpire") &&
                                   resp::ParseInteger(argv[2]).value_or(0) > 0);
}

}  // namespace

std::optional<std::string_view> PrefixOfPatterns(const CommandRow& row, Argv argv) {
  std::optional<std::string_view> prefix;
  if (row.name != "sort" && row.name != "sort_ro") return prefix;
  for (const std::string_view word : argv.subspan(2)) {
    if (const size_t star = word.find('*'); star != word.npos)
      ShortenToCommon(prefix, word.substr(0, star));
  }
  return prefix;
}

bool DestroysUnnamedKeys(const CommandRow& row, Argv argv) {
  return row.opcode == Opcode::kFlushall || row.opcode == Opcode::kFlushdb ||
         row.opcode == Opcode::kSwapdb || (row.opcode == Opcode::kFtDropindex && argv.size() > 2);
}

void SparedKeys::AddThoseReadBy(const CommandRow& row, Argv argv, uint8_t database) {
  ForEachKeyUse(row, argv, [&](std::string_view key, KeyFlags flags) {
    if ((flags & kKeyAccess) != 0) keys_.emplace(database, key);
  });
  if (const auto prefix = PrefixOfPatterns(row, argv)) ShortenToCommon(prefix_, *prefix);
}

bool SparedKeys::AreDestroyedBy(const CommandRow& row, Argv argv, uint8_t database) const {
  if (row.route != Route::kWrite || OnlySetsTtl(row, argv)) return false;
  if (DestroysUnnamedKeys(row, argv)) {
    const auto first = keys_.lower_bound({database, {}});
    const bool is_in_database = first != keys_.end() && first->first == database;
    return row.opcode == Opcode::kFlushdb ? is_in_database || prefix_ : !keys_.empty() || prefix_;
  }
  bool destroys = false;
  ForEachKeyUse(row, argv, [&](std::string_view key, KeyFlags flags) {
    destroys |= Destroys(flags) &&
                (keys_.contains({database, key}) || (prefix_ && key.starts_with(*prefix_)));
  });
  return destroys;
}

}  // namespace kvorum::store
