// SPDX-License-Identifier: Apache-2.0
//
// One client: its bytes, its open requests and its settings. There is no socket. The reactor reads
// into `input` and writes `output`, and the simulator does the same by hand. A command that another
// node carries here also runs in a session.
//
// A request is unparsed in `input`, or waits in `backlog`, or is admitted to `queue`, from where
// the replies leave in order (server/node/execute/replies.h).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <map>
#include <optional>
#include <utility>
#include "absl/container/btree_set.h"
#include "base/ids.h"
#include "base/time.h"
#include "resp/parser.h"
#include "resp/reply.h"
#include "server/config/limits.h"
#include "server/node/context/peer_message.h"
#include "server/node/scheduling/account.h"
#include "server/node/session/backlog.h"
#include "server/node/session/exec_epilogue.h"
#include "server/node/session/login.h"
#include "server/node/session/open_calls.h"
#include "server/node/session/remote_client.h"
#include "server/node/session/reply_link.h"
#include "server/node/session/request.h"
#include "server/node/session/request_queue.h"
#include "server/node/session/retries.h"
#include "server/node/session/source.h"
#include "store/command/command.h"
#include "store/command/errors.h"
#include "store/command/opcode_type.h"
#include "store/entry/exec.h"
#include "store/keyspace/subscriber_view.h"
#include "store/rdb/rdb_form.h"

namespace kvorum::server {

enum class PortKind : uint8_t {
  kCluster,   // answers MOVED
  kProxy,     // carries to the leader
  kSentinel,  // answers like a Redis Sentinel, and has no keys
};

// The reply to a write whose outcome cannot be learned here.
inline constexpr std::string_view kInDoubt =
    "INDOUBT the outcome of this write is not known: it may or may not have been applied";
// The reply to a read that must not see a later write of its pipeline, and can no longer avoid it.
inline constexpr std::string_view kReadInDoubt =
    "INDOUBT this read was not executed, but a later write of the pipeline may have been";
// The reply to a command that was not executed, because no node leads.
inline constexpr std::string_view kClusterDown = "CLUSTERDOWN The cluster is down";
inline constexpr std::string_view kLagging = "CLUSTERDOWN This node lags behind its shard";
inline constexpr std::string_view kRemoved = "CLUSTERDOWN This node was removed from the cluster";
inline constexpr std::string_view kShardRetired = "CLUSTERDOWN This node's shard was retired";
inline constexpr std::string_view kSuperseded =
    "CLUSTERDOWN This node's shard was replaced by a restored one";
inline constexpr std::string_view kLostByOthers =
    "CLUSTERDOWN Acknowledged writes are missing in this cluster; this node still has them, and "
    "serves nobody";

// The client may have closed only its sending side, so it gets a reply.
inline constexpr std::string_view kAbandoned =
    "CLUSTERDOWN The command was not executed: it was delayed, and the client has closed the "
    "connection";

// Comes before the reason why a whole transaction is refused.
using store::kExecAborted;

// Whether a connection is above maxclients (server/net/spare_clients.h).
enum class Spare : uint8_t { kNo, kYes, kAdministers };
inline constexpr std::string_view kTooManyClients = "ERR max number of clients reached";

enum class ReplyMode : uint8_t { kOn, kOff, kSkip };

// Between MULTI and EXEC (server/commands/transactions.cc).
struct OpenTransaction {
  uint64_t from = 0;          // the sequence of its MULTI
  bool refused = false;       // a command was refused, so EXEC executes nothing
  uint8_t database = 0;       // behind the SELECTs that are queued
  bool has_admin = false;     // a command of administrators is queued
  bool alone = false;         // a local command is queued that needs all earlier replies
  bool has_pubsub = false;    // PUBSUB is queued
  bool confidential = false;  // a local command is queued whose reply may hold a secret
  uint32_t logins = 0;        // the number of queued AUTH commands
  size_t bytes = 0;           // of the arguments
  std::vector<std::vector<std::string>> queued;
  AuditScope audit = AuditScope::kNothing;  // the widest among the queued commands
};

// Why a session with something to execute must wait.
enum class Stall : uint8_t {
  kNone,
  kOrder,    // earlier replies come first
  kAccount,  // for time or memory (server/node/scheduling/account.h)
  kParked,   // for a ParkCause (server/node/session/park_timers.h)
  kSoon,     // its command is tried again in each turn
  kRoom,     // the log accepts no more for now, or memory
  kWait,     // WAIT, or server/node/execute/blocked_clients.h
  kPeer,     // the link to another node, or its SendWindow, is full
  kHeld,     // it has sent wrong passwords
  kOverdue,  // its read met an overdue key, and waits for an entry that removes it
  kPaused,   // CLIENT PAUSE, or a step-down (server/node/cluster/leader_watch.h)
  kWaiters,  // clients that wait for its keys come first (server/node/execute/waiter_queues.h)
  kCounts,   // for the other nodes' subscriber counts (server/node/push/cluster_subscribers.h)
  kMoving,   // MIGRATE is moving one of its keys (server/node/migration/key_holds.h)
};

// Such a session is in no list of stalled ones. Its request is decided again at its next visit.
constexpr bool EndsWithVisit(Stall stall) {
  return stall == Stall::kOrder || stall == Stall::kAccount;
}

// When a session is closed. It only advances (Sessions::Close).
enum class Closing : uint8_t {
  kNever,
  kWhenIdle,      // when it has answered all requests that it has received
  kAfterReplies,  // it accepts no new command, and is closed when all replies are written
  kNow,           // without waiting for anything
  kDone,          // the client is gone; the session is freed when nothing refers to it
};

// Whether a request has found its place. A stalled one is decided again later.
enum class Verdict : uint8_t { kDone, kStalled };

// What another node knows of a client's Caller.
struct Introduction {
  uint64_t link = 0;  // changes when that node may have forgotten it; 0: it was never told
  std::string name;
};

class Carrier;
class Reads;
class RelayHost;
class Sessions;

// The leader's session for a client whose commands are forwarded (server/node/forward/carrier.h).
class Forwarding {
  friend Carrier;

