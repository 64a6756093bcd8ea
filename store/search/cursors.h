// SPDX-License-Identifier: Apache-2.0
//
// The unread parts of aggregations. They are this node's own, and followers forward all commands
// with cursors, so that each connection of a pool finds them at the leader.
//
// Each page has a new number. So a read that is sent again gets an error, and does not skip a page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "store/search/query_memory.h"
#include "store/search/schema.h"
#include "store/search/table.h"

namespace kvorum::store::search {

struct Cursor {
  explicit Cursor(std::shared_ptr<QueryMemory> all) : memory(std::move(all)) {}

  [[nodiscard]] size_t Bytes() const {
    size_t bytes = sizeof(Cursor) + rest.bytes();
    for (const auto* const texts : {&prefixes, &columns}) {
      for (const std::string& text : *texts) bytes += sizeof(std::string) + text.size();
    }
    return bytes;
  }

  std::weak_ptr<const Schema> schema;
  std::vector<std::string> prefixes;
  std::string user;  // empty for all users without limits
  std::vector<std::string> columns;
  Tuples rest;
  size_t page_size = 0;
  Micros most_idle_us = 0;
  Micros expires_at = 0;
  MemoryShare memory;
};

using Cursors = std::map<uint64_t, std::unique_ptr<Cursor>>;

}  // namespace kvorum::store::search
