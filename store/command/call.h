// SPDX-License-Identifier: Apache-2.0
//
// The context of a command's handler: the request, the reply, the database, and the time. A handler
// of a read sees the keyspace as const. A handler of a write changes it through WritableDb().
//
// Expired keys. Reads treat an expired key as absent. Writes remove it when they meet it
// (FindForWrite). So no handler has to think about keys that exist and have expired.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/rng.h"
#include "base/time.h"
#include "resp/reply.h"
#include "store/command/bounds.h"
#include "store/command/command.h"
#include "store/command/errors.h"
#include "store/command/inner_calls.h"
#include "store/command/read_feed.h"
#include "store/command/sliced_read.h"
#include "store/keyspace/key_events.h"
#include "store/keyspace/keys_ahead.h"
#include "store/keyspace/keyspace.h"
#include "store/keyspace/machine_stats.h"

namespace kvorum::store {

namespace search {
class Engine;
}

// A collection while a command changes it (Call::Edit). When the change ends, its memory is
// counted, and an empty collection is removed. At most one change at a time for each key.
template <class T>
class Edited {
 public:
  Edited() = default;
  Edited(const Edited&) = delete;
  Edited& operator=(const Edited&) = delete;
  ~Edited() { End(); }

  // False: there is no such key.
  explicit operator bool() const { return record_ != nullptr; }
  T* operator->() const { return static_cast<T*>(record_->collection()); }
  T& operator*() const { return *operator->(); }
  // Ends the change before the end of the scope. True: the collection is empty, and the key is
  // gone.
  bool End();

 private:
  friend class Call;
  void Begin(Database& database, const Record* record) {
    database_ = &database;
    record_ = const_cast<Record*>(record);
    database.NoteUse(*record);
    database.BeginEdit(record_);
  }

  Database* database_ = nullptr;
  Record* record_ = nullptr;
};

class Call {
 public:
  // Everything that lives longer than one command.
  struct Context {
    Keyspace& keyspace;
    MachineStats& stats;
    ReadFeed& reads;
    size_t max_string_bytes;
    uint64_t& random_key_counter;
    FeatureLevel level;  // the feature level in force
    Bounds& bounds;
    // For reads. Set when the command meets a key or an element that has expired by display_now(),
    // but not yet by the log.
    bool* met_overdue = nullptr;
    InnerCalls* inner = nullptr;  // may be null
    const User* user = nullptr;   // null: no limits
    // Not null: a write is tried as a read. Set when that is not enough.
    bool* needs_log = nullptr;
    bool imports = false;  // the command is the import's own
    bool touches = true;   // false: CLIENT NO-TOUCH
    // Scripts may not call a command that would miss the keys of other shards.
    bool refuses_partial = false;
    bool accepts_stale = false;  // a read whose state may be older than the shard's
    search::Engine* search = nullptr;
    // For a row with kFlagSliced. Null: it must finish in one call.
    std::unique_ptr<SlicedRead>* sliced = nullptr;
  };
  // Where and when this command runs.
  struct Scene {
    uint8_t database = 0;
    UnixMs display_now = 0;  // reads: the time now; writes: the log's
    uint64_t seed = 0;       // writes: differs for each command of an entry
    bool in_script = false;  // a script has called this command
    bool inner = false;      // it runs inside a script, a transaction or an import
  };

  Call(const Context& context, const CommandRow& row, Argv arguments, const Scene& scene,
       resp::Reply& reply_to)
      : argv(arguments), reply(reply_to), context_(context), row_(row), scene_(scene) {}

  const Argv argv;
  resp::Reply& reply;

  [[nodiscard]] size_t argc() const { return argv.size(); }
  [[nodiscard]] std::string_view Arg(size_t i) const { return argv[i]; }
  [[nodiscard]] const CommandRow& row() const { return row_; }
  [[nodiscard]] const Context& context() const { return context_; }
  [[nodiscard]] uint8_t database() const { return scene_.database; }
  [[nodiscard]] int databases() const { return context_.keyspace.databases(); }
  [[nodiscard]] size_t max_string_bytes() const { return context_.max_string_bytes; }

