// SPDX-License-Identifier: Apache-2.0
//
// WATCH: the clients that watch keys, and whether a key has changed. This node sees every change
// when it applies the log. Changes that it has not applied yet are found when EXEC is executed
// (store/keyspace/recent_changes.h).
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "store/entry/exec.h"
#include "store/keyspace/change_feed.h"

namespace kvorum::server {

struct Session;

class KeyWatchers {
 public:
  void Watch(Session& session, uint8_t database, std::string_view key);
  // For UNWATCH, EXEC, DISCARD, and when the client is gone.
  void Unwatch(Session& session);
  // Ends the session's transaction, if it has one, together with its watches.
  void DiscardTransaction(Session& session);
  void OnChange(const store::Change& change);
  // A snapshot has replaced the state, so any key may have changed.
  void BreakAll();
  [[nodiscard]] bool empty() const { return sessions_.empty(); }

 private:
  std::map<store::WatchedKey, std::vector<Session*>> sessions_;
};

}  // namespace kvorum::server
