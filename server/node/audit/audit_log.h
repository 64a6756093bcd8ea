// SPDX-License-Identifier: Apache-2.0
//
// Decides what the audit log records (docs/audit.md, docs/decisions/0043-audit-log.md).
//
// A request is recorded once, by its client's own node, before it runs. What a script calls or is
// denied is recorded by the node that runs the script for that client. Nothing is replicated, so
// replaying the Raft log records nothing.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <limits>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "server/node/audit/audit_event.h"
#include "server/node/context/surroundings.h"
#include "server/node/session/session.h"
#include "store/command/index.h"
#include "store/command/inner_calls.h"

namespace kvorum::server {

// The node's thread.
class AuditLog {
 public:
  // Without a sink, nothing is recorded.
  AuditLog(Surroundings& around, const store::CommandIndex& commands, AuditSink* sink)
      : around_(around), commands_(commands), sink_(sink) {}

  [[nodiscard]] bool enabled() const { return sink_ != nullptr; }
  [[nodiscard]] bool IsFailing() const { return enabled() && sink_->IsFailing(); }

  // `event` is "start" or "stop".
  void RecordProcess(std::string_view event);
  void RecordFileEdit(std::span<const std::string> users, std::span<const std::string> settings);
  void RecordConnect(const Session& session);
  void RecordDisconnect(const Session& session);
  void RecordLogin(const Session& session, std::string_view method, std::string_view user,
                   std::string_view result);
  void RecordDenial(const Session& session, std::string_view user, const store::Denial& denial,
                    std::string_view context);
  void RecordScriptCall(const Session& session, std::string_view user,
                        const store::InnerCalls::Inner& inner);

  // Call it at each dispatch if the log is enabled. `is_queued`: MULTI will queue the request.
  // False: the sink is congested, and the request must be dispatched again by NextWakeup.
  [[nodiscard]] bool TryRecordCommand(Session& session, const Request& request,
                                      const store::CommandRow& row, bool is_queued);
  // Call it with the reply to a recorded command. `reply` is empty if none was built.
  void RecordResult(const Session& session, uint64_t sequence, const OpenCall& call,
                    std::string_view reply, Position position);
  [[nodiscard]] Micros NextWakeup() const {
    return retry_at_ > around_.now().boot_us ? retry_at_ : std::numeric_limits<Micros>::max();
  }

  // A running script or transaction cannot stall, and could overflow the sink. Equal events are
  // therefore recorded only once between two calls of this function.
  void BeginRun() {
    if (!seen_in_run_.empty()) seen_in_run_.clear();
  }

 private:
  [[nodiscard]] AuditScope ScopeOf(const Session& session, const Request& request,
                                   const store::CommandRow& row) const;
  bool IsFirstInRun(std::string_view user, std::string_view kind, std::string_view subject = {});
  AuditEvent& Begin(std::string_view event, const Session& session, std::string_view user);
  void WriteCommand(const Session& session, const store::CommandRow& row, store::Argv argv);
  void Write(std::initializer_list<AuditEvent::List> lists = {});

  Surroundings& around_;
  const store::CommandIndex& commands_;
  AuditSink* sink_;
  AuditEvent event_;
  std::set<std::string> seen_in_run_;
  Micros retry_at_ = 0;
};

}  // namespace kvorum::server
