// SPDX-License-Identifier: Apache-2.0
//
// Decides whether a request may run: finds its row, asks the gates, and queues it between MULTI and
// EXEC. The router then decides where it runs.
#pragma once

#include <string>

#include "server/node/session/sessions.h"
#include "store/command/index.h"

namespace kvorum::server {

class AbandonedRequests;
class Access;
class AuditLog;
class BusyClients;
class FileEdits;
class Importer;
class Neighbours;
class Notifications;
class Pause;
class Reads;
class Room;
class Router;
class ScriptSpread;
class SlotGate;

// The node's thread.
class Dispatcher {
 public:
  Dispatcher(Surroundings& around, const store::CommandIndex& index, Sessions& sessions,
             const Neighbours& neighbours, Room& room, Notifications& notifications,
             const Pause& pause, Access& access, Reads& reads, const Importer& importer,
             const AbandonedRequests& abandoned, const FileEdits& file_edits, Router& router,
             SlotGate& slots, ScriptSpread& scripts, BusyClients& busy, AuditLog& audit)
      : around_(around),
        index_(index),
        sessions_(sessions),
        neighbours_(neighbours),
        room_(room),
        notifications_(notifications),
        pause_(pause),
        access_(access),
        reads_(reads),
        importer_(importer),
        abandoned_(abandoned),
        file_edits_(file_edits),
        router_(router),
        slots_(slots),
        scripts_(scripts),
        busy_(busy),
        audit_(audit) {}

  Verdict Dispatch(Session& session, const Request& request);
  // Whether this node lacks the memory for a request or transaction of this size.
  [[nodiscard]] bool IsTooLarge(size_t bytes) const;
  // Asks for a read point, once for each request. True: the request must wait for it.
  bool AskForNewestUsers(Session& session, uint64_t sequence);
  // The request runs in the middle of a long script, when no other node can be asked.
  [[nodiscard]] bool IsInsideScript() const;

 private:
  Verdict DispatchKnown(Session& session, const Request& request, const store::CommandRow& row);
  const store::CommandRow* RowOf(const Session& session, const Request& request,
                                 resp::Reply& error) const;
  [[nodiscard]] bool AwaitsSettings(const Session& session, const store::CommandRow& row) const;
  const char* Gate(const Session& session, const store::CommandRow& row, store::Argv argv,
                   uint8_t database) const;
  // Nothing: the request may run, as far as its user is concerned.
  std::optional<Verdict> CheckUser(Session& session, const Request& request,
                                   const store::CommandRow& row);
  void NoteRefused(Session& session, const Request& request) const;
  [[nodiscard]] bool IsPaused(const Session& session, const Request& request,
                              const store::CommandRow& row) const;
  void ShowToMonitors(Session& session, const Request& request, const store::CommandRow& row);
  static bool IsQueued(const Session& session, const Request& request,
                       const store::CommandRow* row);
  Verdict Queue(Session& session, const Request& request, const store::CommandRow* row,
                std::string error);

  Surroundings& around_;
  const store::CommandIndex& index_;
  Sessions& sessions_;
  const Neighbours& neighbours_;
  Room& room_;
  Notifications& notifications_;
  const Pause& pause_;
  Access& access_;
  Reads& reads_;
  const Importer& importer_;
  const AbandonedRequests& abandoned_;
  const FileEdits& file_edits_;
  Router& router_;
  SlotGate& slots_;
  ScriptSpread& scripts_;
  BusyClients& busy_;
  AuditLog& audit_;
};

}  // namespace kvorum::server
