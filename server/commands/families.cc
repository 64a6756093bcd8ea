// SPDX-License-Identifier: Apache-2.0
#include "server/commands/families.h"

#include <array>

namespace kvorum::server {

CommandFamilies LocalFamilies() {
  static const std::array<std::span<const store::CommandRow>, 19> families = {
      ConnectionCommands(), ClientCommands(),  IntrospectionCommands(), ServerCommands(),
      ClusterCommands(),    RaftCommands(),    WaitCommands(),          TransactionCommands(),
      PubsubCommands(),     ConfigCommands(),  SlownessCommands(),      MemoryCommands(),
      SnapshotCommands(),   MonitorCommands(), SentinelCommands(),      AclCommands(),
      ReplicaCommands(),    HotKeyCommands(),  MigrateCommands()};
  return families;
}

}  // namespace kvorum::server
