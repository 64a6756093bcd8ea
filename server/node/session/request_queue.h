// SPDX-License-Identifier: Apache-2.0
//
// A session's admitted requests that have no reply in the output yet, in the client's order. Items
// leave only at the head, or all together for a retry. So every request gets one reply, in order.
//
// This class keeps the items and counts them. server/node/execute/replies.h has the rules.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "server/node/context/peer_message.h"
#include "server/node/scheduling/cost_model.h"
#include "server/node/session/request.h"
#include "server/node/session/short_arguments.h"
#include "store/command/sliced_read.h"

namespace kvorum::server {

// Where the requests of a queue are executed. A request for another destination waits until the
// queue is empty.
struct Destination {
  enum class Kind : uint8_t {
    kThisShard,  // reads here; writes in the log of this term's leader
    kLeader,     // reads and local commands that this node cannot serve
    kRelayHost,
    kLanes,  // server/node/cross_shard/lanes.h
  };
  Kind kind = Kind::kThisShard;
  Term term;
  Index configuration;
  NodeId host;

  friend bool operator==(const Destination&, const Destination&) = default;
};

// Names an item until it leaves its queue.
using QueuePlace = uint64_t;
// A request that found the queue empty and completes at once needs no item.
inline constexpr QueuePlace kNotQueued = 0;

class RequestQueue {
 public:
  enum class Kind : uint8_t {
    // Sent ahead. Whoever sent it keeps its arguments, and reports its outcome exactly once.
    kWrite,
    kRemoteRead,
    // Executed on this node.
    kRead,
    kTentative,  // a write that is tried as a read
    kDeferred,   // a local command that runs at the head
    kImmediate,  // it came with its reply
  };
  enum class State : uint8_t { kOpen, kRetry, kAnswered };

  struct Answer {
    std::string bytes;
    Position position{};
    bool ran = false;        // it has read or changed data, or may have
    bool logged = false;     // the reply comes from applying its log entry here
    bool untracked = false;  // invalidations for the keys that it has read may be missing or early
  };
  struct Cost {
    Nanos ns = 0;
    size_t bytes = 0;  // of replies
  };
  struct Item {
    // Copies no arguments.
    Item(Kind its_kind, const store::CommandRow* its_row, const Request& from)
        : kind(its_kind), row(its_row), request(WithoutArguments(from)) {}

    Kind kind;
    State state = State::kOpen;
    const store::CommandRow* row;
    OwnedRequest request;
    ShortArguments short_arguments;  // in place of request.argv, if they fit
    uint64_t ticket = 0;  // of a read: see replica::ReadLater; 0: its read index is applied
    size_t bytes = 0;     // held for it, here or elsewhere
    Answer answer;

    [[nodiscard]] BorrowedArgv arguments() const {
      return short_arguments.empty() ? request.arguments() : short_arguments.View();
    }
    [[nodiscard]] bool IsSent() const { return kind == Kind::kWrite || kind == Kind::kRemoteRead; }
    [[nodiscard]] bool IsUnansweredRead() const {
      return (kind == Kind::kRead || kind == Kind::kTentative) && state != State::kAnswered;
    }
  };

  // ---- view -------------------------------------------------------------------------------------
  [[nodiscard]] bool empty() const { return head_ == items_.size(); }
  [[nodiscard]] bool idle() const { return empty() && holds_ == 0; }
  // A finished reply waits for room in the output.
  [[nodiscard]] bool holds_reply() const {
    return !empty() && items_[head_].state == State::kAnswered;
  }
  [[nodiscard]] bool is_open() const { return holds_ == 0 && !run_.sealed; }
  [[nodiscard]] const Destination& destination() const { return run_.destination; }
  [[nodiscard]] QueuePlace head() const { return first_ + head_; }
  [[nodiscard]] const Item& operator[](QueuePlace place) const { return items_[place - first_]; }
  [[nodiscard]] size_t bytes() const { return run_.bytes; }
  // Items that were sent and have no outcome.
  [[nodiscard]] size_t in_flight() const { return run_.in_flight; }

