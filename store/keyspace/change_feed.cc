// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/change_feed.h"

#include <bitset>

#include "store/keyspace/limits.h"

namespace kvorum::store {

// As in a reply, only further changes are refused, so one message of any size fits.
void ChangeFeed::Add(Change change) {
  if (bytes_ > most_bytes_) Collapse();
  bytes_ += sizeof(Change) + change.key.size() + (change.message ? change.message->size() : 0);
  // The last doubling would go far beyond the limit.
  const size_t most = most_bytes_ / sizeof(Change) + kDatabases + 1;
  if (changes_.size() == changes_.capacity() && changes_.size() > most / 4) changes_.reserve(most);
  changes_.push_back(std::move(change));
}

void ChangeFeed::Collapse() {
  std::bitset<kDatabases> changed;
  for (const Change& change : Take()) {
    dropped_.messages |= change.message.has_value();
    dropped_.events |= change.event != nullptr;
    if (!change.message) changed.set(change.database);
  }
  for (uint8_t database = 0; database < kDatabases; ++database) {
    if (changed[database]) changes_.push_back({.database = database, .whole_database = true});
  }
}

}  // namespace kvorum::store
