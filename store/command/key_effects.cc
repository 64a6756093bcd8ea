// SPDX-License-Identifier: Apache-2.0
#include "store/command/key_effects.h"

#include <xxhash.h>

#include "store/command/call.h"
#include "store/command/timeout.h"

namespace kvorum::store {

Mark NameMark(std::string_view name) {
  Mark mark{0, 0, 0, XXH3_64bits(name.data(), name.size())};
  for (size_t i = 0; i < 2 * sizeof(uint64_t); ++i) {
    uint64_t& part = mark[1 + i / sizeof(uint64_t)];
    part = part << 8 | (i < name.size() ? static_cast<uint8_t>(name[i]) : 0U);
  }
  return mark;
}

KeyEffects EffectsOf(const Call& call, std::string_view key) {
  using Kind = KeyEffect::Kind;
  const CommandRow& row = call.row();
  KeyEffects effects;
  if (row.key_effects != nullptr) {
    row.key_effects(call, effects);
  } else if (row.demand != nullptr) {
    const Demand demand = DemandOf(row, call.argv);
    if (!demand.destination || key == demand.keys.front())
      effects.push_back({.kind = Kind::kMayTake, .group = demand.group});
    if (key == demand.destination) effects.push_back({Kind::kMayAdd, 1, Type::kList});
  } else {
    const bool may_add = row.Has(kFlagDenyOom) || row.script != ScriptBy::kNone;
    effects.push_back({may_add ? Kind::kUnknown : Kind::kMayTake});
  }
  return effects;
}

}  // namespace kvorum::store
