// SPDX-License-Identifier: Apache-2.0
#include "store/migration/staging.h"

#include <algorithm>
#include <string>
#include <vector>

#include "store/command/families.h"
#include "store/command/index.h"
#include "store/command/keys.h"
#include "store/command/type_row.h"
#include "store/migration/steps.h"

namespace kvorum::store {
namespace {

constexpr std::string_view kLacksModules = "has builtin-modules off, and the source has such keys";

// Applies the steps of one piece. Each function returns whether its step was valid.
class StepRunner {
 public:
  StepRunner(Keyspace& keyspace, size_t max_string_bytes)
      : keyspace_(keyspace), max_string_bytes_(max_string_bytes) {}

  // Returns what has failed, or "".
  std::string Run(std::string_view steps) {
    for (Reader in(steps); !in.Done();) {
      const auto kind = static_cast<MigrationStep>(in.U8());
      const std::string_view body = in.String();
      if (!in.ok() || !Take(kind, body)) return failure_;
    }
    return {};
  }

 private:
  bool Take(MigrationStep kind, std::string_view body) {
    Reader in(body);
    switch (kind) {
      case MigrationStep::kRecord:
        return TakeString(body);
      case MigrationStep::kCollection:
        return BeginCollection(in);
      case MigrationStep::kCollectionPart:
      case MigrationStep::kStringPart:
      case MigrationStep::kDelete:
      case MigrationStep::kExpireFields:
        return ChangeKey(kind, in);
      case MigrationStep::kFlush:
        return Flush(in);
      case MigrationStep::kCommand:
        return Replay(in);
      case MigrationStep::kSettings:
        return TakeSettings(in);
    }
    return false;
  }

  [[nodiscard]] bool Arrives(uint8_t database, std::string_view key) const {
    return database < kDatabases && arrival_.range().Has(SlotOf(key));
  }

  static void Store(Database& database, Record* record) {
    if (!database.Load(record)) database.Put(record);
  }

  bool TakeString(std::string_view body) {
    SnapshotRecord head;
    if (!ReadSnapshotRecord(body, max_string_bytes_, head) || head.type != Type::kString ||
        !Arrives(head.database, head.key))
      return false;
    Database& database = keyspace_.Open(head.database);
    Store(database,
          Record::Create(database.heap(), head.key, head.value, head.deadline, database.epoch()));
    return true;
  }

  bool BeginCollection(Reader& in) {
    SnapshotRecord head;
    if (static_cast<MigrationStep>(in.U8()) != MigrationStep::kRecord ||
        !ReadSnapshotRecord(in.String(), 0, head) || !Arrives(head.database, head.key))
      return false;
    if (const TypeRow* const type = FindType(head.type);
        type && type->IsOfModule() && !has_modules_) {
      failure_ = kLacksModules;
      return false;
    }
    Database& database = keyspace_.Open(head.database);
    OwnedCollection content(NewCollection(head.type, database.heap()));
    if (content == nullptr || !content->Extend(in.Take(in.remaining()), /*is_first=*/true))
      return false;
    Store(database, Record::Create(database.heap(), head.key, head.type, content.release(),
                                   head.deadline, database.epoch()));
    return true;
  }

  // `change` gets the key's collection, and returns whether the step was valid.
  template <class Change>
  static bool EditCollection(Database& database, std::string_view key, Change change) {
    auto* const record = const_cast<Record*>(database.Find(key));
    if (record == nullptr || record->is_string()) return false;
    database.BeginEdit(record);
    const bool is_valid = change(*record->collection());
    database.EndEdit(record);
    return is_valid;
  }

