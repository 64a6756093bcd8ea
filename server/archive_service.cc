// SPDX-License-Identifier: Apache-2.0
#include "server/archive_service.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <utility>

#include "disk/posix_files.h"
#include "server/config/cluster_id.h"
#include "server/config/supervisor.h"
#include "server/net/clocks.h"
#include "server/node/cluster/feature_teller.h"

namespace kvorum::server {
namespace {

// The thread may hold as many again.
constexpr size_t kMostWaitingBytes = size_t{128} << 20;
constexpr size_t kWakingBytes = size_t{8} << 20;
constexpr Micros kArchiveHangsUs = 60'000'000;
constexpr Micros kSnapshotAgainUs = 2'000'000;
constexpr std::chrono::seconds kLastRoundPatience{3};

}  // namespace

// Everything that the two threads share. It outlives the service if the thread hangs.
struct ArchiveService::Desk {
  struct Pile {
    History history;
    std::vector<raft::Entry> entries{};
    size_t bytes = 0;
    size_t largest = 0;
  };

  void Work(const std::string& dir, const std::string& data, NodeId node, History history);

  std::vector<raft::Entry> ReadLog(Index first, Index last);

  DiskReserve reserve;
  std::mutex log_mutex;
  const disk::StoredLog* log = nullptr;  // null when the service is gone
  std::atomic<Index> durable;            // later entries on the disk may be outdated

