// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/subscriber_log.h"

#include <xxhash.h>
#include <algorithm>

#include "resp/format.h"
#include "store/command/opcode.h"
#include "store/entry/exec.h"
#include "store/keyspace/function_libraries.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kCountingCommands[] = {"publish", "spublish", "pubsub"};

bool IsCountingCommand(std::string_view word) {
  return std::ranges::any_of(kCountingCommands, [word](std::string_view name) {
    return resp::EqualsIgnoreCase(word, name);
  });
}

}  // namespace

bool SubscriberLog::NamesPubsub(std::string_view id, std::string_view code) {
  constexpr size_t kMostRemembered = 4096;
  const uint64_t hash = XXH3_64bits(id.data(), id.size());
  if (plain_code_.contains(hash)) return false;
  for (const std::string_view name : kCountingCommands) {
    if (!std::ranges::search(code, name, {}, resp::ToLower).empty()) return true;
  }
  if (plain_code_.size() >= kMostRemembered) plain_code_.clear();
  plain_code_.insert(hash);
  return false;
}

// Loading counts, because a call in the same pipeline does not find the code yet.
bool SubscriberLog::MayReadCounts(const store::CommandRow& row, store::Argv argv) {
  using store::Opcode;
  if (row.opcode == Opcode::kScriptLoad || row.opcode == Opcode::kFunctionLoad)
    return NamesPubsub(argv.back(), argv.back());
  if (row.script == store::ScriptBy::kNone) return false;
  const store::Machine& machine = around_.machine();
  // Redisson passes the command's name as an argument.
  if (machine.stats().subscriber_lookups.Get() != 0 || std::ranges::any_of(argv, IsCountingCommand))
    return true;
  if (row.script == store::ScriptBy::kFunctionName) {
    const auto library = machine.functions().Find(argv[1]).library;
    return library != nullptr && NamesPubsub(library->id, library->text);
  }
  if (row.script == store::ScriptBy::kText) return NamesPubsub(argv[1], argv[1]);
  const std::string* const code = machine.FindScript(argv[1]);
  return code != nullptr && NamesPubsub(argv[1], *code);
}

ChangedCounts SubscriberLog::DifferenceFromState() const {
  const store::SubscriberCounts& logged = around_.machine().subscribers();
  ChangedCounts changes;
  logged.ForEach([&](Subject subject, std::string_view name, uint64_t count) {
    const uint64_t now = live_.Subscribers(subject, name);
    if (now != count) changes.Add(subject, name, static_cast<int64_t>(now - count));
  });
  for (const Subject subject : store::kSubjects) {
    for (const std::string_view name : live_.Names(subject)) {
      if (logged.Subscribers(subject, name) == 0)
        changes.Add(subject, name, static_cast<int64_t>(live_.Subscribers(subject, name)));
    }
  }
  return changes;
}

void SubscriberLog::FollowLeadership() {
  const Term term = around_.member().core().term();
  if (std::exchange(term_, term) != term) live_.changes().reset();
}

void SubscriberLog::BeforeWrite(const store::CommandRow& row, store::Argv argv,
                                OwnEntries& entries) {
  FollowLeadership();
  std::optional<ChangedCounts>& changes = live_.changes();
  if (changes ? changes->empty() : live_.empty() && !around_.machine().subscribers().exists())
    return;
  bool reads = false;
  store::ForEachCommandIn(row, argv, [&](const store::CommandRow& one, store::Argv its_argv) {
    reads = reads || MayReadCounts(one, its_argv);
  });
  if (!reads) return;
  if (!changes) changes = DifferenceFromState();
  changes->Drain(live_, [&entries](const std::string& list) {
    store::EnvelopeWriter writer;
    writer.Add(store::Opcode::kNoteSubscribers, 0, nullptr,
               std::array<std::string_view, 2>{"", list});
    return entries.ProposeOwn(writer).has_value();
  });
}

}  // namespace kvorum::server
