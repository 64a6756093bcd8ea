// SPDX-License-Identifier: Apache-2.0
//
// The interfaces of a node to its process. The reactor gives it sockets, disks and threads
// (server/run.cc). The simulator and the tests give it values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>
#include "base/ids.h"
#include "base/slots.h"
#include "base/status.h"
#include "disk/acquaintances.h"
#include "replica/member.h"
#include "server/config/config.h"
#include "server/node/context/peer_message.h"
#include "server/startup/phase.h"
#include "store/command/command.h"
#include "store/entry/import.h"

namespace kvorum::server {

struct Session;

// The way to other nodes. It may lose Raft messages. All others arrive in order: if a link loses
// one, it is reset, and both ends are told (Node::OnLinkReset).
class PeerWire {
 public:
  virtual ~PeerWire() = default;
  virtual void SendToPeer(NodeId to, PeerMessage message) = 0;
  [[nodiscard]] virtual bool IsConnected(NodeId to) const = 0;
  // Bytes that were given to SendToPeer and are not sent yet.
  [[nodiscard]] virtual size_t QueuedBytes(NodeId to) const = 0;
  // Sends now what was given to SendToPeer, not at the end of the turn. Reports nothing to the
  // node.
  virtual void SendNow() = 0;
  // Sends a command to the peer port at any address, over a link of its own. `answered` runs once,
  // in a later turn. A wire that knows nodes only by their ids never answers.
  virtual void Ask(const Question& /*question*/,
                   const std::function<void(const Answer&)>& /*answered*/) {}
};

// Commands for a Redis server outside of the cluster.
struct OutsideCall {
  using Commands = std::vector<std::vector<std::string>>;
  // One reply for each command, in RESP2. Or an error for the client, with its code.
  using Replies = Result<std::vector<std::string>>;

  // The client's error for a reply that was not expected.
  [[nodiscard]] static std::string ErrorFor(std::string_view reply) {
    constexpr size_t kMostBytes = 512;
    const std::string_view line = reply.substr(0, std::min(reply.find('\r'), kMostBytes));
    return "ERR Target instance replied with error: " +
           std::string(line.starts_with('-') ? line.substr(1) : "unexpected reply");
  }

