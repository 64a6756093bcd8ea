// SPDX-License-Identifier: Apache-2.0
//
// The leader's queues of the clients that wait to take elements, at all nodes of its shard
// (docs/decisions/0040-waiters.md). They decide only the order in which writes join the log.
//
//   kWaiting -- an element is certain to be there --> kCalled -- its pop joins the log --> kAway
//      ^                                                 '------ no pop comes in time -----> |
//      '------------------------- its node says that it waits again -------------------------'
//
// A waiter keeps its number, and so its place, until its node says that it has left. A write that
// must wait gets a number too, and waits only for smaller ones.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "server/node/context/surroundings.h"
#include "server/node/execute/batches.h"
#include "server/node/execute/key_supply.h"
#include "server/node/session/sessions.h"
#include "store/command/timeout.h"

namespace kvorum::server {

// The node's thread.
class WaiterQueues {
 public:
  // `call` tells a client of this node that it is next. `run` dispatches a session's backlog.
  WaiterQueues(Surroundings& around, const store::CommandIndex& index, Sessions& sessions,
               Replies& replies, const Batches& batches, std::function<void(uint64_t client)> call,
               std::function<void(Session&)> run)
      : around_(around),
        index_(index),
        sessions_(sessions),
        replies_(replies),
        batches_(batches),
        call_(std::move(call)),
        run_(std::move(run)) {}

  // ---- waiters. These only take notes, so they may be called while an entry is applied ----------
  // From any member, also from this node.
  void OnWaiters(NodeId from, const Waiters& news);
  void OnLinkReset(NodeId peer);
  void OnChange(const store::Change& change);

  // ---- writes -----------------------------------------------------------------------------------
  enum class Admission : uint8_t {
    kNow,
    kLater,     // it stalls with Stall::kWaiters
    kSentBack,  // it gets kNotItsTurn
  };
  [[nodiscard]] Admission Admit(Session& session, const Request& request,
                                const store::CommandRow& row) {
    return keys_.empty() ? Admission::kNow : Decide(session, request, row);
  }
  // The session has a place in a queue, or its write has already waited for those that have.
  [[nodiscard]] bool Involves(const Session& session, const Request& request) {
    return !keys_.empty() &&
           (WaiterOf(session) != nullptr || session.retries.Arrival(request.sequence));
  }
  // The session's write waits for something else. If it answers a call, the next waiter gets that.
  void Excuse(const Session& session);
  // The write has joined the open entry. Called waiters of this node join right behind it.
  void Added(const Session& session, const Request& request, const store::CommandRow& row) {
    if (!keys_.empty()) Follow(session, request, row);
  }

  // ---- a turn -----------------------------------------------------------------------------------
  // Before any input, so that writes that have waited come first.
  void BeginTurn();
  // After the sessions, and before their entry is sent.
  void SendCalls();
  [[nodiscard]] bool WantsTurn() const;
  [[nodiscard]] Micros NextDeadline() const;  // the greatest Micros: none
  [[nodiscard]] bool empty() const { return keys_.empty(); }

 private:
  using Demand = store::Demand;
  using KeyEffect = store::KeyEffect;
  struct Waiter;
  struct Key;
  using Ordered = std::map<uint64_t, Waiter*>;       // by number
  using Kind = std::pair<store::Type, std::string>;  // the second is a stream's group
  using KeyName = std::pair<uint8_t, std::string>;
  struct NameOrder {
    using is_transparent = void;  // NOLINT(readability-identifier-naming): the standard names it
    using View = std::pair<uint8_t, std::string_view>;
    bool operator()(const View& a, const View& b) const { return a < b; }
  };

  static constexpr uint64_t kNobody = std::numeric_limits<uint64_t>::max();  // as a number
  static uint64_t FirstOf(const Ordered& some) {
    return some.empty() ? kNobody : some.begin()->first;
  }

  // The waiters of a key that compete for the same elements.
  struct Queue {
    Key* key = nullptr;
    const Kind* kind = nullptr;
    size_t members = 0;
    bool was_vacated = false;  // in vacated_
    bool is_stale = false;     // in stale_
    bool has_writes = false;   // in written_
    bool needs_count = false;  // the applied state has changed
    Ordered waiting;           // only those of nodes that can be called
    Ordered called;            // also those that were called for another of their keys
    size_t demanded = 0;       // by those that were called for this one
    KeySupply supply;

    // An element may be due to a waiter before this number, whose pop is not in the log.
    [[nodiscard]] bool IsBusy(uint64_t number) const {
      return FirstOf(called) < number || (supply.is_open() && FirstOf(waiting) < number);
    }
  };
  struct Key {
    const KeyName* name = nullptr;
    std::map<Kind, Queue> queues;
    bool has_changed = false;     // all its queues need a count
    uint64_t holder = kNobody;    // the first write that waits for it
    bool holds_program = false;   // one of those of kMostProgramRounds does
    uint32_t program_rounds = 0;  // so often that has happened since rounds_since
    Micros rounds_since = 0;

