// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/key_watchers.h"

#include <algorithm>
#include <string>

#include "server/node/session/session.h"

namespace kvorum::server {

void KeyWatchers::Watch(Session& session, uint8_t database, std::string_view key) {
  store::WatchedKey watched{database, std::string(key)};
  std::vector<Session*>& watchers = sessions_[watched];
  if (std::find(watchers.begin(), watchers.end(), &session) != watchers.end()) return;
  watchers.push_back(&session);
  session.watched.push_back(std::move(watched));
}

void KeyWatchers::Unwatch(Session& session) {
  for (const store::WatchedKey& watched : session.watched) {
    const auto it = sessions_.find(watched);
    std::erase(it->second, &session);
    if (it->second.empty()) sessions_.erase(it);
  }
  session.watched.clear();
  session.across.watched.clear();
  session.watch_broken = false;
}

void KeyWatchers::DiscardTransaction(Session& session) {
  session.transaction = nullptr;
  Unwatch(session);
}

void KeyWatchers::OnChange(const store::Change& change) {
  const auto tell = [](const std::vector<Session*>& sessions) {
    for (Session* session : sessions) session->watch_broken = true;
  };
  const store::WatchedKey changed{change.database, change.key};
  if (!change.whole_database) {
    const auto it = sessions_.find(changed);
    if (it != sessions_.end()) tell(it->second);
    return;
  }
  for (auto it = sessions_.lower_bound(changed);
       it != sessions_.end() && it->first.database == change.database; ++it) {
    tell(it->second);
  }
}

void KeyWatchers::BreakAll() {
  for (const auto& [key, sessions] : sessions_) {
    for (Session* session : sessions) session->watch_broken = true;
  }
}

}  // namespace kvorum::server
