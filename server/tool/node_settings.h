// SPDX-License-Identifier: Apache-2.0
//
// Reads and compares the settings that should be equal on all nodes
// (server/config/uniform_settings.h).
#pragma once

#include <map>
#include <string>

#include "server/tool/survey.h"

namespace kvorum::server {

// By directive. An older release lacks some.
Result<ReplyFields> ReadSettings(ClusterClient& cluster, const NamedNode& node);
// For each directive, the value that most of the shard's running nodes have.
Result<ReplyFields> UsualSettingsOf(ClusterClient& cluster, const ShardStatus& shard);

struct SettingDifferences {
  static SettingDifferences Find(ClusterClient& cluster, const ClusterStatus& shards);

  // Lines for people. Empty: there is no difference.
  [[nodiscard]] std::string Text() const;

  std::map<std::string, std::map<uint64_t, std::string>> values;  // by directive and node id
  std::string error;                                              // why they are not known
};

}  // namespace kvorum::server
