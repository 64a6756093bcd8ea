// SPDX-License-Identifier: Apache-2.0
//
// The data directories that other nodes had when this node first met them.
//
// A data directory gets a random number at its first start, its incarnation (disk/identity.h). Two
// nodes exchange these numbers before they believe anything else, and each writes down the other's.
// A node that comes back with an empty disk has forgotten what it promised and acknowledged under
// its id. The others then see a known id with an unknown incarnation, and do not listen to it. When
// a node that it has never met tells it the old incarnation, it stops. It may only come back under
// a new id (scenario 43; thesis 4.1 on removed servers; on wiped replicas and quorums: Viewstamped
// Replication Revisited, 4.3).
//
// A node with the wrong incarnation is not believed at all, not even when it says that *this* node
// has another one. It is a wiped node itself, or one of another cluster that has dialled a wrong
// address.
//
// A node that starts for the first time, however late, was met by nobody and is welcome. A wiped
// node cannot be told from a new one by nodes that have never met it.
//
// A node meets itself when its log is begun. So a node that has met anybody has a log. If it finds
// none, the log is lost: perhaps the disk under `wal` is not mounted.
//
// File `peers`, replaced whole; grows with the ids that were ever met.
#pragma once

#include <cstdint>
#include <map>
#include <ranges>
#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "disk/files.h"

namespace kvorum::disk {

inline constexpr const char* kPeersName = "peers";

// Used by the node's thread. `files` outlives it.
class Acquaintances {
 public:
  enum class Meeting : uint8_t {
    kWelcome,
    kAnotherDisk,  // the other node has another incarnation than before: believe nothing that it
                   // says
    kForgotten,    // the other node has met this id with another incarnation: this node must stop
    kTooMany,      // more ids than there can be; nothing is written down
  };

  // `self`: the incarnation of this directory. kCorrupt when the file is damaged.
  static Result<Acquaintances> Open(Files& files, const std::string& dir, uint64_t self);

  [[nodiscard]] uint64_t self() const { return self_; }
  [[nodiscard]] bool MetAnybody() const { return !met_.empty(); }
  [[nodiscard]] bool MetOthers(NodeId self) const {
    return met_.size() > (met_.contains(self) ? 1U : 0U);
  }
  [[nodiscard]] auto ids() const { return std::views::keys(met_); }
  // 0: never met.
  [[nodiscard]] uint64_t KnownAs(NodeId node) const;
  // `incarnation` is the other node's; `knows_this_as` is the one that it knows this node by. A
  // first meeting is written down, durably, before this returns: once in the life of a pair of
  // nodes.
  Result<Meeting> Meet(NodeId node, uint64_t incarnation, uint64_t knows_this_as);

 private:
  Acquaintances(Files& files, std::string dir, uint64_t self)
      : files_(&files), dir_(std::move(dir)), self_(self) {}

  Files* files_;
  std::string dir_;
  uint64_t self_;
  std::map<NodeId, uint64_t> met_;
};

}  // namespace kvorum::disk
