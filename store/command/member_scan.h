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

// write(element) writes `replies` replies for each element. MATCH is compared with
// T::NameOf(element).
template <class T, class Write>
void ReplyMemberScan(Call& call, size_t replies, const Write& write) {
  ElementScan scan;
  if (!scan.ParseCursor(call.Arg(2), call.reply)) return;
  const T* content = nullptr;
  if (!call.Want(call.Arg(1), content)) return;
  std::vector<std::string_view> elements;
  uint64_t next = 0;
  if (content != nullptr) {
    if (!scan.ParseOptions(call, 3)) return;
    if (!scan.values) return call.reply.Error("ERR NOVALUES option can only be used in HSCAN");
    next = content->Scan(scan.cursor, scan.count, [&](std::string_view element) {
      if (scan.Matches(T::NameOf(element))) elements.push_back(element);
    });
  }
  // A sorted set finds each member through its index.
  call.Charge(scan.Price() + (T::kType == Type::kZset ? price::Lookups(3 * scan.seen) : 0));
  ElementScan::ReplyHeader(call.reply, next, elements.size() * replies);
  for (const std::string_view element : elements) write(element);
}

}  // namespace kvorum::store
