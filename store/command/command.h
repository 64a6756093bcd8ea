// SPDX-License-Identifier: Apache-2.0
//
// All that is known of a command is in one place, its row. COMMAND, COMMAND DOCS, the keys of a
// request, ACL categories, arity errors and the documentation page follow from rows. No code
// compares names to find behaviour. A row stands in its family's constexpr table, right behind its
// handler. A row without docs, arity, scope or (for a write) opcode does not compile.
//
// Beside this file: keys.h finds the keys of a request, description.h has the words of COMMAND, and
// index.h finds a row.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "resp/reply.h"
#include "store/command/command_group.h"
#include "store/command/opcode_type.h"
#include "store/keyspace/feature.h"
#include "store/keyspace/limits.h"
#include "store/tree/type.h"

namespace kvorum::store {

using Argv = std::span<const std::string_view>;

// Where a command runs: on the client's own node alone, at a read point, or through the log.
enum class Route : uint8_t { kLocal, kRead, kWrite };

// The commands that replicas get for a write (store/effects.cc). Redis 7.0 must come to the same
// data with them, at any later time. The bytes are replicated behaviour: a change needs a level.
enum class Effect : uint8_t {
  kUnset,
  kNone,      // the write changes no data, or only through commands inside it
  kOwn,       // the handler calls Call::Replicate
  kAsItIs,    // the request, if the handler has reported a change
  kValue,     // the whole value of each reported key: for results that Redis may compute otherwise
  kDeadline,  // the deadline of the reported key
  kField,     // the value and deadline of the field behind the key
  kFields,    // the same for each field behind FIELDS
};

// Keys at fixed places, as COMMAND reports them: positions in argv. `last` may count from the end
// (-1). `first` 0: none.
struct KeySpec {
  int first = 0;
  int last = 0;
  int step = 0;
};

// How a command uses a key, in the words of Redis's key specifications: one of the first
// four, and which part of the value it touches.
enum KeyFlag : uint16_t {
  kKeyRo = 1U << 0,  // reads it
  kKeyRw = 1U << 1,  // changes it, and what was there matters
  kKeyOw = 1U << 2,  // overwrites it, whatever was there
  kKeyRm = 1U << 3,  // deletes it
  kKeyAccess = 1U << 4,
  kKeyUpdate = 1U << 5,
  kKeyInsert = 1U << 6,
  kKeyDelete = 1U << 7,
  kKeyNotKey = 1U << 8,         // not a key, but a name that belongs to a slot like one: SPUBLISH
  kKeyIncomplete = 1U << 9,     // the request may have keys that the specification does not find
  kKeyVariableFlags = 1U << 10  // depends on the options
};
using KeyFlags = uint16_t;  // KeyFlag bits

// How a command uses its first key, and the others if that differs (RENAME,
// SUNIONSTORE). 0: by the route, "RO access" or "RW update".
struct KeyUse {
  KeyFlags first = 0;
  KeyFlags others = 0;
};

// Keys whose places depend on other arguments. They follow those of KeySpec.
struct MovableKeys {
  int count_at = 0;            // "numkeys key [key ...]": the position of numkeys
  std::string_view word = {};  // "STREAMS key [key ...] id [id ...]": half of what follows it
  int word_from = 1;           // the first position where the word may stand
  int step = 1;                // from one counted key to the next
};

// Arguments that MONITOR and SLOWLOG hide: `count` of them behind a word, or all from a position
// on.
struct SecretArguments {
  int from = 0;                // 0: none
  std::string_view word = {};  // or several, with blanks between them
  int count = 0;
  std::string_view pair_word = {};  // another word, with two secrets behind it
};

struct CommandDocs {
  std::string_view summary;  // one line in our own words, for COMMAND DOCS and HELP
  std::string_view since;    // the Redis version that brought it
  CommandGroup group;
  std::string_view complexity;
};

// Flags that COMMAND prints. Then flags of Kvorum alone. Then ACL categories that follow neither
// from a flag nor from the group.
enum CommandFlag : uint64_t {
  kFlagWrite = 1U << 0,
  kFlagReadonly = 1U << 1,
  kFlagDenyOom = 1U << 2,
  kFlagAdmin = 1U << 3,
  kFlagPubsub = 1U << 4,
  kFlagNoScript = 1U << 5,
  kFlagBlocking = 1U << 6,
  kFlagLoading = 1U << 7,
  kFlagStale = 1U << 8,
  kFlagSkipMonitor = 1U << 9,
  kFlagSkipSlowlog = 1U << 10,
  kFlagAsking = 1U << 11,
  kFlagFast = 1U << 12,
  kFlagNoAuth = 1U << 13,
  kFlagMayReplicate = 1U << 14,
  kFlagNoMandatoryKeys = 1U << 15,
  kFlagMovableKeys = 1U << 16,
  kFlagAllowBusy = 1U << 17,
  kFlagNoMulti = 1U << 18,
  // COMMAND does not show these two: runs between MULTI and EXEC; allowed for a RESP2 client that
  // has subscribed.
  kFlagEndsMulti = 1U << 19,
  kFlagWhileSubscribed = 1U << 21,
  // Nor these two: a local command whose reply depends on the users; a write that may change them.
  kFlagSeesUsers = 1U << 22,
  kFlagChangesUsers = 1U << 23,

