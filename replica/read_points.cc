// SPDX-License-Identifier: Apache-2.0
#include "replica/read_points.h"

#include <utility>

namespace kvorum::replica {

std::optional<Index> ReadPoints::PointByLease() {
  return member_.options.lease_reads ? member_.core.LeaseRead() : std::nullopt;
}

ReadStart ReadPoints::StartAt(Index index) {
  if (reads_.empty() && member_.machine.applied() >= index) return ReadNow{};
  reads_.push_back({++last_ticket_, ReadId(), ReadId(), index});
  return ReadLater{last_ticket_};
}

ReadStart ReadPoints::StartAtLeader(NodeId origin) {
  if (const std::optional<Index> index = PointByLease()) {
    member_.stats.reads_by_lease.Add();
    return StartAt(*index);
  }
  member_.stats.reads_by_quorum.Add();
  if (const std::optional<Index> index = member_.core.ConfirmedRead(origin)) return StartAt(*index);
  NoteConfirmation();
  const ReadId id = *member_.core.RequestRead();
  if (reads_.empty() || reads_.back().id != id) {
    reads_.push_back({++last_ticket_, id, ReadId(), Index()});
  }
  return ReadLater{last_ticket_};
}

ReadStart ReadPoints::StartAtFollower() {
  member_.stats.reads_by_leader.Add();
  NoteConfirmation();
  if (!std::exchange(asks_, true)) ++last_asked_;
  if (reads_.empty() || reads_.back().asked != last_asked_) {
    reads_.push_back({++last_ticket_, ReadId(), last_asked_, Index()});
  }
  return ReadLater{last_ticket_};
}

// Regular heartbeats and the probes of an idle node are further apart.
void ReadPoints::NoteRequest() {
  NoteConfirmation();
  const Micros now = member_.now.boot_us;
  const Micros heartbeat = member_.options.raft.heartbeat_us;
  if (now - std::exchange(requested_at_, now) < heartbeat / 2) asked_often_until_ = now + heartbeat;
}

std::optional<Micros> ReadPoints::AskAgainAt() const {
  if (reads_.empty() || reads_.back().asked == ReadId()) return std::nullopt;
  return asked_at_ + member_.options.raft.heartbeat_us;
}

// Sends one question for all reads without an answer. Messages get lost, so it is repeated until it
// is answered.
bool ReadPoints::AskLeader(bool overdue) {
  const std::optional<Micros> again_at = AskAgainAt();
  const bool again = again_at && *again_at <= member_.now.boot_us;
  if (!std::exchange(asks_, false) && !again) return false;
  const NodeId leader = member_.core.leader();
  if (leader == NodeId() || member_.core.IsLeader()) return false;
  asked_at_ = member_.now.boot_us;
  member_.seams.transport.Send(
      leader, raft::ReadIndex{member_.core.term(), member_.options.life, last_asked_, overdue});
  return true;
}

void ReadPoints::LeaderAnswers(NodeId from, const raft::ReadIndexReply& reply) {
  if (reply.life != member_.options.life) return;
  NoteConfirmation();
  member_.core.LearnCommit(from, reply.term, reply.index);
  PointKnown(&WaitingRead::asked, reply.id, reply.index);
}

// A question confirms the leader only for the reads behind it: others may have arrived after it was
// sent. A round begins after the question was heard.
void ReadPoints::AnswerFollowers() {
  for (Asked& asked : asked_) {
    if (asked.id != ReadId() || !member_.core.IsLeader() || asked.ask.term != member_.core.term())
      continue;
    const auto by_lease = [this] { return PointByLease(); };
    if (const std::optional<Index> index =
            member_.core.ConfirmedRead(asked.from).or_else(by_lease)) {
      member_.seams.transport.Send(
          asked.from,
          raft::ReadIndexReply{member_.core.term(), asked.ask.life, asked.ask.id, *index});
    } else {
      asked.id = *member_.core.RequestRead();
    }
  }
  std::erase_if(asked_, [](const Asked& asked) { return asked.id == ReadId(); });
}

void ReadPoints::MajorityAnswers(const raft::Output::Read& read) {
  PointKnown(&WaitingRead::id, read.id, read.index);
  std::erase_if(asked_, [&](const Asked& asked) {
    if (asked.id > read.id) return false;
    member_.seams.transport.Send(
        asked.from,
        raft::ReadIndexReply{member_.core.term(), asked.ask.life, asked.ask.id, read.index});
    return true;
  });
}

void ReadPoints::PointKnown(ReadId WaitingRead::* who, ReadId up_to, Index index) {
  for (WaitingRead& waiting : reads_) {
    if (waiting.*who == ReadId() || waiting.*who > up_to) continue;
    waiting.*who = ReadId();
    waiting.index = index;
  }
}

void ReadPoints::Serve() {
  ReadTicket ready = 0;
  while (!reads_.empty() && reads_.front().known() &&
         reads_.front().index <= member_.machine.applied()) {
    ready = reads_.front().ticket;
    reads_.pop_front();
  }
  if (ready != 0) member_.seams.clients.ReadsReady(ready);
}

void ReadPoints::LoseAll() {
  asked_.clear();
  if (reads_.empty()) return;
  reads_.clear();
  member_.seams.clients.ReadsLost();
}

}  // namespace kvorum::replica
