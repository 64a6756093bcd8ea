// SPDX-License-Identifier: Apache-2.0
#include "server/node/capacity/capture_budget.h"

#include <algorithm>
#include <optional>

#include "store/command/capture_syntax.h"
#include "store/command/opcode.h"
#include "store/entry/exec.h"
#include "store/keyspace/settings.h"

namespace kvorum::server {

uint64_t RaisedCaptureBytes(const store::Machine& machine, const store::CommandRow& row,
                            store::Argv argv, uint8_t database) {
  if ((row.opcode != store::Opcode::kXcapture && row.opcode != store::Opcode::kExec) ||
      machine.settings().Get(store::Setting::kMaxmemory) == 0 ||
      !store::HasCommandNamed(row, argv, "xcapture"))
    return 0;
  uint64_t bytes = 0;
  store::ForEachStep(
      row, argv, database, [&](const store::CommandRow& step, store::Argv words, uint8_t number) {
        const std::optional<store::CaptureRule> rule = store::RuleIn(step, words, number);
        if (!rule) return;
        const store::CaptureRule* const old = machine.captures().Find(number, rule->stream);
        bytes += rule->max_bytes - std::min(rule->max_bytes, old == nullptr ? 0 : old->max_bytes);
      });
  if (bytes == 0) return 0;
  for (const store::CaptureRule& rule : machine.captures().all()) bytes += rule.max_bytes;
  return bytes;
}

}  // namespace kvorum::server
