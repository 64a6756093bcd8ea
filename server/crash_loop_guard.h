// SPDX-License-Identifier: Apache-2.0
//
// Recognizes a node that dies at the same command in each replay of its Raft log.
//
// The OOM killer runs no handler, so the position must be in a file before the node dies. From the
// start until the node has caught up, it is mirrored into the mapped file `applying`
// (docs/formats/applying.md). Not later, because a store into a mapped page can wait for the disk.
//
// A slow command takes most of a replay's time, so an operator's kill -9 may well hit it twice.
// SIGKILL therefore counts as a crash only if the kernel's count of OOM kills has changed.
#pragma once

#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "replica/member.h"

namespace kvorum::server {

class CrashLoopGuard {
 public:
  // The caller holds the lock of `dir`. `last_index` is the end of the Raft log on disk.
  CrashLoopGuard(const std::string& dir, Index last_index);
  ~CrashLoopGuard() { Disarm(); }
  CrashLoopGuard(const CrashLoopGuard&) = delete;
  CrashLoopGuard& operator=(const CrashLoopGuard&) = delete;

  // An error: the last two runs crashed at the same position. The next start tries again. A file
  // that is missing, corrupt or cannot be written is no error.
  Status Arm();
  // Call it periodically, on the thread that applies entries.
  void DisarmIfCaughtUp(const replica::Member& member);

 private:
  void Disarm();

  std::string path_;
  Index last_index_;
  bool armed_ = false;
};

}  // namespace kvorum::server
