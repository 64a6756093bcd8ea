// SPDX-License-Identifier: Apache-2.0
//
// BITFIELD: a string as an array of integers of any width.
#include <algorithm>
#include <optional>
#include <vector>

#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/strings/bit_offset.h"
#include "store/strings/grow_string.h"
#include "store/strings/string_type.h"

namespace kvorum::store {

namespace {

// Holds all values of signed and unsigned fields, and the sum of any two.
using Wide = __int128;

struct FieldStep {
  enum class Action : uint8_t { kGet, kSet, kIncrby };
  enum class Overflow : uint8_t { kWrap, kSaturate, kFail };

  Action action = Action::kGet;
  Overflow overflow = Overflow::kWrap;
  bool is_signed = false;
  unsigned width = 0;  // in bits, 1 to 64
  uint64_t offset = 0;
  int64_t argument = 0;

  [[nodiscard]] uint64_t last_bit() const { return offset + width - 1; }
  [[nodiscard]] Wide Least() const { return is_signed ? -(Wide{1} << (width - 1)) : 0; }
  [[nodiscard]] Wide Most() const { return (Wide{1} << (is_signed ? width - 1 : width)) - 1; }
  // The integer that has these lowest bits.
  [[nodiscard]] Wide FromBits(Wide bits) const {
    bits &= (Wide{1} << width) - 1;
    return bits > Most() ? bits - (Wide{1} << width) : bits;
  }
};

void ReadType(Options& options, std::string_view type, FieldStep& step) {
  step.is_signed = type.starts_with('i');
  const auto width = type.empty() ? std::nullopt : resp::ParseInteger(type.substr(1));
  const bool known = step.is_signed || type.starts_with('u');
  if (!known || width.value_or(0) < 1 || *width > (step.is_signed ? 64 : 63)) {
    options.Fail(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
        "i64 is.");
    return;
  }
  step.width = static_cast<unsigned>(*width);
}

void ReadOverflow(Options& options, std::string_view word, FieldStep::Overflow& overflow) {
  if (resp::EqualsIgnoreCase(word, "wrap")) {
    overflow = FieldStep::Overflow::kWrap;
  } else if (resp::EqualsIgnoreCase(word, "sat")) {
    overflow = FieldStep::Overflow::kSaturate;
  } else if (resp::EqualsIgnoreCase(word, "fail")) {
    overflow = FieldStep::Overflow::kFail;
  } else {
    options.Fail("ERR Invalid OVERFLOW type specified");
  }
}

// Reads one step, or OVERFLOW, from words[0] on, and returns how many words. 0: an error.
size_t ReadStep(Options& options, Argv words, FieldStep& step, std::vector<FieldStep>& steps) {
  const auto is = [&](std::string_view name, size_t arguments) {
    return resp::EqualsIgnoreCase(words[0], name) && words.size() > arguments;
  };
  if (is("overflow", 1)) {
    ReadOverflow(options, words[1], step.overflow);
    return options.ok() ? 2 : 0;
  }
  if (is("get", 2)) {
    step.action = FieldStep::Action::kGet;
  } else if (is("set", 3)) {
    step.action = FieldStep::Action::kSet;
  } else if (is("incrby", 3)) {
    step.action = FieldStep::Action::kIncrby;
  } else {
    options.Syntax();
    return 0;
  }
  const bool get = step.action == FieldStep::Action::kGet;
  ReadType(options, words[1], step);
  step.offset = TakeBitOffset(options, words[2], step.width);
  if (!get) step.argument = options.ToInteger(words[3]);
  steps.push_back(step);
  return !options.ok() ? 0 : (get ? 3 : 4);
}

template <bool kReadOnly>
bool ParseBitfield(Argv argv, resp::Reply& reply, std::vector<FieldStep>& steps) {
  Options options(argv, argv.size());
  FieldStep step;
  for (size_t at = 2; options.ok() && at < argv.size();) {
    at += ReadStep(options, argv.subspan(at), step, steps);
  }
  const bool writes = std::any_of(steps.begin(), steps.end(), [](const FieldStep& done) {
    return done.action != FieldStep::Action::kGet;
  });
  if (kReadOnly && writes) options.Fail("ERR BITFIELD_RO only supports the GET subcommand");
  return options.Finish(reply);
}

template <bool kReadOnly>
bool CheckBitfield(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  std::vector<FieldStep> steps;
  return ParseBitfield<kReadOnly>(argv, error, steps);
}

// Reads the field. Behind the end of `text` there are zeroes.
Wide Read(std::string_view text, const FieldStep& step) {
  const auto first = static_cast<size_t>(step.offset / 8);
  Wide bits = 0;
  // A field of 64 bits touches nine bytes at most.
  const auto last = static_cast<size_t>(step.last_bit() / 8);
  for (size_t at = first; at <= last; ++at) {
    bits = bits << 8 | (at < text.size() ? static_cast<uint8_t>(text[at]) : 0);
  }
  return step.FromBits(bits >> (7 - step.last_bit() % 8));
}

void Write(char* bytes, const FieldStep& step, Wide value) {
  for (uint64_t i = 0; i < step.width; ++i) {
    const uint64_t at = step.last_bit() - i;
    const auto mask = static_cast<char>(0x80U >> (at % 8));
    char& byte = bytes[at / 8];
    byte = static_cast<char>((value >> i & 1) != 0 ? byte | mask : byte & ~mask);
  }
}

// The value that SET or INCRBY stores in place of `old`. Nothing: it does not fit, and OVERFLOW is
// FAIL.
std::optional<Wide> UpdatedField(const FieldStep& step, Wide old) {
  Wide value = step.argument;
  if (step.action == FieldStep::Action::kIncrby) {
    value += old;
  } else if (!step.is_signed) {
    value = static_cast<uint64_t>(step.argument);  // as Redis reads it
  }
  if (value >= step.Least() && value <= step.Most()) return value;
  switch (step.overflow) {
    case FieldStep::Overflow::kWrap:
      return step.FromBits(value);
    case FieldStep::Overflow::kSaturate:
      return value < step.Least() ? step.Least() : step.Most();
    case FieldStep::Overflow::kFail:
      break;
  }
  return std::nullopt;
}

void ReadFields(Call& call, const Record* record, const std::vector<FieldStep>& steps) {
  if (!call.WantString(record)) return;
  Digits digits;
  const std::string_view text = record == nullptr ? std::string_view() : record->Text(digits);
  call.reply.Array(steps.size());
  for (const FieldStep& step : steps) {
    call.reply.Integer(static_cast<int64_t>(Read(text, step)));
  }
}

void BitfieldRo(Call& call) {
  std::vector<FieldStep> steps;
  if (!ParseBitfield<true>(call.argv, call.reply, steps)) return;
  ReadFields(call, call.Lookup(call.Arg(1)), steps);
}

// Nothing: the steps only read.
std::optional<uint64_t> LastWrittenBit(const std::vector<FieldStep>& steps) {
  std::optional<uint64_t> last;
  for (const FieldStep& step : steps) {
    if (step.action != FieldStep::Action::kGet) last = std::max(last.value_or(0), step.last_bit());
  }
  return last;
}

size_t GrowthOfBitfield(const Call& call) {
  std::vector<FieldStep> steps;
  if (!ParseBitfield<false>(call.argv, call.reply, steps)) return 0;
  return MissingBytes(call.Find(call.Arg(1)), LastWrittenBit(steps).value_or(0) / 8);
}

void Bitfield(Call& call) {
  std::vector<FieldStep> steps;
  if (!ParseBitfield<false>(call.argv, call.reply, steps)) return;
  if (call.OwesReply() && !call.ReserveReply(steps.size() * resp::kIntegerChars, steps.size()))
    return;
  const std::string_view key = call.Arg(1);
  const Record* const record = call.FindForWrite(key);
  const std::optional<uint64_t> last = LastWrittenBit(steps);
  if (!last.has_value()) return ReadFields(call, call.LookupForWrite(key), steps);
  if (!call.WantString(record)) return;
  Digits digits;
  size_t size = record == nullptr ? 0 : record->Text(digits).size();
  bool changed = size <= *last / 8;
  char* const bytes = GrowForBits(call, key, *last);
  if (bytes == nullptr) return;
  size = std::max(size, static_cast<size_t>(*last / 8) + 1);
  call.reply.Array(steps.size());
  for (const FieldStep& step : steps) {
    const Wide old = Read({bytes, size}, step);
    if (step.action == FieldStep::Action::kGet) {
      call.reply.Integer(static_cast<int64_t>(old));
      continue;
    }
    const auto value = UpdatedField(step, old);
    if (!value.has_value()) {
      call.reply.Null();
      continue;
    }
    Write(bytes, step, *value);
    changed |= *value != old;
    const bool set = step.action == FieldStep::Action::kSet;
    call.reply.Integer(static_cast<int64_t>(set ? old : *value));
  }
  if (changed) call.Report(events::kSetbit, key);
}

KeyFlags UseOfBitfield(Argv argv) {
  for (const std::string_view word : argv.subspan(2)) {
    if (resp::EqualsIgnoreCase(word, "set") || resp::EqualsIgnoreCase(word, "incrby"))
      return kKeyRw | kKeyAccess | kKeyUpdate;
  }
  return kKeyRo | kKeyAccess;
}

constexpr CommandRow kRows[] = {
    {.name = "bitfield",
     .opcode = Opcode::kBitfield,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .key_use_of = UseOfBitfield,
     .docs = {"Reads, writes and increments integers of any width up to 64 bits inside a string.",
              "3.2.0", "bitmap", "O(1) per operation, plus the bytes that the string grows by."},
     .syntax = "key [<GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset "
               "value | INCRBY encoding offset increment>> ...]",
     .handler = Bitfield,
     .check = CheckBitfield<false>,
     .growth = GrowthOfBitfield},
    {.name = "bitfield_ro",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Read-only BITFIELD: only GET is allowed.", "6.0.0", "bitmap", "O(1) per operation."},
     .syntax = "key [GET encoding offset [GET encoding offset ...]]",
     .handler = BitfieldRo},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> BitfieldCommands() { return kRows; }

}  // namespace kvorum::store
