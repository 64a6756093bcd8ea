// SPDX-License-Identifier: Apache-2.0
//
// ACL LOG: what this node has refused lately. Equal refusals within a minute are one entry.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "store/users/denial.h"

namespace kvorum::server {

class AccessLog {
 public:
  struct Entry {
    store::Denial denial;
    std::string_view context;  // "toplevel", "multi" or "lua"
    std::string user;
    std::string client;  // its line of CLIENT LIST
    UnixMs created = 0;
    UnixMs updated = 0;
    uint64_t id = 0;
    uint64_t count = 1;
  };

  void Add(Entry entry, UnixMs now, size_t most) {
    entry.denial.object = entry.denial.object.substr(0, kMostNameBytes);
    entry.user = entry.user.substr(0, kMostNameBytes);
    const auto end = entries_.begin() + std::min(std::ssize(entries_), kCompared);
    const auto same = std::find_if(entries_.begin(), end, [&](const Entry& old) {
      return old.denial.reason == entry.denial.reason && old.denial.object == entry.denial.object &&
             old.context == entry.context && old.user == entry.user &&
             now - old.updated <= kGroupMs;
    });
    entry.updated = now;
    entry.created = same == end ? now : same->created;
    entry.id = same == end ? next_id_++ : same->id;
    if (same != end) {
      entry.count += same->count;
      entries_.erase(same);
    }
    entries_.push_front(std::move(entry));
    while (entries_.size() > most) entries_.pop_back();
  }
  void Clear() { entries_.clear(); }
  // The newest first.
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }

 private:
  static constexpr ptrdiff_t kCompared = 10;
  static constexpr UnixMs kGroupMs = 60'000;
  static constexpr size_t kMostNameBytes = 1024;

  std::deque<Entry> entries_;
  uint64_t next_id_ = 0;
};

}  // namespace kvorum::server
