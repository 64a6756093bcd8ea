// SPDX-License-Identifier: Apache-2.0
#include "store/command/keys.h"

#include <optional>

#include "resp/format.h"

namespace kvorum::store {

namespace {

void FixedKeys(const KeySpec& keys, Argv argv, KeyList& out) {
  if (keys.first <= 0 || keys.step <= 0) return;
  const auto argc = static_cast<int64_t>(argv.size());
  const int64_t last = keys.last < 0 ? argc + keys.last : keys.last;
  for (int64_t i = keys.first; i <= last && i < argc; i += keys.step) {
    out.push_back(argv[static_cast<size_t>(i)]);
  }
}

// A number that is missing, or greater than the arguments behind it, names no keys: the command
// will refuse it.
void CountedKeys(size_t count_at, size_t step, Argv argv, KeyList& out) {
  if (count_at >= argv.size()) return;
  const Argv behind = argv.subspan(count_at + 1);
  const std::optional<int64_t> count = resp::ParseInteger(argv[count_at]);
  if (!count || *count <= 0 || static_cast<uint64_t>(*count) > behind.size() / step) return;
  for (size_t i = 0; i < static_cast<size_t>(*count); ++i) out.push_back(behind[i * step]);
}

// The value of an option may equal the word. Rights would then be checked for the wrong keys.
void KeysBehindWord(const MovableKeys& keys, Argv argv, KeyList& out) {
  for (size_t i = 1; i < argv.size(); ++i) {
    const auto is = [&](std::string_view word) { return resp::EqualsIgnoreCase(argv[i], word); };
    if (!is(keys.word)) {
      i += is("group") ? 2 : is("count") || is("block") ? 1 : 0;
      continue;
    }
    const Argv behind = argv.subspan(i + 1);
    if (behind.size() % 2 != 0) return;
    out.insert(out.end(), behind.begin(),
               behind.begin() + static_cast<ptrdiff_t>(behind.size() / 2));
    return;
  }
}

}  // namespace

KeyUse KeyUseOfRow(const CommandRow& row) {
  KeyUse use = row.key_use;
  if (use.first == 0) {
    use.first = row.Has(kFlagWrite) ? kKeyRw | kKeyUpdate : kKeyRo | kKeyAccess;
  }
  if (use.others == 0) use.others = use.first;
  return use;
}

void KeysOf(const CommandRow& row, Argv argv, KeyList& out) {
  FixedKeys(row.keys, argv, out);
  if (!row.MovesKeys()) return;
  const MovableKeys& movable = row.movable_keys;
  if (movable.count_at != 0)
    CountedKeys(static_cast<size_t>(movable.count_at), static_cast<size_t>(movable.step), argv,
                out);
  if (!movable.word.empty()) KeysBehindWord(movable, argv, out);
  if (row.find_keys != nullptr) row.find_keys(argv, out);
}

void KeyFlagsOf(const CommandRow& row, Argv argv, KeyFlagsList& out) {
  KeyList keys;
  KeysOf(row, argv, keys);
  const KeyUse use = KeyUseOfRow(row);
  out.assign(keys.size(), use.others);
  if (out.empty()) return;
  // Without a fixed key (EVAL, ZUNION) all keys have the same flags.
  out.front() = row.key_use_of != nullptr ? row.key_use_of(argv) : use.first;
}

void ForEachKeyUse(const CommandRow& row, Argv argv,
                   absl::FunctionRef<void(std::string_view, KeyFlags)> visit) {
  KeyList keys;
  KeyFlagsList flags;
  KeysOf(row, argv, keys);
  KeyFlagsOf(row, argv, flags);
  for (size_t i = 0; i < keys.size(); ++i) visit(keys[i], flags[i]);
}

}  // namespace kvorum::store
