// SPDX-License-Identifier: Apache-2.0
#include "store/strings/comparison.h"

#include <xxhash.h>

#include "resp/format.h"
#include "store/command/opcode.h"
#include "store/strings/string_type.h"

namespace kvorum::store {

namespace {

constexpr size_t kDigestDigits = 16;

void DigestString(Call& call) {
  const Record* const record = call.Lookup(call.Arg(1));
  if (!call.WantString(record)) return;
  record == nullptr ? call.reply.Null() : call.reply.Bulk(DigestOf(call, *record));
}

bool CheckDelex(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  if (argv.size() == 2 || argv.size() == 4) return true;
  error.Error("ERR wrong number of arguments for 'delex' command");
  return false;
}

KeyFlags DeletesOrReads(Argv argv) {
  return argv.size() == 2 ? kKeyRm | kKeyDelete : kKeyRw | kKeyAccess | kKeyDelete;
}

// As in Redis, the condition is read only if the key exists.
void Delex(Call& call) {
  if (!CheckDelex(call.argv, call.feature_level(), call.reply)) return;
  const Record* const record = call.FindForWrite(call.Arg(1));
  if (record != nullptr && call.argc() == 4) {
    if (!record->is_string())
      return call.reply.Error("ERR Key should be of string type if conditions are specified");
    std::optional<Comparison> comparison = Comparison::Named(call.Arg(2), call.feature_level());
    if (!comparison)
      return call.reply.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    comparison->text = call.Arg(3);
    const std::optional<bool> holds = comparison->Holds(call, record);
    if (!holds.has_value()) return;
    if (!*holds) return call.reply.Integer(0);
  }
  call.reply.Integer(call.Remove(call.Arg(1)) ? 1 : 0);
}

constexpr CommandRow kRows[] = {
    {.name = "digest",
     .level = kNewCommandsLevel,
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Computes a short hash of a string, for the conditions of SET and DELEX.", "8.4.0",
              "string", "O(N), for a string of N bytes."},
     .syntax = "key",
     .handler = DigestString},
    {.name = "delex",
     .opcode = Opcode::kDelex,
     .level = kNewCommandsLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete | kKeyVariableFlags},
     .key_use_of = DeletesOrReads,
     .docs = {"Deletes a key, optionally only if its string has or lacks a given value or digest.",
              "8.4.0", "string", "O(N), for a string of N bytes."},
     .syntax = "key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]",
     .handler = Delex,
     .check = CheckDelex},
};
static_assert(ValidRows(kRows));

}  // namespace

std::string DigestOf(const Call& call, const Record& string) {
  Digits digits;
  const std::string_view text = string.Text(digits);
  call.Charge(price::Bytes(text.size()));
  uint64_t hash = XXH3_64bits(text.data(), text.size());
  constexpr std::string_view kHexDigits = "0123456789abcdef";
  std::string digest(kDigestDigits, '0');
  for (size_t i = kDigestDigits; i-- > 0; hash >>= 4) digest[i] = kHexDigits[hash & 15];
  return digest;
}

std::optional<Comparison> Comparison::Named(std::string_view word, FeatureLevel level) {
  const auto is = [&](std::string_view name, FeatureLevel since) {
    return level >= since && resp::EqualsIgnoreCase(word, name);
  };
  if (is("ifeq", kIfeqLevel)) return Comparison{};
  if (is("ifne", kNewCommandsLevel)) return Comparison{.wants_equal = false};
  if (is("ifdeq", kNewCommandsLevel)) return Comparison{.by_digest = true};
  if (is("ifdne", kNewCommandsLevel)) return Comparison{.by_digest = true, .wants_equal = false};
  return std::nullopt;
}

std::optional<bool> Comparison::Holds(Call& call, const Record* string) const {
  if (string == nullptr) return !wants_equal;
  Digits digits;
  if (!by_digest) return (string->Text(digits) == text) == wants_equal;
  if (text.size() != kDigestDigits) {
    call.reply.Error("ERR must be exactly 16 hexadecimal characters");
    return std::nullopt;
  }
  return resp::EqualsIgnoreCase(text, DigestOf(call, *string)) == wants_equal;
}

std::span<const CommandRow> ComparisonCommands() { return kRows; }

}  // namespace kvorum::store