  // A setting of the group, or its default.
  [[nodiscard]] int64_t setting(Setting which) const {
    return context_.keyspace.settings().Get(which);
  }
  // The level in force. It decides between an old and a new behaviour.
  [[nodiscard]] FeatureLevel feature_level() const { return context_.level; }
  [[nodiscard]] bool has_modules() const { return context_.keyspace.settings().has_modules(); }
  // Whether the row belongs to a module, and modules are off.
  [[nodiscard]] bool IsOff(const CommandRow& row) const {
    return row.IsOfModule() && !has_modules();
  }
  // How doubles become text. Before kCorrectedLevel long whole numbers were rounded.
  [[nodiscard]] resp::LongNumbers long_numbers() const { return LongNumbersAt(context_.level); }
  static resp::LongNumbers LongNumbersAt(FeatureLevel level) {
    return level >= kCorrectedLevel ? resp::LongNumbers::kExact : resp::LongNumbers::kRounded;
  }
  [[nodiscard]] bool in_script() const { return scene_.in_script; }
  // It runs inside a script, a transaction or an import.
  [[nodiscard]] bool is_inner() const { return scene_.inner; }

  // Keys expire by this time. It is the log's, but during an import or a hold, when nothing
  // expires.
  [[nodiscard]] UnixMs now() const { return context_.keyspace.expiry_time(); }
  // New deadlines count from this time, and streams note it.
  [[nodiscard]] UnixMs log_time() const { return context_.keyspace.log_time(); }
  // The time from which TTL counts. In a write it equals log_time().
  [[nodiscard]] UnixMs display_now() const { return scene_.display_now; }
  // The same random numbers on every replica. Writes only.
  [[nodiscard]] Rng Random() const { return Rng(scene_.seed); }
  // A different number for each call. For a client's read it also differs between nodes.
  uint64_t ArbitraryNumber() {
    uint64_t& counter = scene_.seed != 0 ? scene_.seed : context_.random_key_counter;
    return Rng(++counter).Next();
  }

  // This node's notes on the uses of keys. Null in an entry of the log, because other nodes
  // would know something else.
  [[nodiscard]] const Uses* LocalUses() const {
    return scene_.seed == 0 ? &context_.keyspace.uses() : nullptr;
  }
  // Whether lookups count as uses, whatever the client has chosen.
  void SetTouching(bool touches) { context_.touches = touches; }

  // --- Reads. Null when absent or expired.
  [[nodiscard]] const Record* Find(std::string_view key) const {
    return FindIn(scene_.database, key);
  }
  // As Find, and counts a hit or a miss.
  [[nodiscard]] const Record* Lookup(std::string_view key) { return Counted(Find(key), key); }
  [[nodiscard]] const Record* FindIn(size_t number, std::string_view key) const {
    const Database* const db = context_.keyspace.Get(number);
    const Record* const record = db == nullptr ? nullptr : db->Find(key);
    if (record == nullptr || record->ExpiredAt(now())) return nullptr;
    if (context_.met_overdue != nullptr && record->PartlyExpiredAt(display_now())) {
      *context_.met_overdue = true;
    }
    return record;
  }
  // For hooks. Null also if the key holds another type.
  template <class T>
  [[nodiscard]] const T* FindAs(std::string_view key) const {
    const Record* const record = Find(key);
    if (record == nullptr || record->type() != T::kType) return nullptr;
    return static_cast<const T*>(record->collection());
  }
  // For CommandRow::changes_nothing. A record that has expired, even partly or only by the clock,
  // satisfies neither: a write would remove it, and that must happen on every replica.
  [[nodiscard]] bool Lacks(std::string_view key) const {
    return Db() == nullptr || Db()->Find(key) == nullptr;
  }
  [[nodiscard]] bool HasUnexpired(std::string_view key) const {
    const Record* const record = Find(key);
    return record != nullptr && !record->PartlyExpiredAt(display_now());
  }
  // Null when the database never had a key.
  [[nodiscard]] const Database* Db() const { return context_.keyspace.Get(scene_.database); }

  // --- Writes.
  // As FindForWrite. Counts a hit or miss like Lookup, but only on the node whose client reads the
  // reply.
  [[nodiscard]] const Record* LookupForWrite(std::string_view key) {
    const Record* const record = FindForWrite(key);
    return reply.wanted() ? Counted(record, key) : record;
  }
  [[nodiscard]] const Record* FindForWrite(std::string_view key) {
    return FindForWriteIn(scene_.database, key);
  }
  [[nodiscard]] const Record* FindForWriteIn(size_t number, std::string_view key);
  // For a write that has read the value and leaves it as it is. A change counts by itself.
  void NoteUse(const Record& record) {
    if (context_.touches) context_.keyspace.uses().Used(record);
  }
  Database& WritableDb() { return WritableDb(scene_.database); }
  Database& WritableDb(size_t number) {
    KV_CHECK(row_.route == Route::kWrite && context_.needs_log == nullptr);
    return context_.keyspace.Open(number);
  }
  Keyspace& WritableKeyspace() {
    KV_CHECK(row_.route == Route::kWrite && context_.needs_log == nullptr);
    return context_.keyspace;
  }
  // Deletes a key. Returns whether it was there and had not expired.
  bool Remove(std::string_view key);
  // Deletes a key that gets an absolute deadline in the past. Capture rules see an expiry of
  // `value`, which is the string that the key would have held.
  void ExpireAtOnce(std::string_view key, std::optional<std::string_view> value);
  void ExpireAtOnce(std::string_view key, const Record& value);
  // Removes the key because memory is short. The key must be there.
  void Evict(std::string_view key);

