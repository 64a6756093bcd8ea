// SPDX-License-Identifier: Apache-2.0
//
// Messages between nodes: the group's Raft messages, and commands that a node carries to the leader
// for its clients. A link delivers in order until it is reset.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <array>
#include "base/ids.h"
#include "base/time.h"
#include "raft/messages.h"
#include "resp/reply.h"
#include "store/command/opcode_type.h"
#include "store/keyspace/group_state.h"
#include "store/keyspace/stamped_items.h"
#include "store/keyspace/use_page.h"
#include "store/migration/piece.h"

namespace kvorum::server {

// The connection that a command comes from, for SLOWLOG.
struct Caller {
  std::string address;
  std::string name;
};

// A client's command on its way to the leader. (start, sequence) is its origin id, see
// store/entry/envelope.h. Sequences ascend until the node restarts.
struct ForwardedCommand {
  uint64_t sequence = 0;
  uint64_t client = 0;  // commands of one client are executed in order
  uint8_t database = 0;
  resp::Protocol protocol = resp::Protocol::kResp2;
  store::Opcode form = store::kNoOpcode;  // if given: the command, whatever argv[0] says
  std::vector<std::string> argv;
  std::string login{};  // Login::Encode
  Index token{};        // of a relayed command (server/node/cross_shard/fences.h); 0: none
  std::optional<Caller> caller{};  // nothing: as before
  bool refuses_partial = false;    // see AcrossGroups
};
// `term` is that of the leader that is meant. A leader of another term refuses. `repeated`: these
// commands were sent before over a link that broke, so a refusal would no longer mean "not
// executed". A node that does not lead that term then says nothing, and the log tells the outcome.
struct Forward {
  Term term;
  bool repeated = false;
  uint64_t start = 0;
  std::vector<ForwardedCommand> commands;
  bool has_logins = false;  // without them, the clients are `default`
};

// The state that a reply shows: behind the first `rank` commands of the entry at `index`.
struct Position {
  static constexpr uint32_t kWhole = UINT32_MAX;  // behind the whole entry
  Index index;
  uint32_t rank = kWhole;

