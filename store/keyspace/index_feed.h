// SPDX-License-Identifier: Apache-2.0
//
// Collects the changes that concern this node's search indexes, until store/search/engine.h takes
// them: at the end of the command, or earlier if there are many. It is no part of the state.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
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
  // For Relieve. It must call Take.
  void SetTaker(std::function<void()> take) { take_ = std::move(take); }

  void NoteKey(std::string_view key) {
    if (!prefixes_.MayMatch(key) || (!news_.keys.empty() && news_.keys.back() == key)) return;
    key_bytes_ += BytesOf(news_.keys.emplace_back(key));
    has_news_ = true;
  }
  void NoteSlots(const SlotSet& slots) {
    for (const SlotRange range : slots.ranges) news_.slots = news_.slots.With(range);
    has_news_ = true;
  }
  void NoteAllKeys() { has_news_ = news_.all_keys = true; }
  void NoteDefinitions() { has_news_ = news_.definitions = true; }

  // A command that changes any number of keys calls this between two changes. A document that
  // changes again and again is still indexed only once.
  void Relieve() {
    if (key_bytes_ <= kMostKeyBytes) return;
    std::vector<std::string>& keys = news_.keys;
    std::ranges::sort(keys);
    keys.erase(std::ranges::unique(keys).begin(), keys.end());
    key_bytes_ = 0;
    for (const std::string& key : keys) key_bytes_ += BytesOf(key);
    if (key_bytes_ > kMostKeyBytes / 2) take_();
  }

  [[nodiscard]] bool has_news() const { return has_news_; }
  [[nodiscard]] News Take() {
    has_news_ = false;
    key_bytes_ = 0;
    return std::exchange(news_, {});
  }

 private:
  static constexpr size_t kMostKeyBytes = size_t{256} << 10;

  static size_t BytesOf(const std::string& key) { return sizeof(std::string) + key.size(); }

  PrefixFilter prefixes_;
  std::function<void()> take_;  // set whenever there are prefixes
  size_t key_bytes_ = 0;
  bool has_news_ = true;  // a loaded keyspace replaces everything
  News news_{.definitions = true, .all_keys = true, .keys = {}};
};

}  // namespace kvorum::store
