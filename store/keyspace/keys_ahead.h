// SPDX-License-Identifier: Apache-2.0
//
// The keys that are about to be looked up: those of one command, or the first key of each command
// of an entry or a transaction. Their memory is fetched for a group of them at a time, so that the
// thread waits once and not for each key. Databases recognise such a key by its address, and do not
// hash it again.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "store/keyspace/database.h"

namespace kvorum::store {

class Keyspace;

// It applies while it lives, unless a newer one does.
class KeysAhead {
 public:
  // The bytes of the keys must not change or be freed meanwhile.
  KeysAhead(Keyspace& keyspace, std::span<const std::string_view> keys, Database::Access access);
  KeysAhead(const KeysAhead&) = delete;
  KeysAhead& operator=(const KeysAhead&) = delete;
  ~KeysAhead();

  // This key is next.
  void Reach(size_t number, uint8_t database) {
    current_ = number;
    database_ = database;
    if (number >= fetched_end_ || number < fetched_begin_) Fetch();
  }
  // Null: it is neither the current key nor the next one.
  const LocatedKey* Find(std::string_view key) {
    if (!Is(current_, key)) {
      if (!Is(current_ + 1, key)) return nullptr;
      Reach(current_ + 1, database_);
    }
    return &located_[current_ - fetched_begin_];
  }

 private:
  [[nodiscard]] bool Is(size_t number, std::string_view key) const {
    return number < keys_.size() && key.data() == keys_[number].data() &&
           key.size() == keys_[number].size() && fetched_end_ > 0;
  }
  void Fetch();

  Keyspace& keyspace_;
  KeysAhead* outer_;
  std::span<const std::string_view> keys_;
  Database::Access access_;
  uint8_t database_ = 0;
  size_t current_ = 0;
  size_t fetched_begin_ = 0;
  size_t fetched_end_ = 0;
  std::array<LocatedKey, Database::kPrefetchKeys> located_;
};

}  // namespace kvorum::store