  std::string host{};
  uint16_t port = 0;
  int timeout_ms = 0;  // for each step
  Commands setup{};    // sent once for a connection, and must be answered with OK
  Commands commands{};
};

class Host {
 public:
  virtual ~Host() = default;
  virtual void Halt(const Status& why) = 0;
  // Much memory was just freed, and the process may be close to its limit.
  virtual void ReleaseFreedMemory() {}
  // The memory of the process that no file backs, and the most that it may use
  // (server/config/machine_memory.h). In bytes; 0: not known.
  [[nodiscard]] virtual uint64_t ResidentBytes() const { return 0; }
  [[nodiscard]] virtual uint64_t MemoryLimit() const { return 0; }
  // SHUTDOWN was called.
  virtual void RequestShutdown() = 0;
  // The node shuts down, and the process starts again to get a new id (server/startup/auto_id.h).
  virtual void RestartAsNewNode() {}
  // Writes a line to the log. Text from clients must be escaped.
  enum class Level : uint8_t { kDebug, kVerbose, kNotice, kWarning };
  virtual void Log(Level level, std::string_view line) = 0;
  // For warnings that strangers can cause at will. A host may leave out those that repeat a kind.
  enum class Nuisance : uint8_t {
    kForeignProtocol,
    kRefusedLink,
    kRival,
    kWrongPassword,
    kTooMuchInput,
    kUnreadReplies,
    kClientMemory,
    kDroppedMessages,
    kHalfDoneScript,
    kLongScript
  };
  virtual void LogRarely(Nuisance /*kind*/, std::string_view line) { Log(Level::kWarning, line); }
  // `loglevel` is the directive's value.
  virtual void SetLogLevel(std::string_view loglevel) = 0;
  // Writes a line to the file of events (server/node/context/event_log.h). The line has no end.
  virtual void Record(std::string_view line) = 0;
  // Reads the certificates of these settings, and puts both in force. After an error the old ones
  // stay.
  virtual Status UseTls(const NodeTls& /*settings*/, PeerTls /*mode*/) { return Status::Ok(); }
  [[nodiscard]] virtual TlsFacts TlsInForce() const { return {}; }
  // `done` runs once, in a later turn. A host without a network never answers.
  virtual void CallOutside(OutsideCall&& /*call*/,
                           const std::function<void(OutsideCall::Replies)>& /*done*/) {}
  // The connections that CallOutside keeps for later calls.
  [[nodiscard]] virtual size_t IdleOutsideConnections() const { return 0; }
  // Sends the session's output and then `value`, as far as its socket accepts them at once. Returns
  // how many bytes of value and CRLF have left. The caller adds the others to the output.
  virtual size_t SendAhead(Session& /*session*/, std::string_view /*value*/) { return 0; }
  // For the middle of a long script (server/node/dispatch/busy_clients.h). Accepts new clients. For
  // each session that `may_serve` admits, it reads the socket, calls `serve`, and sends the output.
  virtual void ServeMeanwhile(const std::function<bool(const Session&)>& /*may_serve*/,
                              const std::function<void(Session&)>& /*serve*/) {}
};

// Reads files or a server for the importer. No call waits.
class ImportSource {
 public:
  virtual ~ImportSource() = default;
  // Keys outside of `slots` are left out. False: the last reading has not ended yet.
  virtual bool Start(const store::ImportState& from, const SlotSet& slots) = 0;
  // Drops the pieces that were not taken.
  virtual void Stop() = 0;
  // A new piece begins a turn of the node.
  virtual std::optional<store::ImportPiece> Take() = 0;
  virtual void Applied(uint64_t offset) = 0;
};

// Keeps committed entries outside of the data directory. No call waits.
class EntryArchive {
 public:
  struct Facts {
    Index index;        // the newest entry in the archive
    UnixMs oldest = 0;  // the archive reaches back at least to this time
    uint64_t bytes = 0;
    size_t gaps = 0;
    std::string trouble;
  };

  virtual ~EntryArchive() = default;
  virtual void Add(const raft::Entry& entry) = 0;
  [[nodiscard]] virtual const Facts& facts() const = 0;
};

// Keeps the state before a FLUSHALL or FLUSHDB when the log is compacted (server/undo_service.h).
class UndoFiles {
 public:
  virtual ~UndoFiles() = default;
  virtual void SnapshotBegins() = 0;
  // The next snapshot keeps the log before it, even if that has no flush.
  virtual void KeepNext() = 0;
  // The only folder that may have this entry, relative to the data directory. Empty: none.
  [[nodiscard]] virtual std::string FolderWith(Index entry) const = 0;
};

// Takes the events of the audit log (server/node/audit/audit_log.h). No call waits.
class AuditSink {
 public:
  virtual ~AuditSink() = default;
  // `fields` are the members of a JSON object. The sink adds the time, node id and line number.
  virtual void Append(UnixMs at, std::string_view fields) = 0;
  // Whether requests should wait before they cause more events.
  [[nodiscard]] virtual bool IsCongested() const = 0;
  // Whether events are being lost, or are about to be.
  [[nodiscard]] virtual bool IsFailing() const { return false; }
};

// The families of commands that the node answers without the log (server/commands/families.h).
using CommandFamilies = std::span<const std::span<const store::CommandRow>>;

// Everything is borrowed.
struct NodeSeams {
  replica::LogDisk& disk;
  replica::Background& background;
  replica::Stopwatch& stopwatch;
  PeerWire& wire;
  Host& host;
  CommandFamilies commands;
  ImportSource* source = nullptr;
  EntryArchive* archive = nullptr;
  disk::Files* directory = nullptr;  // begins at the data directory
  const disk::Acquaintances* acquaintances = nullptr;
  UndoFiles* undo = nullptr;
  AuditSink* audit = nullptr;
};

}  // namespace kvorum::server
