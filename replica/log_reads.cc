// SPDX-License-Identifier: Apache-2.0
#include "replica/log_reads.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <string>
#include <utility>

#include "replica/limits.h"

namespace kvorum::replica {

void LogReads::Read(NodeId reader, Index first, Index last, std::function<void(Entries)> done,
                    std::function<void(const Status&)> give_up) {
  const auto result = std::make_shared<Result<Entries>>(Entries());
  member_.seams.disk.reader().Run(
      [=, &stored = member_.seams.disk.stored()] {
        *result = stored.Read(first, last, raft::kMaxAppendBytes);
      },
      [=, this, done = std::move(done), give_up = std::move(give_up)] {
        // After a compaction or a reset, the segment may have been recycled during the read.
        if (first <= member_.core.log().base_index()) return done({});
        if (result->ok()) {
          errors_.erase(reader);
          for (const raft::Entry& entry : result->value())
            member_.stats.log_read_bytes.Add(entry.payload.size());
          return done(std::move(result->value()));
        }
        done({});
        if (result->status().code() == StatusCode::kIo && ++errors_[reader] < kLogReadAttempts)
          return;
        errors_.erase(reader);
        give_up(result->status());
      });
}

void LogReads::Fetch(const raft::Fetch& fetch) {
  const raft::Core& core = member_.core;
  if (fetch.first == Index(1)) copy_ends_.try_emplace(fetch.peer, core.log().last_index());
  const auto end = copy_ends_.find(fetch.peer);
  const bool is_copy = end != copy_ends_.end() && fetch.first <= end->second &&
                       core.configuration().IsLearner(fetch.peer);
  is_copy ? copies_.push_back(fetch) : StartFetch(fetch);
}

Micros LogReads::NextCopyAt() const {
  const uint64_t rate = member_.options.snapshot_rate;
  if (copies_.empty()) return std::numeric_limits<Micros>::max();
  if (rate == 0) return member_.now.boot_us;
  return copied_at_ + static_cast<Micros>(copied_bytes_ * 1'000'000 / rate);
}

void LogReads::StartCopy() {
  if (!member_.core.IsLeader()) {
    copy_ends_.clear();
    copies_.clear();
  }
  if (member_.now.boot_us < NextCopyAt()) return;
  const raft::Fetch fetch = copies_.front();
  copies_.pop_front();
  const auto bytes_up_to = [&](Index last) {
    return member_.seams.disk.stored().Size(fetch.first - 1, last).payload;
  };
  copied_at_ = member_.now.boot_us;
  // A read ends after kMaxAppendBytes, but has at least one entry.
  copied_bytes_ = std::max(std::min<uint64_t>(bytes_up_to(fetch.last), raft::kMaxAppendBytes),
                           bytes_up_to(fetch.first));
  StartFetch(fetch);
}

void LogReads::StartFetch(const raft::Fetch& fetch) {
  Read(
      fetch.peer, fetch.first, fetch.last,
      [this, fetch](Entries entries) { member_.core.Fetched(fetch, std::move(entries)); },
      [this, fetch](const Status& status) { ReportDamage(fetch.first, status); });
}

// The whole segment must go, because a start verifies all of it.
void LogReads::ReportDamage(Index index, const Status& status) {
  if (index <= damaged_) return;
  damaged_ = std::min(member_.seams.disk.stored().SegmentEnd(index), member_.core.commit());
  member_.Tell("log-unreadable", {{"index", index.value()}, {"why", status.message()}});
  member_.seams.clients.Warn("cannot read the Raft log: " + status.message() +
                             ". Nothing is lost: a snapshot replaces the entries up to " +
                             std::to_string(damaged_.value()) + ". Check the disk");
}

const raft::Entry* LogReads::NextToApply() const {
  const Index next = member_.machine.applied() + 1;
  if (next > member_.core.commit()) return nullptr;
  if (next > member_.core.log().evicted_index()) return &member_.core.log().At(next);
  if (ahead_.empty() || next < ahead_.front().index || next > ahead_.back().index) return nullptr;
  return &ahead_[next - ahead_.front().index];
}

void LogReads::ReadAhead() {
  const Index applied = member_.core.applied();
  while (!ahead_.empty() && ahead_.front().index <= applied) {
    ahead_bytes_ -= ahead_.front().payload.size() + kEntryOverheadBytes;
    ahead_.pop_front();
  }
  const Index first = applied + 1 + ahead_.size();
  const Index last = member_.core.log().evicted_index();
  if (first > last || reads_ahead_ || ahead_bytes_ >= kReplayAheadBytes ||
      member_.now.boot_us < retry_at_)
    return;
  reads_ahead_ = true;
  Read(
      member_.core.id(), first, last,
      [this](Entries entries) {
        reads_ahead_ = false;
        if (entries.empty()) retry_at_ = member_.now.boot_us + member_.core.election_timeout_us();
        for (raft::Entry& entry : entries) {
          ahead_bytes_ += entry.payload.size() + kEntryOverheadBytes;
          ahead_.push_back(std::move(entry));
        }
      },
      [this](const Status& status) {
        member_.seams.clients.Halt(
            {status.code(), "cannot read the Raft log: " + status.message()});
      });
}

}  // namespace kvorum::replica
