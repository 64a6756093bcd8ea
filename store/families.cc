// SPDX-License-Identifier: Apache-2.0
#include "store/command/families.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <vector>

#include "store/command/type_row.h"
#include "store/geo/geo_tables.h"
#include "store/keys/key_tables.h"
#include "store/lua/lua_tables.h"
#include "store/search/search_tables.h"

namespace kvorum::store {

std::span<const std::span<const CommandRow>> StoreFamilies() {
  static const std::vector<std::span<const CommandRow>> families = [] {
    std::vector<std::span<const CommandRow>> all;
    const auto add = [&all](std::span<const CommandTable> tables) {
      std::ranges::transform(tables, std::back_inserter(all),
                             [](CommandTable table) { return table(); });
    };
    for (const TypeRow* const type : TypeRows()) add(type->commands);
    add(kKeyTables);
    add(kGeoTables);
    add(kLuaTables);
    add(search::kTables);
    all.insert(all.end(), {ReplicaOfCommands(), CaptureCommands()});
    return all;
  }();
  return families;
}

std::span<const std::span<const CommandRow>> LogOnlyFamilies() {
  static const std::array families = {
      FeatureCommands(),        TransactionCommands(), EvictionCommands(),
      UserCommands(),           AsUserCommands(),      ImportCommands(),
      ReplicationCommands(),    GroupNoteCommands(),   MergeSharedCommands(),
      SharedFunctionCommands(), FileEditCommands(),    SubscriberNoteCommands(),
      MigrationCommands(),      KeyHoldCommands(),     search::PartCommands()};
  return families;
}

const CommandIndex& StoreIndex() {
  static const CommandIndex index = [] {
    CommandIndex built;
    for (const auto family : StoreFamilies()) built.Add(family);
    for (const auto family : LogOnlyFamilies()) built.AddLogOnly(family);
    return built;
  }();
  return index;
}

}  // namespace kvorum::store
