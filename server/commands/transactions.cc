// SPDX-License-Identifier: Apache-2.0
//
// MULTI, EXEC, DISCARD, WATCH and UNWATCH. Commands between MULTI and EXEC are queued
// (Dispatcher::Queue). EXEC makes one command of the log from them (store/entry/exec.h).
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "server/commands/exec_conditions.h"
#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/config/limits.h"
#include "server/node/acl/access.h"
#include "server/node/cluster/leader_watch.h"
#include "server/node/dispatch/dispatcher.h"
#include "server/node/dispatch/slot_gate.h"
#include "server/node/execute/blocked_clients.h"
#include "server/node/push/notifications.h"
#include "server/node/session/pause.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/slot_ownership.h"
#include "store/command/families.h"
#include "store/entry/exec.h"
#include "store/entry/exec_conditions.h"

namespace kvorum::server {
namespace {

void Multi(LocalCall& call) {
  if (call.session.transaction != nullptr) {
    return call.reply.Error("ERR MULTI calls can not be nested");
  }
  call.session.transaction = std::make_unique<OpenTransaction>();
  call.session.transaction->from = call.sequence;
  call.session.transaction->database = call.session.database;
  call.reply.Ok();
}

// The commands of a transaction in the form of the log (store/entry/exec.h).
struct Steps {
  std::vector<std::string> encoded;
  std::string first_key;
  bool needs_log = false;
  std::vector<size_t> replies;  // which of them are replies of local commands
};

// EXEC is proposed as the user that logs in last. Returns how many of the first steps must name
// their own user instead.
size_t StepsWithOwnUser(const LocalCall& call, const OpenTransaction& transaction) {
  if (transaction.logins == 0 || !call.node.machine().users().exists()) return 0;
  size_t count = 0;
  size_t logged = 0;
  for (size_t i = 0; i < transaction.queued.size(); ++i) {
    const BorrowedArgv argv(transaction.queued[i].begin(), transaction.queued[i].end());
    const CommandRow& row = *call.node.commands().FindFor(argv);
    if (row.route != store::Route::kLocal || row.Has(store::kFlagAdmin)) logged = i + 1;
    if (row.Has(store::kFlagNoAuth)) count = logged;
  }
  return count;
}

// Runs a command that needs no log. Returns its step.
std::string RunLocalStep(LocalCall& call, const CommandRow& row, store::Argv argv,
                         std::string_view user, Steps& steps) {
  Session& session = call.session;
  std::string bytes;
  resp::Reply reply(&bytes, call.reply.protocol());
  LocalCall inner{call.node, session, argv, row, reply, call.sequence, call.mute, true};
  const Micros began = call.node.stopwatch().Read();
  if (const auto denial = Access::Check(session, row, {argv, session.database})) {
    call.node.access().Refuse(session, *denial, "multi");
    reply.Error(denial->ErrorInExec());
  } else {
    reply.Limit(call.node.machine().most_reply_bytes());
    row.local(inner);
    reply.EndLimit(/*executed=*/true);
  }
  const auto* const logged = std::get_if<next::AtLeader>(&inner.next);
  // CONFIG SET applies this node's directives at once, and proposes the others.
  if (row.Has(store::kFlagAdmin) && !bytes.starts_with('-') &&
      (logged == nullptr || row.name == "config|set"))
    session.calls[call.sequence].administered_node = true;
  if (logged == nullptr) {
    const Micros took = call.node.stopwatch().Read() - began;
    Profiler& profiler = call.node.stats().profiler();
    if (profiler.IsSlow(took)) profiler.Note(session, row, argv, took, bytes.size());
    call.node.stats().CountInner(row, 1, took, bytes.starts_with('-') ? 1 : 0);
    steps.replies.push_back(steps.encoded.size());
    return store::EncodeReplyStep(bytes);
  }
  steps.needs_log = true;
  const BorrowedArgv words(logged->argv.begin(), logged->argv.end());
  return store::WithStepUser(user, store::EncodeStep(session.database, words));
}

// Commands that need no log are executed now, in their order. Their replies become steps, too.
// Nothing: with these replies and the names of users, the transaction is too large.
std::optional<Steps> StepsOf(LocalCall& call, OpenTransaction& transaction) {
  Session& session = call.session;
  const size_t most_added_bytes =
      std::min(kMaxTransactionBytes - transaction.bytes, call.node.machine().most_reply_bytes());
  const size_t with_own_user = StepsWithOwnUser(call, transaction);
  size_t added_bytes = 0;
  Steps steps;
  steps.encoded.reserve(transaction.queued.size());
  for (std::vector<std::string>& waiting : transaction.queued) {
    const std::vector<std::string> queued = std::move(waiting);  // freed after this step
    const BorrowedArgv argv(queued.begin(), queued.end());
    resp::Reply ignored = resp::Reply::Discard();
    const CommandRow* const row = call.node.commands().Resolve(argv, ignored);
    call.node.notifications().Show(session, session.database, *row, argv, call.node.WallMicros());
    const std::string user = steps.encoded.size() < with_own_user ? session.login.name : "";
    if (row->route == store::Route::kLocal) {
      steps.encoded.push_back(RunLocalStep(call, *row, argv, user, steps));
      added_bytes += steps.encoded.back().size();
    } else {
      store::KeyList keys;
      store::KeysOf(*row, argv, keys);
      if (steps.first_key.empty() && !keys.empty()) steps.first_key = keys.front();
      steps.encoded.push_back(store::WithStepUser(user, store::EncodeStep(session.database, argv)));
      added_bytes += user.size();
      steps.needs_log = true;
    }
    if (added_bytes > most_added_bytes) return std::nullopt;
  }
  return steps;
}

void WithholdReplies(LocalCall& call, Steps& steps) {
  const std::string placeholder = store::EncodeReplyStep(ExecEpilogue::kPlaceholder);
  for (const size_t step : steps.replies) {
    call.session.epilogues[call.sequence].withheld[step] =
        std::exchange(steps.encoded[step], placeholder).substr(1);
  }
}

// Whether CLIENT PAUSE holds one of the commands.
bool IsPaused(const LocalCall& call, const OpenTransaction& transaction) {
  if (call.node.pause().until() == Pause::kNever) return false;
  return std::any_of(transaction.queued.begin(), transaction.queued.end(),
                     [&](const std::vector<std::string>& queued) {
                       const std::vector<std::string_view> argv(queued.begin(), queued.end());
                       const CommandRow* const row = call.node.commands().FindFor(argv);
                       return row != nullptr && call.node.pause().Holds(call.session, *row, argv);
                     });
}

bool IsConditional(const LocalCall& call) { return call.argv.size() > 1; }

// The slot gate looks at the queued commands.
bool MaySplit(const LocalCall& call) {
  const Session& session = call.session;
  return session.IsStandalone() && session.watched.empty() && session.across.watched.empty() &&
         !IsConditional(call);
}

// Asked before any command of the transaction runs.
bool CrossesSlots(LocalCall& call, const OpenTransaction& transaction) {
  if (call.node.config().proxy_split_transactions && MaySplit(call)) return false;
  if (!call.node.ownership().IsSharded() && !call.node.config().strict_slots) return false;
  store::SlotUse use;
  for (const std::vector<std::string>& queued : transaction.queued) {
    const std::vector<std::string_view> argv(queued.begin(), queued.end());
    use.Add(*call.node.commands().FindFor(argv), argv);
  }
  for (const store::WatchedKey& watched : call.session.watched) use.Add(watched.key);
  for (const auto& [watched, since] : call.session.across.watched) use.Add(watched.key);
  use.Add(call.row, call.argv);
  return use.several && call.node.slots().RefusesSeveral(call.session, call.sequence);
}

// The argument of EXEC with the watches. Keys of another group are watched by its log alone.
std::string TakeWatches(LocalCall& call) {
  AcrossGroups& across = call.session.across;
  if (across.watched.empty())
    return store::EncodeWatches(call.node.machine().applied(), call.session.watched);
  across.watching_exec = call.sequence;
  const Index first = across.watched.front().second;
  std::vector<store::WatchedKey> earliest;
  std::string later;
  for (const auto& [watched, since] : std::exchange(across.watched, {}))
    since == first ? earliest.push_back(watched) : store::AddLaterWatch(later, since, watched);
  return store::EncodeWatches(first, earliest) + later;
}

// Replaces EXEC by its command of the log.
void Propose(LocalCall& call, const OpenTransaction& transaction, uint8_t database, Steps& steps) {
  if (transaction.confidential && !steps.replies.empty()) WithholdReplies(call, steps);
  OwnedRequest request{.database = database,
                       .protocol = call.reply.protocol(),
                       .mute = call.mute,
                       .sequence = call.sequence,
                       .form = store::ExecRow().opcode};
  if (IsConditional(call) && steps.first_key.empty()) steps.first_key = call.argv[2];
  request.argv.reserve(store::kExecWatchesAt + 2 + steps.encoded.size());
  request.argv.emplace_back(store::ExecRow().name);
  request.argv.push_back(std::move(steps.first_key));
  request.argv.push_back(TakeWatches(call));
  if (IsConditional(call)) request.argv.push_back(store::EncodeConditions(database, call.argv));
  std::ranges::move(steps.encoded, std::back_inserter(request.argv));
  if (call.session.watched.empty()) {
    call.next = next::Instead{std::move(request)};
  } else {
    call.node.blocked().BeginExec(call.session, std::move(request));
    call.next = next::Later{};
  }
}

void AbortBecause(LocalCall& call, std::string_view error) {
  call.reply.Error(std::string(kExecAborted) + std::string(error));
}

// False: EXEC runs again later, or has its error.
bool MayExecute(LocalCall& call) {
  Session& session = call.session;
  if (session.transaction != nullptr && IsPaused(call, *session.transaction)) {
    call.next = next::Again{Stall::kPaused};
    return false;
  }
  // The steps cannot wait, so EXEC does it for them.
  if (session.transaction != nullptr && session.transaction->has_admin &&
      (session.Owed() || !call.node.member().lag().is_severe()) && !SeesItsWrites(call))
    return false;
  // Earlier writes may break a watch, and most local commands depend on them.
  const bool alone =
      !session.watched.empty() || (session.transaction != nullptr && session.transaction->alone);
  const bool admin = session.transaction != nullptr && session.transaction->has_admin &&
                     call.node.access().table().exists();
  if ((alone && session.Owed()) ||
      (admin && call.node.dispatcher().AskForNewestUsers(session, call.sequence))) {
    call.next = next::Again{Stall::kOrder};
    return false;
  }
  ClusterSubscribers& subscribers = call.node.notifications().subscribers();
  if (session.transaction == nullptr || !session.transaction->has_pubsub ||
      !subscribers.AreShownTo(session))
    return true;
  const ClusterSubscribers::Exact exact = subscribers.MakeExact(session, call.sequence);
  if (exact == ClusterSubscribers::Exact::kSoon) call.next = next::Again{Stall::kCounts};
  // Clients retry after this error, so nothing may run.
  if (exact == ClusterSubscribers::Exact::kNo) {
    call.node.notifications().watchers().DiscardTransaction(session);
    call.reply.Error(ClusterSubscribers::kErrNotExact);
  }
  return exact == ClusterSubscribers::Exact::kYes;
}

// The same for a transaction with logins. The leader checks only the last one again, so an outdated
// table must not accept a user that a step names.
bool MayLogIn(LocalCall& call) {
  Session& session = call.session;
  const OpenTransaction* const transaction = session.transaction.get();
  if (transaction == nullptr || transaction->refused || transaction->logins == 0 ||
      !call.node.access().table().exists())
    return true;
  if (call.node.dispatcher().AskForNewestUsers(session, call.sequence)) {
    call.next = next::Again{Stall::kOrder};
    return false;
  }
  if (session.retries.HasFreshUsers(call.sequence) || StepsWithOwnUser(call, *transaction) == 0)
    return true;
  call.node.notifications().watchers().DiscardTransaction(session);
  call.reply.Error(kClusterDown);
  return false;
}

// The same for a transaction with conditions.
bool MayEvaluate(LocalCall& call) {
  Session& session = call.session;
  if (session.transaction == nullptr || session.transaction->refused) return true;
  const std::string refusal = RefusalOfConditions(call, *session.transaction);
  if (refusal.empty()) return true;
  call.node.notifications().watchers().DiscardTransaction(session);
  call.reply.Error(refusal);
  return false;
}

void Exec(LocalCall& call) {
  Session& session = call.session;
  if (!MayExecute(call) || !MayLogIn(call) || (IsConditional(call) && !MayEvaluate(call))) return;
  const std::unique_ptr<OpenTransaction> transaction = std::move(session.transaction);
  if (transaction == nullptr) return call.reply.Error("ERR EXEC without MULTI");
  // CLIENT CACHING right before MULTI is about the whole transaction.
  if (session.tracking != nullptr && !session.tracking->excepted.empty() &&
      session.tracking->excepted.back() == transaction->from) {
    session.tracking->excepted.back() = call.sequence;
  }
  KeyWatchers& watchers = call.node.notifications().watchers();
  const bool broken = session.watch_broken;
  const bool crosses = !transaction->refused && CrossesSlots(call, *transaction);
  const bool may_split = MaySplit(call);
  const bool too_large = call.node.dispatcher().IsTooLarge(transaction->bytes);
  if (transaction->refused || broken || crosses || too_large) watchers.Unwatch(session);
  if (transaction->refused) {
    return call.reply.Error("EXECABORT Transaction discarded because of previous errors.");
  }
  if (crosses && may_split) return call.reply.Error(route::CrossSlotError(/*in_transaction=*/true));
  if (crosses) return call.reply.Error(store::kCrossSlot);
  if (broken) return call.reply.NullArray();
  if (too_large) return AbortBecause(call, store::kErrMaxmemoryHard);
  const uint8_t database = session.database;
  // The epilogue undoes the logins, unless the reply is an array.
  if (transaction->logins > 0) session.epilogues[call.sequence].sender = session.login;
  std::optional<Steps> steps = StepsOf(call, *transaction);
  if (!steps) {
    session.database = database;
    watchers.Unwatch(session);
    return AbortBecause(call, "ERR the transaction is too large");
  }
  // The database must be known now, for the next command. But whether the watched keys have changed
  // is known only later.
  const bool watches = !session.watched.empty() || !session.across.watched.empty();
  if (session.database != database && watches) {
    session.database = database;
    watchers.Unwatch(session);
    return call.reply.Error("EXECABORT SELECT within a transaction that has watched keys");
  }
  // This node may not have applied a change of a watched key yet. And while it is cut off, messages
  // would reach no subscriber.
  const auto epilogue = session.epilogues.find(call.sequence);
  const bool unheard = call.node.leader_watch().cut_off() && epilogue != session.epilogues.end() &&
                       !epilogue->second.messages.empty();
  if (steps->needs_log || watches || unheard || IsConditional(call))
    return Propose(call, *transaction, database, *steps);
  watchers.Unwatch(session);
  call.reply.Array(steps->encoded.size());
  for (const std::string& step : steps->encoded) call.reply.Raw(std::string_view(step).substr(1));
}

void Discard(LocalCall& call) {
  if (std::exchange(call.session.transaction, nullptr) == nullptr) {
    return call.reply.Error("ERR DISCARD without MULTI");
  }
  call.node.notifications().watchers().Unwatch(call.session);
  call.reply.Ok();
}

// Only the leader, or a node that carries commands to it, can tell later whether the keys changed.
// Writes that were acknowledged before WATCH must not break it, so this node applies them first.
void Watch(LocalCall& call) {
  if (call.session.transaction != nullptr) {
    return call.reply.Error("ERR WATCH inside MULTI is not allowed");
  }
  if (call.session.kind == PortKind::kCluster && !call.node.member().core().IsLeader()) {
    call.next = next::AtLeader{{call.argv.begin(), call.argv.end()}};
    return;
  }
  if (!IsAtReadPoint(call)) return;
  // A key that has expired already is removed first. Otherwise its removal would break the watch.
  const auto is_overdue = [&](std::string_view key) {
    return call.node.machine().IsOverdue(call.session.database, key, call.node.member().log_time());
  };
  if (std::ranges::any_of(call.argv.subspan(1), is_overdue)) {
    call.node.reads().AwaitExpiry();
    call.session.retries.AskReadPoint(call.sequence);
    call.next = next::Again{Stall::kOverdue};
    return;
  }
  // The client's own node notes the keys, and this position (server/node/cross_shard/relay.h).
  if (call.session.link != nullptr) {
    call.next = next::Reply{.position = {call.node.machine().applied()}};
    return call.reply.Ok();
  }
  KeyWatchers& watchers = call.node.notifications().watchers();
  for (const std::string_view key : call.argv.subspan(1)) {
    watchers.Watch(call.session, call.session.database, key);
  }
  call.reply.Ok();
}

// A queued UNWATCH runs before the log has checked the watches. EXEC ends them anyway.
void Unwatch(LocalCall& call) {
  if (!call.in_transaction) call.node.notifications().watchers().Unwatch(call.session);
  call.reply.Ok();
}

constexpr uint32_t kFlags =
    store::kFlagNoScript | store::kFlagLoading | store::kFlagStale | store::kFlagAllowBusy;
constexpr uint32_t kFlagsEnding = kFlags | store::kFlagEndsMulti;

constexpr CommandRow kRows[] = {
    {.name = "multi",
     .arity = 1,
     .flags = kFlagsEnding | store::kFlagFast | store::kFlagWhileJoining | store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"Queues the following commands until EXEC or DISCARD.", "1.2.0", "transactions",
              "O(1)"},
     .local = Multi},
    {.name = "exec",
     .arity = -1,
     .flags = kFlagsEnding | store::kFlagWhileJoining | store::kFlagImmediate |
              store::kFlagAnySlot | store::kFlagNoMandatoryKeys,
     .key_use = {store::kKeyRo | store::kKeyAccess},
     .find_keys = store::FindConditionKeys,
     .scope = Scope::kKeys,
     .docs = {"Runs the queued commands atomically, unless a watched key has changed or a "
              "condition fails.",
              "1.2.0", "transactions", "That of the queued commands, and O(1) per condition."},
     .syntax = "[<IFEQ key value | IFNE key value | NX key | XX key> ...]",
     .local = Exec},
    {.name = "discard",
     .arity = 1,
     .flags = kFlagsEnding | store::kFlagFast | store::kFlagWhileJoining | store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"Drops the queued commands and forgets the watched keys.", "2.0.0", "transactions",
              "O(N), for N queued commands."},
     .local = Discard},
    {.name = "watch",
     .arity = -2,
     .flags = kFlagsEnding | store::kFlagFast,
     .keys = {1, -1, 1},
     .key_use = {store::kKeyRo},
     .docs = {"Makes the next EXEC fail if one of the keys changes before it.", "2.2.0",
              "transactions", "O(1) per key."},
     .syntax = "key [key ...]",
     .local = Watch},
    {.name = "unwatch",
     .arity = 1,
     .flags = kFlags | store::kFlagFast | store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"Forgets the keys that this connection watches.", "2.2.0", "transactions",
              "O(1) per key."},
     .local = Unwatch},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> TransactionCommands() { return kRows; }

}  // namespace kvorum::server
