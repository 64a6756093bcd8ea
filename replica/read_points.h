// SPDX-License-Identifier: Apache-2.0
//
// Linearizable reads (thesis 6.4). A read gets a point of the log, and is served when the machine
// has applied that much. The point is the commit index of a leader that has proved, after the
// read's arrival, that it leads:
//
//   on the leader    known when a majority has answered; at once for a sole voter, or with a lease
//   on a follower    asked of the leader, once a turn for all reads. The question counts as that
//                    follower's answer, so with three voters the leader asks nobody else.
//
// Reads are served in the order in which they began.
#pragma once

#include <deque>
#include <optional>
#include <variant>
#include <vector>

#include "replica/context.h"

namespace kvorum::replica {

// The answers of StartRead.
struct ReadNow {};
struct ReadLater {
  ReadTicket ticket;
};
struct ReadElsewhere {};  // no leader is known, or the state is about to be replaced
using ReadStart = std::variant<ReadNow, ReadLater, ReadElsewhere>;

class ReadPoints {
 public:
  explicit ReadPoints(const Context& member) : member_(member) {}

  // `origin`: see Member::StartRead.
  ReadStart StartAtLeader(NodeId origin);
  ReadStart StartAtFollower();

  // A follower asks for a read point. The answer is given at the end of the turn, so the proof of
  // leadership is newer than the question.
  void FollowerAsks(NodeId from, const raft::ReadIndex& ask) {
    asked_.push_back({from, ask, ReadId()});
    NoteRequest();
  }
  void LeaderAnswers(NodeId from, const raft::ReadIndexReply& reply);
  void MajorityAnswers(const raft::Output::Read& read);
  // This turn sends or has received a message that a read may wait for.
  void NoteConfirmation() { has_confirmation_ = true; }
  [[nodiscard]] bool has_confirmation() const { return has_confirmation_; }
  // Such a message needs an answer: a heartbeat, or a follower's question.
  void NoteRequest();
  [[nodiscard]] bool is_asked_often() const { return member_.now.boot_us < asked_often_until_; }
  // The leader or the term has changed, so no answer will come.
  void LoseAll();

  // --- Once a turn, in this order.
  void AnswerFollowers();
  // `overdue`: a read has met an expired key. True: a question was sent, and has told the leader
  // so.
  bool AskLeader(bool overdue);
  void Serve();
  void TurnEnds() { has_confirmation_ = false; }

  // When the question to the leader is repeated. Nothing: no question is open.
  [[nodiscard]] std::optional<Micros> AskAgainAt() const;

 private:
  struct WaitingRead {
    ReadTicket ticket;
    ReadId id;     // set while a majority is being asked
    ReadId asked;  // set while the leader is being asked
    Index index;   // known when both are 0
    [[nodiscard]] bool known() const { return id == ReadId() && asked == ReadId(); }
  };
  // A follower has asked for a read point.
  struct Asked {
    NodeId from;
    raft::ReadIndex ask;
    ReadId id;  // set while a majority is being asked for it
  };

  [[nodiscard]] std::optional<Index> PointByLease();
  ReadStart StartAt(Index index);
  void PointKnown(ReadId WaitingRead::* who, ReadId up_to, Index index);

  Context member_;
  std::deque<WaitingRead> reads_;  // ticket ascends
  ReadTicket last_ticket_ = 0;
  ReadId last_asked_;         // the newest question to the leader
  bool asks_ = false;         // in this turn
  Micros asked_at_ = 0;       // the last question was sent then
  std::vector<Asked> asked_;  // questions of followers
  bool has_confirmation_ = false;
  Micros requested_at_ = 0;
  Micros asked_often_until_ = 0;
};

}  // namespace kvorum::replica