  kAclKeyspace = 1U << 24,
  kAclDangerous = 1U << 25,
  kAclConnection = 1U << 26,
  kAclAdmin = 1U << 27,
  kAclNoData = 1U << 28,       // neither @read nor @write, whatever its route
  kAclCollections = 1U << 29,  // @set, @sortedset and @list instead of its group
  // COMMAND does not show these two. Each group has only a part of what the first one is about. The
  // second is refused when there are several groups.
  kFlagWholeDatabase = 1U << 30,
  kFlagOneGroup = 1U << 31,
  // Nor these two, for local commands: runs on a node that joins and has no users yet; concerns
  // only the session, whatever slots its arguments have.
  kFlagWhileJoining = uint64_t{1} << 32,
  kFlagAnySlot = uint64_t{1} << 33,
  // A local command runs when its session has all earlier replies, and before any later request is
  // admitted. With these two, later requests need not wait: it runs on admission, and only its
  // reply waits; it runs when the earlier replies are there.
  kFlagImmediate = uint64_t{1} << 34,
  kFlagDeferred = uint64_t{1} << 35,
  // SCRIPT DEBUG. The client's own node notes it before the command goes anywhere.
  kFlagAsksForDebugger = uint64_t{1} << 36,
  // SCRIPT KILL and FUNCTION KILL. They concern one node, so they need no read index.
  kFlagKillsScript = uint64_t{1} << 38,
  // The audit log takes kFlagAdmin for administration. The first of these flags adds a command, and
  // the second removes one that clients and monitoring send regularly.
  kFlagAudited = uint64_t{1} << 39,
  kFlagPolled = uint64_t{1} << 40,
  // The reply comes from this node's own notes on the uses of a key.
  kFlagShowsKeyUse = uint64_t{1} << 41,
  // With kFlagDenyOom: clients need the command to free memory, so maxmemory does not refuse it
  // from kDrainLevel on.
  kFlagDrains = uint64_t{1} << 43,
  // An import may divide the command among shards, although it has no `merge`. A master sends it
  // only if it has succeeded.
  kFlagImportDivides = uint64_t{1} << 44,
  // A read that may continue across log entries (store/command/sliced_read.h).
  kFlagSliced = uint64_t{1} << 45,
};

// What a command covers on a proxy port, where the cluster acts as one server
// (docs/decisions/0046-complete-or-refused.md).
enum class Scope : uint8_t {
  kUnset,           // only for a container, and where `keys` or `movable_keys` imply kKeys
  kKeys,            // the shard that has them
  kConnection,      // or nothing that differs between nodes
  kAllShards,       // their data, or the users, functions, settings and indexes that they share
  kAllSubscribers,  // server/node/push/cluster_subscribers.h
  kAllClients,      // other nodes run it for theirs (server/node/cluster/client_survey.h)
  kOnlyShard,       // refused if there are several
  kShard,           // the node's Raft group
  kNode,            // its statistics, settings and files
  kClusterPort,     // refused
};

// The things that a request touches beside its keys. A user needs the right for them, too.
enum class Reach : uint8_t {
  kKeys,
  kFirstChannel,
  kChannels,
  kChannelPatterns,
  kNamedDatabases,  // its arguments, and not the session's
  kOtherDatabase,   // a number behind its keys
  kAllDatabases,
  kAllKeys,       // it reads all data
  kKnownWhenRun,  // the handler asks Call::user()
};

// Where a command that can wait (BLPOP) has its timeout. In the log such a command never waits: it
// replies with null when it finds nothing, and the client's node goes on waiting.
enum class Timeout : uint8_t {
  kNone,           // the command does not wait
  kFirstArgument,  // seconds, perhaps with a fraction
  kLastArgument,   // the same
  kBlockOption,    // milliseconds behind BLOCK; without BLOCK the command does not wait
};

// How a node joins the replies of several shards. A command with keys is divided by their slots,
// and one without keys goes to all shards.
enum class Merge : uint8_t {
  kNone,  // the command is not divided
  kByPosition,
  kSum,
  kOk,
  kAppend,
  kRandom,
  kCursor,
  kAllHave,
  kRules,
};

// What the first argument of a command that runs a script is.
enum class ScriptBy : uint8_t { kNone, kText, kSha1, kFunctionName };

class Call;        // store/command/call.h: what a read or write handler works with
struct LocalCall;  // defined by whoever hosts connections
struct CommandRow;
struct Demand;      // store/command/timeout.h
struct KeyEffects;  // store/command/key_effects.h

using Handler = void (*)(Call&);
using LocalHandler = void (*)(LocalCall&);
// Whether the arguments make sense, as far as the keyspace is not needed to tell. It runs on the
// client's node before a write is proposed, so that nonsense never enters the log. argv[0] is the
// name, and the arity is right. `level` is in force: an option that came with a later level is
// refused, as an older release would. False: the error was written. The handler parses with the
// same code, so it copes with nonsense, too.
using ArgumentCheck = bool (*)(Argv argv, FeatureLevel level, resp::Reply& error);
using KeyList = absl::InlinedVector<std::string_view, 4>;
// Finds keys that neither KeySpec nor MovableKeys can describe (SORT ... STORE key), and appends
// them.
using KeyFinder = void (*)(Argv argv, KeyList& keys);
// How this request uses its first key, when its options decide that (SET ... GET).
using KeyUseOf = KeyFlags (*)(Argv argv);

struct CommandRow {
  std::string_view name;  // lower case; "object|encoding" for a subcommand
  Opcode opcode = kNoOpcode;
  // The feature level that brought it. Before that the command does not exist
  // (store/keyspace/feature.h).
  FeatureLevel level = kFirstFeatureLevel;
  int arity = 0;  // counts the name (and the subcommand); negative: at least that many
  Route route = Route::kLocal;
  Effect effect = Effect::kUnset;  // kWrite
  uint64_t flags = 0;              // CommandFlag bits
  KeySpec keys;
  KeyUse key_use = {};
  MovableKeys movable_keys = {};
  KeyFinder find_keys = nullptr;
  KeyUseOf key_use_of = nullptr;
  Scope scope = Scope::kUnset;
  CommandDocs docs;
  // The arguments behind the name, in the notation of Redis's manual (store/command/syntax.h): "key
  // value [NX | XX] [GET] [EX seconds | PX milliseconds]". redis-cli makes help and hints of it.
  std::string_view syntax = {};
  // Hints for clients that spread requests over nodes, in Redis's words, separated by blanks:
  // "request_policy:all_shards response_policy:agg_sum".
  std::string_view tips = {};
  Handler handler = nullptr;     // kRead and kWrite
  LocalHandler local = nullptr;  // kLocal
  ArgumentCheck check = nullptr;
  SecretArguments secrets = {};
  Timeout timeout = Timeout::kNone;
  Type waits_for =
      Type::kString;  // with a timeout: a key with a value of this type wakes the client
  // Called after the first try. Replaces words that depend on the moment ("$") by their
  // present value.
  void (*pin)(Call&, std::vector<std::string>& argv) = nullptr;
  // For a request that can find something just because time passes: in how many milliseconds that
  // may be. Nothing: only a change of its keys ends its wait.
  std::optional<int64_t> (*ms_until_ready)(const Call&) = nullptr;
  // A container (OBJECT) has rows below it and needs no handler of its own.
  const CommandRow* subcommand_rows = nullptr;
  size_t subcommand_count = 0;
  Reach reach = Reach::kKeys;
  // For a short request that can add much data: about how many bytes it would add now. The leader
  // paces a pipeline by it, so that eviction keeps up. It decides no result.
  size_t (*growth)(const Call&) = nullptr;
  // For a write: whether the handler would leave the present state as it is. Then the request, or
  // the script that calls it, may run as a read, without a log entry. The arguments may be wrong.
  // Not for removals: they must follow an earlier write that is in doubt, or that write could
  // appear behind them.
  bool (*changes_nothing)(const Call&) = nullptr;
  // A second name of a subcommand, which the help teaches. Requests and ACL rules may use either.
  // Statistics and COMMAND keep `name`.
  std::string_view alias = {};
  ScriptBy script = ScriptBy::kNone;
  // These two use the handler's parser, and the arguments may be wrong. The first corrects the
  // default demand of a pop, which is one element of any of its keys. Without the second, a write
  // may take any element of its keys, and add any if it needs memory.
  void (*demand)(Argv, Demand&) = nullptr;
  void (*key_effects)(const Call&, KeyEffects&) = nullptr;
  Merge merge = Merge::kNone;

