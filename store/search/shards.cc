// SPDX-License-Identifier: Apache-2.0
#include "store/search/shards.h"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "resp/format.h"
#include "store/command/opcode.h"
#include "store/search/parts.h"
#include "store/search/search_tables.h"

namespace kvorum::store::search {
namespace {

// A form keeps the name of its command, so that ACL rules apply to it.
CommandRow FormWith(Opcode opcode, std::span<const CommandRow> rows, std::string_view name) {
  CommandRow row = *std::ranges::find(rows, name, &CommandRow::name);
  row.opcode = opcode;
  row.flags |= kFlagSkipMonitor;
  if (row.route == Route::kWrite) {
    row.arity = 3;
    row.handler = DeleteDocumentsOfShard;
  } else {
    row.arity = -std::abs(row.arity) - 2;
    row.flags |= kFlagSliced;
  }
  return row;
}

}  // namespace

std::span<const CommandRow> PartCommands() {
  static const std::array rows = {
      FormWith(Opcode::kFtSearchPart, QueryCommands(), "ft.search"),
      FormWith(Opcode::kFtAggregatePart, AggregateCommands(), "ft.aggregate"),
      FormWith(Opcode::kFtTagvalsPart, IndexInfoCommands(), "ft.tagvals"),
      FormWith(Opcode::kFtInfoPart, IndexInfoCommands(), "ft.info"),
      FormWith(Opcode::kFtHybridPart, HybridCommands(), "ft.hybrid"),
      FormWith(Opcode::kFtSpellcheckPart, SpellingCommands(), "ft.spellcheck"),
      FormWith(Opcode::kFtDeleteDocuments, DefinitionCommands(), "ft.dropindex")};
  return rows;
}

Opcode PartFormOf(const CommandRow& row) {
  const std::span<const CommandRow> forms = PartCommands();
  const auto form = std::ranges::find(forms, row.name, &CommandRow::name);
  return form == forms.end() ? kNoOpcode : form->opcode;
}

Spread SpreadOf(const CommandRow& row, Argv argv) {
  if (row.topic() != Topic::kSearch) return Spread::kNone;
  if (row.opcode == Opcode::kFtDropindex && argv.size() == 3 &&
      resp::EqualsIgnoreCase(argv[2], "DD"))
    return Spread::kDeletion;
  if (row.opcode != kNoOpcode) return Spread::kNone;
  // FT.CURSOR is the only container.
  if (row.name != row.ShortName()) return Spread::kCursor;
  return PartFormOf(row) == kNoOpcode ? Spread::kNone : Spread::kQuery;
}

Argv ClientWordsOf(const CommandRow& row, Argv argv) {
  const bool is_query = row.topic() == Topic::kSearch && row.route == Route::kRead;
  return is_query ? FormOf(row, argv).request : argv;
}

bool ChangesDefinitions(const CommandRow& row) {
  return row.topic() == Topic::kSearch && row.route == Route::kWrite &&
         row.opcode != Opcode::kFtDeleteDocuments;
}

}  // namespace kvorum::store::search
