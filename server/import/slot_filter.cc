// SPDX-License-Identifier: Apache-2.0
#include "server/import/slot_filter.h"

#include <algorithm>

#include "resp/format.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "store/command/keys.h"
#include "store/command/opcode.h"
#include "store/entry/exec.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {
namespace {

bool TreatsKeysAlike(const store::CommandRow& row) {
  return row.route == store::Route::kWrite &&
         (row.merge != store::Merge::kNone || row.Has(store::kFlagImportDivides));
}

// A master replicates the expiry and the eviction of an orphan.
bool OnlyDeletes(const store::CommandRow& row) {
  return row.opcode == store::Opcode::kDel || row.opcode == store::Opcode::kUnlink ||
         row.opcode == store::Opcode::kHdel;
}

bool Flushes(const store::CommandRow* row, store::Argv argv) {
  if (row != nullptr) return row->Has(store::kFlagWholeDatabase);
  return argv.size() > 1 && resp::EqualsIgnoreCase(argv[0], "cluster") &&
         resp::EqualsIgnoreCase(argv[1], "flushslot");
}

}  // namespace

SlotFilter::SlotFilter(const SlotSet& own, const SlotSet& of_source, bool takes_functions)
    : takes_functions_(takes_functions) {
  for (uint32_t slot = 0; slot < store::kSlots; ++slot) {
    own_[slot] = own.Has(slot);
    of_source_[slot] = of_source.Has(slot);
  }
}

std::string SlotFilter::CutDown(const store::CommandRow* row, std::vector<std::string_view>& argv,
                                Findings& findings) const {
  const auto is_own = [this](std::string_view key) {
    const uint16_t slot = store::SlotOf(key);
    return own_[slot] && of_source_[slot];
  };
  if (row == nullptr || !store::CheckArity(*row, argv.size())) {
    if (resp::EqualsIgnoreCase(argv[0], "cluster"))
      return "slots are moving: finish the resharding of the source first";
    // One shard passes a message on to all nodes.
    const bool publishes =
        resp::EqualsIgnoreCase(argv[0], "publish") || resp::EqualsIgnoreCase(argv[0], "spublish");
    if (publishes && argv.size() == 3 && !is_own(argv[1])) argv.clear();
    return {};
  }
  store::KeyList keys;
  store::KeysOf(*row, argv, keys);
  if (!takes_functions_ && resp::EqualsIgnoreCase(argv[0], "function")) argv.clear();
  for (const std::string_view key : keys) {
    if (of_source_[store::SlotOf(key)] || OnlyDeletes(*row)) continue;
    if (findings.foreign_writes++ == 0) findings.foreign_key = store::PlainLine(key);
  }
  const auto own_keys = static_cast<size_t>(std::ranges::count_if(keys, is_own));
  if (own_keys == keys.size()) return {};
  if (own_keys == 0) {
    argv.clear();
    return {};
  }
  if (!TreatsKeysAlike(*row)) {
    return store::PlainLine(argv[0]) + " '" + store::PlainLine(keys[0]) +
           "' has keys of two shards: use hash tags, or import into one shard";
  }
  const auto step = static_cast<size_t>(row->keys.step);
  size_t kept = 1;
  for (size_t at = 1; at + step <= argv.size(); at += step) {
    if (!is_own(argv[at])) continue;
    for (size_t i = 0; i < step; ++i) argv[kept++] = argv[at + i];
  }
  argv.resize(kept);
  return {};
}

SlotFilter::Findings SlotFilter::Apply(store::ImportPiece& piece) const {
  Findings findings;
  if (own_.all() && of_source_.all()) return findings;
  std::string kept;
  std::vector<std::string_view> argv;
  for (Reader steps(piece.steps); steps.remaining() > 0;) {
    const uint64_t place = steps.Varint();
    uint8_t database = 0;
    KV_CHECK(store::DecodeStep(steps.String(), database, argv));
    const store::CommandRow* const row = store::StoreIndex().FindFor(argv);
    if (Flushes(row, argv) && !of_source_.all()) return {.flushes = true};
    if (std::string failure = CutDown(row, argv, findings); !failure.empty()) {
      piece = {store::ImportPiece::Kind::kFailure, std::move(failure)};
      return {};
    }
    if (!argv.empty()) store::AppendImportStep(kept, place, database, argv);
  }
  piece.steps = std::move(kept);
  return findings;
}

}  // namespace kvorum::server
