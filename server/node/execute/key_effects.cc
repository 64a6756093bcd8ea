// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/key_effects.h"

#include <algorithm>

#include "resp/format.h"
#include "store/command/index.h"
#include "store/command/keys.h"
#include "store/command/opcode.h"
#include "store/command/timeout.h"
#include "store/entry/exec.h"

namespace kvorum::server {
namespace {

using EffectKind = KeyEffect::Kind;
using store::Opcode;

// Stands for any larger COUNT, so that sums cannot overflow.
constexpr int64_t kMostDemanded = int64_t{1} << 32;

size_t DemandedBy(std::string_view count) {
  const int64_t number = resp::ParseInteger(count).value_or(0);
  return static_cast<size_t>(number > 0 ? std::min(number, kMostDemanded) : kMostDemanded);
}

// False: it reads the consumer's history, which is always there.
bool ReadGroupOptions(store::Argv argv, Demand& demand) {
  const size_t streams = demand.keys.size();
  const size_t end = argv.size() - 2 * streams - 1;
  demand.most = kMostDemanded;
  for (size_t i = 1; i + 1 < end; ++i) {
    if (resp::EqualsIgnoreCase(argv[i], "group")) {
      demand.group = argv[i + 1];
      i += 2;
    } else if (resp::EqualsIgnoreCase(argv[i], "count")) {
      demand.most = DemandedBy(argv[++i]);
    }
  }
  return std::ranges::all_of(argv.last(streams), [](std::string_view id) { return id == ">"; });
}

std::optional<KeyEffect> EffectOfZadd(store::Argv argv) {
  size_t pairs_at = 2;
  for (; pairs_at < argv.size(); ++pairs_at) {
    const auto is = [&](std::string_view word) {
      return resp::EqualsIgnoreCase(argv[pairs_at], word);
    };
    if (is("xx")) return std::nullopt;
    if (!is("nx") && !is("gt") && !is("lt") && !is("ch") && !is("incr")) break;
  }
  return KeyEffect{EffectKind::kFills, (argv.size() - pairs_at) / 2, store::Type::kZset};
}

// Only a range from one end says how many elements stay.
KeyEffect EffectOfLtrim(store::Argv argv) {
  const auto number = [](std::string_view text) {
    return std::clamp(resp::ParseInteger(text).value_or(1), -kMostDemanded, kMostDemanded);
  };
  const int64_t first = number(argv[2]);
  const int64_t last = number(argv[3]);
  if (first == 0 && last >= 0) return {EffectKind::kTrims, static_cast<size_t>(last + 1)};
  if (first < 0 && last == -1) return {EffectKind::kTrims, static_cast<size_t>(-first)};
  return {EffectKind::kMayTake};
}

// Of XADD or XTRIM. Nothing: it has no such option.
std::optional<size_t> MaxlenOf(store::Argv argv) {
  size_t at = resp::EqualsIgnoreCase(argv[2], "nomkstream") ? 3 : 2;
  if (!resp::EqualsIgnoreCase(argv[at], "maxlen") || at + 1 == argv.size()) return std::nullopt;
  ++at;
  if (argv[at] == "~" || argv[at] == "=") ++at;
  return at < argv.size() ? resp::ParseUnsigned(argv[at]) : std::nullopt;
}

KeyEffect EffectOfGroupRead(const store::CommandRow& row, store::Argv argv) {
  Demand demand;
  store::KeysOf(row, argv, demand.keys);
  if (!demand.keys.empty()) ReadGroupOptions(argv, demand);
  return {.kind = EffectKind::kMayTake, .group = demand.group};
}

// Nothing: the elements of its keys stay.
std::optional<KeyEffect> EffectOf(const store::CommandRow& row, store::Argv argv) {
  if (row.route != store::Route::kWrite) return std::nullopt;
  switch (row.opcode) {
    case Opcode::kLpush:
    case Opcode::kRpush:
      return KeyEffect{EffectKind::kAdds, argv.size() - 2, store::Type::kList};
    case Opcode::kXadd:
      return KeyEffect{EffectKind::kAdds, 1, store::Type::kStream};
    case Opcode::kZadd:
      return EffectOfZadd(argv);
    case Opcode::kZincrby:
      return KeyEffect{EffectKind::kFills, 1, store::Type::kZset};
    case Opcode::kLpushx:
    case Opcode::kRpushx:
    case Opcode::kLinsert:
      return KeyEffect{EffectKind::kMayAdd, 0, store::Type::kList};
    case Opcode::kLtrim:
      return EffectOfLtrim(argv);
    case Opcode::kXtrim:
      return KeyEffect{EffectKind::kTrims, MaxlenOf(argv).value_or(0)};
    case Opcode::kXreadgroup:
      return EffectOfGroupRead(row, argv);
    case Opcode::kExpire:
    case Opcode::kPexpire:
      if (resp::ParseInteger(argv[2]) > 0) return std::nullopt;
      break;
    // Workers send these for entries that they have got already.
    case Opcode::kXack:
    case Opcode::kXackdel:
    case Opcode::kXnack:
    case Opcode::kXdel:
    case Opcode::kXdelex:
    case Opcode::kXclaim:
    case Opcode::kXautoclaim:
    case Opcode::kXgroupCreateconsumer:
    case Opcode::kPersist:
      return std::nullopt;
    case Opcode::kRename:
    case Opcode::kRenamenx:
    case Opcode::kMove:
    case Opcode::kXgroupSetid:
      return KeyEffect{};
    default:
      break;
  }
  const bool may_add = row.Has(store::kFlagDenyOom) || store::IsScript(row);
  return KeyEffect{may_add ? EffectKind::kUnknown : EffectKind::kMayTake};
}

bool IsMove(const store::CommandRow& row) {
  return row.opcode == Opcode::kBlmove || row.opcode == Opcode::kBrpoplpush ||
         row.opcode == Opcode::kLmove || row.opcode == Opcode::kRpoplpush;
}

}  // namespace

std::optional<Demand> DemandOf(const store::CommandRow& row, store::Argv argv) {
  resp::Reply ignored = resp::Reply::Discard();
  if (!IsConsumer(row) || !store::CheckArity(row, argv.size()) ||
      !store::PatienceOf(row, argv, ignored).value_or(store::Patience()).waits) {
    return std::nullopt;
  }
  Demand demand{row.waits_for};
  store::KeysOf(row, argv, demand.keys);
  if (demand.keys.empty()) return std::nullopt;
  if (IsMove(row)) {
    demand.keys = {argv[1]};
    demand.destination = argv[2];
  } else if (demand.type == store::Type::kStream) {
    if (!ReadGroupOptions(argv, demand)) return std::nullopt;
  } else if (row.movable_keys.count_at != 0 && argv.size() > demand.keys.size() + 4) {
    demand.most = DemandedBy(argv.back());
  }
  return demand;
}

void ForEachEffect(
    const store::CommandRow& row, store::Argv argv, uint8_t database,
    absl::FunctionRef<void(uint8_t database, std::string_view key, KeyEffect)> visit) {
  store::ForEachStep(
      row, argv, database, [&](const store::CommandRow& step, store::Argv words, uint8_t number) {
        const std::optional<KeyEffect> effect = EffectOf(step, words);
        if (!effect) return;
        if (IsMove(step)) {
          visit(number, words[1], {EffectKind::kMayTake});
          return visit(number, words[2], {EffectKind::kMayAdd, 0, store::Type::kList});
        }
        if (const auto most = step.opcode == Opcode::kXadd ? MaxlenOf(words) : std::nullopt)
          visit(number, words[1], {EffectKind::kTrims, std::max<size_t>(*most, 1) - 1});
        store::KeyList keys;
        store::KeysOf(step, words, keys);
        for (const std::string_view key : keys) {
          if (step.reach != store::Reach::kOtherDatabase) {
            visit(number, key, *effect);
            continue;
          }
          for (uint8_t any = 0; any < store::kDatabases; ++any) visit(any, key, *effect);
        }
      });
}

bool ChangesAllKeys(const store::CommandRow& row, store::Argv argv) {
  bool changes = false;
  store::ForEachCommandIn(row, argv, [&](const store::CommandRow& step, store::Argv /*words*/) {
    changes |= step.opcode == Opcode::kFlushdb || step.opcode == Opcode::kFlushall ||
               step.opcode == Opcode::kSwapdb;
  });
  return changes;
}

}  // namespace kvorum::server
