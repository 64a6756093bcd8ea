// SPDX-License-Identifier: Apache-2.0
//
// SSCAN and ZSCAN.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "store/command/call.h"
#include "store/command/element_scan.h"

namespace kvorum::store {

// write_score(element) follows each member of a sorted set.
template <class T, class WriteScore>
void ReplyMemberScan(Call& call, const WriteScore& write_score) {
  ElementScan scan(call.feature_level());
  if (!scan.ParseCursor(call.Arg(2), call.reply)) return;
  const T* content = nullptr;
  if (!call.Want(call.Arg(1), content)) return;
  std::vector<std::string_view> elements;
  uint64_t next = 0;
  if (content != nullptr) {
    if (!scan.ParseOptions(call, 3, T::kType)) return;
    next = content->Scan(scan.cursor, scan.step, [&](std::string_view element) {
      if (scan.Matches(T::NameOf(element))) elements.push_back(element);
    });
  }
  // A sorted set finds each member through its index.
  call.Charge(scan.Price() + (T::kType == Type::kZset ? price::Lookups(3 * scan.seen) : 0));
  const bool scores = T::kType == Type::kZset && scan.values;
  scan.ReplyHeader(call.reply, next, elements.size() * (scores ? 2 : 1));
  for (const std::string_view element : elements) {
    call.reply.Bulk(T::NameOf(element));
    if (scores) write_score(element);
  }
}

}  // namespace kvorum::store