  friend bool operator==(const Position&, const Position&) = default;
};

// refused: certainly not executed, now or later. A refusal with a position is about the slots of
// this client alone: its node must apply that entry, and close the client (ForwardClose), before it
// sends more for it.
struct ForwardedReply {
  uint64_t sequence = 0;
  bool refused = false;
  Position position;
  std::string bytes;
};
struct ForwardReply {
  uint64_t start = 0;
  std::vector<ForwardedReply> replies;
  bool overtakes = false;  // it takes the control link. Stays on this node
};
// The client is gone.
struct ForwardClose {
  uint64_t client = 0;
  bool may_read = false;  // it has probably timed out, but may only have half-closed
};

// A hash of a part of the state behind the entry at `index`
// (server/node/cluster/consistency_watch.h). A follower sends its own to the leader. With `odd`,
// the leader sends a majority's to a node that has another one.
struct StateDigest {
  Index index;
  uint64_t digest = 0;
  bool odd = false;
};

// The highest feature level (store/keyspace/feature.h) that the sender may be raised to. For the
// leader. To a node of another shard it is the request for a ShardMap.
struct FeatureAbility {
  uint16_t level = 0;
};
inline constexpr FeatureAbility kShardAbility{9};

// A slot, and the epoch of the shard that owned it at some moment. Later owners have higher epochs.
struct SlotEpoch {
  uint16_t slot = 0;
  uint64_t epoch = 0;
};

// A message for subscribers (server/node/push/pubsub.h).
struct Published {
  Index seen;          // the newest entry that the publisher could have seen
  bool shard = false;  // SPUBLISH
  std::string channel;
  std::string text;
  std::string tls_text = {};  // not empty: for subscribers with TLS instead. Stays on this node
  bool far_event = false;     // a keyspace event of another shard, for standalone clients only
  // Set for the PUBLISH of a script with keys. Only an EntryMessage carries it to other nodes.
  std::optional<SlotEpoch> origin = std::nullopt;
  // These stay on this node. Clients that have subscribed after `at` do not get the message. If a
  // later message has overtaken it, the others are disconnected instead.
  Now at{INT64_MAX, INT64_MAX};
  bool is_overtaken = false;
};

// A node's report for a full cache (server/node/capacity/use_exchange.h).
struct KeyUses {
  uint64_t memory = 0;         // the sender's machine, bytes; 0: unknown
  std::vector<uint64_t> keys;  // recently used ones, as store::KeyPlace
};

// Asks for the next few pages (server/node/capacity/warm_up.h).
struct UseQuery {
  store::UseCursor from;
};
struct UseAnswer {
  std::optional<store::UsePage> page;  // nothing: the sender has none to offer
  bool is_last = false;                // for this query
};

// The lasting memory use of the sender's process, beyond store::Machine::DataBytes
// (server/node/capacity/memory_guard.h).
struct MemoryOverhead {
  uint64_t bytes = 0;
};

// The sender's process lives and is at one long command (server/net/busy_beat.h). A leader also
// says which entries of its log are committed. So the others begin with the same command while the
// leader is still at it. `term` 0: no leader, or the group has nodes that do not know these fields.
struct Busy {
  Term term;
  Index commit;
};

// Where clients with TLS reach the sender. 0: nowhere. The first message of an encrypted link.
struct TlsPorts {
  uint16_t port = 0;
  uint16_t proxy_port = 0;
};

// All later messages on this link come from that branch. A link begins on branch 0.
struct OnBranch {
  Branch branch;
};

// A part of GroupNews. Release 0.8.0 sends it only after kShardAbility.
struct HostReport {
  uint16_t level = 0;         // in force; 0: the sender has not caught up yet
  Index token;                // for commands that are relayed to the sender; 0: none
  bool healthy = false;       // server/node/topology/host_health.h
  bool wants_events = false;  // server/node/push/far_events.h
  store::SharedHashes stamped{};
  friend bool operator==(const HostReport&, const HostReport&) = default;
};

// For the nodes of other groups (server/node/topology/shard_gossip.h).
struct GroupNews {
  using Shared = std::array<uint64_t, 3>;  // hashes of users, functions and settings

  Term term;
  NodeId leader;       // 0: none is known
  bool hosts = false;  // the sender is a voter that knows a leader, and does not stop
  Shared shared{};
  std::vector<store::GroupRecord> records;  // empty: as before
  std::optional<HostReport> report{};
};

// Commands for another group (server/node/cross_shard/relay.h). A command's `client` is a visit,
// and the sequences of each visit count from 1.
struct Relayed {
  Forward forward;
};

// The client of this visit sends no more. `recall`: the host hands back the commands that it has
// not executed, also one that waits for a key.
struct RelayLeft {
  uint64_t start = 0;
  uint64_t visit = 0;
  bool recall = false;
};

// The last two are only for visits with a token.
enum class VisitState : uint8_t {
  kOpen,
  kEnded,       // its other commands may have been executed
  kHandedBack,  // its other commands were not executed, and never will be
  kBlocked,     // its command waits; `bytes` has the command with `$` resolved (store::EncodeStep)
};

// The replies to `count` commands of a visit.
struct RelayedReply {
  uint64_t start = 0;
  uint64_t visit = 0;
  uint64_t before = 0;  // so many replies of the visit were sent earlier
  uint64_t count = 0;
  VisitState state = VisitState::kOpen;
  Position position;
  std::string bytes;
};

// A host's reply to a command that has waited for a key, and should go on waiting at another host.
inline constexpr std::string_view kWaitElsewhere = "-TRYAGAIN wait at another node\r\n";

struct RelayReplies {
  std::vector<RelayedReply> replies;
};

// The nodes of all shards that the sender has not heard from (server/node/cluster/liveness.h).
struct SilentNodes {
  std::vector<NodeId> nodes;
};

// The sender asks the leader to promote or to demote it (server/node/cluster/auto_members.h).
struct VoteWish {
  bool vote = false;
};

// The answer to a node that looks for other shards (server/node/topology/shard_search.h).
struct ShardMap {
  Index logged;                   // the version of the asker's shard in the sender's log
  bool asker_is_running = false;  // the nodes that `records` name for that shard
  std::vector<store::GroupRecord> records;
};

// The sender's address in its own configuration (server/node/cluster/own_address.h).
struct NewAddress {
  std::string text;
};

// Asks a shard to refuse the writes that `host` has got with this token or an older one
// (server/node/cross_shard/fences.h). With `done`, the answer. Followers pass both on.
struct Fence {
  NodeId asker;
  NodeId host;
  Index token;
  bool done = false;
};

// A recent request of the sender's clients that a split would break
// (server/node/session/split_risks.h).
struct SplitRisk {
  uint64_t age_s = 0;
  std::string effect;
  std::string request;  // with its client and its node
};
struct SplitRiskReport {
  uint8_t settings = 0;  // a bit for each proxy setting that is on
  std::vector<SplitRisk> risks;
};

// The sender has found a node of another cluster there (server/node/cluster/rival_watch.h).
struct RivalAddress {
  std::string text;
};

// The sender is writing a snapshot (replica/log_cut.h).
struct SnapshotNotice {};

// Goes from the leader to one follower, and from there with padding to `next`. Both report its
// arrival to the leader (server/node/cluster/link_check.h).
struct LinkProbe {
  uint64_t id = 0;
  NodeId next;
  std::string padding;

