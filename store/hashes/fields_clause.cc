// SPDX-License-Identifier: Apache-2.0
#include "store/hashes/fields_clause.h"

#include <algorithm>

#include "store/command/call.h"
#include "store/command/options.h"
#include "store/hashes/hash_value.h"

namespace kvorum::store {

size_t FindFields(Argv argv, size_t from) {
  for (size_t at = from; at + 1 < argv.size(); ++at) {
    if (resp::EqualsIgnoreCase(argv[at], "fields")) return at;
  }
  return 0;
}

OptionsAndFields::OptionsAndFields(Argv argv, size_t from, size_t each, FeatureLevel level)
    : head(argv), at(FindFields(argv, from)) {
  if (at == 0) return;
  options.assign(argv.begin() + static_cast<ptrdiff_t>(from),
                 argv.begin() + static_cast<ptrdiff_t>(at));
  const uint64_t count = resp::ParseUnsigned(argv[at + 1]).value_or(0);
  const size_t end = at + 2 + std::min(count, argv.size()) * each;
  if (level < kNewCommandsLevel || count == 0 || end >= argv.size()) return;
  // Any other word means that numfields is too small.
  constexpr std::string_view kOptions[] = {"nx", "xx", "gt",   "lt",   "fnx",     "fxx",
                                           "ex", "px", "exat", "pxat", "keepttl", "persist"};
  const auto is_next = [&](std::string_view word) {
    return resp::EqualsIgnoreCase(argv[end], word);
  };
  if (std::ranges::none_of(kOptions, is_next)) return;
  options.insert(options.end(), argv.begin() + static_cast<ptrdiff_t>(end), argv.end());
  head = argv.first(end);
}

bool TakeFields(Argv argv, size_t at, size_t each, resp::Reply& reply, Argv& fields,
                std::string_view mismatch) {
  int64_t count = 0;
  if (at != 0) {
    Options options(argv, at + 1);
    count = options.Integer();
    if (!options.Finish(reply)) return false;
    fields = argv.subspan(at + 2);
  }
  if (count > 0 && fields.size() % each == 0 &&
      static_cast<uint64_t>(count) == fields.size() / each) {
    return true;
  }
  reply.Error(mismatch);
  return false;
}

bool TakeOnlyFields(Argv argv, resp::Reply& reply, Argv& fields, std::string_view mismatch) {
  if (FindFields(argv, 2) == 2) return TakeFields(argv, 2, 1, reply, fields, mismatch);
  reply.Error(kErrSyntax);
  return false;
}

bool CheckOnlyFields(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  Argv fields;
  return TakeOnlyFields(argv, error, fields);
}

bool ReserveFieldCopies(Call& call, Argv names) {
  const Record* const record = call.Find(call.Arg(1));
  if (record == nullptr || record->type() != Type::kHash) return true;
  const auto& hash = *static_cast<const HashValue*>(record->collection());
  call.Charge(price::Changes(names.size()));
  // The lookups are needed only for a price, or if a field can be too large.
  if (!call.in_script() && hash.DataBytes() <= call.most_scratch()) return true;
  size_t largest = 0;
  for (const std::string_view name : names) {
    const std::optional<HashField> field = hash.Find(name, call.now());
    const size_t bytes = field ? field->value.size() : 0;
    largest = std::max(largest, bytes);
    call.Charge(3 * price::Copy(bytes));
  }
  return call.ReserveScratch(largest);
}

}  // namespace kvorum::store
