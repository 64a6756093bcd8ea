// SPDX-License-Identifier: Apache-2.0
//
// Commands on HyperLogLogs, which are strings: PFADD, PFCOUNT, PFMERGE.
//
// PFCOUNT only reads. Redis writes the new estimate into the string. Here that would be a write to
// the log for each count. PFADD cannot keep the estimate either, because the bytes of the string
// are replicated state.
#include <algorithm>
#include <cstring>

#include "absl/container/inlined_vector.h"
#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/keyspace/key_events.h"
#include "store/strings/hyperloglog.h"
#include "store/strings/string_type.h"

namespace kvorum::store {

namespace {

constexpr std::string_view kErrMalformed = "INVALIDOBJ Corrupted HLL object detected";

// False: the record is there and no HyperLogLog, and the error was written. If there is no record,
// `text` stays empty.
bool WantHyperLogLog(Call& call, const Record* record, Digits& digits, std::string_view& text) {
  if (record == nullptr) return true;
  if (!call.WantString(record)) return false;
  text = record->Text(digits);
  call.Charge(2 * price::Bytes(text.size()));
  if (HyperLogLog::LooksValid(text)) return true;
  call.reply.Error("WRONGTYPE Key is not a valid HyperLogLog string value.");
  return false;
}

// The price of reading a sparse value, which has at most a run for each register.
uint64_t SparsePrice(std::string_view text) {
  return price::Walks(std::min(text.size(), HyperLogLog::kRegisters)) / 2;
}

// Keeps the deadline.
void Store(Call& call, const Record* old, HyperLogLog& value) {
  const auto deadline = old == nullptr ? std::nullopt : old->deadline();
  value.ForgetEstimate();
  call.WritableDb().Set(call.Arg(1), {Encoding::kRaw, value.bytes(), 0}, deadline);
  call.Report(events::kPfadd, call.Arg(1));
}

void Pfadd(Call& call) {
  const Record* const record = call.FindForWrite(call.Arg(1));
  Digits digits;
  std::string_view text;
  if (!WantHyperLogLog(call, record, digits, text)) return;
  // Most elements change no register of a large count. Then the string is not copied.
  const auto covered = [&](std::string_view one) { return HyperLogLog::DenseCovers(text, one); };
  if (record != nullptr && HyperLogLog::IsDense(text) &&
      std::ranges::all_of(call.argv.subspan(2), covered)) {
    call.NoteUse(*record);
    return call.reply.Integer(0);
  }
  // Each element searches a sparse value from its front.
  if (record != nullptr && !HyperLogLog::IsDense(text))
    call.Charge(SparsePrice(text) * (call.argc() - 2) / 2);
  if (!call.ReserveScratch(text.size())) return;
  HyperLogLog value = record == nullptr ? HyperLogLog() : HyperLogLog(text);
  bool changed = record == nullptr;
  for (const std::string_view element : call.argv.subspan(2)) {
    const auto outcome = value.Add(element);
    if (outcome == HyperLogLog::Outcome::kMalformed) return call.reply.Error(kErrMalformed);
    changed = changed || outcome == HyperLogLog::Outcome::kChanged;
  }
  changed ? Store(call, record, value) : call.NoteUse(*record);
  call.reply.Integer(changed ? 1 : 0);
}

// The values of all keys from argv[1] on.
struct Counts {
  std::string_view first;  // empty: the key is missing
  absl::InlinedVector<std::string_view, 4> dense;
  bool any_sparse = false;
  HyperLogLog::Registers registers{};  // the union of the sparse values
};

// False: an error was written.
bool FindCounts(Call& call, Counts& counts) {
  for (size_t i = 1; i < call.argc(); ++i) {
    Digits digits;  // no valid value is a view into these
    std::string_view text;
    if (!WantHyperLogLog(call, call.Lookup(call.Arg(i)), digits, text)) return false;
    if (text.empty()) continue;
    if (i == 1) counts.first = text;
    if (HyperLogLog::IsDense(text)) {
      counts.dense.push_back(text);
      continue;
    }
    counts.any_sparse = true;
    call.Charge(SparsePrice(text));
    if (HyperLogLog::Merge(text, counts.registers)) continue;
    call.reply.Error(kErrMalformed);
    return false;
  }
  return true;
}

// Redis stores the estimate in the key, but a read must not change the state. So recent values are
// remembered beside it. Comparing the bytes is much faster than reading the registers.
void CountOneKey(Call& call, std::string_view text) {
  struct LastCount {
    std::string bytes;
    uint64_t estimate = 0;
  };
  static std::array<LastCount, 64> recent;
  LastCount& counted = recent[std::hash<std::string_view>()(call.Arg(1)) % recent.size()];
  if (counted.bytes != text) {
    HyperLogLog::Registers registers{};
    if (!HyperLogLog::Merge(text, registers)) return call.reply.Error(kErrMalformed);
    counted = {std::string(text), HyperLogLog::Estimate(registers)};
  }
  call.reply.Integer(static_cast<int64_t>(counted.estimate));
}

void Pfcount(Call& call) {
  if (call.argc() == 2) {
    Digits digits;
    std::string_view text;
    if (!WantHyperLogLog(call, call.Lookup(call.Arg(1)), digits, text)) return;
    uint64_t estimate = 0;
    if (!text.empty() && !HyperLogLog::KeptEstimate(text, estimate)) return CountOneKey(call, text);
    return call.reply.Integer(static_cast<int64_t>(estimate));
  }
  Counts counts;
  if (!FindCounts(call, counts)) return;
  for (const std::string_view text : counts.dense) HyperLogLog::Merge(text, counts.registers);
  call.reply.Integer(static_cast<int64_t>(HyperLogLog::Estimate(counts.registers)));
}

// Raise searches a sparse value from its front, so it gets only the registers that grow.
void RaiseSparse(HyperLogLog& value, const HyperLogLog::Registers& registers) {
  constexpr size_t kComparedAtOnce = 128;
  HyperLogLog::Registers own{};
  HyperLogLog::Merge(value.bytes(), own);
  for (size_t first = 0; first < own.size(); first += kComparedAtOnce) {
    if (std::memcmp(&own[first], &registers[first], kComparedAtOnce) == 0) continue;
    for (size_t i = first; i < first + kComparedAtOnce; ++i) {
      if (registers[i] > own[i]) value.Raise(i, registers[i]);
    }
  }
}

void Pfmerge(Call& call) {
  Counts counts;
  if (!FindCounts(call, counts)) return;
  if (!counts.first.empty() && !counts.any_sparse && counts.dense.size() > 1) {
    // The size stays, so the value does not move, and a view of it as a source stays valid.
    char* const own = call.WritableDb().Grow(call.Arg(1), counts.first.size());
    for (size_t i = 1; i < counts.dense.size(); ++i) HyperLogLog::RaiseDense(own, counts.dense[i]);
    HyperLogLog::ForgetEstimate(own);
    call.Report(events::kPfadd, call.Arg(1));
    return call.reply.Ok();
  }
  call.Charge(price::Bytes(HyperLogLog::kRegisters) * 2);
  HyperLogLog value = counts.first.empty() ? HyperLogLog() : HyperLogLog(counts.first);
  if (counts.dense.empty()) {
    RaiseSparse(value, counts.registers);
  } else {
    value.AssignDense(counts.registers);
    for (const std::string_view dense : counts.dense) value.RaiseDense(dense);
  }
  Store(call, call.FindForWrite(call.Arg(1)), value);
  call.reply.Ok();
}

constexpr CommandRow kRows[] = {
    {.name = "pfadd",
     .opcode = Opcode::kPfadd,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Records elements in a HyperLogLog, and says whether it changed.", "2.8.9",
              "hyperloglog", "O(1) per element."},
     .syntax = "key [element [element ...]]",
     .handler = Pfadd},
    {.name = "pfcount",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagMayReplicate,
     .keys = {1, -1, 1},
     .docs = {"Estimates how many distinct elements the HyperLogLogs have seen together.", "2.8.9",
              "hyperloglog", "O(1) per key, with 16,384 registers each."},
     .syntax = "key [key ...]",
     .handler = Pfcount},
    {.name = "pfmerge",
     .opcode = Opcode::kPfmerge,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, -1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyInsert, kKeyRo | kKeyAccess},
     .docs = {"Adds what other HyperLogLogs have seen to the destination.", "2.8.9", "hyperloglog",
              "O(1) per key, with 16,384 registers each."},
     .syntax = "destkey [sourcekey [sourcekey ...]]",
     .handler = Pfmerge},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> HyperLogLogCommands() { return kRows; }

}  // namespace kvorum::store