  [[nodiscard]] bool IsReport() const { return next == NodeId() && padding.empty(); }
};

// Asks for a stream of the receiver's subscriber counts, unless that one runs already, and for an
// answer in it (server/node/push/cluster_subscribers.h).
struct SubscriberQuery {
  uint64_t stream = 0;
  uint64_t round = 0;        // ascends; 0: no command waits
  uint64_t left_out_us = 0;  // so long ago PUBSUB has left out the receiver; 0: it has not
};

// A part of that stream. With `sequence` 0 it begins anew.
struct SubscriberReport {
  uint64_t stream = 0;
  uint64_t sequence = 0;
  std::string counts{};  // store::PutCount
  // Not 0: an answer. Only that has the other fields.
  uint64_t round = 0;
  bool leads = false;
  std::vector<NodeId> absent{};  // Liveness::Absent
};

// Follows the reports that a client waits for. The receiver sends it back as an answer
// (server/node/push/subscription_holds.h).
struct SubscriberSync {
  uint64_t round = 0;
  bool is_answer = false;
};

// From a leader to the nodes of other shards, for INFO (server/node/topology/key_counts.h).
struct KeyCounts {
  struct Database {
    uint8_t number = 0;
    uint64_t keys = 0;
    uint64_t with_ttl = 0;
    uint64_t average_ttl_ms = 0;
    uint64_t with_field_ttls = 0;
  };
  std::vector<Database> databases;  // those with keys
};

// What an entry publishes, for a node of another shard (server/node/push/far_messages.h).
// `message.seen` is the entry, as a store::GroupRecord::version of `shard`.
struct EntryMessage {
  enum class Use : uint8_t {
    kFirst,
    kRepeated,  // by a new leader
    kExpired,   // the same, but too old to be delivered
    kProgress,  // no message: the sender has sent all keyspace events up to here
  };
  Branch shard;
  Term term;  // in which the sender has led
  Use use = Use::kFirst;
  Published message{};
  uint32_t ordinal = 0;  // among the messages of its entry, from 1. Only a NumberedMessage has it
};

// The sender has acknowledged SPUBLISH for a slot that it has lost, and has not told the receiver.
struct MissedSlot {
  uint16_t slot = 0;
};

// The numbered messages from one process to one node. A third node passes them on as they are.
struct MessageStream {
  NodeId sender;
  uint64_t start = 0;
  NodeId receiver;
};

// A message for subscribers that is repeated until it is confirmed
// (server/node/push/message_outbox.h). Without a body, it only asks for a receipt.
struct NumberedMessage {
  using Body = std::variant<std::monostate, Published, EntryMessage, MissedSlot>;

