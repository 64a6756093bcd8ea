// SPDX-License-Identifier: Apache-2.0
#include "store/migration/commands.h"

#include <algorithm>
#include <map>
#include <string>

#include "resp/format.h"
#include "store/command/apply_position.h"
#include "store/command/call.h"
#include "store/command/families.h"
#include "store/command/opcode.h"
#include "store/migration/staging.h"

namespace kvorum::store {
namespace {

using JobState = MigrationJob::State;

// Goes through the moves of all open jobs in their order. Returns the error, or "".
std::string CheckJobs(const GroupState& group, const std::vector<MigrationJob>& jobs) {
  SlotSet own = group.own.slots;
  std::map<Branch, SlotSet> targets;
  for (const MigrationJob& job : jobs) {
    if (!job.IsOpen()) continue;
    const auto target = group.others.find(job.target);
    if (target == group.others.end()) return "TRYAGAIN this shard has not heard of the target yet";
    if (target->second.retired) return "ERR the target shard is retired";
    SlotSet& theirs = targets.try_emplace(job.target, target->second.slots).first->second;
    const size_t given = job.moved + (job.given_epoch == 0 ? 0U : 1U);
    for (const SlotRange range : std::span(job.slots.ranges).subspan(given)) {
      if (!group.own.slots.Contains(range))
        return "ERR this node's shard does not own all of the slots " + range.Text() +
               ". Slots are not served by this node.";  // Valkey's text, which tools look for
      if (!own.Contains(range))
        return std::string(kErrAnotherJob) + " already migrates some of the slots " + range.Text();
      own = own.Without(range);
      theirs = theirs.With(range);
      if (!own.IsValidOrEmpty() || !theirs.IsValid())
        return "ERR a shard would have more than 16 slot ranges";
    }
  }
  return {};
}

void MigrateSlots(Call& call) {
  Keyspace& keyspace = call.WritableKeyspace();
  const std::string_view obstacle =
      MigrationObstacle(call.group(), keyspace.migration(), keyspace.expires());
  if (!obstacle.empty()) return call.reply.Error("ERR this shard " + std::string(obstacle));
  std::vector<MigrationJob> jobs = keyspace.migration().jobs;
  Rng rng = call.Random();
  for (const std::string_view bytes : call.argv.subspan(2)) {
    Reader in(bytes);
    MigrationJob& job = jobs.emplace_back(MigrationJob::Load(in));
    if (!in.Done() || job.state != JobState::kWaiting) return call.reply.Error(kErrSyntax);
    job.id = rng.Next();
    job.created_at = job.updated_at = call.log_time();
  }
  const auto open = static_cast<size_t>(std::ranges::count_if(jobs, &MigrationJob::IsOpen));
  if (open > kMaxMigrationJobs) return call.reply.Error("ERR a shard can have 32 open jobs");
  if (const std::string error = CheckJobs(call.group(), jobs); !error.empty())
    return call.reply.Error(error);
  while (jobs.size() > open + kMaxMigrationJobs)
    jobs.erase(std::ranges::find_if_not(jobs, &MigrationJob::IsOpen));
  keyspace.migration().jobs = std::move(jobs);
  call.reply.Ok();
}

// A GIVE may already follow in the log, and the machine cannot refuse a configuration.
void CancelSlotMigrations(Call& call) {
  MigrationState& migration = call.WritableKeyspace().migration();
  if (migration.Current() == nullptr) {
    return call.reply.Error(migration.arrival
                                ? "ERR this shard is the target: cancel the job at its source"
                                : "ERR No migrations ongoing");
  }
  for (MigrationJob& job : migration.jobs) {
    if (job.state == JobState::kHandingOver) {
      job.must_cancel = true;
    } else if (job.IsOpen()) {
      job.Enter(JobState::kCancelled, call.log_time());
    }
  }
  call.reply.Ok();
}

void NoteMigration(Call& call) {
  call.reply.Ok();
  MigrationJob* const job = call.WritableKeyspace().migration().Current();
  if (job == nullptr || resp::ParseUnsigned(call.Arg(1)) != job->id ||
      job->state == JobState::kHandingOver)
    return;
  for (const JobState state : {JobState::kWaiting, JobState::kCopying, JobState::kFailed}) {
    if (resp::ParseUnsigned(call.Arg(2)) != static_cast<uint64_t>(state)) continue;
    if (state == JobState::kCopying) ++job->runs;
    job->Enter(state, call.log_time(), call.Arg(3));
  }
}

void TakeMigrationPiece(Call& call) {
  Reader head(call.Arg(1));
  const MigrationPiece piece{head.U64(), head.Varint(),
                             static_cast<MigrationPiece::Kind>(head.U8())};
  if (!head.Done()) return call.reply.Error(kErrSyntax);
  ApplyMigrationPiece(call.WritableKeyspace(), piece, call.Arg(2), call.max_string_bytes());
  call.reply.Ok();
}

// A tombstone keeps its epoch. So slots that were given to a lost shard do not vanish from the map.
void Retire(Call& call) {
  constexpr Index kAboveAll((uint64_t{1} << GroupRecord::kIndexBits) - 1);
  GroupState& group = call.WritableKeyspace().group();
  const bool is_own = call.argc() == 2;
  const auto other = group.others.find(Branch(resp::ParseUnsigned(call.argv.back()).value_or(0)));
  if (!is_own && other == group.others.end()) return call.reply.Error("ERR no such shard");
  GroupRecord& shard = is_own ? group.own : other->second;
  if (shard.retired) return call.reply.Ok();
  if (!shard.slots.empty())
    return call.reply.Error("ERR the shard still owns the slots " + shard.slots.Text());
  if (is_own && (group.child || call.WritableKeyspace().migration().active()))
    return call.reply.Error("TRYAGAIN a split or slot migration of this shard is under way");
  shard.retired = true;
  shard.version =
      GroupRecord::VersionOf(shard.generation(), is_own ? Applying::Current().index : kAboveAll);
  call.reply.Ok();
}

constexpr uint32_t kFlagsMigration =
    kFlagWrite | kFlagAdmin | kFlagNoScript | kFlagNoMulti | kAclNoData;

constexpr CommandRow kRows[] = {
    {.name = "cluster|migrateslots",
     .opcode = Opcode::kMigrateSlots,
     .level = kMigrationLevel,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsMigration,
     .scope = Scope::kClusterPort,
     .docs = {"Adds jobs that move slots to other shards.", "9.0.0", "cluster",
              "O(N), for N ranges."},
     .handler = MigrateSlots},
    {.name = "cluster|cancelslotmigrations",
     .opcode = Opcode::kCancelSlotMigrations,
     .level = kMigrationLevel,
     .arity = 2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsMigration,
     .scope = Scope::kClusterPort,
     .docs = {"Cancels this shard's open jobs.", "9.0.0", "cluster", "O(N), for N jobs."},
     .handler = CancelSlotMigrations},
    {.name = "note-migration",
     .opcode = Opcode::kNoteMigration,
     .level = kMigrationLevel,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsMigration,
     .scope = Scope::kShard,
     .docs = {"Records the state of the current slot migration.", "9.0.0", "server", "O(1)"},
     .handler = NoteMigration},
    {.name = "migration-piece",
     .opcode = Opcode::kMigrationPiece,
     .level = kMigrationLevel,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsMigration,
     .scope = Scope::kShard,
     .docs = {"Stages a part of the arriving slots.", "9.0.0", "server", "O(N), for N bytes."},
     .handler = TakeMigrationPiece},
    {.name = "raft|retire",
     .opcode = Opcode::kRetire,
     .level = kMigrationLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsMigration,
     .scope = Scope::kShard,
     .docs = {"Marks a shard without slots as retired.", "9.0.0", "raft", "O(1)"},
     .handler = Retire},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> MigrationCommands() { return kRows; }

void AddJobNote(EnvelopeWriter& writer, uint64_t job, MigrationJob::State state,
                std::string_view message) {
  const std::string id = std::to_string(job);
  const std::string number = std::to_string(static_cast<int>(state));
  const std::string_view argv[] = {"note-migration", id, number, message};
  writer.Add(Opcode::kNoteMigration, 0, nullptr, argv);
}

void AddEndOfExport(EnvelopeWriter& writer, uint64_t job, Index index) {
  AddJobNote(writer, job, JobState::kHandingOver, std::to_string(index.value()));
}

std::optional<Index> EndOfExportIn(std::string_view envelope) {
  EnvelopeReader reader(envelope);
  EnvelopeCommand command;
  if (!reader.Next(command) || command.opcode != Opcode::kNoteMigration ||
      resp::ParseUnsigned(command.args[2]) != static_cast<uint64_t>(JobState::kHandingOver))
    return std::nullopt;
  return Index(resp::ParseUnsigned(command.args[3]).value_or(0));
}

void AddPiece(EnvelopeWriter& writer, const MigrationPiece& piece) {
  std::string head;
  PutU64(head, piece.run);
  PutVarint(head, piece.number);
  PutU8(head, static_cast<uint8_t>(piece.kind));
  const std::string_view argv[] = {"migration-piece", head, piece.body};
  writer.Add(Opcode::kMigrationPiece, 0, nullptr, argv);
}

}  // namespace kvorum::store
