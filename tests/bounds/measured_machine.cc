// SPDX-License-Identifier: Apache-2.0
#include "tests/bounds/measured_machine.h"

#include "store/command/families.h"
#include "tests/bounds/allocations.h"

namespace kvorum::store {

MeasuredMachine::MeasuredMachine() {
  machine_.Apply(Index(1), EncodeFeatureRaise(kFeatureLevel, kNow), nullptr);
}

MeasuredMachine::Outcome MeasuredMachine::Apply(Opcode opcode, const Words& words,
                                                const std::optional<EntryLimits>& limits) {
  EnvelopeWriter writer;
  writer.Add(opcode, 0, nullptr, std::vector<std::string_view>(words.begin(), words.end()));
  const std::string& envelope = writer.Finish(kNow, 1, limits);
  Replies replies(resp::Protocol::kResp2);
  const AllocationPeak peak;
  machine_.Apply(machine_.applied() + 1, envelope, &replies);
  const int64_t bytes = peak.bytes();
  return {replies.bytes(), bytes};
}

void MeasuredMachine::Log(Opcode opcode, const Words& words) {
  machine_.SetLocalLimits({});
  const std::string reply = Apply(opcode, words, std::nullopt).reply;
  EXPECT_FALSE(reply.starts_with('-')) << words[0] << ": " << reply;
}

void MeasuredMachine::Write(const Words& words) { Log(StoreIndex().Find(words[0])->opcode, words); }

MeasuredMachine::Outcome MeasuredMachine::Run(const Words& words) {
  machine_.SetLocalLimits({.headroom = kHeadroom});
  const std::vector<std::string_view> argv(words.begin(), words.end());
  const CommandRow& row = *StoreIndex().FindFor(argv);
  if (row.route == Route::kWrite) {
    return Apply(row.opcode, words,
                 EntryLimits{.hard = machine_.DataBytes() + kHeadroom,
                             .lua_bytes = kLeastLuaBytes,
                             .reply = kHeadroom});
  }
  Outcome outcome;
  resp::Reply reply(&outcome.reply);
  std::unique_ptr<SlicedRead> sliced;
  const AllocationPeak peak;
  do {
    machine_.Read(row, argv, 0, kNow, reply, nullptr, nullptr, {.sliced = &sliced});
  } while (sliced != nullptr && sliced->needs != SlicedRead::Needs::kNothing);
  outcome.peak_bytes = peak.bytes();
  return outcome;
}

void MeasuredMachine::Settle() {
  do {
    machine_.Housekeep(SIZE_MAX);
  } while (machine_.HousekeepAt().has_value());
}

}  // namespace kvorum::store
