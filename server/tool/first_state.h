// SPDX-License-Identifier: Apache-2.0
//
// The state with which a restored node begins. A backup file is not loaded, unless an option
// changes its data. Nor is a data directory that knows nothing of the outside.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/tool/clean_break.h"
#include "server/tool/moment.h"
#include "server/tool/saved_cluster.h"
#include "server/tool/scratch_folder.h"
#include "store/machine.h"

namespace kvorum::server {

struct StateRecipe {
  std::string source;
  RecoveryPoint point;
  bool holds_expiry = false;  // also without an archive or a recovery point
  bool resets_users = false;
  // For a target with RestoreTarget::slots, in place of `source`: see MergeSlots.
  std::vector<SavedShard> parts{};
  std::optional<int64_t> maxmemory{};

  static Result<StateRecipe> From(const ToolArguments& arguments);
};

class FirstState {
 public:
  FirstState(disk::Files& files, StateRecipe recipe) : files_(files), recipe_(std::move(recipe)) {}

  // Nothing: the source's files will do. The result refers to this object.
  Result<std::optional<disk::MadeState>> Make(const RestoreTarget& target);
  // These two print what Make has made.
  void ReportData() const;
  void ReportShard() const;

 private:
  [[nodiscard]] NodeId HighestNode() const;
  Result<NodeId> Merge(const RestoreTarget& target);
  Result<RestoreSource> CopySlots(const SavedShard& shard, const SlotSet& slots);
  Status CheckMaxmemory() const;
  Result<RestoreSource> Change(bool holds, NodeId highest_node);

  disk::Files& files_;
  StateRecipe recipe_;
  ScratchFolder scratch_;
  std::unique_ptr<store::Machine> machine_;
  raft::Group group_;
  bool has_given_slots_ = false;
};

}  // namespace kvorum::server