  MessageStream stream{};
  uint64_t first = 0;  // the sender no longer has the numbers below
  // The age of the newest message that it has dropped without a receipt, plus 1. 0: none.
  uint64_t lost_age_us = 0;
  uint64_t number = 0;
  uint64_t age_us = 0;
  Branch shard{};  // the sender's, when the message was published
  Body body{};
};
struct MessageReceipt {
  MessageStream stream;
  uint64_t next = 0;
};

// The operator's newest order about the feature level (server/node/cluster/feature_teller.h).
struct UpgradeHold {
  uint32_t serial = 0;  // a higher one replaces a lower one
  uint16_t level = 0;   // the highest that is allowed; 0: any

  friend bool operator==(const UpgradeHold&, const UpgradeHold&) = default;
};

// The newest backup that the sender knows of (server/node/backup/backup_time.h).
struct LastBackup {
  Branch shard;
  uint64_t time_ms = 0;
};

// From the leader of a slot migration's source to that of its target
// (server/node/migration/slot_sender.h). A probe has the number of the next piece to be sent.
struct SlotPiece {
  uint64_t round = 0;  // grows when the sender goes back to an earlier piece
  store::MigrationPiece piece;
};

// The applied state of that run at the target.
struct SlotAck {
  enum class State : uint8_t {
    kAbsent,
    kQueued,  // behind another run
    kBusy,
    kFailed,
    kCopying,
    kReady,
  };
  uint64_t run = 0;
  State state = State::kAbsent;
  std::string why{};  // continues "the target ..."
  uint64_t pieces = 0;
  uint64_t broken_round = 0;  // it has missed a piece of this round
  Term term{};
  UnixMs log_time = 0;
};

// For the leader of that term: clients of the sender that wait to take elements
// (server/node/execute/waiter_link.h).
struct Waiters {
  enum class Step : uint8_t {
    kGoesOn,
    kBegins,  // the earlier waiters are forgotten
    kEnds,    // the same, and the sender takes no part until it begins again
  };
  struct Item {
    uint64_t client = 0;
    uint8_t database = 0;
    std::vector<std::string> argv{};  // the command in which it waits; empty: it has left
  };
  Term term;
  Step step = Step::kGoesOn;
  std::vector<Item> items{};
};

// These waiters are next.
struct WaiterCalls {
  // Whether the leader has forgotten the receiver's waiters, and when it wants them again.
  enum class Again : uint8_t { kNo, kNow, kLater };
  Again again = Again::kNo;
  std::vector<uint64_t> clients{};
};

// The leader's reply to a blocking pop that it has not logged. The client goes on waiting.
inline constexpr std::string_view kNotItsTurn = "-TRYAGAIN other clients wait longer\r\n";

// A CLIENT command for the receiver's own clients (server/node/cluster/client_survey.h). Without
// one, it asks for the receiver's clock.
struct ClientQuery {
  uint64_t id = 0;
  std::vector<std::string> argv;
};
struct ClientAnswer {
  uint64_t id = 0;
  std::string reply;  // in RESP2
};

// A follower wants to hear of each commit at once, and the leader tells it
// (server/node/cluster/commit_notices.h).
struct CommitWish {};
struct CommitNotice {
  Term term;
  Index commit;
};

using PeerMessage =
    std::variant<raft::Message, Forward, ForwardReply, ForwardClose, StateDigest, FeatureAbility,
                 Published, KeyUses, Busy, TlsPorts, OnBranch, GroupNews, Relayed, RelayLeft,
                 RelayReplies, SilentNodes, VoteWish, ShardMap, NewAddress, Fence, SplitRiskReport,
                 RivalAddress, SnapshotNotice, LinkProbe, SubscriberQuery, SubscriberReport,
                 EntryMessage, UpgradeHold, LastBackup, SlotPiece, SlotAck, MemoryOverhead, Waiters,
                 WaiterCalls, ClientQuery, ClientAnswer, CommitWish, CommitNotice, UseQuery,
                 UseAnswer, NumberedMessage, MessageReceipt, SubscriberSync, KeyCounts>;

}  // namespace kvorum::server