  std::mutex mutex;
  std::condition_variable changed;
  std::deque<Pile> waiting;  // one for each history
  ArchiveWriter::Rules rules;
  std::chrono::milliseconds interval{};
  ArchiveWriter::Outcome outcome;
  Micros round_began = 0;  // 0: none runs
  bool hurries = false;    // the log on the disk waits for the next round
  bool stops = false;
};

std::vector<raft::Entry> ArchiveService::Desk::ReadLog(Index first, Index last) {
  const std::lock_guard lock(log_mutex);
  if (log == nullptr) return {};
  auto entries = log->Read(first, std::min(last, durable.load()), kWakingBytes);
  return entries.ok() ? std::move(entries).value() : std::vector<raft::Entry>();
}

void ArchiveService::Desk::Work(const std::string& dir, const std::string& data, NodeId node,
                                History history) {
  disk::PosixFiles files("");
  std::unique_ptr<ArchiveWriter> writer;
  Pile pile{history};
  std::unique_lock lock(mutex);
  do {
    changed.wait_for(lock, interval, [&] {
      return stops || std::exchange(hurries, false) || outcome.goes_on ||
             (pile.entries.empty() && !waiting.empty() && waiting.back().bytes >= kWakingBytes);
    });
    if (pile.entries.empty() && !waiting.empty()) {
      pile = std::move(waiting.front());
      waiting.pop_front();
    }
    ArchiveWriter::Rules in_force = rules;
    round_began = BootMicros();
    lock.unlock();
    if (writer == nullptr || writer->history() != pile.history)
      writer = std::make_unique<ArchiveWriter>(
          files, dir, disk::JoinPath(data, "snapshots"), pile.history, node,
          [this](Index first, Index last) { return ReadLog(first, last); });
    in_force.leave_free = reserve.BytesToLeave(dir, in_force.leave_free);
    const ArchiveWriter::Outcome& result = writer->Round(pile.entries, in_force);
    lock.lock();
    outcome = result;
    round_began = 0;
  } while (!stops || (outcome.goes_on && !pile.entries.empty()) ||
           (pile.entries.empty() && !waiting.empty()));
}

ArchiveService::ArchiveService(const Config& config, const disk::StoredLog& log,
                               const DiskReserve& reserve)
    : config_(config), desk_(std::make_shared<Desk>()) {
  desk_->log = &log;
  desk_->reserve = reserve;
}

ArchiveService::~ArchiveService() {
  std::unique_lock lock(desk_->mutex);
  desk_->stops = true;
  desk_->changed.notify_all();
  lock.unlock();
  thread_.JoinOrAbandon(kLastRoundPatience);
  const std::lock_guard reading(desk_->log_mutex);
  desk_->log = nullptr;
}

// The history of the entry that the node has applied last.
History ArchiveService::HistoryNow() const {
  const Branch branch = node_ == nullptr ? Branch() : node_->machine().group().own.branch;
  return {.cluster = ClusterIdOf(config_), .branch = branch.value()};
}

Status ArchiveService::Start(Node& node) {
  if (IfWanted() == nullptr) return Status::Ok();
  node_ = &node;
  // The last process may have died before it had written the entries up to its snapshot.
  const raft::Log& log = node.member().core().log();
  for (Index index = log.evicted_index() + 1; index <= node.machine().applied(); index = index + 1)
    Add(log.At(index));
  Tend();
  return thread_.Start("kvorum-archive",
                       std::bind_front(&Desk::Work, desk_, config_.archive_dir, config_.dir,
                                       config_.node_id, HistoryNow()));
}

void ArchiveService::Add(const raft::Entry& entry) {
  const History history = HistoryNow();
  desk_->durable = std::min(entry.index, node_->member().core().log().durable_index());
  const std::lock_guard lock(desk_->mutex);
  if (desk_->waiting.empty() || desk_->waiting.back().history != history)
    desk_->waiting.push_back({history});
  Desk::Pile& pile = desk_->waiting.back();
  // One very large entry must not make a gap.
  if (pile.bytes - pile.largest > kMostWaitingBytes) pile = {history};
  const size_t before = pile.bytes;
  pile.entries.push_back(entry);
  pile.bytes += sizeof(entry) + entry.payload.size();
  pile.largest = std::max(pile.largest, entry.payload.size());
  if (before < kWakingBytes && pile.bytes >= kWakingBytes) desk_->changed.notify_all();
}

void ArchiveService::Tend() {
  if (node_ == nullptr) return;
  replica::Member& member = node_->member();
  const Micros now = BootMicros();
  std::unique_lock lock(desk_->mutex);
  desk_->interval = std::chrono::milliseconds(config_.archive_interval_ms);
  // The archive can make room by deleting, so it yields before the logs have to drop lines.
  desk_->rules = {.now = member.log_time(),
                  .max_age_ms = UnixMs{config_.archive_max_age_s} * 1000,
                  .max_bytes = config_.archive_max_bytes,
                  .leave_free = config_.min_free_disk_bytes +
                                2 * (config_.snapshot_log_bytes + node_->machine().StoredBytes()),
                  .leads = member.core().IsLeader(),
                  .timeline = node_->machine().timeline(),
                  .level_may_rise = !node_->machine().meets_minimum()};
  ArchiveWriter::Outcome outcome = desk_->outcome;
  if (desk_->round_began != 0 && now - desk_->round_began > kArchiveHangsUs)
    outcome.status = {StatusCode::kIo, config_.archive_dir + " does not answer"};
  const Index snapshot = member.core().snapshot().index;
  if (std::exchange(seen_snapshot_, snapshot) != snapshot && snapshot > outcome.last) {
    desk_->hurries = true;
    desk_->changed.notify_all();
  }
  lock.unlock();
  Report(outcome);
  member.SetArchived(outcome.last);
  if (outcome.wanted_snapshot > member.core().snapshot().index &&
      outcome.wanted_snapshot <= member.applied() && !member.taker().running() &&
      now >= snapshot_at_) {
    member.RequestSnapshot();
    snapshot_at_ = now + kSnapshotAgainUs;
  }
}

void ArchiveService::Report(const ArchiveWriter::Outcome& outcome) {
  const std::string& trouble = outcome.status.message();
  if (trouble != facts_.trouble) {
    node_->host().Log(trouble.empty() ? Host::Level::kNotice : Host::Level::kWarning,
                      "archive: " + (trouble.empty() ? "works again" : WithSandboxAdvice(trouble)));
  }
  for (const auto& [first, last] : outcome.gaps) {
    if (last <= named_gap_) continue;
    named_gap_ = last;
    node_->host().Log(Host::Level::kWarning, "archive: entries " + std::to_string(first.value()) +
                                                 " to " + std::to_string(last.value()) +
                                                 " are missing");
  }
  facts_ = {outcome.last, outcome.oldest, outcome.bytes, outcome.gaps.size(), trouble};
  trouble_.Set(trouble.empty() ? 0 : 1);
  gaps_.Set(std::ssize(outcome.gaps));
  index_.Set(static_cast<int64_t>(outcome.last.value()));
  bytes_.Set(static_cast<int64_t>(outcome.bytes));
  oldest_ms_.Set(outcome.oldest);
}

void ArchiveService::AddSeries(metrics::Catalog& catalog) const {
  catalog.Add("kvorum_archive_trouble",
              "1 if archive-dir is full, too small or not writable, otherwise 0.", trouble_);
  catalog.Add("kvorum_archive_gaps",
              "Ranges of Raft log entries that are missing from the archive.", gaps_);
  catalog.Add("kvorum_archive_index", "Newest Raft log index in the archive.", index_);
  catalog.Add("kvorum_archive_bytes", "Size of this cluster's files in the archive, in bytes.",
              bytes_);
  catalog.Add("kvorum_archive_oldest_timestamp_seconds",
              "Unix time from which point-in-time recovery is possible. The archive may also cover "
              "some earlier times.",
              oldest_ms_, {}, 1e-3);
}

}  // namespace kvorum::server
