// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/keys_ahead.h"

#include <algorithm>

#include "store/keyspace/keyspace.h"

namespace kvorum::store {

KeysAhead::KeysAhead(Keyspace& keyspace, std::span<const std::string_view> keys,
                     Database::Access access)
    : keyspace_(keyspace), outer_(keyspace.ExchangeKeysAhead(this)), keys_(keys), access_(access) {}

KeysAhead::~KeysAhead() { keyspace_.ExchangeKeysAhead(outer_); }

// The commands of an entry or a transaction mostly use one database.
void KeysAhead::Fetch() {
  const size_t count = std::min(keys_.size() - current_, located_.size());
  fetched_begin_ = current_;
  fetched_end_ = current_ + count;
  for (size_t i = 0; i < count; ++i) located_[i] = keyspace_.Locate(keys_[current_ + i]);
  const Database* const database = database_ < kDatabases ? keyspace_.Get(database_) : nullptr;
  if (database != nullptr && count > 1)
    database->Prefetch(std::span(located_).first(count), access_);
}

}  // namespace kvorum::store
