// SPDX-License-Identifier: Apache-2.0
//
// Stores the result of ZUNIONSTORE, ZRANGESTORE, GEOSEARCHSTORE and similar commands.
#pragma once

#include <span>
#include <string_view>

#include "store/command/new_value.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

// Puts a sorted set of these members (see ZsetValue::Fill) in place of the key's value, and replies
// with their number.
inline void StoreMembers(Call& call, std::string_view key, std::span<const ScoredMember> members,
                         const KeyEvent& event) {
  constexpr size_t kBytesBesideName = 1 + sizeof(double) + ZsetValue::kIndexEntryBytes;
  uint64_t bytes = 0;
  for (const ScoredMember& one : members) bytes += kBytesBesideName + one.member.size();
  if (!call.Reserve(bytes)) return;
  call.Charge(price::Lookups(2 * members.size()) + 2 * price::Bytes(bytes));
  auto zset = MakeValue<ZsetValue>(call);
  zset->Fill(members);
  call.reply.Integer(static_cast<int64_t>(zset->size()));
  StoreValue(call, key, std::move(zset), event);
}

}  // namespace kvorum::store