  // --- Bounds (store/command/bounds.h). A handler that can allocate much more than its arguments
  // reserves before its first change, and outside of an Edit. False: the error was written.

  // The data will grow by so many bytes, counted as DataBytes does.
  [[nodiscard]] bool Reserve(uint64_t bytes) { return bytes <= headroom() || RefuseForMemory(); }
  // The command will hold so many bytes, or elements, until it ends.
  [[nodiscard]] bool ReserveScratch(uint64_t bytes) {
    return bytes <= most_scratch() || RefuseForMemory();
  }
  [[nodiscard]] bool ReserveItems(uint64_t count) {
    return count <= most_items() || RefuseForMemory();
  }
  // The command will move a value of this size to a new block, and free the old one. A running
  // snapshot may copy the old one, too. Both fit, because the headroom is half of the free memory.
  [[nodiscard]] bool ReserveMove(uint64_t bytes) { return ReserveScratch(bytes); }
  // ReserveMove and Charge for a record that gets another key, or gains or loses its deadline.
  [[nodiscard]] bool ReserveRebuild(const Record& record);
  // The reply will have so many values, of `bytes` together, which the command removes or
  // overwrites (store/command/owed_replies.h). Call it before the first part of the reply. It may
  // be called within an Edit. `parts`: the scores, ids and fields that come with the values.
  [[nodiscard]] bool ReserveReply(uint64_t bytes, size_t values = 1, size_t parts = 0);
  // A later step of the transaction may destroy what this write reads. It must then call
  // ReserveReply even if it removes nothing.
  [[nodiscard]] bool OwesReply() const {
    const auto* const loses_keys = context_.bounds.step_loses_keys;
    return loses_keys != nullptr && !in_script() && (*loses_keys)();
  }
  // Of the reply to one call of a script.
  [[nodiscard]] uint64_t most_script_reply() const {
    return std::max<uint64_t>(context_.bounds.least_allowance, headroom() / 2);
  }
  // For a result of unknown size: collect until it exceeds one of these, and reserve then.
  [[nodiscard]] uint64_t headroom() const {
    const uint64_t hard = context_.bounds.limits.hard;
    return hard == kNoLimit ? kNoLimit : hard - std::min(hard, data_bytes());
  }
  [[nodiscard]] uint64_t most_scratch() const {
    return std::max<uint64_t>(headroom(), context_.bounds.least_allowance);
  }
  [[nodiscard]] uint64_t most_items() const { return most_scratch() / kItemBytes; }
  // Work beyond the request and the reply. It counts against the limit of the calling script.
  void Charge(uint64_t price) const { context_.bounds.charged += price; }

  [[nodiscard]] uint64_t data_bytes() const { return context_.keyspace.DataBytes(); }
  [[nodiscard]] Bounds& bounds() const { return context_.bounds; }
  [[nodiscard]] MachineStats& stats() const { return context_.stats; }

  // --- Collections. False: the key holds another type, and the error was written. If the key is
  // not there, `value` stays null.
  template <class T>
  [[nodiscard]] bool Want(std::string_view key, const T*& value) {
    return WantFrom(Lookup(key), value);
  }
  template <class T>
  [[nodiscard]] bool WantFrom(const Record* record, const T*& value) {
    if (record == nullptr) return true;
    if (!Is(*record, T::kType)) return false;
    value = static_cast<const T*>(record->collection());
    return true;
  }
  // If the key is not there, `edited` stays false.
  template <class T>
  [[nodiscard]] bool Edit(std::string_view key, Edited<T>& edited) {
    const Record* const record = FindForWrite(key);
    if (record == nullptr) return true;
    if (!Is(*record, T::kType)) return false;
    edited.Begin(WritableDb(), record);
    return true;
  }
  // Creates an empty collection if the key is not there.
  template <class T>
  [[nodiscard]] bool EditOrCreate(std::string_view key, Edited<T>& edited) {
    if (!Edit(key, edited)) return false;
    if (!edited) edited.Begin(WritableDb(), Create(key, T::kType));
    return true;
  }