  bool has_forwarded_ = false;  // the leader may have a session for this client
  bool reopens_ = false;        // that session is closed before the next command is forwarded
  Introduction introduction_;
};

// Whether a session is in a list. Only the list's owner can change that.
template <class Owner>
class ListMark {
 public:
  explicit operator bool() const { return is_set_; }

 private:
  friend Owner;

  // False: it was set already.
  bool Set() { return !std::exchange(is_set_, true); }
  void Clear() { is_set_ = false; }

  bool is_set_ = false;
};

// A session is not freed while it is in one of these lists.
struct ListMarks {
  ListMark<Sessions> dirty;
  ListMark<Sessions> stalled;
  ListMark<Sessions> output;
  ListMark<RelayHost> relayed_output;
  ListMark<Reads> readers;

  [[nodiscard]] bool Any() const { return dirty || stalled || output || relayed_output || readers; }
};

// A session's dealings with other groups.
struct AcrossGroups {
  std::map<NodeId, uint64_t> visits;  // by host (server/node/cross_shard/relay.h)
  // Keys of another group, each with the entry of that group's log from which on it is watched.
  std::vector<std::pair<store::WatchedKey, Index>> watched;
  Branch watched_in;           // that group
  uint64_t watching_exec = 0;  // the last EXEC that has taken such watches
  std::optional<Branch> only;  // the session runs one shard's part of a command for all shards
  bool blocked = false;        // its command waits for a key at a relay host
  uint64_t counted = 0;        // the last request that was counted for using several slots
  // Its client takes the cluster for one server, so its scripts must not cover only one shard. The
  // client's node decides that (docs/decisions/0046-complete-or-refused.md).
  bool refuses_partial = false;
  // For WAIT: the shards with writes that Session::last_write does not cover.
  absl::btree_set<Branch> written;
};

// A client's words in REPLCONF (server/node/redis_sync/replica_links.h).
struct ReplicaTraits {
  const store::CommandRow* follows_by = nullptr;  // PSYNC or SYNC; null: the client is no replica
  uint64_t acknowledged = 0;
  uint16_t port = 0;
  std::optional<store::RdbForm> form;  // nothing: the client has told no version
  bool psync2 = false;
  bool rdb_only = false;
  bool functions_only = false;
};

struct BlockedCommand;  // server/node/session/blocked_command.h
struct ClientTracking;  // server/node/session/client_tracking.h

using store::Subject;

struct Session {
  Session();
  ~Session();

