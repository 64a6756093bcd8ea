// SPDX-License-Identifier: Apache-2.0
//
// XGROUP and XACK.
#include <array>
#include <string>

#include "store/command/call.h"
#include "store/command/help.h"
#include "store/command/key_effects.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/streams/stream_replies.h"
#include "store/streams/stream_type.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

namespace {

constexpr std::string_view kErrNoKey =
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use "
    "the MKSTREAM option to create an empty stream automatically.";

struct GroupOptions {
  std::optional<StreamId> id;  // none: "$", the last id
  bool make_stream = false;
  int64_t entries_read = -1;
};

// Parses XGROUP CREATE and SETID: key, group, id, options.
template <bool kCreate>
bool ParseGroup(Argv argv, resp::Reply& reply, GroupOptions& group) {
  Options options(argv, 5);
  while (options.Next()) {
    if (kCreate && options.Is("mkstream")) {
      group.make_stream = true;
    } else if (options.Is("entriesread") && options.HasMore()) {
      group.entries_read = options.Integer();
      if (group.entries_read < -1) {
        options.Fail("ERR value for ENTRIESREAD must be positive or -1");
      }
    } else {
      return ReplyWrongSubcommand(argv, reply), false;
    }
  }
  if (!kCreate && argv[4] == "-") {
    group.id = StreamId();
  } else if (!kCreate && argv[4] == "+") {
    group.id = StreamId::Max();
  } else if (argv[4] != "$") {
    group.id = StreamId::Parse(argv[4], 0);
    if (!group.id) options.Fail(kErrStreamId);
  }
  return options.Finish(reply);
}

template <bool kCreate>
bool CheckGroup(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  GroupOptions group;
  return ParseGroup<kCreate>(argv, error, group);
}

void Create(Call& call) {
  GroupOptions options;
  if (!ParseGroup<true>(call.argv, call.reply, options)) return;
  const std::string_view key = call.Arg(2);
  Edited<StreamValue> stream;
  if (!call.Edit(key, stream)) return;
  if (!stream) {
    if (!options.make_stream) return call.reply.Error(kErrNoKey);
    if (!call.EditOrCreate(key, stream)) return;
  }
  const StreamId id = options.id.value_or(stream->last_id());
  if (!stream->AddGroup(call.Arg(3), id, options.entries_read)) {
    return call.reply.Error("BUSYGROUP Consumer Group name already exists");
  }
  call.Report(events::kXgroupCreate, key);
  call.reply.Ok();
}

// The stream's group. Nothing: the error was written.
std::optional<StreamValue::Group> EditGroup(Call& call, Edited<StreamValue>& stream) {
  if (!call.Edit(call.Arg(2), stream)) return std::nullopt;
  if (!stream) {
    call.reply.Error(kErrNoKey);
    return std::nullopt;
  }
  std::optional<StreamValue::Group> group = stream->FindGroup(call.Arg(3));
  if (!group) {
    call.reply.Error("NOGROUP No such consumer group '" + std::string(call.Arg(3)) +
                     "' for key name '" + std::string(call.Arg(2)) + "'");
  }
  return group;
}

void Setid(Call& call) {
  GroupOptions options;
  if (!ParseGroup<false>(call.argv, call.reply, options)) return;
  Edited<StreamValue> stream;
  std::optional<StreamValue::Group> group = EditGroup(call, stream);
  if (!group) return;
  group->last_delivered = options.id.value_or(stream->last_id());
  group->entries_read = options.entries_read;
  stream->SaveGroup(*group);
  call.Report(events::kXgroupSetid, call.Arg(2));
  call.reply.Ok();
}

void Destroy(Call& call) {
  Edited<StreamValue> stream;
  if (!call.Edit(call.Arg(2), stream)) return;
  if (!stream) return call.reply.Error(kErrNoKey);
  const std::optional<StreamValue::Group> group = stream->FindGroup(call.Arg(3));
  if (!group) return call.reply.Integer(0);
  call.Charge(price::Changes(2 * stream->PendingOf(*group)) +
              price::Walks(stream->BytesOfGroups()));
  stream->RemoveGroup(*group);
  call.Report(events::kXgroupDestroy, call.Arg(2));
  call.reply.Integer(1);
}

void Createconsumer(Call& call) {
  Edited<StreamValue> stream;
  const std::optional<StreamValue::Group> group = EditGroup(call, stream);
  if (!group) return;
  if (stream->FindConsumer(*group, call.Arg(4))) return call.reply.Integer(0);
  stream->AddConsumer(*group, call.Arg(4), call.log_time());
  call.Report(events::kXgroupCreateconsumer, call.Arg(2));
  call.reply.Integer(1);
}

void Delconsumer(Call& call) {
  Edited<StreamValue> stream;
  const std::optional<StreamValue::Group> group = EditGroup(call, stream);
  if (!group) return;
  const std::optional<StreamValue::Consumer> consumer = stream->FindConsumer(*group, call.Arg(4));
  if (!consumer) return call.reply.Integer(0);
  const size_t pending = stream->RemoveConsumer(*group, *consumer);
  call.Charge(price::Changes(2 * pending));
  call.Report(events::kXgroupDelconsumer, call.Arg(2));
  call.reply.Integer(static_cast<int64_t>(pending));
}

bool CheckXack(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  return AreIds(argv, 3, error);
}

void Xack(Call& call) {
  if (!AreIds(call.argv, 3, call.reply)) return;
  if (call.LookupForWrite(call.Arg(1)) == nullptr) return call.reply.Integer(0);
  Edited<StreamValue> stream;
  if (!call.Edit(call.Arg(1), stream)) return;
  const auto group = stream ? stream->FindGroup(call.Arg(2)) : std::nullopt;
  if (!group) return call.reply.Integer(0);
  int64_t acknowledged = 0;
  for (const std::string_view text : call.argv.subspan(3)) {
    acknowledged += stream->RemovePending(*group, *StreamId::Parse(text, 0)) ? 1 : 0;
  }
  if (acknowledged > 0) call.ReplicateRequest();
  call.reply.Integer(acknowledged);
}

void ChangesOneGroup(const Call& call, KeyEffects& effects) {
  effects.push_back({.group = call.Arg(3)});
}

constexpr CommandRow kSubcommands[] = {
    {.name = "xgroup|create",
     .opcode = Opcode::kXgroupCreate,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {2, 2, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Adds a consumer group that reads after an id. MKSTREAM creates a missing stream.",
              "5.0.0", "stream", "O(log N), for N groups."},
     .syntax = "key groupname <id | $> [MKSTREAM] [ENTRIESREAD entries-read]",
     .handler = Create,
     .check = CheckGroup<true>,
     .key_effects = ChangesOneGroup},
    {.name = "xgroup|setid",
     .opcode = Opcode::kXgroupSetid,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite,
     .keys = {2, 2, 1},
     .docs = {"Moves the position after which a consumer group reads.", "5.0.0", "stream",
              "O(log N), for N groups."},
     .syntax = "key groupname <id | $> [ENTRIESREAD entries-read]",
     .handler = Setid,
     .check = CheckGroup<false>,
     .key_effects = ChangesOneGroup},
    {.name = "xgroup|destroy",
     .opcode = Opcode::kXgroupDestroy,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite,
     .keys = {2, 2, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes a consumer group with its consumers and pending entries.", "5.0.0", "stream",
              "O(N log N), for N consumers and pending entries."},
     .syntax = "key groupname",
     .handler = Destroy,
     .key_effects = ChangesOneGroup},
    {.name = "xgroup|createconsumer",
     .opcode = Opcode::kXgroupCreateconsumer,
     .arity = 5,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {2, 2, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Adds a consumer to a group before its first read.", "6.2.0", "stream",
              "O(log N), for N consumers."},
     .syntax = "key groupname consumername",
     .handler = Createconsumer,
     .key_effects = KeepsElements},
    {.name = "xgroup|delconsumer",
     .opcode = Opcode::kXgroupDelconsumer,
     .arity = 5,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite,
     .keys = {2, 2, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes a consumer and drops its pending entries.", "5.0.0", "stream",
              "O(M log N), for M elements removed from N."},
     .syntax = "key groupname consumername",
     .handler = Delconsumer,
     .key_effects = KeepsElements},
    {.name = "xgroup|help",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagLoading | kFlagStale | kAclNoData,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "5.0.0", "stream", "O(1)"},
     .handler = StoreHelp},
};
static_assert(ValidRows(kSubcommands));

constexpr CommandRow kRows[] = {
    {.name = "xgroup",
     .arity = -2,
     .route = Route::kRead,
     .docs = {"Manages the consumer groups of a stream.", "5.0.0", "stream",
              "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
    {.name = "xack",
     .opcode = Opcode::kXack,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Marks pending entries of a consumer group as processed.", "5.0.0", "stream",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key group id [id ...]",
     .handler = Xack,
     .check = CheckXack,
     .key_effects = KeepsElements},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ConsumerGroupCommands() { return kRows; }

}  // namespace kvorum::store