  [[nodiscard]] constexpr std::span<const CommandRow> subcommands() const {
    return {subcommand_rows, subcommand_count};
  }
  [[nodiscard]] constexpr bool Has(CommandFlag flag) const { return (flags & flag) != 0; }
  [[nodiscard]] constexpr bool StopsAtMaxmemory(FeatureLevel in_force) const {
    return Has(kFlagDenyOom) && !(Has(kFlagDrains) && in_force >= kDrainLevel);
  }
  [[nodiscard]] constexpr Topic topic() const { return docs.group.topic(); }
  [[nodiscard]] constexpr bool IsOfModule() const {
    return level >= kModulesLevel && !docs.group.row().module.empty();
  }
  [[nodiscard]] constexpr bool MovesKeys() const {
    return movable_keys.count_at != 0 || !movable_keys.word.empty() || find_keys != nullptr;
  }
  // Whether a request may name keys.
  [[nodiscard]] constexpr bool TakesKeys() const { return keys.first != 0 || MovesKeys(); }
  // "encoding" of "object|encoding"; the whole name when there is no '|'.
  [[nodiscard]] constexpr std::string_view ShortName() const {
    const size_t bar = name.find('|');
    return bar == std::string_view::npos ? name : name.substr(bar + 1);
  }
};

// Returns a constexpr table, which stands at the end of its handlers' file.
using CommandTable = std::span<const CommandRow> (*)();

// Why a row is wrong, or nullptr. ValidRows uses it at compile time. Whether the row has the
// handler of its route is checked when the index is built: with the undefined behaviour sanitizer,
// g++ does not take the address of a template for a constant (GCC bug 71962).
constexpr const char* RowFault(const CommandRow& row) {
  if (row.name.empty() || row.name.size() > kMaxCommandNameBytes) return "name";
  for (const char c : row.name) {
    if (c >= 'A' && c <= 'Z') return "name must be lower case";
  }
  if (row.arity == 0) return "arity";
  if (row.docs.summary.empty() || row.docs.since.empty() || row.topic() == Topic::kUnknown ||
      row.docs.complexity.empty()) {
    return "docs";
  }
  if ((row.route == Route::kWrite) != (row.opcode != kNoOpcode)) return "opcode";
  if (static_cast<uint16_t>(row.opcode) >= kFirstOpcodeWithLevel && row.level <= kIfeqLevel) {
    return "level: older nodes do not know this opcode";
  }
  if (row.route != Route::kLocal && (row.route == Route::kWrite) != row.Has(kFlagWrite))
    return "write flag";
  if ((row.route == Route::kWrite) != (row.effect != Effect::kUnset)) return "effect";
  if (!row.docs.group.row().module.empty() && row.level < kModulesLevel) return "level of a module";
  if (row.keys.first != 0 && row.keys.step == 0) return "key step";
  const bool has_keys =
      row.keys.first != 0 || row.movable_keys.count_at != 0 || !row.movable_keys.word.empty();
  if (row.scope == Scope::kUnset && !has_keys && row.subcommand_count == 0) return "scope";
  int open = 0;
  for (const char c : row.syntax) {
    open += c == '[' || c == '<' ? 1 : c == ']' || c == '>' ? -1 : 0;
    if (open < 0 || (open == 0 && c == '|')) return "syntax";
  }
  if (open != 0) return "syntax";
  return nullptr;
}

// static_assert(ValidRows(kRows)) stands behind every table.
template <size_t N>
consteval bool ValidRows(const CommandRow (&rows)[N]) {
  for (const CommandRow& row : rows) {
    if (RowFault(row) != nullptr) return false;
  }
  return true;
}

}  // namespace kvorum::store