  // ---- set by the reactor ---------------------------------------------------------------------
  uint64_t id = 0;  // CLIENT ID: unique in the life of the process, and among the nodes
  Source source = Source::kSocket;
  PortKind kind = PortKind::kCluster;
  std::string peer_address;  // "127.0.0.1:50000"
  std::string local_address;
  // Set only at a single node without a configured address. Empty: the client may have come through
  // a port mapping, so only it knows the host.
  std::optional<std::string> reached_host;
  bool tls = false;
  bool from_loopback = true;
  Spare spare = Spare::kNo;
  int socket = -1;  // for CLIENT LIST
  Micros opened_at = 0;
  Micros stranger_since = 0;  // since when it is not authenticated
  void* owner = nullptr;      // the reactor's connection

  // ---- bytes ----------------------------------------------------------------------------------
  std::string input;
  size_t parsed = 0;    // of input
  Micros input_at = 0;  // when its newest bytes arrived
  std::string output;
  resp::Parser parser;
  size_t pushed_bytes = 0;  // of output: messages, invalidations and lines of MONITOR
  // For ClientMemory.
  size_t counted_bytes = 0;
  size_t kept_input_bytes = 0;
  size_t kept_output_bytes = 0;
  Micros unread_since = 0;  // since when the socket has accepted nothing of output; 0: it has all

  // ---- settings -------------------------------------------------------------------------------
  resp::Protocol protocol = resp::Protocol::kResp2;
  uint8_t database = 0;
  bool authenticated = false;
  Login login;
  Micros logged_in_at = 0;
  bool readonly = false;
  ReplyMode reply_mode = ReplyMode::kOn;
  uint8_t answered_early = 0;  // so many of the first commands have their reply (Arrival)
  std::unique_ptr<OpenTransaction> transaction;
  std::map<uint64_t, ExecEpilogue> epilogues;  // by the sequence of their EXEC
  std::unique_ptr<BlockedCommand> blocked;     // the command that waits, or tries to end the wait
  std::unique_ptr<ClientTracking> tracking;
  std::vector<store::WatchedKey> watched;  // server/node/push/key_watchers.h
  std::array<absl::btree_set<std::string, std::less<>>, 3> subscriptions;  // by Subject
  uint32_t event_subscriptions = 0;  // those of them that keyspace notifications may match
  bool watch_broken = false;         // a watched key has changed
  std::string name;
  std::string library_name;
  std::string library_version;
  uint64_t debugs_from = 0;  // the sequence of its SCRIPT DEBUG YES or SYNC; 0: none
  bool no_evict = false;
  bool no_touch = false;
  bool takes_redirects = false;  // CLIENT CAPA; only shown, because a proxy port never redirects
  ReplicaTraits replica;

  // ---- open requests --------------------------------------------------------------------------
  Backlog backlog;
  RequestQueue queue;
  OpenCalls calls;
  Index last_write;            // the newest log index of its writes; for WAIT, PUBLISH
  size_t largest_reply = 0;    // recent replies to reads and carried commands; 0: none yet
  Position position;           // the state that its newest reply shows
  Micros replied_at = 0;       // of its newest reply
  uint64_t last_sequence = 0;  // given to a request

  // ---- state ----------------------------------------------------------------------------------
  Stall stall = Stall::kNone;
  Account account;
  Retries retries;
  ListMarks lists;
  bool hung_up = false;       // the client sends no more, but may read
  bool input_ended = false;   // the same, and all that it has sent is in `input`
  bool input_waits = false;   // for the session's next turn, and not for more bytes
  bool throttled = false;     // client memory is short: it is not read ahead
  bool delayed = false;       // its waiting requests (server/node/dispatch/abandoned.h)
  bool abandoned = false;     // none of its requests runs any more
  bool parse_failed = false;  // a protocol error waits in the backlog for earlier replies
  bool evicted = false;       // for maxmemory-clients
  bool output_held = false;   // server/node/push/subscription_holds.h
  bool redirect_owed =
      false;  // this node led and stops, and has not told the client yet who leads now
  ReplyLink* link = nullptr;  // for a client of another node
  RemoteClient remote;
  AcrossGroups across;
  Forwarding forwarding;

  // ---- for CLIENT LIST ------------------------------------------------------------------------
  Micros last_active = 0;
  uint64_t commands = 0;
  const store::CommandRow* last_command = nullptr;
  uint64_t bytes_in = 0;
  uint64_t bytes_out = 0;