  // Runs another command in place of this one.
  void RunAs(const CommandRow& row, Argv arguments);
  // Runs a command inside this one: a step of a transaction, or a call of a script. Each inner
  // command has another `number`.
  void RunInner(const InnerCalls::Inner& inner, uint64_t number, resp::Reply& reply_to);
  // RunInner for a read that no statistic, client or eviction policy notices.
  void RehearseInner(const InnerCalls::Inner& inner, uint64_t number, resp::Reply& reply_to) const;
  // Reports a call that the script has executed itself.
  void NoteInner(const InnerCalls::Inner& inner) {
    if (context_.inner == nullptr) return;
    context_.inner->AfterInner(inner, context_.inner->BeforeInner(inner), false);
  }
  // The commands inside this one run although an import is active.
  void PassImport() { context_.imports = true; }
  // This command comes from the source of an import.
  [[nodiscard]] bool imports() const { return context_.imports; }
  [[nodiscard]] SourceKind source_kind() const { return context_.keyspace.import().source_kind; }
  // For EXEC: whether a watched key has changed since the entry `since`.
  [[nodiscard]] RecentChanges::Changed ChangedSince(Index since, uint8_t number,
                                                    std::string_view key) const {
    return context_.keyspace.recent().ChangedSince(since, number, key);
  }
  [[nodiscard]] std::vector<std::string_view> UnchangedSince(Index since, Argv keys) const {
    return context_.keyspace.recent().UnchangedSince(since, database(), keys);
  }

  // --- Groups.

  [[nodiscard]] const GroupState& group() const { return context_.keyspace.group(); }
  // This command uses a key that may lie in another slot than those of its request.
  void NoteUndeclaredSlot() {
    if (!std::exchange(undeclared_slot_, true)) context_.stats.undeclared_slots.Add();
  }

  // --- Rights, for rows with Reach::kKnownWhenRun. Null: the user has no limits.
  [[nodiscard]] const User* user() const { return context_.user; }
  void LimitTo(const User* user) { context_.user = user; }
  void NoteStepUser(std::string_view name) const {
    if (context_.inner != nullptr) context_.inner->StepRunsAs(name);
  }
  void NoteDenied(const Denial& denial, bool by_script) const {
    if (context_.inner != nullptr) context_.inner->InnerDenied(denial, by_script);
  }

  // --- For scripts.
  [[nodiscard]] const Keyspace& keyspace() const { return context_.keyspace; }
  // For keys that the command's row does not name.
  [[nodiscard]] KeysAhead FetchAhead(std::span<const std::string_view> keys) const {
    const bool writes = is_in_log() && row().route != Route::kRead;
    return {context_.keyspace, keys, writes ? Database::Access::kWrite : Database::Access::kRead};
  }
  // See CommandRow::changes_nothing. False if the row has no such hook.
  [[nodiscard]] bool InnerChangesNothing(const CommandRow& row, Argv arguments,
                                         uint8_t number) const;
  [[nodiscard]] bool is_in_log() const { return context_.met_overdue == nullptr; }
  [[nodiscard]] bool is_tried_as_read() const { return context_.needs_log != nullptr; }
  [[nodiscard]] bool accepts_stale() const { return context_.accepts_stale; }
  // Ask before each change. True: this call is tried as a read. It must end, and its reply is
  // dropped.
  [[nodiscard]] bool GivesUpAsRead() const {
    if (context_.needs_log != nullptr) *context_.needs_log = true;
    return context_.needs_log != nullptr;
  }
  // These three are for scripts that run as reads.
  [[nodiscard]] bool has_met_overdue() const { return *context_.met_overdue; }
  [[nodiscard]] bool IsKilled(bool is_first_call) const {
    return context_.inner != nullptr && context_.inner->KillsScript(argv, is_first_call);
  }
  // The reply stands, so the script does not run again.
  void MakeReplyFinal() const {
    *context_.met_overdue = false;
    if (context_.needs_log != nullptr) *context_.needs_log = false;
  }
  [[nodiscard]] const std::string* FindScript(std::string_view name) const {
    return context_.keyspace.scripts().Find(name);
  }
  [[nodiscard]] const FunctionLibraries& functions() const { return context_.keyspace.functions(); }
  [[nodiscard]] bool short_of_memory() const {
    return context_.keyspace.short_of_memory() || context_.bounds.above_soft;
  }
  // The log's time in microseconds, later for each call. Writes only.
  int64_t NextTime(int64_t us_within = 0) {
    return WritableKeyspace().scripts().NextTime(log_time(), us_within);
  }
  [[nodiscard]] const SubscriberView& subscribers() const;
  // Sends a message to the subscribers of every node, in the order of the log.
  void Publish(std::string_view channel, std::string_view text, bool shard,
               std::optional<uint16_t> slot = std::nullopt) {
    context_.keyspace.recent().Published(channel, text, shard, slot);
  }
  // For EVAL and FCALL: the slot of the first key, if there is one.
  [[nodiscard]] std::optional<uint16_t> DeclaredSlot() const;

