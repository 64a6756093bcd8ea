// SPDX-License-Identifier: Apache-2.0
//
// Counts what happens inside of a command: its key lookups, and the commands that a transaction or
// script calls. Also shows those of scripts to monitors and to the audit log.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "server/node/acl/access.h"
#include "server/node/audit/audit_log.h"
#include "server/node/push/notifications.h"
#include "server/node/session/split_risks.h"
#include "server/node/session/statistics.h"
#include "store/command/index.h"
#include "store/command/inner_calls.h"
#include "store/command/memory_usage.h"

namespace kvorum::server {

// The node's thread.
class InnerCounts final : public store::InnerCalls {
 public:
  // See BusyClients::Interrupt.
  using Interrupt = std::function<bool(const Session&, store::Argv, bool is_first_call)>;

  InnerCounts(Surroundings& around, const store::CommandIndex& index, Statistics& stats,
              Notifications& notifications, Access& access, AuditLog& audit, SplitRisks& risks,
              Interrupt interrupt)
      : around_(around),
        index_(index),
        stats_(stats),
        notifications_(notifications),
        access_(access),
        audit_(audit),
        risks_(risks),
        interrupt_(std::move(interrupt)) {}

  int64_t BeforeInner(const Inner& inner) override;
  void AfterInner(const Inner& inner, int64_t before, bool failed) override;
  void StepRunsAs(std::string_view user) override { step_user_ = user; }
  void InnerDenied(const store::Denial& denial, bool by_script) override {
    if (session_ != nullptr)
      access_.RefuseAs(*session_, CurrentUser(), denial, by_script ? "lua" : "multi");
  }
  [[nodiscard]] const store::SubscriberView* LiveSubscribers() const override {
    return &notifications_.subscribers();
  }
  bool KillsScript(store::Argv argv, bool is_first_call) override {
    return session_ != nullptr && interrupt_(*session_, argv, is_first_call);
  }

  // A command runs next for this client. nullptr: for one that this node has forwarded, and that
  // the leader has in its ACL log.
  void RunFor(const Session* session) {
    session_ = session;
    audit_.BeginRun();
    calls_.clear();
    stats_.profiler().ForgetInner();
    whole_ = nullptr;
    undeclared_ = around_.machine().stats().undeclared_slots.Get();
    hits_ = around_.machine().stats().keyspace_hits.Get();
    misses_ = around_.machine().stats().keyspace_misses.Get();
  }
  // Adds that command to the statistics. A try that is dropped adds nothing.
  void Count() {
    const store::MachineStats& store = around_.machine().stats();
    stats_.count().keyspace_hits.Add(store.keyspace_hits.Get() - hits_);
    stats_.count().keyspace_misses.Add(store.keyspace_misses.Get() - misses_);
    for (const Calls& one : calls_) {
      stats_.CountInner(*one.row, one.count, one.us, one.failed);
      stats_.CountExecution(*one.row, one.sampled_us);
    }
    NoteRisks();
  }
  // Notes what a split would change for that command. Count does that, too.
  void NoteRisks() {
    const bool undeclared = around_.machine().stats().undeclared_slots.Get() != undeclared_;
    if (session_ == nullptr) return;
    if (undeclared)
      risks_.Note(SplitRisks::Kind::kSeveralSlots, SplitRisks::kUndeclaredKeys, session_);
    // The port of a forwarded command is not known here. Cluster clients hardly send any.
    if (whole_ != nullptr && (session_->kind == PortKind::kProxy || session_->link != nullptr))
      risks_.Note(SplitRisks::Kind::kWholeInScript, whole_->name, session_);
  }

 private:
  struct Calls {
    const store::CommandRow* row;
    uint64_t count = 0;
    Micros us = 0;
    Micros sampled_us = 0;  // an estimate for the calls that were not timed
    uint64_t failed = 0;
  };

  [[nodiscard]] const store::CommandRow* RowOf(const Inner& inner) const {
    const bool indexed = inner.row != nullptr && inner.row != &store::kMemoryUsageRow;
    return indexed ? inner.row : index_.FindFor(inner.argv);
  }
  [[nodiscard]] std::string_view CurrentUser() const {
    return step_user_.empty() ? std::string_view(session_->login.name) : step_user_;
  }

  Surroundings& around_;
  const store::CommandIndex& index_;
  Statistics& stats_;
  Notifications& notifications_;
  Access& access_;
  AuditLog& audit_;
  SplitRisks& risks_;
  Interrupt interrupt_;
  const Session* session_ = nullptr;
  std::string_view step_user_;
  std::vector<Calls> calls_;                  // one for each command name
  const store::CommandRow* whole_ = nullptr;  // a script has called it for a whole database
  uint64_t hits_ = 0;                         // the store's count before the command
  uint64_t misses_ = 0;
  uint64_t undeclared_ = 0;
};

}  // namespace kvorum::server
