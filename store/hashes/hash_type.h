// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>

#include "store/command/type_row.h"

namespace kvorum::store {

extern const TypeRow kHashType;
[[nodiscard]] std::map<std::string_view, std::string_view> ShownFields(const ShownValue& hash);

std::span<const CommandRow> HashCommands();           // hashes.cc
std::span<const CommandRow> HashIterationCommands();  // hash_iteration.cc
std::span<const CommandRow> HashExpiryCommands();     // hash_expiry.cc
std::span<const CommandRow> HashExtendedCommands();   // hash_extended.cc

// rdb_hash.cc
class HashValue;
bool LoadRdb(RdbType type, RdbReader& in, HashValue& hash);
std::unique_ptr<RdbValueWriter> WriteHashRdb(const Collection& hash, const RdbPurpose& purpose);

}  // namespace kvorum::store
