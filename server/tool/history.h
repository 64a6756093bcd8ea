// SPDX-License-Identifier: Apache-2.0
//
// The state in a backup, an RDB file, an archive, or the data directory of a stopped node.
#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "disk/snapshot_store.h"
#include "server/tool/moment.h"
#include "server/tool/redis_file.h"
#include "server/tool/snapshot_head.h"
#include "store/machine.h"

namespace kvorum::server {

// The end of a data directory's log includes entries that may never have been committed.
// Only an RDB file is cut down by `filter`.
Result<std::unique_ptr<store::Machine>> LoadState(const std::string& path, RecoveryPoint point = {},
                                                  const KeyFilter& filter = {});
Result<std::unique_ptr<store::Machine>> LoadState(const RestoreSource& source);

// Ok if the log of this node shows that no client has ever written to it. The caller has locked
// the directory.
Status DemandNoClientWrites(const std::string& dir);
// Of a stopped node. Empty if its directory cannot be read.
raft::Configuration LastMembersIn(const std::string& dir);
// The shards as a stopped node knew them. It loads no key, and executes no command of a client.
Result<store::GroupState> LastShardsIn(const std::string& dir);
// The lines that `kvorum-tool log` prints for one command, without position and time.
Result<std::vector<std::string>> StepsAt(const std::string& archive, Index index, uint64_t number);
// Whether the state of a stopped node may have other shards or an import. It loads no key.
[[nodiscard]] bool MayKnowOutside(const std::string& dir);

}  // namespace kvorum::server
