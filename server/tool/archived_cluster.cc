// SPDX-License-Identifier: Apache-2.0
#include "server/tool/archived_cluster.h"

#include <algorithm>
#include <iostream>

#include "disk/posix_files.h"
#include "disk/snapshot_store.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/archive_reader.h"
#include "server/tool/cluster_job.h"
#include "server/tool/moment.h"

namespace kvorum::server {
namespace {

constexpr const char* kHandOverHint = "If slots moved right then, choose a second earlier";

struct HistoryChoice {
  ArchivedShard shard;
  uint64_t cluster_id = 0;  // the history's name may have a timeline instead
  UnixMs until = 0;
  bool begins_later = false;
  bool is_empty = true;           // nothing was written before the recovery point
  Status problem = Status::Ok();  // why it cannot be restored to the recovery point

  [[nodiscard]] const SlotSet& slots() const { return shard.members.group.slots; }
  [[nodiscard]] bool Excludes(const HistoryChoice& other) const {
    return shard.history != other.shard.history &&
           (cluster_id != other.cluster_id || slots().Minus(other.slots()) != slots());
  }
};

bool HasFileBefore(const ArchiveListing& listing, UnixMs time) {
  const auto is_earlier = [time](const ArchiveFile& file) {
    return file.time != 0 && file.time < time;
  };
  return std::ranges::any_of(listing.logs, is_earlier) ||
         std::ranges::any_of(listing.snapshots, is_earlier);
}

Result<Index> LastRestoredEntry(ArchiveReader& archive, const Moment& moment) {
  if (!moment.time) return std::min(moment.entry, archive.listing().Last());
  if (archive.LatestTime() < *moment.time) return archive.listing().Last();
  const Result<raft::Entry> first = archive.FirstFrom(*moment.time);
  if (!first.ok()) return first.status();
  return first.value().index - 1;
}

// Takes the members from the newest snapshot up to the recovery point, and returns its index.
Index ReadSnapshotMembers(const std::string& dir, const ArchiveListing& listing,
                          HistoryChoice& choice) {
  disk::PosixFiles files("");
  Index base;
  for (const ArchiveFile& snapshot : listing.snapshots) {
    const auto file = disk::SnapshotReader::OpenFile(files, disk::JoinPath(dir, snapshot.Name()));
    if (!file.ok()) continue;
    choice.cluster_id = file.value()->cluster_id();
    if (snapshot.last > choice.shard.last) break;
    choice.shard.members = file.value()->meta().configuration;
    base = snapshot.last;
    choice.is_empty = snapshot.time == 0;
  }
  return base;
}

HistoryChoice ReadChoice(const std::string& dir, ArchiveReader& archive,
                         const Result<Index>& last) {
  HistoryChoice choice{
      .shard = {archive.history().Name(), last.ok() ? last.value() : archive.listing().Last()},
      .cluster_id = archive.history().cluster,
      .until = archive.LatestTime(),
      .problem = last.status()};
  const Index base = ReadSnapshotMembers(dir, archive.listing(), choice);
  Index end = choice.shard.last;
  // --index may name the first entry of a gap.
  if (end > base && archive.listing().LogWith(end) == nullptr) end = end - 1;
  Status read = archive.Visit(base + 1, end, [&choice](const raft::Entry& entry) {
    choice.is_empty &= TimeOfEntry(entry) == 0;
    if (entry.type != raft::EntryType::kConfig) return Status::Ok();
    const auto members = raft::DecodeConfiguration(entry.payload.view());
    if (!members) return Status(StatusCode::kCorrupt, "a malformed configuration in the archive");
    choice.shard.members = *members;
    return Status::Ok();
  });
  if (choice.problem.ok()) choice.problem = std::move(read);
  return choice;
}

Result<std::vector<HistoryChoice>> ReadChoices(const std::string& dir, const Moment& moment) {
  disk::PosixFiles files("");
  const auto histories = ListArchive(files, dir);
  if (!histories.ok()) return histories.status();
  std::vector<HistoryChoice> choices;
  for (const auto& [history, listing] : histories.value()) {
    auto archive = ArchiveReader::Open(files, dir, history.Name());
    if (!archive.ok()) return archive.status();
    const Result<Index> last = LastRestoredEntry(*archive.value(), moment);
    choices.push_back(ReadChoice(dir, *archive.value(), last));
    choices.back().begins_later = !last.ok() && !HasFileBefore(listing, *moment.time);
  }
  if (choices.empty()) return Refusal(dir + " has no archive");
  return choices;
}

// Any other history that begins later may be the wanted one, so it must stay a choice.
void DropLaterSplits(std::vector<HistoryChoice>& choices) {
  std::erase_if(choices, [all = choices](const HistoryChoice& late) {
    bool has_parent = false;
    for (const HistoryChoice& other : all) {
      if (other.begins_later || other.cluster_id != late.cluster_id) continue;
      if (other.shard.members.group.branch == late.shard.members.group.branch) return false;
      has_parent = true;
    }
    return late.begins_later && has_parent;
  });
}

Status AskForHistory(const std::vector<HistoryChoice>& choices) {
  std::string text = "choose your cluster's history, or several with commas:";
  for (const HistoryChoice& choice : choices) {
    text += "\n  --history " + choice.shard.history + "   slots " + choice.slots().Text() +
            ", until " + TimeText(choice.until);
    for (const NodeAddress& member : ParseAddresses(choice.shard.members.addresses))
      text += ", " + member.host + ":" + std::to_string(member.port);
  }
  return Refusal(text);
}

Status CheckIdleShards(const std::vector<HistoryChoice>& choices, const Moment& moment) {
  std::string idle;
  for (const HistoryChoice& choice : choices) {
    if (moment.time && choice.until < *moment.time)
      idle += "slots " + choice.slots().Text() + " have no write after " + TimeText(choice.until) +
              "\n";
  }
  std::cerr << idle;
  if (idle.empty() || moment.allows_idle) return Status::Ok();
  return Refusal(
      "if these shards were idle, add --allow-idle on every machine. If archiving had stopped "
      "instead, that loses the later writes");
}

// `names` are separated by commas. Each selects its cluster, and itself for its slots.
Status KeepOneCluster(std::vector<HistoryChoice>& choices, std::string_view names) {
  while (!names.empty()) {
    const std::string_view name = names.substr(0, names.find(','));
    names.remove_prefix(std::min(names.size(), name.size() + 1));
    const auto found = std::ranges::find_if(
        choices, [name](const HistoryChoice& choice) { return choice.shard.history == name; });
    if (found == choices.end()) return AskForHistory(choices);
    std::erase_if(choices, [named = *found](const auto& other) { return named.Excludes(other); });
  }
  for (const HistoryChoice& one : choices) {
    const auto rival =
        std::ranges::find_if(choices, [&one](const auto& other) { return one.Excludes(other); });
    if (rival == choices.end()) continue;
    const bool is_other_shard = rival->cluster_id == one.cluster_id &&
                                rival->shard.members.group.branch != one.shard.members.group.branch;
    if (is_other_shard) std::cerr << "two shards have the same slots. " << kHandOverHint << '\n';
    return AskForHistory(choices);
  }
  return Status::Ok();
}

}  // namespace

Result<std::vector<ArchivedShard>> FindArchivedShards(const std::string& dir,
                                                      const ToolArguments& arguments) {
  const Result<Moment> moment = MomentIn(arguments);
  auto choices = moment.ok() ? ReadChoices(dir, moment.value()) : moment.status();
  if (!choices.ok()) return choices.status();
  DropLaterSplits(choices.value());
  std::erase_if(choices.value(),
                [](const HistoryChoice& choice) { return choice.slots().empty(); });
  if (choices.value().empty()) return Refusal(dir + " has only shards without slots at that time");
  if (Status status = KeepOneCluster(choices.value(), arguments.Option("--history")); !status.ok())
    return status;
  if (!choices.value()[0].slots().Covers({}) && (!moment.value().time || arguments.Has("--skip")))
    return Refusal(
        "several shards need --before, and take no --index or --skip: each has its own log. "
        "kvorum-tool log prints the time of a command");
  std::vector<ArchivedShard> shards;
  SlotSet missing;
  for (const HistoryChoice& choice : choices.value()) {
    if (!choice.problem.ok()) return choice.problem;
    missing = missing.Minus(choice.slots());
    shards.push_back(choice.shard);
  }
  if (!missing.ranges.empty())
    return Refusal(
        dir + " has no shard with the slots " + missing.Text() +
        " at that time. If the nodes archive separately, copy all their files into it. " +
        kHandOverHint);
  if (moment.value().time && std::ranges::all_of(choices.value(), &HistoryChoice::is_empty))
    return Refusal(dir + ": the archive begins after that time");
  if (Status status = CheckIdleShards(choices.value(), moment.value()); !status.ok()) return status;
  return shards;
}

}  // namespace kvorum::server
