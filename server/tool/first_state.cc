// SPDX-License-Identifier: Apache-2.0
#include "server/tool/first_state.h"

#include <algorithm>
#include <iostream>

#include "base/time_text.h"
#include "disk/snapshot_format.h"
#include "disk/snapshot_store.h"
#include "resp/format.h"
#include "server/archive/archive_files.h"
#include "server/config/machine_memory.h"
#include "server/tool/history.h"
#include "server/tool/slot_merge.h"

namespace kvorum::server {
namespace {

// The machine must outlive the result.
RestoreSource SourceOfMachine(store::Machine& machine, NodeId highest_node) {
  constexpr size_t kStepBytes = size_t{1} << 20;
  machine.BeginSnapshot();
  return {machine.options().hash_seed, std::max(machine.applied(), Index(1)), highest_node,
          [&machine](std::string& out) -> Result<bool> {
            return machine.SnapshotStep(kStepBytes, out);
          }};
}

}  // namespace

Result<StateRecipe> StateRecipe::From(const ToolArguments& arguments) {
  Result<RecoveryPoint> point = RecoveryPoint::From(arguments);
  if (!point.ok()) return point.status();
  StateRecipe recipe{.source = arguments.words[0],
                     .point = std::move(point).value(),
                     .holds_expiry = arguments.Has("--hold-expiry"),
                     .resets_users = arguments.Has("--reset-users")};
  if (!arguments.Has("--maxmemory")) return recipe;
  recipe.maxmemory = resp::ParseMemory(arguments.Option("--maxmemory"));
  if (recipe.maxmemory.value_or(-1) >= 0) return recipe;
  return Status(StatusCode::kInvalid, "--maxmemory takes bytes, such as 8gb, or 0 for no limit");
}

Result<std::optional<disk::MadeState>> FirstState::Make(const RestoreTarget& target) {
  const std::string& path = recipe_.source;
  const RecoveryPoint& point = recipe_.point;
  const auto folder = ListArchive(files_, path);
  const bool archive = folder.ok() && !folder.value().empty();
  const bool holds =
      archive || point.moment.IsGiven() || !point.history.empty() || recipe_.holds_expiry;
  const bool changes = holds || recipe_.resets_users || !point.skips.empty();
  has_given_slots_ = target.slots.has_value();
  if (folder.ok() && !archive && !target.slots) {
    if (target.members.size() > 1) {
      return Status(StatusCode::kInvalid, path +
                                              ": restoring several members requires a "
                                              "snapshot file or an archive as the source");
    }
    if (!changes && !target.names_cluster && !target.branch && !MayKnowOutside(path))
      return {std::nullopt};
  }
  if (target.members.size() > 1 && archive && !point.moment.IsGiven())
    return Status(StatusCode::kInvalid,
                  path + " may grow: give each member the same --index or --before");
  Result<RestoreSource> source = RestoreSource();
  if (target.slots) {
    const Result<NodeId> highest_node = Merge(target);
    if (!highest_node.ok()) return highest_node.status();
    source.value().highest_node = highest_node.value();
  } else if (changes || folder.ok()) {
    auto state = LoadState(path, point);
    if (!state.ok()) return state.status();
    machine_ = std::move(state).value();
    source.value().highest_node = HighestNode();
  } else {
    source = SourceOfBackup(files_, path);
  }
  if (source.ok() && machine_ != nullptr) source = Change(holds, source.value().highest_node);
  auto made = source.ok() ? MakeCleanBreak(source.value(), target) : source.status();
  if (!made.ok()) return made.status();
  group_ = made.value().group;
  return std::optional(std::move(made).value());
}

// An archive does not say. Assuming the lowest id makes the restored shard wait, which is safe.
NodeId FirstState::HighestNode() const {
  if (const auto backup = SourceOfBackup(files_, recipe_.source); backup.ok())
    return backup.value().highest_node;
  const auto owner = disk::ReadIdentity(files_, recipe_.source);
  return owner.ok() && owner.value() ? owner.value()->node : NodeId(1);
}

Result<RestoreSource> FirstState::Change(bool holds, NodeId highest_node) {
  if (holds && machine_->import().hides_data())
    return Status(StatusCode::kInvalid, "this state contains an unfinished import");
  if (holds) machine_->HoldExpiry();
  if (recipe_.resets_users) machine_->ForgetUsers();
  return SourceOfMachine(*machine_, highest_node);
}

// Through a file, so that only one shard's state is in memory at a time.
Result<RestoreSource> FirstState::CopySlots(const SavedShard& shard, const SlotSet& slots) {
  RecoveryPoint point = recipe_.point;
  point.history = shard.history;
  const auto state = LoadState(shard.path, point);
  if (!state.ok()) return state.status();
  auto part = MergeSlots({SourceOfMachine(*state.value(), NodeId(1))}, slots);
  if (!part.ok()) return part;
  const std::string folder = scratch_.path() / shard.history;
  auto store = disk::SnapshotStore::Open(files_, folder, part.value().cluster_id);
  if (!store.ok()) return store.status();
  const raft::SnapshotMeta meta{part.value().index, Term(1), shard.members};
  if (Status status = disk::WriteSnapshot(*store.value(), meta, part.value().next); !status.ok())
    return status;
  return SourceOfBackup(files_, disk::JoinPath(folder, disk::SnapshotName(meta)));
}

// Loads the result into machine_, which checks each value and tells its size. Returns the highest
// node id of the sources.
Result<NodeId> FirstState::Merge(const RestoreTarget& target) {
  const bool is_archive = !recipe_.parts.front().history.empty();
  if (!is_archive && (recipe_.point.moment.IsGiven() || !recipe_.point.skips.empty()))
    return Status(StatusCode::kInvalid,
                  recipe_.source + " is no archive, which --index, --before and --skip need");
  if (Status status = is_archive ? scratch_.Create() : Status::Ok(); !status.ok()) return status;
  std::vector<RestoreSource> sources;
  for (const SavedShard& shard : recipe_.parts) {
    auto source = is_archive ? CopySlots(shard, *target.slots) : SourceOfBackup(files_, shard.path);
    if (!source.ok()) return source.status();
    sources.push_back(std::move(source).value());
  }
  Result<RestoreSource> merged = MergeSlots(sources, *target.slots, recipe_.maxmemory);
  auto state = merged.ok() ? LoadState(merged.value()) : merged.status();
  if (!state.ok()) return state.status();
  machine_ = std::move(state).value();
  // A lost shard takes the present settings of the others.
  const Status fits = target.place ? CheckMaxmemory() : Status::Ok();
  if (!fits.ok()) return fits;
  return merged.value().highest_node;
}

Status FirstState::CheckMaxmemory() const {
  const uint64_t most =
      BytesOrPercentOf(machine_->settings().Get(store::Setting::kMaxmemory), MachineMemory());
  const uint64_t data = machine_->MemoryBytes();
  if (most == 0 || data <= most) return Status::Ok();
  const std::string text = "this shard's data has " + std::to_string(data) +
                           " bytes, and its maxmemory is " + std::to_string(most) +
                           ", so it would evict keys or refuse writes";
  if (!recipe_.maxmemory)
    return {StatusCode::kInvalid,
            text + ". Set maxmemory with --maxmemory BYTES, on every machine"};
  std::cerr << "warning: " << text << '\n';
  return Status::Ok();
}

void FirstState::ReportData() const {
  if (machine_ == nullptr) return;
  std::cout << "Its data are as of " << TimeText(machine_->log_time()) << ".\n";
  if (machine_->holds_expiry()) std::cout << "No key expires until you send RAFT RESUME-EXPIRY.\n";
  if (machine_->users().exists())
    std::cout << "It has the users and passwords of that time; --reset-users leaves them out.\n";
  std::cerr << "The password of init is in no backup: each node reads it from its own files.\n";
}

void FirstState::ReportShard() const {
  if (group_.rejoining == raft::Rejoining::kUnsure) {
    std::cout << "If the cluster was split after this backup, start the nodes with cluster-shard "
                 "lines.\n";
  } else if (group_.Waits()) {
    std::cout << "This is one shard of several. If the others have new addresses, start the "
                 "nodes with cluster-shard lines.\n";
  } else if (!group_.slots.Covers({})) {
    std::cout << "This is a copy of one shard, with slots " << group_.slots.Text()
              << ". To replace a lost shard, restore with --members and --cluster-id.\n";
  }
  if (group_.rejoining == raft::Rejoining::kAsks && !has_given_slots_) {
    std::cerr << "warning: this has only the keys of the slots " << group_.slots.Text()
              << ". If kvorum-tool status shows further slots for the lost shard, do not start the "
                 "node: restore a backup of all shards with --slots.\n";
  }
}

}  // namespace kvorum::server
