// SPDX-License-Identifier: Apache-2.0
//
// The entries of streams: XADD, XLEN, XRANGE, XREVRANGE, XDEL, XTRIM, XSETID.
#include <string>
#include <vector>

#include "store/command/call.h"
#include "store/command/key_effects.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/streams/stream_idempotence.h"
#include "store/streams/stream_replies.h"
#include "store/streams/stream_trim.h"
#include "store/streams/stream_type.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

namespace {

struct AddOptions {
  StreamTrim trim;
  Idempotence idempotence;
  bool create = true;
  bool auto_ms = false;        // "*"
  bool auto_sequence = false;  // "ms-*", or "*"
  StreamId id;
  size_t fields_from = 0;
};

void ParseNewId(std::string_view text, Options& options, AddOptions& add) {
  add.auto_ms = text == "*";
  add.auto_sequence = add.auto_ms || text.ends_with("-*");
  if (add.auto_ms) return;
  const auto id = StreamId::Parse(add.auto_sequence ? text.substr(0, text.size() - 2) : text, 0);
  if (!id) return options.Fail(kErrStreamId);
  add.id = *id;
  if (!add.auto_sequence && add.id == StreamId{}) {
    options.Fail("ERR The ID specified in XADD must be greater than 0-0");
  }
}

// In its stream for replicas, Redis writes the id of an idempotent entry in place of "*".
bool ParseAdd(Argv argv, FeatureLevel level, bool imports, resp::Reply& reply, AddOptions& add) {
  Options options(argv, 2);
  bool has_id = false;
  while (!has_id && options.Next()) {
    if (options.Is("nomkstream")) {
      add.create = false;
    } else if (!add.trim.Take(options, level) && !add.idempotence.Take(options, level)) {
      add.fields_from = options.position();
      ParseNewId(options.word(), options, add);
      has_id = true;
    }
  }
  if (has_id && add.idempotence.given() && !add.auto_ms && !imports)
    options.Fail("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
  if (options.ok() &&
      (!has_id || argv.size() == add.fields_from || (argv.size() - add.fields_from) % 2 != 0)) {
    options.Fail("ERR wrong number of arguments for 'xadd' command");
  }
  add.trim.Check(options, imports && level >= kNewCommandsLevel);
  return options.Finish(reply);
}

bool CheckXadd(Argv argv, FeatureLevel level, resp::Reply& error) {
  AddOptions add;
  return ParseAdd(argv, level, /*imports=*/false, error, add);
}

// The id of the new entry. Nothing: the error was written.
std::optional<StreamId> NewId(Call& call, const AddOptions& add, StreamId last) {
  constexpr std::string_view kErrSmall =
      "ERR The ID specified in XADD is equal or smaller than the target stream top item";
  if (last == StreamId::Max()) {
    call.reply.Error("ERR The stream has exhausted the last possible ID, unable to add more items");
    return std::nullopt;
  }
  std::optional<StreamId> id = add.id;
  if (add.auto_ms) {
    const auto now = static_cast<uint64_t>(call.log_time());
    id = now > last.ms ? StreamId{now, 0} : last.Next();
  } else if (add.auto_sequence && add.id.ms == last.ms) {
    id->sequence = last.sequence + 1;
    if (last.sequence == UINT64_MAX) id.reset();
  }
  if (id && *id > last) return id;
  call.reply.Error(kErrSmall);
  return std::nullopt;
}

// True: the entry was added before, and the reply was written. Redis leaves "*" in its stream for
// replicas only if it has found a duplicate.
bool RepliedToDuplicate(Call& call, const AddOptions& add, const StreamValue& old) {
  if (!add.idempotence.given() || !add.auto_ms) return false;
  const std::optional<StreamId> earlier = add.idempotence.FindEarlier(call, old);
  if (!earlier) {
    if (call.imports()) call.reply.Null();
    return call.imports();
  }
  Edited<StreamValue> stream;
  if (call.Edit(call.Arg(1), stream)) ++stream->producer_ids().counts().duplicates;
  ReplyId(call.reply, *earlier);
  return true;
}

// The words of XADD are parsed before the log and behind it. The entry is encoded twice: in full
// for the fingerprint, and without its usual names for the tree. Valkey does each of these once.
void Xadd(Call& call) {
  AddOptions add;
  if (!ParseAdd(call.argv, call.feature_level(), call.imports(), call.reply, add)) return;
  const std::string_view key = call.Arg(1);
  const StreamValue* old = nullptr;
  if (!call.WantFrom(call.FindForWrite(key), old)) return;
  if (old == nullptr && !add.create) return call.reply.Null();
  add.idempotence.SetFields(call.argv.subspan(add.fields_from));
  if ((old != nullptr && RepliedToDuplicate(call, add, *old)) || !add.trim.Reserve(call, old))
    return;
  const std::optional<StreamId> id = NewId(call, add, old == nullptr ? StreamId{} : old->last_id());
  if (!id) return;
  Edited<StreamValue> stream;
  if (!call.EditOrCreate(key, stream)) return;
  stream->Append(*id,
                 {call.argv.begin() + static_cast<ptrdiff_t>(add.fields_from), call.argv.end()});
  add.idempotence.Remember(call, *stream, *id);
  call.Report(events::kXadd, key);
  if (call.replicates()) {
    const std::string text = id->Text();
    std::vector<std::string_view> command{"XADD", key, text};
    for (const std::string_view word : call.argv.subspan(add.fields_from)) command.push_back(word);
    call.Replicate(command);
  }
  add.trim.Apply(call, *stream);
  ReplyId(call.reply, *id);
}

void Xlen(Call& call) {
  const StreamValue* stream = nullptr;
  if (!call.Want(call.Arg(1), stream)) return;
  call.reply.Integer(stream == nullptr ? 0 : static_cast<int64_t>(stream->size()));
}

template <bool kBackwards>
void Range(Call& call) {
  const std::optional<StreamId> first = ParseRangeStart(call.Arg(kBackwards ? 3 : 2), call.reply);
  if (!first) return;
  const std::optional<StreamId> last = ParseRangeEnd(call.Arg(kBackwards ? 2 : 3), call.reply);
  if (!last) return;
  int64_t count = -1;
  Options options(call.argv, 4);
  while (options.Next()) {
    if (options.Is("count") && options.HasMore()) {
      count = std::max<int64_t>(options.Integer(), 0);
    } else {
      options.Syntax();
    }
  }
  if (!options.Finish(call.reply)) return;
  const StreamValue* stream = nullptr;
  if (!call.Want(call.Arg(1), stream)) return;
  if (stream == nullptr) return call.reply.Array(0);
  if (count == 0) return call.reply.NullArray();
  const size_t most =
      std::min(count < 0 ? SIZE_MAX : static_cast<size_t>(count), call.most_items() + 1);
  std::vector<StreamValue::Entry> entries;
  stream->ForEach(*first, *last, kBackwards, [&](const StreamValue::Entry& entry) {
    entries.push_back(entry);
    return entries.size() < most;
  });
  call.Charge(price::Lookups(entries.size()));
  if (!call.ReserveItems(entries.size())) return;
  call.reply.Array(entries.size());
  for (const StreamValue::Entry& entry : entries) ReplyEntry(call.reply, entry);
}

bool CheckXdel(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  return AreIds(argv, 2, error);
}

void Xdel(Call& call) {
  if (!AreIds(call.argv, 2, call.reply)) return;
  Edited<StreamValue> stream;
  if (!call.Edit(call.Arg(1), stream)) return;
  if (!stream) return call.reply.Integer(0);
  int64_t deleted = 0;
  for (const std::string_view text : call.argv.subspan(2)) {
    deleted += stream->Delete(*StreamId::Parse(text, 0)) ? 1 : 0;
  }
  if (deleted > 0) call.Report(events::kXdel, call.Arg(1));
  call.reply.Integer(deleted);
}

bool ParseTrim(Argv argv, FeatureLevel level, bool imports, resp::Reply& reply, StreamTrim& trim) {
  Options options(argv, 2);
  while (options.Next()) {
    if (!trim.Take(options, level)) options.Syntax();
  }
  trim.Check(options, imports && level >= kNewCommandsLevel);
  if (options.ok() && !trim.given()) {
    options.Fail("ERR syntax error, XTRIM must be called with a trimming strategy");
  }
  return options.Finish(reply);
}

bool CheckXtrim(Argv argv, FeatureLevel level, resp::Reply& error) {
  StreamTrim trim;
  return ParseTrim(argv, level, /*imports=*/false, error, trim);
}

void Xtrim(Call& call) {
  StreamTrim trim;
  if (!ParseTrim(call.argv, call.feature_level(), call.imports(), call.reply, trim)) return;
  const StreamValue* old = nullptr;
  if (!call.WantFrom(call.FindForWrite(call.Arg(1)), old) || !trim.Reserve(call, old)) return;
  Edited<StreamValue> stream;
  if (!call.Edit(call.Arg(1), stream)) return;
  const size_t trimmed = stream ? trim.Apply(call, *stream) : 0;
  call.reply.Integer(static_cast<int64_t>(trimmed));
}

struct SetIdOptions {
  StreamId last;
  std::optional<uint64_t> entries_added;
  std::optional<StreamId> max_deleted;
};

bool ParseSetId(Argv argv, resp::Reply& reply, SetIdOptions& set) {
  Options options(argv, 3);
  const auto last = StreamId::Parse(argv[2], 0);
  if (!last) options.Fail(kErrStreamId);
  set.last = last.value_or(StreamId{});
  while (options.Next()) {
    if (options.Is("entriesadded") && options.HasMore()) {
      const int64_t added = options.Integer();
      if (added < 0) options.Fail("ERR entries_added must be positive");
      set.entries_added = static_cast<uint64_t>(added);
    } else if (options.Is("maxdeletedid") && options.HasMore()) {
      set.max_deleted = StreamId::Parse(options.Argument(), 0);
      if (!set.max_deleted) {
        options.Fail(kErrStreamId);
      } else if (set.last < *set.max_deleted) {
        options.Fail(
            "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
    } else {
      options.Syntax();
    }
  }
  return options.Finish(reply);
}

bool CheckXsetid(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  SetIdOptions set;
  return ParseSetId(argv, error, set);
}

void Xsetid(Call& call) {
  SetIdOptions set;
  if (!ParseSetId(call.argv, call.reply, set)) return;
  Edited<StreamValue> stream;
  if (!call.Edit(call.Arg(1), stream)) return;
  if (!stream) return call.reply.Error(kErrNoSuchKey);
  if (set.last < stream->max_deleted_id()) {
    return call.reply.Error(
        "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  StreamId top;  // 0-0 without entries
  stream->ForEach({}, StreamId::Max(), true, [&](const StreamValue::Entry& entry) {
    top = entry.id;
    return false;
  });
  if (set.last < top) {
    return call.reply.Error(
        "ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  if (set.entries_added && *set.entries_added < stream->size()) {
    return call.reply.Error(
        "ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  stream->SetLastId(set.last, set.entries_added, set.max_deleted);
  call.Report(events::kXsetid, call.Arg(1));
  call.reply.Ok();
}

// A generated id may be greater than its mark. That is safe, because trims begin at the oldest.
void EffectsOfXadd(const Call& call, KeyEffects& effects) {
  AddOptions add;
  resp::Reply ignored = resp::Reply::Discard();
  if (!ParseAdd(call.argv, call.feature_level(), /*imports=*/false, ignored, add)) return;
  if (add.auto_ms) add.id.ms = static_cast<uint64_t>(call.display_now());
  effects.emplace_back(KeyEffect{KeyEffect::Kind::kAdds, 1, Type::kStream})
      .marks.push_back(OrderMark(add.id.ms, add.id.sequence));
  add.trim.AddEffect(call, effects);
}

void EffectsOfXtrim(const Call& call, KeyEffects& effects) {
  StreamTrim trim;
  resp::Reply ignored = resp::Reply::Discard();
  if (ParseTrim(call.argv, call.feature_level(), /*imports=*/false, ignored, trim))
    trim.AddEffect(call, effects);
}

constexpr CommandRow kRows[] = {
    {.name = "xadd",
     .opcode = Opcode::kXadd,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Adds an entry at the end of a stream, and can trim the stream.", "5.0.0", "stream",
              "O(log N + M), for N entries of which M are trimmed."},
     .syntax = "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [IDMPAUTO pid | IDMP pid iid] [<MAXLEN "
               "| MINID> [= | ~] threshold [LIMIT count]] <* | id> field value [field value ...]",
     .tips = "nondeterministic_output",
     .handler = Xadd,
     .check = CheckXadd,
     .key_effects = EffectsOfXadd},
    {.name = "xlen",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo},
     .docs = {"Counts the entries of a stream.", "5.0.0", "stream", "O(1)"},
     .syntax = "key",
     .handler = Xlen},
    {.name = "xrange",
     .arity = -4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Reads the stream entries between two ids, oldest first.", "5.0.0", "stream",
              "O(log N + M), for a value with N elements and M in the reply."},
     .syntax = "key start end [COUNT count]",
     .handler = Range<false>},
    {.name = "xrevrange",
     .arity = -4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Reads the stream entries between two ids, newest first.", "5.0.0", "stream",
              "O(log N + M), for a value with N elements and M in the reply."},
     .syntax = "key end start [COUNT count]",
     .handler = Range<true>},
    {.name = "xdel",
     .opcode = Opcode::kXdel,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes stream entries by id.", "5.0.0", "stream",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key id [id ...]",
     .handler = Xdel,
     .check = CheckXdel,
     .key_effects = KeepsElements},
    {.name = "xtrim",
     .opcode = Opcode::kXtrim,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes the oldest entries of a stream, down to a length or an id.", "5.0.0",
              "stream", "O(log N + M), for M elements removed from N."},
     .syntax = "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]",
     .tips = "nondeterministic_output",
     .handler = Xtrim,
     .check = CheckXtrim,
     .key_effects = EffectsOfXtrim},
    {.name = "xsetid",
     .opcode = Opcode::kXsetid,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Overwrites the last id and the counters of a stream.", "5.0.0", "stream",
              "O(log N), for a value with N elements."},
     .syntax = "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-entry-id]",
     .handler = Xsetid,
     .check = CheckXsetid,
     .key_effects = KeepsElements},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> StreamCommands() { return kRows; }

}  // namespace kvorum::store
