// SPDX-License-Identifier: Apache-2.0
//
// DUMP and RESTORE: a value as one string that Redis understands.
//
//   type 1 | value (store/rdb/rdb.h) | version 2 | CRC-64 of all before 8
//
// The version is that of Redis 7.0, so all later ones accept it. If fields of a hash have
// deadlines, it is Valkey 9.0's.
#include <algorithm>
#include <optional>

#include "store/command/call.h"
#include "store/command/expiry_time.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/command/type_row.h"
#include "store/keys/key_tables.h"
#include "store/keyspace/key_events.h"
#include "store/rdb/rdb.h"

namespace kvorum::store {

namespace {

void Dump(Call& call) {
  const Record* const record = call.Lookup(call.Arg(1));
  if (record == nullptr) return call.reply.Null();
  if (!call.reply.wanted() || !call.ReserveScratch(record->DataBytes())) return;
  call.Charge(price::Walks(record->DataBytes()) / 2);
  std::string out;
  SaveRdb(*record, call.now(), call.feature_level(), out);
  const bool new_form = out.front() == static_cast<char>(RdbType::kHashWithDeadlines);
  PutRdbFooter(out, new_form ? kRdbVersionOfValkey : kRdbVersion);
  call.reply.Bulk(out);
}

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;
  std::optional<uint64_t> idle_seconds;
  std::optional<uint8_t> counter;
};

bool ParseRestore(Argv argv, resp::Reply& reply, RestoreOptions& restore) {
  Options options(argv, 4);
  while (options.Next()) {
    if (options.Is("replace")) {
      restore.replace = true;
    } else if (options.Is("absttl")) {
      restore.absolute = true;
    } else if (options.Is("idletime") && options.HasMore() && !restore.counter) {
      const int64_t seconds = options.Integer();
      if (seconds < 0) options.Fail("ERR Invalid IDLETIME value, must be >= 0");
      restore.idle_seconds = static_cast<uint64_t>(seconds);
    } else if (options.Is("freq") && options.HasMore() && !restore.idle_seconds) {
      const int64_t value = options.Integer();
      if (value < 0 || value > UINT8_MAX) {
        options.Fail("ERR Invalid FREQ value, must be >= 0 and <= 255");
      }
      restore.counter = static_cast<uint8_t>(value);
    } else {
      options.Syntax();
    }
  }
  return options.Finish(reply);
}

bool CheckRestore(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  RestoreOptions restore;
  return ParseRestore(argv, error, restore);
}

// A new record with the value in `in`. Null: malformed.
Record* LoadCollection(Call& call, RdbType type, RdbReader& in, std::optional<UnixMs> deadline) {
  const TypeRow* const row = type == RdbType::kModule && call.has_modules()
                                 ? FindType(ModuleId(RdbReader(in).Length()))
                                 : FindType(type);
  if (row == nullptr || row->level > call.feature_level()) return nullptr;
  Database& db = call.WritableDb();
  OwnedCollection value(row->create(db.heap()));
  if (!row->load_rdb(type, in, *value) || !in.Done() || value->empty()) return nullptr;
  return Record::Create(db.heap(), call.Arg(1), row->type, value.release(), deadline, db.epoch());
}

// Whether a payload of this version means this type here.
bool IsKnown(RdbType type, uint16_t version, FeatureLevel level) {
  const bool later = type == RdbType::kHashZipmap || type >= RdbType::kStreamWithProducers;
  if (later && level < kImportLevel) return false;
  if (level < kCorrectedLevel) return type <= RdbType::kHashWithDeadlines;
  return MeansTheSameHere(type, version);
}

Record* LoadValue(Call& call, RdbReader& in, uint16_t version, std::optional<UnixMs> deadline) {
  const auto type = static_cast<RdbType>(in.raw().U8());
  if (!IsKnown(type, version, call.feature_level())) return nullptr;
  if (type != RdbType::kString) return LoadCollection(call, type, in, deadline);
  std::string room;
  const std::string_view text = in.String(room);
  if (!in.Done() || text.size() > call.max_string_bytes()) return nullptr;
  Database& db = call.WritableDb();
  return Record::Create(db.heap(), call.Arg(1), Record::Encode(text), deadline, db.epoch());
}

// Redis checks in this order: first whether the key exists, then the payload.
void Restore(Call& call) {
  RestoreOptions restore;
  if (!ParseRestore(call.argv, call.reply, restore)) return;
  const std::string_view key = call.Arg(1);
  if (!restore.replace && call.FindForWrite(key) != nullptr) {
    return call.reply.Error("BUSYKEY Target key name already exists.");
  }
  const auto ttl = resp::ParseInteger(call.Arg(2));
  if (!ttl.has_value()) return call.reply.Error(kErrNotInteger);
  if (*ttl < 0) return call.reply.Error("ERR Invalid TTL value, must be >= 0");
  const auto payload = WithoutRdbFooter(call.Arg(3), call.feature_level());
  if (!payload.has_value()) return call.reply.Error(kErrRdbFooter);
  std::optional<UnixMs> deadline;
  if (*ttl > 0) {
    deadline = ttl;
    if (!restore.absolute && __builtin_add_overflow(*ttl, call.log_time(), &*deadline)) {
      deadline = INT64_MAX;
    }
  }
  RdbReader in(payload->bytes, call.feature_level());
  in.LimitExpansion(call.headroom());
  if (call.feature_level() >= kJsonScratchLevel) in.LimitScratch(call.most_scratch());
  Record* const record = LoadValue(call, in, payload->version, deadline);
  call.Charge(price::Walks(payload->bytes.size() + std::min(in.expanded(), call.headroom())) / 4);
  if (record == nullptr) {
    if (call.Reserve(in.expanded())) call.reply.Error("ERR Bad data format");
    return;
  }
  if (!record->is_string()) call.Charge(price::Changes(2 * record->collection()->size()));
  if (!call.Reserve(record->DataBytes())) return Record::Free(call.WritableDb().heap(), record);
  call.reply.Ok();
  if (record->ExpiredAt(call.now())) {
    // Otherwise it is a hash whose fields have all expired.
    const bool is_due = deadline.has_value() && *deadline <= call.now();
    is_due ? call.ExpireAtOnce(key, *record) : (void)call.Remove(key);
    return Record::Free(call.WritableDb().heap(), record);
  }
  call.ReportOverwrite(call.database(), key, record->type());
  call.WritableDb().Put(record);
  const Uses& uses = call.WritableKeyspace().uses();
  if (uses.counts_frequency()) {
    if (restore.counter) uses.SetCounter(*record, *restore.counter);
  } else if (restore.idle_seconds) {
    uses.SetIdleSeconds(*record, *restore.idle_seconds);
  }
  call.Report(events::kRestore, key);
}

constexpr std::string_view kRestoreSyntax =
    "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]";

constexpr CommandRow kRows[] = {
    {.name = "dump",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Serializes a key's value in RDB format, for RESTORE.", "2.6.0", "generic",
              "O(N), for a value of N bytes."},
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Dump},
    {.name = "restore",
     .opcode = Opcode::kRestore,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom | kAclDangerous,
     .keys = {1, 1, 1},
     .key_use = {kKeyOw | kKeyUpdate},
     .docs = {"Creates a key from the output of DUMP.", "2.6.0", "generic",
              "O(N log N), for a value with N elements."},
     .syntax = kRestoreSyntax,
     .handler = Restore,
     .check = CheckRestore},
    {.name = "restore-asking",
     .opcode = Opcode::kRestoreAsking,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom | kFlagAsking | kAclDangerous | kAclKeyspace,
     .keys = {1, 1, 1},
     .key_use = {kKeyOw | kKeyUpdate},
     .docs = {"The name under which Redis Cluster's MIGRATE sends RESTORE.", "3.0.0", "server",
              "O(N log N), for a value with N elements."},
     .syntax = kRestoreSyntax,
     .handler = Restore,
     .check = CheckRestore},
};
static_assert(ValidRows(kRows));

}  // namespace

void SaveRdb(const Record& record, UnixMs now, FeatureLevel level, std::string& out) {
  if (record.is_string()) {
    Digits digits;
    PutU8(out, static_cast<uint8_t>(RdbType::kString));
    return PutRdbString(out, record.Text(digits));
  }
  const auto writer =
      FindType(record.type())->write_rdb(*record.collection(), {.now = now, .level = level});
  PutU8(out, static_cast<uint8_t>(writer->type()));
  writer->Next(SIZE_MAX, out);
}

std::span<const CommandRow> DumpCommands() { return kRows; }

}  // namespace kvorum::store