  bool ChangeKey(MigrationStep kind, Reader& in) {
    const uint8_t number = in.U8();
    const std::string_view key = in.String();
    if (!in.ok() || !Arrives(number, key)) return false;
    Database& database = keyspace_.Open(number);
    if (kind == MigrationStep::kStringPart) return FillString(database, key, in);
    if (kind == MigrationStep::kDelete) {
      database.Remove(key);
      return true;
    }
    return EditCollection(database, key, [&](Collection& content) {
      if (kind == MigrationStep::kCollectionPart)
        return content.Extend(in.Take(in.remaining()), /*is_first=*/false);
      if (!content.NextDeadline()) return false;
      content.RemoveFirstExpired(in.Varint());
      return true;
    });
  }

  bool FillString(Database& database, std::string_view key, Reader& in) const {
    const bool has_deadline = in.U8() != 0;
    const auto deadline = in.Fixed<UnixMs>();
    const uint64_t size = in.Varint();
    const uint64_t at = in.Varint();
    if (!in.ok() || size > max_string_bytes_ || at > size || in.remaining() > size - at)
      return false;
    if (at == 0) database.Set(key, {}, has_deadline ? std::optional(deadline) : std::nullopt);
    const Record* const record = database.Find(key);
    Digits digits;
    if (record == nullptr || !record->is_string() || record->Text(digits).size() > size)
      return false;
    const std::string_view part = in.Take(in.remaining());
    std::ranges::copy(part, database.Grow(key, size) + at);
    // Grow leaves spare room, which is small only beside a huge value.
    constexpr size_t kHugeBytes = size_t{16} << 20;
    if (at + part.size() == size && size < kHugeBytes)
      database.Put(database.Find(key)->CopyAs(database.heap(), key, database.epoch()));
    return true;
  }

  bool Flush(Reader& in) {
    const uint8_t number = in.U8();
    if (!in.Done() || number >= kDatabases) return false;
    keyspace_.Drop(number);
    return true;
  }

  bool TakeSettings(Reader& in) {
    arrival_.level = in.U16();
    if (arrival_.level <= keyspace_.feature_level())
      return ReadSnapshotSettings(in.Take(in.remaining()), keyspace_.settings());
    failure_ = "has a lower feature level than the source";
    return false;
  }

  bool Replay(Reader& in) {
    const uint8_t number = in.U8();
    const CommandRow* const row = StoreIndex().Find(static_cast<Opcode>(in.U16()));
    const Call::Scene scene{number, in.Fixed<UnixMs>(), in.U64()};
    const uint32_t checksum = in.U32();
    if (row == nullptr || !IsReplayable(*row) || row->level > arrival_.level) return false;
    if (row->IsOfModule() && !has_modules_) {
      failure_ = kLacksModules;
      return false;
    }
    argv_.assign(1, row->name);
    while (in.ok() && in.remaining() > 0) argv_.push_back(in.String());
    if (!in.ok() || !CheckArity(*row, argv_.size())) return false;
    KeyList keys;
    KeysOf(*row, argv_, keys);
    const auto arrives = [&](std::string_view key) { return Arrives(number, key); };
    if (keys.empty() || !std::ranges::all_of(keys, arrives)) return false;

    staging_.SetTime(scene.display_now);
    resp::Reply reply = resp::Reply::Discard();
    Call call({.keyspace = keyspace_,
               .stats = uncounted_,
               .reads = unreported_,
               .max_string_bytes = max_string_bytes_,
               .random_key_counter = counter_,
               .level = arrival_.level,
               .bounds = unlimited_,
               .touches = false},
              *row, argv_, scene, reply);
    row->handler(call);
    keyspace_.FreeForGrowth();
    if (ChecksumOf(call.Db(), keys) == checksum) return true;
    failure_ = "got another result than the source for " + std::string(row->name);
    return false;
  }

