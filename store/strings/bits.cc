// SPDX-License-Identifier: Apache-2.0
//
// Strings as arrays of bits: SETBIT, GETBIT, BITCOUNT, BITPOS, BITOP. Bit 0 is the highest bit of
// the first byte.
#include <algorithm>
#include <bit>
#include <vector>

#include <memory>
#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/strings/bit_offset.h"
#include "store/strings/bit_operation.h"
#include "store/strings/grow_string.h"
#include "store/strings/string_type.h"
#include "store/strings/vectors.h"

namespace kvorum::store {

namespace {

bool BitAt(std::string_view text, uint64_t offset) {
  const size_t byte = offset / 8;
  return byte < text.size() && ((static_cast<uint8_t>(text[byte]) >> (7 - offset % 8)) & 1) != 0;
}

// ---- SETBIT, GETBIT -----------------------------------------------------------------------------

bool ParseSetbit(Argv argv, resp::Reply& reply, uint64_t& offset, bool& bit) {
  constexpr std::string_view kErrBit = "ERR bit is not an integer or out of range";
  Options options(argv, 3);
  offset = TakeBitOffset(options, argv[2]);
  const int64_t value = options.Integer(kErrBit);
  if (value != 0 && value != 1) options.Fail(kErrBit);
  bit = value == 1;
  return options.Finish(reply);
}

bool CheckSetbit(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  uint64_t offset = 0;
  bool bit = false;
  return ParseSetbit(argv, error, offset, bit);
}

size_t GrowthOfSetbit(const Call& call) {
  uint64_t offset = 0;
  bool bit = false;
  if (!ParseSetbit(call.argv, call.reply, offset, bit)) return 0;
  return MissingBytes(call.Find(call.Arg(1)), offset / 8);
}

void Setbit(Call& call) {
  uint64_t offset = 0;
  bool bit = false;
  if (!ParseSetbit(call.argv, call.reply, offset, bit)) return;
  const std::string_view key = call.Arg(1);
  const Record* const record = call.FindForWrite(key);
  if (!call.WantString(record)) return;
  Digits digits;
  const std::string_view text = record == nullptr ? std::string_view() : record->Text(digits);
  const bool was = BitAt(text, offset);
  if (was != bit || offset / 8 >= text.size()) {
    char* const bytes = GrowForBits(call, key, offset);
    if (bytes == nullptr) return;
    const auto mask = static_cast<char>(0x80U >> (offset % 8));
    char& byte = bytes[offset / 8];
    byte = static_cast<char>(bit ? byte | mask : byte & ~mask);
    call.Report(events::kSetbit, key);
  } else {
    call.NoteUse(*record);
  }
  call.reply.Integer(was ? 1 : 0);
}

void Getbit(Call& call) {
  Options options(call.argv, 3);
  const uint64_t offset = TakeBitOffset(options, call.Arg(2));
  if (!options.Finish(call.reply)) return;
  const Record* const record = call.Lookup(call.Arg(1));
  if (!call.WantString(record)) return;
  Digits digits;
  call.reply.Integer(record != nullptr && BitAt(record->Text(digits), offset) ? 1 : 0);
}

// ---- BITCOUNT, BITPOS ---------------------------------------------------------------------------

// "[start [end [BYTE | BIT]]]"; negative numbers count from the end.
struct BitRange {
  int64_t start = 0;
  int64_t end = -1;
  bool in_bits = false;
  bool end_given = false;

