// SPDX-License-Identifier: Apache-2.0
#include "store/command/element_scan.h"

#include <algorithm>

#include "store/command/call.h"
#include "store/command/errors.h"
#include "store/command/options.h"

namespace kvorum::store {

bool ElementScan::ParseCursor(std::string_view text, resp::Reply& reply) {
  const auto parsed = format.Parse(text);
  if (!parsed.has_value()) reply.Error(kErrCursor);
  cursor = parsed.value_or(0);
  return parsed.has_value();
}

bool ElementScan::ParseOptions(Call& call, size_t from, Type type) {
  bool no_values = false;
  bool no_scores = false;
  Options options(call.argv, from);
  while (options.Next()) {
    if (options.Is("count") && options.HasMore()) {
      const int64_t wanted = options.Integer();
      if (wanted < 1) options.Syntax();
      step.count = std::min(static_cast<size_t>(wanted), call.most_items());
    } else if (options.Is("match") && options.HasMore()) {
      match.emplace(options.Argument());
    } else if (options.Is("novalues")) {
      no_values = true;
    } else if (call.feature_level() >= kNewCommandsLevel && options.Is("noscores")) {
      no_scores = true;
    } else {
      options.Syntax();
    }
  }
  if (no_values && type != Type::kHash)
    options.Fail("ERR NOVALUES option can only be used in HSCAN");
  if (no_scores && type != Type::kZset)
    options.Fail("ERR NOSCORES option can only be used in ZSCAN");
  values = !no_values && !no_scores;
  return options.Finish(call.reply);
}

uint64_t ElementScan::Price() const {
  return price::Lookups(seen) + price::Bytes(seen_bytes) + (match ? match->Price(seen_bytes) : 0);
}

void ElementScan::ReplyHeader(resp::Reply& reply, uint64_t next, size_t elements) const {
  format.Reply(reply, next);
  reply.Array(elements);
}

}  // namespace kvorum::store