  // Reports what happened to a key, in Redis's words (store/keyspace/key_events.h). A client that
  // watches the key sees a change of a collection only if it is reported. So do replicas. `key`
  // must be valid until the command ends.
  void Report(const KeyEvent& event, std::string_view key) { Report(event, database(), key); }
  void Report(const KeyEvent& event, uint8_t number, std::string_view key) {
    context_.keyspace.recent().Happened(number, key, event);
    if (reported_ != nullptr && (reported_->empty() || reported_->back() != key))
      reported_->push_back(key);
  }

  // Call it before a new value of this type replaces whatever the key may hold.
  void ReportOverwrite(uint8_t number, std::string_view key, Type type) {
    if ((setting(Setting::kNotifyKeyspaceEvents) & kOverwriteEvents) != 0)
      TellOverwrite(number, key, type);
  }

  // --- For rows with Effect::kOwn. Ask replicates() before work that only serves replicas.
  [[nodiscard]] bool replicates() const { return context_.keyspace.replication().on(); }
  void Replicate(Argv command) {
    if (replicates()) context_.keyspace.replication().Add(database(), command);
  }
  void Replicate(std::initializer_list<std::string_view> command) { Replicate(Argv(command)); }
  void ReplicateRequest();
  // Sends the key's whole value, and its deadline.
  void ReplicateWholeKey(uint8_t in_database, std::string_view key);
  // Runs the handler, and adds the row's effect to the stream (store/effects.cc).
  void RunWithEffect();

  // False: the record is there and holds no string, and the error was written.
  bool WantString(const Record* record) {
    if (record == nullptr || record->is_string()) return true;
    reply.Error(kErrWrongType);
    return false;
  }

 private:
  [[nodiscard]] bool Is(const Record& record, Type type) {
    if (record.type() == type) return true;
    reply.Error(kErrWrongType);
    return false;
  }
  // Writes the error, and returns false.
  bool RefuseForMemory();
  [[nodiscard]] bool CapturesLateTimers() const;
  void TellOverwrite(uint8_t number, std::string_view key, Type type);
  [[nodiscard]] bool DeclaresKeys() const { return argc() > 3 && Arg(2) != "0"; }
  void CompareSlots(const InnerCalls::Inner& inner);
  const Record* Create(std::string_view key, Type type);
  const Record* Counted(const Record* record, std::string_view key) {
    (record != nullptr ? context_.stats.keyspace_hits : context_.stats.keyspace_misses).Add();
    if (record != nullptr) {
      if (context_.touches) context_.keyspace.NoteRead(scene_.database, *record);
    } else if ((setting(Setting::kNotifyKeyspaceEvents) & EventClass(events::kKeymiss.letter)) !=
               0) {
      context_.reads.Missed(scene_.database, key);
    }
    return record;
  }

  Context context_;
  const CommandRow& row_;
  Scene scene_;
  KeyList* reported_ = nullptr;  // within RunWithEffect
  bool undeclared_slot_ = false;
};

// A CommandRow::growth for commands that copy the values of their keys.
[[nodiscard]] size_t SizeOfKeys(const Call& call);
// CommandRow::changes_nothing of pops.
[[nodiscard]] bool LacksAllKeys(const Call& call);

[[nodiscard]] bool IsReplicaOf(const CommandRow& row);

// The only way to run a command on the machine: from an entry, for a read, and inside EXEC.
void RunCommand(const Call::Context& context, const CommandRow& row, Argv argv,
                const Call::Scene& scene, resp::Reply& reply);

// Appends the pending events of capture rules to their streams (store/capture.cc).
void AppendCaptured(const Call::Context& context);

template <class T>
bool Edited<T>::End() {
  if (record_ == nullptr) return false;
  return database_->EndEdit(std::exchange(record_, nullptr));
}

}  // namespace kvorum::store
