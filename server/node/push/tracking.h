// SPDX-License-Identifier: Apache-2.0
//
// CLIENT TRACKING: clients keep copies of values, and are told when a copy is no longer right.
//
//   default     this node remembers which client has read which key. The first change of the key
//               tells those clients, and forgets the key until they read it again.
//   BCAST       nothing is remembered: a client is told of every changed key with its prefixes.
//
// Changes come from the machine's feed, on every node, in the order of the log. So a client is
// served by its own node, and a change of leader does not matter.
//
// A client must hear of a change before it gets any reply that shows this change or a later one. So
// the node reads the feed before and after each command, and not only at the end of an entry. A
// client first gets the reply to its own command, then the changes of that command. A reply from
// the leader waits until this node has applied the command (Carrier).
//
// After loading a snapshot, a node does not know what has changed, so its clients must drop all
// copies. So must a client whose read was executed by the leader, which happens while its node
// cannot read.
//
// As in Redis, a key means the key of that name in all databases.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/node/session/client_tracking.h"
#include "server/node/session/session.h"
#include "store/keyspace/change_feed.h"

namespace kvorum::server {

// The channel for RESP2 clients, which have no push messages.
inline constexpr std::string_view kInvalidateChannel = "__redis__:invalidate";

class Tracking {
 public:
  using Find = std::function<Session*(uint64_t id)>;  // nullptr: there is no such client
  using Push = std::function<void(Session& session, std::string_view bytes)>;

  Tracking(Find find, Push push) : find_(std::move(find)), push_(std::move(push)) {}

  // Starts to track a client, or changes its options.
  void Start(Session& session, ClientTracking options);
  void Stop(Session& session);

  // Whether to remember the keys that this request reads.
  [[nodiscard]] static bool Remembers(const Session& session, uint64_t sequence);
  // The client has read these keys. If more than `most` keys are remembered, or they take too much
  // memory, others are given up, and their readers are told.
  void Remember(const Session& session, const std::vector<std::string>& keys, size_t most);
  void SetMostBytes(uint64_t bytes) { most_bytes_ = bytes; }
  // An estimate for the remembered keys.
  [[nodiscard]] uint64_t bytes() const {
    constexpr uint64_t kBytesPerKey = 128;
    return name_bytes_ + readers_.size() * kBytesPerKey + items_ * 2 * sizeof(uint64_t);
  }

  // Tells clients about these changes. `by` is the client whose command made them, if known.
  void Follow(std::span<const store::Change> changes, const Session* by);
  // Any copy may be wrong.
  void InvalidateAll();
  // Any copy of this client may be wrong.
  void Distrust(Session& session) {
    if (session.tracking != nullptr) Tell(session, nullptr);
  }

  [[nodiscard]] bool empty() const { return clients_.empty(); }
  // For INFO.
  [[nodiscard]] size_t clients() const { return clients_.size(); }
  [[nodiscard]] size_t keys() const { return readers_.size(); }
  [[nodiscard]] size_t items() const { return items_; }  // a key counts for each of its readers
  [[nodiscard]] size_t prefixes() const { return prefixes_.size(); }

 private:
  using Readers = std::map<std::string, std::vector<uint64_t>, std::less<>>;
  struct Audience {
    std::set<uint64_t> clients;
    std::vector<std::string_view> changed;
  };

  void Invalidate(std::string_view key, const Session* by);
  void GiveUp(Readers::iterator readers, const Session* by);
  void NoteForPrefixes(std::string_view key);
  void TellPrefixes(const Session* by);
  // `keys`: nullptr means all keys.
  void Tell(Session& session, const std::vector<std::string_view>* keys);

  Find find_;
  Push push_;
  std::map<uint64_t, Session*> clients_;  // that are tracked, by id
  // By key: the ids of its readers. Finding the ids of a client that leaves would take long, so
  // they are dropped when a key's list would grow.
  Readers readers_;
  size_t items_ = 0;
  uint64_t name_bytes_ = 0;
  uint64_t most_bytes_ = UINT64_MAX;
  std::string hand_;  // the next key to give up; it goes round, so that each key has its time
  std::map<std::string, Audience, std::less<>> prefixes_;
  std::vector<Audience*> to_tell_;
};

}  // namespace kvorum::server
