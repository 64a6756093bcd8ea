// SPDX-License-Identifier: Apache-2.0
//
// The facts that a node needs to run FT.* commands in several shards
// (server/node/cross_shard/search_fan_out.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "store/command/command.h"

namespace kvorum::store::search {

// The work that a client's request needs of all shards.
enum class Spread : uint8_t {
  kNone,
  kQuery,     // a part of each (store/search/parts.h)
  kCursor,    // the reply of the one that has the cursor
  kDeletion,  // FT.DROPINDEX with DD
};
[[nodiscard]] Spread SpreadOf(const CommandRow& row, Argv argv);
// Such a change gets a stamp (store/keyspace/stamped_indexes.h).
[[nodiscard]] bool ChangesDefinitions(const CommandRow& row);

// For kQuery and kDeletion: the form of the request whose reply is a part. That of a deletion keeps
// the definition, and has kOnlyCheck or a CheckedIndex's definition in place of DD.
[[nodiscard]] Opcode PartFormOf(const CommandRow& row);
inline constexpr std::string_view kOnlyCheck = "CHECK";
// The arguments without those that a form has added.
[[nodiscard]] Argv ClientWordsOf(const CommandRow& row, Argv argv);

// The result of a check. The deletion names both, because an alias or a name can pass to another
// index meanwhile.
struct CheckedIndex {
  std::string name;
  std::string definition;
};
[[nodiscard]] CheckedIndex CheckedIndexOf(std::string_view part);

// Whether the parts have one definition, and each slot exactly once.
[[nodiscard]] bool PartsAgree(Argv parts);

// Of all parts of a query. They must fit into one request.
inline constexpr size_t kMaxPartsBytes = size_t{512} << 20;
inline constexpr std::string_view kErrPartsTooLarge =
    "ERR the shards' results are too large to merge: ask for fewer results or properties";
inline constexpr std::string_view kErrPartsDiffer =
    "TRYAGAIN the shards do not agree on their slots or on the definition of the index";
inline constexpr std::string_view kErrShardsInTransaction =
    "ERR this cluster has several shards, and a transaction covers only one: send the command "
    "outside of MULTI";
inline constexpr std::string_view kErrNoIndexToChange = "Unknown Index name";
inline constexpr std::string_view kErrNoCursor = "Cursor not found";

}  // namespace kvorum::store::search