  [[nodiscard]] size_t unanswered_reads() const { return run_.reads; }
  // The oldest of them.
  [[nodiscard]] QueuePlace first_read() const { return run_.first_read; }
  [[nodiscard]] bool HasReadBefore(QueuePlace place) const {
    return run_.reads > 0 && run_.first_read < place;
  }
  [[nodiscard]] bool AnyRanBehindHead() const { return run_.last_ran > head(); }

  // These six cover the items since the queue was last empty.
  [[nodiscard]] bool had_write() const { return run_.had_write; }
  [[nodiscard]] bool had_tentative() const { return run_.had_tentative; }
  [[nodiscard]] bool had_sliced_read() const { return run_.had_sliced_read; }
  [[nodiscard]] bool had_message() const { return run_.had_message; }
  [[nodiscard]] Index newest_write() const { return run_.newest_write; }
  [[nodiscard]] size_t largest_write() const { return run_.largest_write; }

  // ---- admission --------------------------------------------------------------------------------
  // `bytes`: held elsewhere on its behalf.
  QueuePlace Push(Kind kind, const Request& request, const store::CommandRow* row, size_t bytes);
  void SetDestination(const Destination& destination) { run_.destination = destination; }
  // The newest item is a read, and needs this ticket.
  void NoteRead(uint64_t ticket) { items_.back().ticket = ticket; }
  void NoteSlicedRead() { run_.had_sliced_read = true; }
  // The progress of the head, or of a read that is about to become the head.
  [[nodiscard]] std::unique_ptr<store::SlicedRead>& sliced_read() { return sliced_read_; }
  void NoteMessage() { run_.had_message = true; }
  // Adds up what the unanswered reads are expected to cost. `guess` sees each read once.
  template <class Guess>
  Cost CostOfReads(const Guess& guess) {
    QueuePlace& place = run_.guessed_to;
    for (place = std::max(place, run_.first_read); place - first_ < items_.size(); ++place) {
      if (!At(place).IsUnansweredRead()) continue;
      const Cost one = guess(At(place));
      run_.cost = {run_.cost.ns + one.ns, run_.cost.bytes + one.bytes};
      run_.new_read_ns += one.ns;
    }
    return run_.cost;
  }
  // The time that CostOfReads has added since the last write.
  [[nodiscard]] Nanos new_read_ns() const { return run_.new_read_ns; }
  // Nothing more is admitted until the queue is empty. It must not be empty now.
  void Seal() { run_.sealed = true; }
  // Nothing is admitted until Release, because the session waits for something that is no item.
  void Hold() { ++holds_; }
  void Release();

  // ---- outcomes ---------------------------------------------------------------------------------
  // Reads get their answers in order.
  void SetAnswer(QueuePlace place, Answer answer);
  // The item was not executed. `argv`: the arguments of an item that was sent. Seals the queue.
  void SetRetry(QueuePlace place, std::vector<std::string> argv = {});
  void RetryReads();
  // Frees the replies of a client that will never get them. Their first lines stay.
  void TruncateAnswers();

  // ---- the exits --------------------------------------------------------------------------------
  Answer PopAnswered();
  // The head has written its reply straight into the output.
  void PopExecuted(Position position);
  // All requests, for the backlog. Nothing may be in flight or have run.
  std::vector<OwnedRequest> TakeAll();

 private:
  // Reset when the queue becomes empty.
  struct Run {
    Destination destination;
    size_t bytes = 0;
    size_t in_flight = 0;
    size_t reads = 0;
    QueuePlace first_read = 0;
    QueuePlace last_ran = 0;
    QueuePlace guessed_to = 0;
    Cost cost;  // since the queue last had no unanswered read
    Nanos new_read_ns = 0;
    Index newest_write;
    size_t largest_write = 0;
    bool sealed = false;
    bool had_write = false;
    bool had_tentative = false;
    bool had_message = false;
    bool had_sliced_read = false;
  };

  Item& At(QueuePlace place);
  void NoteAnswered(QueuePlace place, Position position);
  void DropHead();
  void Clear();

  std::vector<Item> items_;  // those before head_ have left
  size_t head_ = 0;
  QueuePlace first_ = 1;  // of items_[0]
  uint32_t holds_ = 0;
  Run run_;
  std::unique_ptr<store::SlicedRead> sliced_read_;
};

}  // namespace kvorum::server
