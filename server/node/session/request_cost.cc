// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/request_cost.h"

#include <xxhash.h>
#include <bit>

#include "store/command/opcode.h"
#include "store/entry/exec.h"

namespace kvorum::server {
namespace {

// No address goes into it, because a simulation must repeat.
uint64_t HashOfCommand(const store::CommandRow& row, store::Argv argv, uint64_t hash) {
  if (row.script != store::ScriptBy::kNone) hash ^= XXH3_64bits(argv[1].data(), argv[1].size());
  for (const char letter : row.name)
    hash = (hash ^ static_cast<uint8_t>(letter)) * 0x9E3779B97F4A7C15;
  return hash;
}

uint32_t CostKindOf(Resource resource, const store::CommandRow& row, const Request& request) {
  const auto size_class = static_cast<uint64_t>(std::bit_width(request.bytes() >> 8)) / 2;
  const auto count_class = static_cast<uint64_t>(std::bit_width(request.argv.size() >> 3));
  uint64_t seed = size_class << 24 | count_class << 16 | static_cast<uint64_t>(resource) << 8;
  // Transactions are alike if they have the same set of commands.
  if (row.opcode == store::Opcode::kExec) {
    uint64_t steps = 0;
    store::ForEachCommandIn(row, request.argv,
                            [&](const store::CommandRow& step, store::Argv words) {
                              steps |= uint64_t{1} << (HashOfCommand(step, words, 0) >> 58);
                            });
    seed = XXH3_64bits_withSeed(&steps, sizeof(steps), seed);
  }
  constexpr uint32_t kUsed = 1U << 31;
  return static_cast<uint32_t>(HashOfCommand(row, request.argv, seed) >> 32) | kUsed;
}

Nanos GuessWriteCost(const store::CommandRow& row, store::Argv argv) {
  Nanos ns = 0;
  store::ForEachCommandIn(row, argv, [&](const store::CommandRow& step, store::Argv /*words*/) {
    const bool is_simple = step.Has(store::kFlagFast) || step.topic() == store::Topic::kString;
    ns += is_simple ? kSimpleWriteNs : kUnknownWriteNs;
  });
  return ns;
}

}  // namespace

RequestCost ExpectedCost(const CostModel& model, const SessionCosts& own, Resource resource,
                         const store::CommandRow& row, const Request& request) {
  const uint32_t kind = CostKindOf(resource, row, request);
  if (const CostEstimate* const known = model.Find(own, kind))
    return {.kind = kind, .ns = known->ns()};
  // Other requests are measured before the next one is admitted.
  if (resource != Resource::kLog) return {.kind = kind};
  if (row.script != store::ScriptBy::kText)
    return {.kind = kind, .ns = GuessWriteCost(row, request.argv)};
  return {.kind = kind, .is_new_script = true, .ns = own.new_script_ns};
}

}  // namespace kvorum::server
