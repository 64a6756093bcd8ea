// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/tracking.h"

#include <algorithm>
#include <utility>

#include "resp/reply.h"

namespace kvorum::server {
namespace {

bool Broadcasts(const Session& session) {
  return session.tracking->mode == ClientTracking::Mode::kBroadcast;
}

size_t CommonBytes(std::string_view a, std::string_view b) {
  const size_t size = std::min(a.size(), b.size());
  return static_cast<size_t>(
      std::mismatch(a.begin(), a.begin() + static_cast<ptrdiff_t>(size), b.begin()).first -
      a.begin());
}

}  // namespace

void Tracking::Start(Session& session, ClientTracking options) {
  if (session.tracking != nullptr) options.prefixes.merge(session.tracking->prefixes);
  for (const std::string& prefix : options.prefixes) prefixes_[prefix].clients.insert(session.id);
  session.tracking = std::make_unique<ClientTracking>(std::move(options));
  clients_[session.id] = &session;
}

void Tracking::Stop(Session& session) {
  if (session.tracking == nullptr) return;
  for (const std::string& prefix : session.tracking->prefixes) {
    const auto audience = prefixes_.find(prefix);
    audience->second.clients.erase(session.id);
    if (audience->second.clients.empty()) prefixes_.erase(audience);
  }
  session.tracking = nullptr;
  clients_.erase(session.id);
  if (!clients_.empty()) return;
  readers_.clear();
  items_ = name_bytes_ = 0;
}

bool Tracking::Remembers(const Session& session, uint64_t sequence) {
  if (session.tracking == nullptr || Broadcasts(session)) return false;
  std::deque<uint64_t>& excepted = session.tracking->excepted;
  while (!excepted.empty() && excepted.front() < sequence) excepted.pop_front();
  const bool excepts = !excepted.empty() && excepted.front() == sequence;
  switch (session.tracking->mode) {
    case ClientTracking::Mode::kOptIn:
      return excepts;
    case ClientTracking::Mode::kOptOut:
      return !excepts;
    default:
      return true;
  }
}

void Tracking::Remember(const Session& session, const std::vector<std::string>& keys, size_t most) {
  for (const std::string& key : keys) {
    std::vector<uint64_t>& readers = readers_[key];
    if (readers.empty()) name_bytes_ += key.size();
    if (std::ranges::binary_search(readers, session.id)) continue;
    if (readers.size() == readers.capacity()) {
      items_ -= std::erase_if(readers, [this](uint64_t id) { return !clients_.contains(id); });
      readers.reserve(2 * readers.size());
    }
    readers.insert(std::ranges::lower_bound(readers, session.id), session.id);
    ++items_;
  }
  while ((most != 0 && readers_.size() > most) || bytes() > most_bytes_) {
    auto next = readers_.upper_bound(hand_);
    if (next == readers_.end()) next = readers_.begin();
    hand_ = next->first;
    GiveUp(next, nullptr);
  }
}

void Tracking::Follow(std::span<const store::Change> changes, const Session* by) {
  if (changes.empty() || empty()) return;
  bool flushed = false;
  for (const store::Change& change : changes) {
    if (change.message) continue;
    if (!change.whole_database) {
      Invalidate(change.key, by);
    } else if (!std::exchange(flushed, true)) {
      InvalidateAll();
    }
  }
  TellPrefixes(by);
}

void Tracking::InvalidateAll() {
  readers_.clear();
  items_ = name_bytes_ = 0;
  for (const auto& [id, session] : clients_) Tell(*session, nullptr);
}

void Tracking::Invalidate(std::string_view key, const Session* by) {
  if (!prefixes_.empty()) NoteForPrefixes(key);
  const auto readers = readers_.find(key);
  if (readers != readers_.end()) GiveUp(readers, by);
}

void Tracking::GiveUp(Readers::iterator readers, const Session* by) {
  const std::vector<std::string_view> key{readers->first};
  items_ -= readers->second.size();
  name_bytes_ -= readers->first.size();
  for (const uint64_t id : readers->second) {
    const auto client = clients_.find(id);
    if (client == clients_.end() || Broadcasts(*client->second)) continue;
    if (client->second == by && by->tracking->no_loop) continue;
    Tell(*client->second, &key);
  }
  readers_.erase(readers);
}

// Looks for prefixes of the key, from the longest to the shortest. In the map's order all of them
// stand at or before the key, so each look-up skips everything between.
void Tracking::NoteForPrefixes(std::string_view key) {
  for (std::string_view rest = key;;) {
    auto found = prefixes_.upper_bound(rest);
    if (found == prefixes_.begin()) return;
    --found;
    const std::string& prefix = found->first;
    if (!rest.starts_with(prefix)) {
      rest = rest.substr(0, CommonBytes(rest, prefix));
      continue;
    }
    Audience& audience = found->second;
    if (audience.changed.empty()) to_tell_.push_back(&audience);
    audience.changed.push_back(key);
    if (prefix.empty()) return;
    rest = rest.substr(0, prefix.size() - 1);
  }
}

// Sends one message for each prefix and client. It names each key once.
void Tracking::TellPrefixes(const Session* by) {
  for (Audience* audience : std::exchange(to_tell_, {})) {
    std::vector<std::string_view> keys = std::exchange(audience->changed, {});
    std::sort(keys.begin(), keys.end());
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    for (const uint64_t id : audience->clients) {
      Session& session = *clients_.at(id);
      if (&session != by || !session.tracking->no_loop) Tell(session, &keys);
    }
  }
}

void Tracking::Tell(Session& session, const std::vector<std::string_view>* keys) {
  ClientTracking& tracking = *session.tracking;
  Session* const told = tracking.redirect == 0 ? &session : find_(tracking.redirect);
  std::string bytes;
  if (told == nullptr) {
    tracking.broken = true;
    if (session.protocol != resp::Protocol::kResp3) return;
    resp::Reply reply(&bytes, session.protocol);
    reply.Push(2);
    reply.Bulk("tracking-redir-broken");
    reply.Integer(static_cast<int64_t>(tracking.redirect));
    return push_(session, bytes);
  }
  resp::Reply reply(&bytes, told->protocol);
  if (told->protocol == resp::Protocol::kResp3) {
    reply.Push(2);
    reply.Bulk("invalidate");
  } else if (told != &session && told->SubscriptionCount() > 0) {
    reply.Push(3);
    reply.Bulk("message");
    reply.Bulk(kInvalidateChannel);
  } else {
    return;  // the client cannot receive such messages
  }
  if (keys == nullptr) {
    reply.Null();
  } else {
    reply.Array(keys->size());
    for (const std::string_view key : *keys) reply.Bulk(key);
  }
  push_(*told, bytes);
}

}  // namespace kvorum::server