  Keyspace& keyspace_;
  size_t max_string_bytes_;
  bool has_modules_ = keyspace_.settings().has_modules();  // staging_ brings the source's settings
  Arrival& arrival_ = *keyspace_.migration().arrival;
  Keyspace::Staging staging_{keyspace_};
  std::string failure_ = "got a malformed piece";
  std::vector<std::string_view> argv_;
  MachineStats uncounted_;
  ReadFeed unreported_;
  Bounds unlimited_;
  uint64_t counter_ = 0;
};

void BeginArrival(Keyspace& keyspace, uint64_t run, std::string_view body) {
  Reader in(body);
  RunHeader header = RunHeader::Load(in);
  if (!in.Done() ||
      !ArrivalObstacle(keyspace.group(), keyspace.migration(), keyspace.expires(), header).empty())
    return;
  header.job.Enter(MigrationJob::State::kCopying, keyspace.log_time());
  keyspace.migration().arrival = Arrival{.run = run, .header = std::move(header), .pieces = 1};
}

uint64_t CountStagedKeys(Keyspace& keyspace) {
  const Keyspace::Staging staging(keyspace);
  return keyspace.CountIn({});
}

std::string FinishArrival(Keyspace& keyspace, std::string_view body) {
  Arrival& arrival = *keyspace.migration().arrival;
  Reader in(body);
  arrival.cut_epoch = in.Varint();
  arrival.cut_version = Index(in.Varint());
  const uint64_t keys = in.Varint();
  const auto script_time = in.Fixed<int64_t>();
  if (keyspace.feature_level() >= kCaptureLevel && !keyspace.captures().Stage(in, arrival.range()))
    return "got malformed capture rules";
  if (!in.Done() || keys != CountStagedKeys(keyspace))
    return "has another number of keys than the source";
  keyspace.scripts().RaiseLastTime(script_time);
  arrival.header.job.Enter(MigrationJob::State::kHandingOver, keyspace.log_time());
  return {};
}

}  // namespace

std::string_view MigrationObstacle(const GroupState& group, const MigrationState& migration,
                                   bool expires) {
  if (group.own.retired) return "is retired";
  if (migration.arrival) return "is receiving slots";
  if (group.child && !group.HandsOver()) return "is being split";
  return expires ? "" : "runs an import, or holds expiry after a restore";
}

std::string_view ArrivalObstacle(const GroupState& group, const MigrationState& migration,
                                 bool expires, const RunHeader& header) {
  if (const std::string_view why = MigrationObstacle(group, migration, expires); !why.empty())
    return why;
  // If shards wait for each other in a circle, one of them lets its own job wait.
  const MigrationJob* const job = migration.Current();
  const bool may_wait = job == nullptr || (job->state == MigrationJob::State::kWaiting &&
                                           header.source < group.own.branch);
  if (group.child || !may_wait) return "is sending slots";
  if (group.sweeps()) return "is deleting the keys of slots that it has given away";
  const bool is_meant =
      header.job.target == group.own.branch && header.target_epoch == group.own.epoch;
  return is_meant && !group.own.slots.Overlaps(header.job.range()) ? "" : "has other slots now";
}

void ApplyMigrationPiece(Keyspace& keyspace, const MigrationPiece& piece, std::string_view body,
                         size_t max_string_bytes) {
  using PieceKind = MigrationPiece::Kind;
  MigrationState& state = keyspace.migration();
  if (piece.kind == PieceKind::kBegin) return BeginArrival(keyspace, piece.run, body);
  if (!state.arrival || state.arrival->run != piece.run) return;
  if (piece.kind == PieceKind::kDrop) return keyspace.DropStaged();
  if (state.arrival->IsReady()) return;
  std::string failure;
  if (piece.kind == PieceKind::kAbort) {
    failure = body;
  } else {
    if (piece.number != state.arrival->pieces) return;
    ++state.arrival->pieces;
    state.arrival->header.job.updated_at = keyspace.log_time();
    failure = piece.kind == PieceKind::kLast ? FinishArrival(keyspace, body)
                                             : StepRunner(keyspace, max_string_bytes).Run(body);
    if (failure.empty()) return;
  }
  keyspace.DropStaged();
  if (failure.empty()) return;
  state.failed_run = piece.run;
  state.failure = std::move(failure);
}

}  // namespace kvorum::store
