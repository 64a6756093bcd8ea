// SPDX-License-Identifier: Apache-2.0
//
// Commands on parts of a string: APPEND, STRLEN, GETRANGE, SETRANGE.
#include <algorithm>
#include <cstring>

#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/strings/grow_string.h"
#include "store/strings/string_type.h"

namespace kvorum::store {

namespace {

constexpr std::string_view kErrOffsetRange = "ERR offset is out of range";

bool CheckLength(Call& call, size_t size, size_t more) {
  if (size <= call.max_string_bytes() && more <= call.max_string_bytes() - size) return true;
  call.reply.Error(kErrStringTooLong);
  return false;
}

void Append(Call& call) {
  const std::string_view key = call.Arg(1);
  const std::string_view tail = call.Arg(2);
  const Record* const record = call.FindForWrite(key);
  if (!call.WantString(record)) return;
  if (record == nullptr) {
    call.WritableDb().Set(key, Record::Encode(tail), std::nullopt);
    call.Report(events::kAppend, key);
    call.reply.Integer(static_cast<int64_t>(tail.size()));
    return;
  }
  const size_t size = StringLength(record);
  if (!CheckLength(call, size, tail.size())) return;
  char* const bytes = GrowString(call, key, record, size + tail.size());
  if (bytes == nullptr) return;
  if (!tail.empty()) std::memcpy(bytes + size, tail.data(), tail.size());
  call.Report(events::kAppend, key);
  call.reply.Integer(static_cast<int64_t>(size + tail.size()));
}

void Strlen(Call& call) {
  const Record* const record = call.Lookup(call.Arg(1));
  if (!call.WantString(record)) return;
  call.reply.Integer(static_cast<int64_t>(StringLength(record)));
}

// The part of `text` from `start` to `end` inclusive. Negative numbers count from the end.
std::string_view Part(std::string_view text, int64_t start, int64_t end) {
  const auto size = static_cast<int64_t>(text.size());
  if (start < 0 && end < 0 && start > end) return {};
  // The sums cannot overflow: one term is negative, the other at most 512 MiB.
  if (start < 0) start = std::max<int64_t>(size + start, 0);
  if (end < 0) end = std::max<int64_t>(size + end, 0);
  end = std::min(end, size - 1);
  if (start > end || size == 0) return {};
  return text.substr(static_cast<size_t>(start), static_cast<size_t>(end - start + 1));
}

void Getrange(Call& call) {
  Options options(call.argv, 2);
  const int64_t start = options.Integer();
  const int64_t end = options.Integer();
  if (!options.Finish(call.reply)) return;
  const Record* const record = call.Lookup(call.Arg(1));
  if (!call.WantString(record)) return;
  Digits digits;
  call.reply.Bulk(record == nullptr ? std::string_view() : Part(record->Text(digits), start, end));
}

bool ParseSetrange(Argv argv, resp::Reply& reply, int64_t& offset) {
  Options options(argv, 2);
  offset = options.Integer();
  if (offset < 0) options.Fail(kErrOffsetRange);
  return options.Finish(reply);
}

bool CheckSetrange(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  int64_t offset = 0;
  return ParseSetrange(argv, error, offset);
}

size_t GrowthOfSetrange(const Call& call) {
  int64_t offset = 0;
  if (!ParseSetrange(call.argv, call.reply, offset)) return 0;
  return MissingBytes(call.Find(call.Arg(1)), std::min<size_t>(offset, kMaxStringBytes));
}

void Setrange(Call& call) {
  int64_t signed_offset = 0;
  if (!ParseSetrange(call.argv, call.reply, signed_offset)) return;
  const auto offset = static_cast<size_t>(signed_offset);
  const std::string_view key = call.Arg(1);
  const std::string_view patch = call.Arg(3);
  const Record* const record = call.FindForWrite(key);
  if (!call.WantString(record)) return;
  const size_t size = StringLength(record);
  if (patch.empty()) {
    call.reply.Integer(static_cast<int64_t>(size));
    return;
  }
  if (!CheckLength(call, offset, patch.size())) return;
  const size_t new_size = std::max(size, offset + patch.size());
  char* const bytes = GrowString(call, key, record, new_size);
  if (bytes == nullptr) return;
  std::memcpy(bytes + offset, patch.data(), patch.size());
  call.Report(events::kSetrange, key);
  call.reply.Integer(static_cast<int64_t>(new_size));
}

constexpr CommandRow kRows[] = {
    {.name = "append",
     .opcode = Opcode::kAppend,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Adds bytes at the end of a string, and replies with its new size.", "2.0.0",
              "string", "O(M) amortized, for M bytes added."},
     .syntax = "key value",
     .handler = Append},
    {.name = "strlen",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo},
     .docs = {"Shows the size of a string in bytes.", "2.2.0", "string", "O(1)"},
     .syntax = "key",
     .handler = Strlen},
    {.name = "getrange",
     .arity = 4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Reads the bytes of a string between two offsets, both included.", "2.4.0", "string",
              "O(M), for M bytes in the reply."},
     .syntax = "key start:integer end:integer",
     .handler = Getrange},
    {.name = "substr",
     .arity = 4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"An older name of GETRANGE.", "1.0.0", "string", "O(M), for M bytes in the reply."},
     .syntax = "key start:integer end:integer",
     .handler = Getrange},
    {.name = "setrange",
     .opcode = Opcode::kSetrange,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .docs = {"Writes bytes into a string at an offset, padding it with zeros.", "2.2.0", "string",
              "O(M), for M bytes written or added."},
     .syntax = "key offset value",
     .handler = Setrange,
     .check = CheckSetrange,
     .growth = GrowthOfSetrange},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> StringPartCommands() { return kRows; }

}  // namespace kvorum::store
