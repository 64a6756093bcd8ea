// SPDX-License-Identifier: Apache-2.0
//
// Collects the changes that concern this node's search indexes, until store/search/engine.h takes
// them at the end of the command. It is no part of the state.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/slots.h"
#include "store/keyspace/prefix_filter.h"

namespace kvorum::store {

class IndexFeed {
 public:
  struct News {
    bool definitions = false;
    bool all_keys = false;                  // database 0 was replaced
    std::vector<std::string> keys;          // of database 0; with repetitions
    SlotSet slots = SlotSet::Of(kNoSlots);  // the shard has gained or lost them, with their keys
  };

  void Listen(PrefixFilter prefixes) { prefixes_ = std::move(prefixes); }

  void NoteKey(std::string_view key) {
    if (!prefixes_.MayMatch(key) || (!news_.keys.empty() && news_.keys.back() == key)) return;
    news_.keys.emplace_back(key);
    has_news_ = true;
  }
  void NoteSlots(const SlotSet& slots) {
    for (const SlotRange range : slots.ranges) news_.slots = news_.slots.With(range);
    has_news_ = true;
  }
  void NoteAllKeys() { has_news_ = news_.all_keys = true; }
  void NoteDefinitions() { has_news_ = news_.definitions = true; }

  [[nodiscard]] bool has_news() const { return has_news_; }
  [[nodiscard]] News Take() {
    has_news_ = false;
    return std::exchange(news_, {});
  }

 private:
  PrefixFilter prefixes_;
  bool has_news_ = true;  // a loaded keyspace replaces everything
  News news_{.definitions = true, .all_keys = true, .keys = {}};
};

}  // namespace kvorum::store