  // Each of these implies the one before.
  [[nodiscard]] bool closing() const { return closing_ >= Closing::kAfterReplies; }
  [[nodiscard]] bool killed() const { return closing_ >= Closing::kNow; }
  [[nodiscard]] bool closed() const { return closing_ == Closing::kDone; }
  [[nodiscard]] size_t SubscriptionCount() const {
    return subscriptions[0].size() + subscriptions[1].size() + subscriptions[2].size();
  }
  // Also sets the parser's limits, and starts the time that a stranger has.
  void SetAuthenticated(bool yes, Micros now) {
    if (authenticated && !yes) stranger_since = now;
    authenticated = yes;
    resp::ParserLimits limits = parser.limits();
    limits.authenticated = yes;
    parser.SetLimits(limits);
  }
  // This node's state was new at some moment since the session has logged in.
  void Confirm() {
    if (authenticated && !login.confirmed) login.Confirm();
  }
  // Open commands keep their token. It is the older one, so it never lets too much pass.
  void TakeToken(Index token) {
    if (!Owed() && backlog.empty() && blocked == nullptr) remote.token = token;
  }
  [[nodiscard]] Caller caller() const { return remote.caller.value_or(Caller{peer_address, name}); }
  // Nothing: the other node knows it already.
  [[nodiscard]] std::optional<Caller> Introduce(Introduction& known, uint64_t over_link) const {
    const std::string& now = remote.caller ? remote.caller->name : name;
    if (known.link == over_link && known.name == now) return std::nullopt;
    known = {over_link, now};
    return caller();
  }
  // A connection to the proxy port.
  [[nodiscard]] bool IsStandalone() const {
    return kind == PortKind::kProxy && IsOwnClient(source);
  }
  void NoteReply(size_t bytes) {
    largest_reply = std::max(bytes, largest_reply - largest_reply / 64);
  }
  [[nodiscard]] size_t BufferedBytes() const {
    return input.size() + backlog.bytes() + queue.bytes() + output.size() +
           (transaction == nullptr ? 0 : transaction->bytes);
  }
  // How long its next request has waited, if that has arrived.
  [[nodiscard]] Micros WaitedUs(Micros now) const { return now - std::max(input_at, replied_at); }
  // Its requests have waited so long that the client may have given up.
  void NoteLongWait() { delayed |= !account.is_behind_itself; }
  // A relayed client with a token is counted at its own node.
  [[nodiscard]] bool CountsAsBlocked() const;
  // It has a command that has found nothing, or WAIT.
  [[nodiscard]] bool Waits() const;
  [[nodiscard]] bool Owed() const { return !queue.idle(); }
  [[nodiscard]] std::string_view Unparsed() const { return std::string_view(input).substr(parsed); }
  [[nodiscard]] bool HasWork() const {
    return !killed() && (!backlog.empty() || (ParsesMore() && parsed < input.size()));
  }
  [[nodiscard]] bool EndsWhenIdle() const { return input_ended || closing_ == Closing::kWhenIdle; }
  [[nodiscard]] bool ParsesMore() const { return !closing() && !parse_failed; }
  // The client sends faster than its requests are executed. It is not in a long argument.
  [[nodiscard]] bool IsAhead() const {
    return input.size() - parsed >= kReadAheadBytes && parser.WantedBytes() <= resp::kReadStepBytes;
  }
  // The client reads its replies, and this node still has work to do with what it has read.
  [[nodiscard]] bool WaitsForNode() const {
    return stall != Stall::kWait && unread_since == 0 &&
           ((input_waits && HasWork()) || queue.in_flight() > 0);
  }
  // Whether the socket should be read. A client that waits is always read, as in Redis: the end of
  // its stream comes behind everything that it has sent, and says that it waits no more.
  [[nodiscard]] bool WantsInput(size_t stalled_limit) const {
    if (!ParsesMore() || input_ended || account.request.waits()) return false;
    if (throttled && WaitsForNode()) return false;
    // The client may write all its requests before it reads a reply.
    if (account.reply.waits() && unread_since != 0) return true;
    if (stall == Stall::kNone) return !input_waits || !IsAhead();
    return stall == Stall::kWait || input.size() - parsed < stalled_limit;
  }

 private:
  friend class Sessions;

  Closing closing_ = Closing::kNever;
  Micros parked_at_ = 0;  // while it is parked
};

}  // namespace kvorum::server