  bool Parse(Argv argv, size_t from, resp::Reply& reply) {
    Options options(argv, from);
    if (options.HasMore()) start = options.Integer();
    if (argv.size() > from + 2) {
      const std::string_view unit = argv[from + 2];
      in_bits = resp::EqualsIgnoreCase(unit, "bit");
      const bool known = in_bits || resp::EqualsIgnoreCase(unit, "byte");
      if (!known || argv.size() > from + 3) options.Syntax();
    }
    end_given = options.ok() && options.HasMore();
    if (end_given) end = options.Integer();
    return options.Finish(reply);
  }
  // Turns both numbers into numbers of bits, the last one included. False: the range is empty.
  bool Resolve(size_t bytes) {
    const auto total = static_cast<int64_t>(in_bits ? 8 * bytes : bytes);
    if (start < 0) start = std::max<int64_t>(total + start, 0);
    if (end < 0) end = std::max<int64_t>(total + end, 0);
    end = std::min(end, total - 1);
    if (start > end) return false;
    if (!in_bits) {
      start *= 8;
      end = 8 * end + 7;
    }
    return true;
  }
};

int64_t CountBits(std::string_view text, const BitRange& range) {
  const auto first = static_cast<size_t>(range.start / 8);
  const auto last = static_cast<size_t>(range.end / 8);
  const unsigned before = static_cast<uint8_t>(text[first]) & ~(0xFFU >> (range.start % 8));
  const unsigned behind = static_cast<uint8_t>(text[last]) & (0x7FU >> (range.end % 8));
  const uint64_t ones =
      WithWidestVectors([&] { return CountOnes(text.substr(first, last - first + 1)); });
  return static_cast<int64_t>(ones) - std::popcount(before) - std::popcount(behind);
}

void Bitcount(Call& call) {
  BitRange range;
  if (!range.Parse(call.argv, 2, call.reply)) return;
  const Record* const record = call.Lookup(call.Arg(1));
  if (!call.WantString(record)) return;
  Digits digits;
  const std::string_view text = record == nullptr ? std::string_view() : record->Text(digits);
  const bool backwards = range.start < 0 && range.end < 0 && range.start > range.end;
  if (backwards || !range.Resolve(text.size())) return call.reply.Integer(0);
  call.Charge(price::Bytes((range.end - range.start) / 8) / 2);
  call.reply.Integer(CountBits(text, range));
}

// The first such bit in the range, or -1.
int64_t FindBit(std::string_view text, bool bit, const BitRange& range) {
  const char none = bit ? '\0' : '\xFF';
  for (int64_t at = range.start; at <= range.end; ++at) {
    if (at % 8 == 0) {
      const std::string_view rest = text.substr(at / 8, range.end / 8 - at / 8 + 1);
      at += 8 * static_cast<int64_t>(WithWidestVectors([&] { return CountLeading(rest, none); }));
      if (at > range.end) return -1;
    }
    if (BitAt(text, static_cast<uint64_t>(at)) == bit) return at;
  }
  return -1;
}

void Bitpos(Call& call) {
  Options options(call.argv, 2);
  const int64_t bit = options.Integer();
  if (bit != 0 && bit != 1) options.Fail("ERR The bit argument must be 1 or 0.");
  if (!options.Finish(call.reply)) return;
  BitRange range;
  if (!range.Parse(call.argv, 3, call.reply)) return;
  const Record* const record = call.Lookup(call.Arg(1));
  if (!call.WantString(record)) return;
  // A missing key is a string of zeroes without end.
  if (record == nullptr) return call.reply.Integer(bit == 1 ? -1 : 0);
  Digits digits;
  const std::string_view text = record->Text(digits);
  if (!range.Resolve(text.size())) return call.reply.Integer(-1);
  const int64_t found = FindBit(text, bit == 1, range);
  call.Charge(price::Bytes(((found < 0 ? range.end : found) - range.start) / 8) / 2);
  // If no end was given, zeroes follow the string.
  const bool behind = found < 0 && bit == 0 && !range.end_given;
  call.reply.Integer(behind ? static_cast<int64_t>(8 * text.size()) : found);
}

// ---- BITOP --------------------------------------------------------------------------------------

struct BitOperationName {
  std::string_view name;
  BitOperation operation;
  std::string_view too_few = {};  // the error for a single source
};
constexpr BitOperationName kBitOperations[] = {
    {"and", BitOperation::kAnd},
    {"or", BitOperation::kOr},
    {"xor", BitOperation::kXor},
    {"not", BitOperation::kNot},
    {"diff", BitOperation::kDiff, "ERR BITOP DIFF must be called with at least two source keys."},
    {"diff1", BitOperation::kDiff1,
     "ERR BITOP DIFF1 must be called with at least two source keys."},
    {"andor", BitOperation::kAndor,
     "ERR BITOP ANDOR must be called with at least two source keys."},
    {"one", BitOperation::kOne},
};

bool ParseBitop(Argv argv, resp::Reply& reply, BitOperation& operation) {
  Options options(argv, argv.size());
  const auto* const known = std::find_if(
      std::begin(kBitOperations), std::end(kBitOperations),
      [&](const BitOperationName& entry) { return resp::EqualsIgnoreCase(entry.name, argv[1]); });
  if (known == std::end(kBitOperations)) {
    options.Syntax();
    return options.Finish(reply);
  }
  operation = known->operation;
  if (operation == BitOperation::kNot && argv.size() != 4) {
    options.Fail("ERR BITOP NOT must be called with a single source key.");
  }
  if (argv.size() == 4 && !known->too_few.empty()) options.Fail(known->too_few);
  return options.Finish(reply);
}

bool CheckBitop(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  BitOperation operation = BitOperation::kAnd;
  return ParseBitop(argv, error, operation);
}

// Whether BITOP can write its result straight over the target's value.
bool FitsInPlace(Call& call, std::string_view target, size_t size) {
  const Record* const old = call.WritableDb().Find(target);
  Digits digits;
  return old != nullptr && old->is_string() && !old->has_deadline() &&
         old->Text(digits).size() == size && std::ranges::count(call.argv.subspan(3), target) == 0;
}

void Bitop(Call& call) {
  BitOperation operation = BitOperation::kAnd;
  if (!ParseBitop(call.argv, call.reply, operation)) return;
  std::vector<Digits> digits(call.argc() - 3);
  std::vector<std::string_view> sources(call.argc() - 3);
  size_t size = 0;
  for (size_t i = 0; i < sources.size(); ++i) {
    const Record* const record = call.Lookup(call.Arg(i + 3));
    if (!call.WantString(record)) return;
    if (record != nullptr) sources[i] = record->Text(digits[i]);
    size = std::max(size, sources[i].size());
    call.Charge(price::Bytes(sources[i].size()));
  }
  const std::string_view target = call.Arg(2);
  if (size == 0) {
    call.Remove(target);
  } else if (FitsInPlace(call, target, size)) {
    call.ReportOverwrite(call.database(), target, Type::kString);
    CombineBits(operation, sources, {call.WritableDb().Grow(target, size), size});
    call.Report(events::kSet, target);
  } else {
    if (!call.Reserve(size)) return;
    call.Charge(price::Copy(size));
    const auto result = std::make_unique_for_overwrite<char[]>(size);
    CombineBits(operation, sources, {result.get(), size});
    call.ReportOverwrite(call.database(), target, Type::kString);
    call.WritableDb().Set(target, {Encoding::kRaw, {result.get(), size}, 0}, std::nullopt);
    call.Report(events::kSet, target);
  }
  call.reply.Integer(static_cast<int64_t>(size));
}

constexpr CommandRow kRows[] = {
    {.name = "setbit",
     .opcode = Opcode::kSetbit,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Writes one bit of a string, padding it with zeros, and replies with the old bit.",
              "2.2.0", "bitmap", "O(1), plus the bytes that the string grows by."},
     .syntax = "key offset value",
     .handler = Setbit,
     .check = CheckSetbit,
     .growth = GrowthOfSetbit},
    {.name = "getbit",
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Reads one bit of a string. Bits beyond its end are 0.", "2.2.0", "bitmap", "O(1)"},
     .syntax = "key offset",
     .handler = Getbit},
    {.name = "bitcount",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Counts the 1 bits of a string, or of a range of it.", "2.6.0", "bitmap",
              "O(N), for a string of N bytes."},
     .syntax = "key [start [end [BYTE | BIT]]]",
     .handler = Bitcount},
    {.name = "bitpos",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Finds the offset of the first 0 or 1 bit in a string, or in a range of it.", "2.8.7",
              "bitmap", "O(N), for a string of N bytes."},
     .syntax = "key bit [start [end [BYTE | BIT]]]",
     .handler = Bitpos},
    {.name = "bitop",
     .opcode = Opcode::kBitop,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {2, -1, 1},
     .key_use = {kKeyOw | kKeyUpdate, kKeyRo | kKeyAccess},
     .docs = {"Combines strings bit by bit, and stores the result.", "2.6.0", "bitmap",
              "O(N), for N bytes in all strings."},
     .syntax = "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
     .handler = Bitop,
     .check = CheckBitop,
     .growth = SizeOfKeys},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> BitCommands() { return kRows; }

}  // namespace kvorum::store
