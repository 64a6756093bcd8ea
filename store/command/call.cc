// SPDX-License-Identifier: Apache-2.0
#include "store/command/call.h"
#include "store/command/index.h"
#include "store/command/keys.h"
#include "store/command/opcode.h"
#include "store/command/shard_scope.h"
#include "store/keyspace/slot.h"

namespace kvorum::store {
namespace {

constexpr std::string_view kErrPartialInScript =
    "ERR this cluster has several shards, and a script covers only one: send the command outside "
    "of the script, or use a pattern with the hash tag of the script's keys";

// Nodes send no request here whose keys this group does not serve
// (server/node/dispatch/slot_gate.h). But the keys of a script are known only now. Other writes are
// checked again only around a division, because each replica would hash the key once more. Returns
// the error, or "".
std::string_view GroupRefusal(const GroupState& group, const CommandRow& row, Argv argv,
                              bool in_script, bool in_all_shards) {
  if (row.Has(kFlagOneGroup) && !in_all_shards)
    return "ERR this command is not allowed in a cluster of several groups";
  const bool writes = row.route == Route::kWrite;
  if (writes && group.child && row.Has(kFlagWholeDatabase))
    return "ERR this group divides right now";
  const bool may_be_late = writes && (group.child || group.sweeps());
  if (!(may_be_late || in_script) || row.opcode == Opcode::kExec || row.opcode == Opcode::kEvict)
    return {};
  KeyList keys;
  KeysOf(row, argv, keys);
  const auto served = [&](std::string_view key) { return group.Serves(SlotOf(key)); };
  if (std::ranges::all_of(keys, served)) return {};
  return in_script ? "ERR Script attempted to access a non local key in a cluster node"
                   : "ERR this group does not serve the slot of this key";
}

// For a command with kFlagDenyOom. False: the error was written.
bool HasMemory(Call& call, const Call::Scene& scene) {
  const bool stops = call.row().StopsAtMaxmemory(call.feature_level());
  // The script cache has a limit of its own.
  if (!stops && call.row().Has(kAclNoData)) return true;
  if (stops && call.bounds().above_soft && !scene.inner) {
    call.reply.Error(kErrMaxmemory);
    return false;
  }
  size_t bytes = 0;
  for (const std::string_view argument : call.argv.subspan(1)) bytes += argument.size();
  return call.Reserve(bytes);
}

// Some handlers overwrite a key without looking at it. If it has expired, capture rules must get
// that event first.
void ExpireKeysOf(Call& call) {
  const Database* const database = call.keyspace().Get(call.database());
  if (database == nullptr) return;
  const std::optional<UnixMs> deadline = database->next_deadline();
  if (!deadline || *deadline > call.now() || !call.is_in_log() ||
      call.row().effect == Effect::kNone)
    return;
  KeyList keys;
  KeysOf(call.row(), call.argv, keys);
  for (const std::string_view key : keys) (void)call.FindForWrite(key);
}

void RunHandler(const Call::Context& context, Call& call, const Call::Scene& scene) {
  const CommandRow& row = call.row();
  if (row.route == Route::kRead) return row.handler(call);
  if (row.Has(kFlagDenyOom) && !HasMemory(call, scene)) return;
  KeyObserver* const observer = context.keyspace.observer();
  if (observer != nullptr) observer->BeforeWrite(call);
  if (context.keyspace.captures().exists()) ExpireKeysOf(call);
  if (row.effect > Effect::kOwn && call.replicates()) {
    call.RunWithEffect();
  } else {
    row.handler(call);
  }
  if (observer != nullptr) observer->AfterWrite(call, scene.seed);
  if (context.keyspace.captures().has_pending()) AppendCaptured(context);
  context.keyspace.FreeForGrowth();
}

}  // namespace

bool IsReplicaOf(const CommandRow& row) {
  return row.opcode == Opcode::kReplicaof || row.opcode == Opcode::kSlaveof;
}

// The source's stream has no definitions, so they can be prepared before the cutover.
static bool OnlyDefinesIndex(const CommandRow& row, Argv argv, FeatureLevel level) {
  const bool deletes = row.opcode == Opcode::kFtDeleteDocuments ||
                       (row.opcode == Opcode::kFtDropindex && argv.size() > 2);
  return level >= kWiderSearchLevel && row.topic() == Topic::kSearch && !deletes;
}

static std::string ImportRefusal(const ImportState& import, const CommandRow& row, Argv argv,
                                 FeatureLevel level) {
  if (!import.active() || row.Has(kFlagLoading) || row.Has(kFlagAdmin)) return {};
  if (import.stage == ImportState::Stage::kFailed)
    return "MASTERDOWN The import has failed: " + import.trouble;
  if (import.hides_data()) return "LOADING Redis is loading the dataset in memory";
  const bool writes =
      row.route == Route::kWrite && !row.Has(kAclNoData) && !OnlyDefinesIndex(row, argv, level);
  return writes ? "READONLY You can't write against a read only replica." : "";
}

void RunCommand(const Call::Context& context, const CommandRow& row, Argv argv,
                const Call::Scene& scene, resp::Reply& reply) {
  // An older release beside this one does not know this command. Both must come to the same state,
  // so it stays unknown until its level is in force.
  if (row.level > context.level || (row.IsOfModule() && !context.keyspace.settings().has_modules()))
    return ReplyUnknownCommand(argv, reply);
  if (context.keyspace.import().active() && !context.imports) {
    const std::string refusal = ImportRefusal(context.keyspace.import(), row, argv, context.level);
    if (!refusal.empty()) return reply.Error(refusal);
  }
  if (const GroupState& group = context.keyspace.group(); group.IsSharded()) {
    const bool in_all_shards =
        context.level >= kShardedImportLevel && (context.imports || IsReplicaOf(row));
    const std::string_view refusal = GroupRefusal(group, row, argv, scene.in_script, in_all_shards);
    if (!refusal.empty()) return reply.Error(refusal);
    if (context.refuses_partial && scene.in_script && row.Has(kFlagWholeDatabase) &&
        !OwnsAllKeysOf(group.own, row, argv))
      return reply.Error(kErrPartialInScript);
  }
  reply.SetLongNumbers(Call::LongNumbersAt(context.level));
  context.reads.Running(row, argv);
  Call call(context, row, argv, scene, reply);
  const bool may_have_keys =
      argv.size() > 2 && (row.keys.last != row.keys.first || row.MovesKeys());
  if (!may_have_keys) return RunHandler(context, call, scene);
  KeyList keys;
  KeysOf(row, argv, keys);
  KeysAhead ahead = call.FetchAhead(keys);
  ahead.Reach(0, scene.database);
  RunHandler(context, call, scene);
}

const SubscriberView& Call::subscribers() const {
  if (is_in_log()) context_.stats.subscriber_lookups.Add();
  const SubscriberView* const live =
      is_in_log() || context_.inner == nullptr ? nullptr : context_.inner->LiveSubscribers();
  return live != nullptr ? *live : context_.keyspace.subscribers();
}

bool Call::RefuseForMemory() {
  context_.stats.refused_for_memory.Add();
  context_.bounds.has_refused = true;
  reply.Error(kErrMaxmemoryHard);
  return false;
}

// A script gets the values into Lua's memory, and only its result is owed.
bool Call::ReserveReply(uint64_t bytes, size_t values, size_t parts) {
  // A string's header, its place in a table and in Lua's set of strings. RESP3 has more tables.
  const uint64_t lua_part_bytes = reply.protocol() == resp::Protocol::kResp3 ? 192 : 72;
  Bounds& bounds = context_.bounds;
  if (!bounds.owed.exists()) return true;
  bytes += values * kReplyValueBytes;
  const uint64_t in_lua = bytes + bytes / 4 + (values + parts) * lua_part_bytes;
  if (in_script() ? bytes > most_script_reply() || in_lua > bounds.script_room
                  : !bounds.owed.Fits(bytes, values)) {
    Charge(price::Lookups(values));
    context_.stats.replies_too_large.Add();
    bounds.has_refused = true;
    reply.Error(kErrOwedReply);
    return false;
  }
  if (!in_script()) bounds.owed.Add(bytes);
  // The reply may also name keys.
  for (const std::string_view argument : argv) bytes += argument.size() + kReplyValueBytes;
  reply.Guarantee(bytes);
  return true;
}

bool Call::ReserveRebuild(const Record& record) {
  if (!record.is_string()) return true;
  Charge(price::Copy(record.DataBytes()));
  return ReserveMove(record.DataBytes());
}

size_t SizeOfKeys(const Call& call) {
  KeyList keys;
  KeysOf(call.row(), call.argv, keys);
  size_t bytes = 0;
  for (const std::string_view key : keys) {
    if (const Record* const record = call.Find(key)) bytes += record->DataBytes();
  }
  return bytes;
}

bool LacksAllKeys(const Call& call) {
  KeyList keys;
  KeysOf(call.row(), call.argv, keys);
  return std::ranges::all_of(keys, [&](std::string_view key) { return call.Lacks(key); });
}

void Call::RunAs(const CommandRow& row, Argv arguments) {
  KV_CHECK(row_.route == Route::kWrite);
  Scene scene = scene_;
  scene.seed = Rng(scene_.seed).Next() | 1;
  RunCommand(context_, row, arguments, scene, reply);
}

// A script names the number of its keys, and then the keys. Keys with different hash tags share a
// slot only by chance.
void Call::CompareSlots(const InnerCalls::Inner& inner) {
  const bool declares = DeclaresKeys();
  KeyList keys;
  KeysOf(*inner.row, inner.argv, keys);
  for (const std::string_view key : keys) {
    const bool same = declares && (key == Arg(3) || HashTag(key) == HashTag(Arg(3)));
    if (!same) return NoteUndeclaredSlot();
  }
}

std::optional<uint16_t> Call::DeclaredSlot() const {
  return DeclaresKeys() ? std::optional(SlotOf(Arg(3))) : std::nullopt;
}

void Call::RunInner(const InnerCalls::Inner& inner, uint64_t number, resp::Reply& reply_to) {
  const CommandRow& row = *inner.row;
  KV_CHECK(row_.route == Route::kWrite || row.route == Route::kRead);
  // A read has no seed (ArbitraryNumber).
  const bool in_log = row_.route == Route::kWrite
                          ? context_.needs_log == nullptr
                          : scene_.seed != 0 && feature_level() >= kInnerPicksLevel;
  const uint64_t seed = in_log ? Rng(scene_.seed + number).Next() | 1 : scene_.seed;
  const Scene scene{inner.database, scene_.display_now, seed, inner.by_script, true};
  if (inner.by_script && !undeclared_slot_) CompareSlots(inner);
  InnerCalls* const listener = context_.inner;
  const int64_t before = listener == nullptr ? 0 : listener->BeforeInner(inner);
  const size_t begin = reply_to.size();
  if (const SparedKeys* const spared = context_.bounds.spared;
      spared != nullptr && spared->AreDestroyedBy(row, inner.argv, inner.database)) {
    reply_to.Error(kErrSparedKey);
  } else {
    RunCommand(context_, row, inner.argv, scene, reply_to);
  }
  if (listener != nullptr) listener->AfterInner(inner, before, reply_to.IsErrorAt(begin));
  context_.keyspace.index_feed().Relieve();
}

void Call::RehearseInner(const InnerCalls::Inner& inner, uint64_t number,
                         resp::Reply& reply_to) const {
  MachineStats stats;
  ReadFeed reads;
  const Context unseen{.keyspace = context_.keyspace,
                       .stats = stats,
                       .reads = reads,
                       .max_string_bytes = context_.max_string_bytes,
                       .random_key_counter = context_.random_key_counter,
                       .level = context_.level,
                       .bounds = context_.bounds,
                       .user = context_.user,
                       .touches = false};
  Call(unseen, row_, argv, scene_, reply_to).RunInner(inner, number, reply_to);
}

bool Call::InnerChangesNothing(const CommandRow& row, Argv arguments, uint8_t number) const {
  if (row.changes_nothing == nullptr || accepts_stale()) return false;
  resp::Reply unused = resp::Reply::Discard();
  return row.changes_nothing(Call(context_, row, arguments, {number, display_now()}, unused));
}

const Record* Call::FindForWriteIn(size_t number, std::string_view key) {
  const Database* const db = context_.keyspace.Get(number);
  const Record* const record = db == nullptr ? nullptr : db->Find(key);
  if (record == nullptr) return nullptr;
  if (!record->ExpiredAt(now())) {
    // The other nodes see no write that is tried as a read, so they must be told of it.
    if (context_.touches && is_tried_as_read()) {
      context_.keyspace.NoteRead(static_cast<uint8_t>(number), *record);
    } else if (context_.touches) {
      context_.keyspace.uses().Met(*record);
    }
    return record;
  }
  const bool fields = !record->has_deadline() || *record->deadline() > now();
  if (fields) {
    context_.stats.expired_fields.Add(record->collection()->size());
  } else {
    context_.stats.expired_keys.Add();
  }
  const auto in = static_cast<uint8_t>(number);
  context_.keyspace.recent().Expires(in, *record);
  WritableDb(number).Remove(key);
  // The expiry is no change by the command itself, so it does not pass Report.
  if (fields) context_.keyspace.recent().Happened(in, key, events::kHexpired);
  context_.keyspace.recent().Happened(in, key, fields ? events::kDel : events::kExpired);
  context_.keyspace.replication().Add(in, {"DEL", key});
  return nullptr;
}

bool Call::Remove(std::string_view key) {
  if (FindForWrite(key) == nullptr) return false;
  WritableDb().Remove(key);
  Report(events::kDel, key);
  return true;
}

bool Call::CapturesLateTimers() const {
  return context_.level >= kLateTimersLevel && !context_.keyspace.captures().all().empty() &&
         !context_.keyspace.recent().muted();
}

void Call::ExpireAtOnce(std::string_view key, std::optional<std::string_view> value) {
  const bool is_captured = CapturesLateTimers();
  std::optional<std::string> copy;  // `value` may point into the removed record
  if (is_captured && value && value->size() <= CaptureRules::kMostFieldBytes) copy = *value;
  Remove(key);
  if (is_captured) WritableKeyspace().captures().ExpiredAtOnce(database(), key, std::move(copy));
}

void Call::ExpireAtOnce(std::string_view key, const Record& value) {
  Digits digits;
  ExpireAtOnce(key, value.is_string() ? std::optional(value.Text(digits)) : std::nullopt);
}

void Call::TellOverwrite(uint8_t number, std::string_view key, Type type) {
  const Record* const old = FindIn(number, key);
  if (old == nullptr) return;
  context_.keyspace.recent().Happened(number, key, events::kOverwritten);
  if (old->type() != type) context_.keyspace.recent().Happened(number, key, events::kTypeChanged);
}

void Call::Evict(std::string_view key) {
  if (CapturesLateTimers() && WritableDb().Find(key)->has_deadline())
    WritableKeyspace().captures().TimerEvicted(database(), key);
  WritableDb().Remove(key);
  Report(events::kEvicted, key);
  context_.stats.evicted_keys.Add();
}

const Record* Call::Create(std::string_view key, Type type) {
  Database& database = WritableDb();
  Record* const record =
      Record::Create(database.heap(), key, type, NewCollection(type, database.heap()), std::nullopt,
                     database.epoch());
  database.Put(record);
  return record;
}

}  // namespace kvorum::store
