// SPDX-License-Identifier: Apache-2.0
#include "store/entry/import.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "resp/format.h"
#include "store/command/call.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "store/command/opcode.h"
#include "store/entry/exec.h"

namespace kvorum::store {
namespace {

using Stage = ImportState::Stage;
using Kind = ImportPiece::Kind;

constexpr size_t kMostTroubleBytes = 600;
constexpr size_t kMostHostBytes = 255;
constexpr std::string_view kErrHasData =
    "ERR this cluster has keys or functions, and an import would delete them: send FLUSHALL and "
    "FUNCTION FLUSH first, after XUNCAPTURE for each capture rule";
constexpr std::string_view kErrSlotsMove =
    "ERR an import cannot start during a split or slot migration";
constexpr std::string_view kErrPartial =
    "ERR only a part of the data has come: see INFO replication. REPLICAOF ABORT deletes it";

bool HasData(Keyspace& keyspace) {
  for (int number = 0; number < keyspace.databases(); ++number) {
    const Database* const database = keyspace.Get(number);
    if (database != nullptr && database->size() > 0) return true;
  }
  return !keyspace.functions().all().empty() || !keyspace.captures().all().empty();
}

void RemoveData(Call& call) {
  constexpr std::string_view kCommands[][2] = {{"flushall", "async"}, {"function", "flush"}};
  resp::Reply ignored = resp::Reply::Discard();
  call.PassImport();
  for (const Argv argv : kCommands)
    call.RunInner({StoreIndex().FindFor(argv), argv, 0, false}, 0, ignored);
}

void BeginRun(Call& call, Stage stage) {
  ImportState& state = call.WritableKeyspace().import();
  state = {.stage = stage, .run = state.run + 1, .files_done = state.files_done};
  if (state.active() && call.has_modules()) state.source_kind = SourceKind::kUnknown;
}

bool MovesSlots(Call& call) {
  return call.group().child || call.WritableKeyspace().migration().active();
}

std::string_view ReadinessOf(Call& call, const ImportState& state) {
  const bool has_data = HasData(call.WritableKeyspace());
  // A Redis Cluster's keys are deleted before its next full sync begins.
  if (state.hides_data()) return has_data || state.from_cluster ? "partial" : "waiting";
  if (state.active()) return "following";
  if (has_data) return "used";
  return MovesSlots(call) ? "busy" : "empty";
}

bool IsCutover(Argv argv) {
  return argv.size() == 3 && resp::EqualsIgnoreCase(argv[1], "no") &&
         resp::EqualsIgnoreCase(argv[2], "one");
}

void Follow(Call& call, ImportState& state) {
  const std::string_view host = call.Arg(1);
  const int64_t port = resp::ParseInteger(call.Arg(2)).value_or(0);
  if (port < 1 || port > UINT16_MAX) return call.reply.Error("ERR Invalid master port");
  if (host.empty() || host != PlainLine(host, kMostHostBytes))
    return call.reply.Error("ERR Invalid master host");
  if (!state.active() && HasData(call.WritableKeyspace())) return call.reply.Error(kErrHasData);
  if (MovesSlots(call)) return call.reply.Error(kErrSlotsMove);
  const bool from_cluster = call.argc() == 4;
  const bool same_kind = state.from_cluster == from_cluster;
  if (state.stage != Stage::kFailed && state.source == host && state.port == port && same_kind) {
    return call.reply.Simple("OK Already connected to specified master");
  }
  if (state.stage == Stage::kFollowing && same_kind) {
    ++state.run;  // the source's successor may go on with the same stream
    state.trouble = "not connected yet";
    state.masters.resize(std::min(state.masters.find(" @"), state.masters.size()));  // old seeds
  } else {
    BeginRun(call, Stage::kCopying);
  }
  state.source = host;
  state.from_cluster = from_cluster;
  state.port = static_cast<uint16_t>(port);
  call.reply.Ok();
}

void ReplicaOf(Call& call) {
  ImportState& state = call.WritableKeyspace().import();
  const bool aborts = call.argc() == 2 && resp::EqualsIgnoreCase(call.Arg(1), "abort");
  const bool has_level = call.feature_level() >= kShardedImportLevel;
  if (call.argc() == 4 && resp::EqualsIgnoreCase(call.Arg(3), "cluster")) {
    if (has_level) return Follow(call, state);
    return call.reply.Error("ERR a Redis Cluster needs feature level 10: finish the upgrade first");
  }
  if (has_level && call.argc() == 2 && call.Arg(1) == kImportQuestion)
    return call.reply.Simple(ReadinessOf(call, state));
  if (!aborts && call.argc() != 3) return ReplyWrongArity(call.row(), call.reply);
  if (!aborts && !IsCutover(call.argv)) return Follow(call, state);
  if (!state.active()) return call.reply.Ok();
  if (aborts) RemoveData(call);
  if (!aborts && ReadinessOf(call, state) == "partial") return call.reply.Error(kErrPartial);
  BeginRun(call, Stage::kNone);
  call.reply.Ok();
}

void ImportFiles(Call& call) {
  ImportState& state = call.WritableKeyspace().import();
  if (state.files_done) return call.reply.Ok();
  const uint64_t node = resp::ParseUnsigned(call.Arg(1)).value_or(0);
  if (state.from_server() || (state.stage == Stage::kCopying && state.node != node))
    return call.reply.Error("ERR another import is under way");
  if (!state.active() && HasData(call.WritableKeyspace())) return call.reply.Error(kErrHasData);
  BeginRun(call, Stage::kCopying);
  state.node = node;
  state.source = call.Arg(2);
  call.reply.Ok();
}

void RunImported(Call& call, uint8_t database, Argv argv, uint64_t place, resp::Reply& reply) {
  const bool shard = resp::EqualsIgnoreCase(argv[0], "spublish");
  if (argv.size() == 3 && (shard || resp::EqualsIgnoreCase(argv[0], "publish")))
    return call.Publish(argv[1], argv[2], shard);
  if (argv.size() == 2 && argv[0] == kSourceKindStep && call.has_modules()) {
    const uint64_t kind = resp::ParseUnsigned(argv[1]).value_or(0);
    if (kind > static_cast<uint64_t>(SourceKind::kValkey)) return reply.Error("unknown kind");
    call.WritableKeyspace().import().source_kind = static_cast<SourceKind>(kind);
    return;
  }
  const CommandRow* const row = StoreIndex().FindFor(argv);
  if (row == nullptr || row->Has(kFlagAdmin) || row->level > call.feature_level())
    return reply.Error("unknown command");
  // An index of the same name here may cover other keys than DD has deleted at the source.
  if (row->opcode == Opcode::kFtDropindex)
    return reply.Error("unknown command, because search indexes are not imported");
  if (call.IsOff(*row)) return reply.Error("unknown command, because builtin-modules is off");
  if (!CheckArity(*row, argv.size())) return ReplyWrongArity(*row, reply);
  call.RunInner({row, argv, database, false}, place, reply);
}

// Stops at the first step that fails, and returns why. No step is ever skipped.
std::string RunSteps(Call& call, std::string_view where) {
  call.PassImport();
  std::vector<std::string_view> argv;
  std::string bytes;
  for (Reader steps(call.Arg(2)); !steps.Done();) {
    const uint64_t place = steps.Varint();
    uint8_t database = 0;
    if (!DecodeStep(steps.String(), database, argv)) return "a malformed piece";
    bytes.clear();
    resp::Reply reply(&bytes, resp::Protocol::kResp2);
    RunImported(call, database, argv, place, reply);
    if (!bytes.starts_with('-')) continue;
    return std::string(where) + ", byte " + std::to_string(place) + ": " + PlainLine(argv[0]) +
           " '" + PlainLine(argv.size() > 1 ? argv[1] : "") +
           "': " + bytes.substr(1, bytes.size() - 3);
  }
  return {};
}

void ApplyPiece(Call& call) {
  call.reply.Ok();
  ImportState& state = call.WritableKeyspace().import();
  Reader head(call.Arg(1));
  const bool next = head.Varint() == state.run && head.Varint() == state.pieces;
  const auto kind = static_cast<Kind>(head.U8());
  const uint64_t offset = head.Varint();
  const uint8_t database = head.U8();
  const std::string_view text = head.String();
  if (!next || !head.Done() || database >= kDatabases || !state.active() ||
      state.stage == Stage::kFailed)
    return;
  ++state.pieces;
  if (kind == Kind::kEnd) {
    state.files_done = true;
    return BeginRun(call, Stage::kNone);
  }
  if (kind == Kind::kBegin) RemoveData(call);
  const bool bad_news = kind == Kind::kLinkLost || kind == Kind::kFailure;
  const bool streams = kind == Kind::kStream;
  state.trouble =
      PlainLine(bad_news ? std::string(text) : RunSteps(call, streams ? "the stream" : text),
                kMostTroubleBytes);
  if (kind == Kind::kLinkLost) return;
  if (bad_news || !state.trouble.empty()) {
    state.stage = Stage::kFailed;
    return;
  }
  state.stage = streams ? Stage::kFollowing : Stage::kCopying;
  if (!state.from_cluster) {
    state.stream_id = PlainLine(streams ? text : "");
  } else {
    const size_t end = std::min(text.find('\n'), text.size());
    if (kind != Kind::kCopy) state.masters = PlainLine(text.substr(0, end), end);
    state.trouble = PlainLine(text.substr(std::min(end + 1, text.size())), kMostTroubleBytes);
  }
  state.offset = offset;
  state.database = database;
  state.piece_at = call.log_time();
}

constexpr uint32_t kFlagsImport =
    kFlagWrite | kFlagAdmin | kFlagNoScript | kFlagNoMulti | kFlagLoading | kAclNoData;

constexpr CommandRow kRows[] = {
    {.name = "replicaof",
     .opcode = Opcode::kReplicaof,
     .level = kImportLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsImport | kFlagOneGroup,
     .scope = Scope::kAllShards,
     .docs = {"Starts a live migration from a Redis server, or ends it with NO ONE.", "5.0.0",
              "server", "O(1)"},
     .syntax = "<host port [CLUSTER] | NO ONE | ABORT>",
     .handler = ReplicaOf},
    {.name = "slaveof",
     .opcode = Opcode::kSlaveof,
     .level = kImportLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsImport | kFlagOneGroup,
     .scope = Scope::kAllShards,
     .docs = {"An older name of REPLICAOF.", "1.0.0", "server", "O(1)"},
     .syntax = "<host port [CLUSTER] | NO ONE | ABORT>",
     .handler = ReplicaOf},
};
static_assert(ValidRows(kRows));

constexpr CommandRow kPieceRows[] = {
    {.name = "import-files",
     .opcode = Opcode::kImportFiles,
     .level = kImportLevel,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsImport | kFlagOneGroup,
     .scope = Scope::kShard,
     .docs = {"Starts the import of a node's RDB or AOF files.", "7.2.0", "server", "O(1)"},
     .handler = ImportFiles},
    {.name = "import",
     .opcode = Opcode::kImport,
     .level = kImportLevel,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsImport,
     .scope = Scope::kShard,
     .docs = {"Applies a part of the imported data.", "7.2.0", "server", "O(N), for N bytes."},
     .handler = ApplyPiece},
};
static_assert(ValidRows(kPieceRows));

}  // namespace

std::span<const CommandRow> ReplicaOfCommands() { return kRows; }
std::span<const CommandRow> ImportCommands() { return kPieceRows; }

std::string_view ReadinessRefusal(Argv argv, const std::vector<std::string>& answers) {
  const auto any = [&answers](const std::string& word) {
    return std::ranges::count(answers, "+" + word + "\r\n") > 0;
  };
  if (IsCutover(argv))
    return any("partial") || (any("waiting") && (any("following") || any("used"))) ? kErrPartial
                                                                                   : "";
  if (any("used")) return kErrHasData;
  return any("busy") ? kErrSlotsMove : "";
}

void ImportPiece::AddTo(EnvelopeWriter& writer, uint64_t run, uint64_t number) const {
  std::string head;
  PutVarint(head, run);
  PutVarint(head, number);
  PutU8(head, static_cast<uint8_t>(kind));
  PutVarint(head, offset);
  PutU8(head, database);
  PutString(head, text);
  const std::string_view argv[] = {"import", head, steps};
  writer.Add(Opcode::kImport, 0, nullptr, argv);
}

void AppendImportStep(std::string& steps, uint64_t place, uint8_t database, Argv argv) {
  PutVarint(steps, place);
  PutString(steps, EncodeStep(database, argv));
}

std::string PlainLine(std::string_view bytes, size_t most) {
  std::string line(bytes.substr(0, most));
  std::ranges::replace_if(line, [](char c) { return c < ' ' || c > '~'; }, '?');
  return line;
}

}  // namespace kvorum::store
