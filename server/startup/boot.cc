// SPDX-License-Identifier: Apache-2.0
#include "server/startup/boot.h"

#include <algorithm>
#include <atomic>
#include <limits>
#include <utility>

#include "base/coding.h"
#include "disk/identity.h"
#include "raft/limits.h"
#include "server/config/cluster_id.h"
#include "store/entry/as_user.h"

namespace kvorum::server {
namespace {

// The newest usable snapshot. `note` has the findings.
struct LoadedSnapshot {
  Result<std::optional<raft::SnapshotMeta>> meta = std::optional<raft::SnapshotMeta>();
  std::string note{};
};

// Another thread may set `is_pointless`, which ends the load with an error.
LoadedSnapshot LoadNewest(disk::SnapshotStore& snapshots, store::Machine& machine,
                          const std::atomic<bool>& is_pointless, const OnLoadProgress& loaded) {
  const auto load = [&](std::string_view chunk) {
    return is_pointless ? Status(StatusCode::kIo, "the start has failed")
                        : machine.LoadChunk(chunk);
  };
  LoadedSnapshot newest;
  newest.meta = snapshots.ChooseForRecovery(
      &newest.note, {.begin = [&] { machine.BeginLoad(); },
                     .chunk = load,
                     .progress = [&](double share) { loaded({machine.MemoryBytes(), share}); }});
  return newest;
}

// `newest` was loaded before the log's base was known. Returns the snapshot that `machine` has.
Result<raft::SnapshotMeta> FinishLoad(LoadedSnapshot newest, const raft::SnapshotMeta& log_base,
                                      Booted& booted) {
  store::Machine& machine = *booted.machine;
  if (!newest.note.empty()) booted.note += (booted.note.empty() ? "" : "; ") + newest.note;
  if (!newest.meta.ok()) return newest.meta.status();
  const std::optional<raft::SnapshotMeta>& meta = newest.meta.value();
  if (Status s = booted.snapshots->CheckChoice(meta, log_base.index, newest.note); !s.ok())
    return s;
  if (!meta) {
    machine.AbortLoad();
    return raft::SnapshotMeta{};
  }
  if (Status status = machine.FinishLoad(meta->index); !status.ok()) return status;
  return *meta;
}

// The entries up to this index can never be truncated.
Index SurelyCommitted(const disk::Recovered& recovered, const disk::StoredLog& stored) {
  if (!recovered.shorter_than_witness) return recovered.commit;
  // The lost end may have replaced entries that are still here. But no leader had more than this
  // uncommitted. The second step covers a huge last entry, and the index's rounding.
  Index index = recovered.last_index;
  for (int step = 0; step < 2; ++step)
    index = stored.Back(index, raft::kMaxUncommittedBytes, &disk::LogSize::payload);
  return std::min(recovered.commit, index);
}

// Puts log and snapshot together into `restart`. Only the end of the log is loaded.
Status Place(disk::Recovered recovered, const raft::SnapshotMeta& snapshot, uint64_t memory_bytes,
             disk::Wal& wal, raft::Restart* restart) {
  restart->hard_state = recovered.hard_state;
  restart->committed = recovered.commit;
  restart->has_rebooted = recovered.has_rebooted;
  restart->snapshot = snapshot;
  if (recovered.IsReplacedBy(snapshot)) {
    restart->base_index = snapshot.index;
    restart->base_term = snapshot.term;
    restart->hard_state.term = std::max(restart->hard_state.term, snapshot.term);
    raft::Save reset;
    reset.reset_to = snapshot;
    const Status appended = wal.Append({&reset, 1});
    return appended.ok() ? wal.Sync() : appended;
  }
  if (snapshot.index < recovered.base.index) {
    return {StatusCode::kCorrupt,
            "entries are missing between the newest snapshot and the start of the Raft log"};
  }
  restart->base_index = recovered.base.index;
  restart->base_term = recovered.base.term;
  const disk::StoredLog& stored = wal.stored();
  const Index evicted = std::min(std::max(SurelyCommitted(recovered, stored), snapshot.index),
                                 stored.Back(recovered.last_index, memory_bytes));
  std::erase_if(recovered.configurations,
                [&](const raft::Entry& entry) { return entry.index > evicted; });
  restart->evicted = {evicted, std::move(recovered.terms), std::move(recovered.configurations)};
  return stored.Visit(evicted + 1, recovered.last_index, [restart](const raft::Entry& entry) {
    restart->entries.push_back(entry);
    return Status::Ok();
  });
}

// Whether the log knows no other node that could have what is missing here.
bool IsAlone(const Config& config, const disk::Recovered& recovered) {
  const bool changed = std::ranges::any_of(recovered.configurations, [](const raft::Entry& entry) {
    return raft::DecodeConfiguration(entry.payload.view())
               .value_or(raft::Configuration())
               .Members()
               .size() > 1;
  });
  return !changed && config.join.empty() && config.cluster_nodes.size() == 1 &&
         config.Self() == config.cluster_nodes.front() &&
         recovered.base.configuration.Members().size() <= 1;
}

Status LostForGood(const disk::Recovered& recovered) {
  return {StatusCode::kCorrupt, "the log has lost acknowledged entries (it once reached index " +
                                    std::to_string(recovered.witness_index.value()) +
                                    ", now it ends at " +
                                    std::to_string(recovered.last_index.value()) +
                                    ") and there is no other node to get them from"};
}

// The log goes on in a new file. If there was no room for it, remove what the node can do without.
Result<std::unique_ptr<disk::Wal>> ReopenLog(disk::Files& files, const disk::WalOptions& options,
                                             disk::SnapshotStore& snapshots,
                                             disk::Recovered* recovered) {
  const auto room = snapshots.TendRoom(std::numeric_limits<uint64_t>::max());
  if (!room.ok()) return room.status();
  Result<std::unique_ptr<disk::Wal>> wal = disk::Wal::Open(files, "wal", options, recovered);
  if (wal.ok() || wal.status().code() != StatusCode::kNoSpace) return wal;
  return Status(StatusCode::kNoSpace,
                "the disk is full: a start needs " + std::to_string(options.segment_bytes >> 20) +
                    " MiB, and " + std::to_string(room.value().free >> 20) +
                    " are free. Nothing is lost: remove what is not Kvorum's, or move the data "
                    "directory to a larger disk, and start again (" +
                    wal.status().message() + ")");
}

}  // namespace

Result<Booted> Boot(disk::Files& files, const Config& config, uint64_t random,
                    const OnLoadProgress& loaded) {
  Booted booted;
  const uint64_t cluster_id = ClusterIdOf(config);
  if (Status status = files.MakeDir(""); !status.ok()) return status;
  auto lock = disk::LockDirectory(files, "");
  if (!lock.ok()) return Status(lock.status().code(), config.dir + ": " + lock.status().message());
  booted.lock = std::move(lock).value();
  const Result<disk::Identity> identity =
      disk::EnsureIdentity(files, "", {cluster_id, config.node_id, random});
  if (!identity.ok()) return identity.status();
  auto acquaintances = disk::Acquaintances::Open(files, "", identity.value().incarnation);
  if (!acquaintances.ok()) return acquaintances.status();
  booted.acquaintances = std::move(acquaintances).value();

  // Before the log, which needs room: this removes unfinished snapshots.
  auto snapshots = disk::SnapshotStore::Open(files, "snapshots", cluster_id);
  if (!snapshots.ok()) return snapshots.status();
  booted.snapshots = std::move(snapshots).value();

  const auto note_users = [&booted](uint64_t /*segment*/, const disk::Record& record) {
    if (record.entry_type == raft::EntryType::kBatch && store::ChangesUsers(record.payload))
      booted.users_changed_at = std::max(booted.users_changed_at, record.index);
  };
  const disk::WalOptions options{.segment_bytes = config.wal_segment_bytes,
                                 .direct_io = config.wal_direct_io,
                                 .node = config.node_id,
                                 .cluster_id = cluster_id,
                                 .group = GroupId(1),
                                 .seal = identity.value().incarnation,
                                 .has_begun = booted.acquaintances->MetAnybody(),
                                 .visitor = note_users,
                                 .snapshots = "snapshots"};
  disk::Recovered recovered;
  booted.machine = std::make_unique<store::Machine>(
      store::MachineOptions{.hash_seed = cluster_id, .level_known = config.feature_level_known});
  Result<std::unique_ptr<disk::Wal>> wal = std::unique_ptr<disk::Wal>();
  LoadedSnapshot newest;
  std::atomic<bool> has_failed = false;
  files.RunBoth(
      [&] {
        wal = disk::Wal::Open(files, "wal", options, &recovered);
        has_failed = !wal.ok() && wal.status().code() != StatusCode::kNoSpace;
      },
      [&] { newest = LoadNewest(*booted.snapshots, *booted.machine, has_failed, loaded); });
  if (wal.status().code() == StatusCode::kNoSpace)
    wal = ReopenLog(files, options, *booted.snapshots, &recovered);
  if (!wal.ok()) return wal.status();
  // From now on there is a log, so the node meets itself (disk/acquaintances.h).
  const auto self = booted.acquaintances->Meet(config.node_id, identity.value().incarnation, 0);
  if (!self.ok()) return self.status();
  booted.wal = std::move(wal).value();
  booted.note = recovered.note;
  booted.fresh = recovered.fresh;
  if (recovered.shorter_than_witness) {
    if (IsAlone(config, recovered)) return LostForGood(recovered);
    // It votes again when it has all that it once had, and more than now: then the leader has
    // filled the gap.
    booted.restart.vote_barrier = std::max(recovered.witness_index, recovered.last_index + 1);
  }

  const auto snapshot = FinishLoad(std::move(newest), recovered.base, booted);
  if (!snapshot.ok()) return snapshot.status();
  Status placed = Place(std::move(recovered), snapshot.value(), config.log_memory_bytes,
                        *booted.wal, &booted.restart);
  if (!placed.ok()) return placed;
  return booted;
}

StartStep DecideStart(const StartFacts& facts) {
  if (facts.names_others && facts.alone) return StartStep::kAwaitJoiners;
  if (!facts.returning || facts.knows_members) return StartStep::kServe;
  if (facts.joins) return StartStep::kJoinAgain;
  if (!facts.other_cluster) return StartStep::kServe;
  return facts.has_entries ? StartStep::kRefuse : StartStep::kAskOthers;
}

}  // namespace kvorum::server
