// SPDX-License-Identifier: Apache-2.0
//
// The node and cluster that a data directory belongs to. Written at the first start and compared at
// every later one. So a directory that is mounted at the wrong node, or a node that was pointed at
// another cluster, stops here and does not vote with another node's log. The file `lock` keeps two
// processes apart.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "disk/files.h"

namespace kvorum::disk {

inline constexpr const char* kIdentityName = "identity";
inline constexpr const char* kLockName = "lock";
// The first file of a restore. Its last step turns this file into the identity.
inline constexpr const char* kRestoringName = "restoring";

struct Identity {
  uint64_t cluster_id = 0;
  NodeId node;
  // Drawn when the directory was made, so an empty directory under the same id is told apart
  // (disk/acquaintances.h).
  uint64_t incarnation = 0;

  friend bool operator==(const Identity&, const Identity&) = default;
};

// nullopt when the directory has none yet; kCorrupt when it is damaged; kInvalid when a restore
// into the directory has not finished, or after NoteDisowned.
Result<std::optional<Identity>> ReadIdentity(Files& files, const std::string& dir);

// Creates the directory and its identity, durably. Or checks that the identity there is the
// `wanted` one: if not, kInvalid with a sentence for the operator. Returns the identity that is
// there now.
Result<Identity> EnsureIdentity(Files& files, const std::string& dir, const Identity& wanted);

// The last step of a restore.
Status FinishRestoring(Files& files, const std::string& dir, const Identity& identity);

// A node that asks to be taken into a cluster notes first who asks. If it is killed before it has
// an identity, its next start asks as the same node: the cluster may have taken it in. Returns what
// is noted now: `wanted`, or an earlier note of the same node and cluster.
Result<Identity> NoteJoining(Files& files, const std::string& dir, const Identity& wanted);
// The cluster has refused it, or its log names the members.
Status ForgetJoining(Files& files, const std::string& dir);

// The incarnation in that note, or 0.
uint64_t JoiningIncarnation(Files& files, const std::string& dir);

// Notes that other nodes know this id with another directory. From then on ReadIdentity fails with
// `why`, so a supervisor cannot start the node while those nodes are away.
Status NoteDisowned(Files& files, const std::string& dir, const std::string& why);

// Held for the life of the process. kBusy when another one runs on this directory.
Result<std::unique_ptr<Lock>> LockDirectory(Files& files, const std::string& dir);

}  // namespace kvorum::disk