    [[nodiscard]] bool IsBusy(uint64_t number) const;
  };
  struct Waiter {
    enum class State : uint8_t { kWaiting, kCalled, kAway };
    NodeId node;
    uint64_t client = 0;
    uint64_t number = 0;
    size_t most = 0;
    absl::InlinedVector<Queue*, 2> queues{};  // in the order of its keys
    State state = State::kAway;
    Queue* called_for = nullptr;
    Micros called_at = 0;
    Micros deadline = 0;         // of the call
    uint64_t stalled = 0;        // the session in which its pop waits here; 0: none
    bool delays_others = false;  // since its call
  };
  // A node that takes part.
  struct Member {
    std::map<uint64_t, Waiter> waiters;  // by client
    std::vector<uint64_t> calls;         // not sent yet
    bool is_callable = true;
    bool has_missed_call = false;  // and has not spoken since
    uint32_t delays = 0;           // of writes by its slow answers, each soon after the one before
    Micros delayed_at = 0;
  };

  // ---- waiter_queues.cc
  static std::optional<Demand> WaitingDemandOf(const store::CommandRow& row, store::Argv argv);
  void FollowTerm();
  void Enter(NodeId node, Member& member, const Waiters::Item& item);
  Queue& QueueFor(uint8_t database, std::string_view name, const Demand& demand);
  void Detach(Waiter& waiter);
  void DropVacated();
  void Forget(NodeId node);
  void SetState(Waiter& waiter, Waiter::State state);
  void MarkStale(Queue& queue);
  void AddEffect(Queue& queue, const KeyEffect& effect);
  void Refresh();
  void Rebase(Queue& queue) const;
  void CallFor(Queue& queue);
  void Call(Waiter& waiter, Queue& queue);
  [[nodiscard]] Micros RoundTripTo(NodeId node) const;
  [[nodiscard]] Micros PatienceWith(NodeId node) const;
  void NoteAnswer(const Waiter& waiter);
  void SetDeadline(Waiter& waiter);
  void WakeCalled(bool runs);
  void FollowMembers();
  void Release();
  [[nodiscard]] bool IsBusy(uint8_t database, uint64_t number) const;

  // ---- waiter_admission.cc
  Admission Decide(Session& session, const Request& request, const store::CommandRow& row);
  Admission DecideCalled(Waiter& waiter);
  [[nodiscard]] bool HasSurplus(uint8_t database, const Demand& demand);
  void Follow(const Session& session, const Request& request, const store::CommandRow& row);
  void FollowCalled(Waiter& waiter, uint8_t database, const Demand& demand);
  void ForEachEffect(const Request& request, const store::CommandRow& row,
                     absl::FunctionRef<void(Key&, const KeyEffect&)> visit);
  static void ForEachQueue(Key& key, const KeyEffect& effect,
                           absl::FunctionRef<void(Queue&)> visit);
  [[nodiscard]] bool IsCrowded(const Key& key) const;
  [[nodiscard]] Key* Find(uint8_t database, std::string_view name);
  [[nodiscard]] Member* MemberOf(const Session& session);
  [[nodiscard]] Waiter* WaiterOf(const Session& session);

  static constexpr Micros kAnswered = std::numeric_limits<Micros>::max();  // for Waiter::called_at
  // Scripts, transactions and repeated members wait for a key so often within this time, and then
  // no more.
  static constexpr uint32_t kMostProgramRounds = 8;
  static constexpr Micros kProgramRoundsUs = 1'000'000;

  Surroundings& around_;
  const store::CommandIndex& index_;
  Sessions& sessions_;
  Replies& replies_;
  const Batches& batches_;
  std::function<void(uint64_t)> call_;
  std::function<void(Session&)> run_;
  Term term_;  // in which this node leads; 0: it does not
  std::map<NodeId, Member> members_;
  std::map<KeyName, Key, NameOrder> keys_;
  // A queue with only idle waiters is in none of these lists, and costs no time.
  std::vector<Queue*> stale_;    // their supply or their waiters have changed
  std::vector<Queue*> written_;  // their supply has writes that are not applied
  std::vector<Key*> held_;
  std::map<uint8_t, uint64_t>
      held_databases_;  // with the first write that waits for all their keys
  // Queues that have lost their last waiter. They stay for a moment, because a worker usually comes
  // back, and a new queue calls nobody before all writes under way are applied.
  std::vector<Queue*> vacated_;
  Micros drop_vacated_at_ = 0;
  std::set<NodeId> to_ask_;  // for all their waiters, after a lost link
  std::map<std::pair<Micros, uint64_t>, Waiter*> deadlines_;  // of calls, with the waiter's number
  std::deque<std::pair<NodeId, uint64_t>> to_wake_;  // called, and this node can start their pop
  uint64_t last_number_ = 0;
  uint64_t seen_ended_ = 0;  // Batches::writes_ended
  bool may_release_ = false;
  bool is_waking_ = false;
};

}  // namespace kvorum::server
