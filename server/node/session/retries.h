// SPDX-License-Identifier: Apache-2.0
//
// A session's notes on a request that cannot be answered yet, and will run again.
//
// Each fact belongs to one request, named by its sequence, and is forgotten when another request
// sets the same fact. One request may have several facts. And later requests of a pipeline leave
// the other facts alone, so the deadline of a WAIT survives them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/ids.h"
#include "base/time.h"
#include "server/config/limits.h"

namespace kvorum::server {

class Retries {
 public:
  // ---- a read point for the command itself ------------------------------------------------------
  void AskReadPoint(uint64_t sequence) { read_point_.Set(sequence, false); }
  [[nodiscard]] bool HasReadPoint(uint64_t sequence) const {
    return read_point_.Of(sequence).value_or(false);
  }

  // ---- a read point before its rights are judged ------------------------------------------------
  // False: this request has asked already.
  bool AskUsers(uint64_t sequence) { return std::exchange(users_asked_, sequence) != sequence; }
  void UsersAreFresh() { users_fresh_ = users_asked_; }
  [[nodiscard]] bool HasFreshUsers(uint64_t sequence) const { return users_fresh_ == sequence; }

  // A read point serves both purposes.
  void ReadPointReached() {
    UsersAreFresh();
    read_point_.value = true;
  }

  // ---- a request waits until its script is in the cache -----------------------------------------
  void AwaitScript(uint64_t sequence) { script_awaited_ = sequence; }
  [[nodiscard]] bool AwaitsScript(uint64_t sequence) const { return script_awaited_ == sequence; }

  // ---- SAVE waits for a snapshot that has this entry --------------------------------------------
  struct Save {
    Index index;
    uint64_t earlier_failures = 0;
  };
  void SetSaveGoal(uint64_t sequence, Save goal) { save_goal_.Set(sequence, goal); }
  [[nodiscard]] std::optional<Save> SaveGoal(uint64_t sequence) const {
    return save_goal_.Of(sequence);
  }

  // ---- WAIT and blocking commands keep their deadline while one node after the other is asked ---
  // A deadline of 0 means for ever.
  void SetDeadline(uint64_t sequence, Micros deadline) { deadline_.Set(sequence, deadline); }
  [[nodiscard]] std::optional<Micros> Deadline(uint64_t sequence) const {
    return deadline_.Of(sequence);
  }

  // ---- a command waits for the answers of other nodes -------------------------------------------
  struct Poll {
    uint64_t round = 0;
    Micros deadline = 0;  // as replica/answer_clock.h shows it
  };
  void SetPoll(uint64_t sequence, Poll poll) { poll_.Set(sequence, poll); }
  [[nodiscard]] std::optional<Poll> PollOf(uint64_t sequence) const { return poll_.Of(sequence); }

  // ---- a write waits for the blocked clients that were there before it --------------------------
  void SetArrival(uint64_t sequence, uint64_t number) { arrival_.Set(sequence, number); }
  [[nodiscard]] std::optional<uint64_t> Arrival(uint64_t sequence) const {
    return arrival_.Of(sequence);
  }

  // ---- a read of many keys runs again after an overdue one --------------------------------------
  UnixMs TimeOfFirstTry(uint64_t sequence, UnixMs now) {
    if (!first_try_.Of(sequence)) first_try_.Set(sequence, now);
    return std::min(first_try_.value, now);
  }

  // ---- a write has waited for a MIGRATE ---------------------------------------------------------
  void NoteMoving(uint64_t sequence) { moving_ = sequence; }
  [[nodiscard]] bool WasMoving(uint64_t sequence) const { return moving_ == sequence; }

  // ---- monitors see only its first run ----------------------------------------------------------
  // False: they have seen this request or a later one.
  bool Show(uint64_t sequence) {
    return std::exchange(shown_, std::max(shown_, sequence)) < sequence;
  }

  // ---- a login waits after wrong passwords (Stall::kHeld) ---------------------------------------
  // Only this connection waits, because all clients of a load balancer share an address. A right
  // password waits too, or a fast reply would reveal it.
  void NoteWrongPassword(Micros now) {
    wrong_passwords_ = RecentWrongPasswords(now) + 1;
    wrong_password_at_ = now;
  }
  // True: the request must wait. Its transaction's `untested` earlier logins count as wrong.
  bool HoldLogin(uint64_t sequence, Micros now, uint32_t untested = 0) {
    const int64_t excess = RecentWrongPasswords(now) + untested - kFreeWrongPasswords;
    if (!held_until_.Of(sequence))
      held_until_.Set(sequence,
                      now + std::clamp<Micros>(excess * kLoginDelayStepUs, 0, kMostLoginDelayUs));
    return now < held_until();
  }
  [[nodiscard]] Micros held_until() const { return held_until_.value; }

 private:
  template <class Value>
  struct Fact {
    uint64_t sequence = UINT64_MAX;
    Value value{};

    void Set(uint64_t request, Value to) { *this = {request, to}; }
    [[nodiscard]] std::optional<Value> Of(uint64_t request) const {
      return request == sequence ? std::optional(value) : std::nullopt;
    }
  };

  [[nodiscard]] int64_t RecentWrongPasswords(Micros now) const {
    return now - wrong_password_at_ > kWrongPasswordsKeptUs ? 0 : wrong_passwords_;
  }

  Fact<bool> read_point_;
  uint64_t users_asked_ = 0;
  uint64_t users_fresh_ = 0;
  uint64_t script_awaited_ = 0;
  Fact<Save> save_goal_;
  Fact<Micros> deadline_;
  Fact<Poll> poll_;
  Fact<UnixMs> first_try_;
  uint64_t moving_ = 0;
  Fact<uint64_t> arrival_;
  uint64_t shown_ = 0;
  Fact<Micros> held_until_;
  int64_t wrong_passwords_ = 0;
  Micros wrong_password_at_ = 0;
};

}  // namespace kvorum::server
