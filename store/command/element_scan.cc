// SPDX-License-Identifier: Apache-2.0
#include "store/command/element_scan.h"

#include <algorithm>

#include "store/command/call.h"
#include "store/command/errors.h"
#include "store/command/options.h"

namespace kvorum::store {

std::optional<uint64_t> ParseCursor(std::string_view text) {
  const bool sign = text.starts_with('-') || text.starts_with('+');
  const auto cursor = resp::ParseUnsigned(text.substr(sign ? 1 : 0));
  return cursor.has_value() && text.starts_with('-') ? 0 - *cursor : cursor;
}

bool ElementScan::ParseCursor(std::string_view text, resp::Reply& reply) {
  const auto parsed = store::ParseCursor(text);
  if (!parsed.has_value()) reply.Error(kErrCursor);
  cursor = parsed.value_or(0);
  return parsed.has_value();
}

bool ElementScan::ParseOptions(Call& call, size_t from) {
  Options options(call.argv, from);
  while (options.Next()) {
    if (options.Is("count") && options.HasMore()) {
      const int64_t wanted = options.Integer();
      if (wanted < 1) options.Syntax();
      count = std::min(static_cast<size_t>(wanted), call.most_items());
    } else if (options.Is("match") && options.HasMore()) {
      match.emplace(options.Argument());
    } else if (options.Is("novalues")) {
      values = false;
    } else {
      options.Syntax();
    }
  }
  return options.Finish(call.reply);
}

uint64_t ElementScan::Price() const {
  return price::Lookups(seen) + price::Bytes(seen_bytes) + (match ? match->Price(seen_bytes) : 0);
}

void ElementScan::ReplyHeader(resp::Reply& reply, uint64_t next, size_t elements) {
  char digits[resp::kIntegerChars];
  reply.Array(2);
  reply.Bulk(resp::FormatUnsigned(next, digits));
  reply.Array(elements);
}

}  // namespace kvorum::store
