// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/migration_state.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "store/keyspace/snapshot_format.h"

namespace kvorum::store {

SlotSet MigrationJob::Remaining() const {
  return {std::vector(slots.ranges.begin() + moved, slots.ranges.end())};
}

std::string_view MigrationJob::StateName() const {
  constexpr std::string_view kNames[] = {"waiting", "copying", "handing-over",
                                         "success", "failed",  "cancelled"};
  return kNames[static_cast<size_t>(state)];
}

void MigrationJob::Enter(State next, UnixMs now, std::string_view why) {
  state = next;
  updated_at = now;
  message = why;
}

void MigrationJob::Save(std::string& out) const {
  for (const uint64_t number : {id, target.value(), source_node.value(), target_node.value()})
    PutU64(out, number);
  slots.Save(out);
  PutU8(out, static_cast<uint8_t>(state));
  PutU8(out, moved);
  PutU8(out, runs);
  PutU8(out, must_cancel ? 1 : 0);
  PutVarint(out, given_epoch);
  PutFixed(out, created_at);
  PutFixed(out, updated_at);
  PutString(out, message);
}

MigrationJob MigrationJob::Load(Reader& in) {
  MigrationJob job{in.U64(), Branch(in.U64()), NodeId(in.U64()), NodeId(in.U64())};
  job.slots.Load(in);
  job.state = static_cast<State>(in.U8());
  job.moved = in.U8();
  job.runs = in.U8();
  job.must_cancel = in.U8() != 0;
  job.given_epoch = in.Varint();
  job.created_at = in.Fixed<UnixMs>();
  job.updated_at = in.Fixed<UnixMs>();
  job.message = in.String();
  if (job.state > State::kCancelled || (job.IsOpen() && job.moved >= job.slots.ranges.size()))
    in.Fail();
  return job;
}

void RunHeader::Save(std::string& out) const {
  job.Save(out);
  PutU64(out, source.value());
  PutVarint(out, target_epoch);
  PutVarint(out, bytes);
}

RunHeader RunHeader::Load(Reader& in) {
  RunHeader header{MigrationJob::Load(in), Branch(in.U64()), in.Varint(), in.Varint()};
  if (!header.job.IsOpen()) in.Fail();
  return header;
}

bool Arrival::IsDecidedBy(const GroupRecord& record) const {
  return IsReady() && record.slots.Has(range().first) &&
         std::tie(record.epoch, record.version) > std::tie(cut_epoch, cut_version);
}

const MigrationJob* MigrationState::Current() const {
  const auto open = std::ranges::find_if(jobs, &MigrationJob::IsOpen);
  return open == jobs.end() ? nullptr : &*open;
}

MigrationJob* MigrationState::Current() {
  return const_cast<MigrationJob*>(std::as_const(*this).Current());
}

void MigrationState::Follow(const GroupState& group, UnixMs now) {
  using State = MigrationJob::State;
  MigrationJob* const job = Current();
  if (job == nullptr) return;
  if (group.HandsOver()) {
    // A waiting job has replaced one that was cancelled just before its cut.
    if (job->state == State::kCopying) job->Enter(State::kHandingOver, now);
    return;
  }
  if (job->state != State::kHandingOver) return;
  if (!group.own.slots.Contains(job->range())) {
    if (job->given_epoch == 0) job->given_epoch = group.own.epoch;
    const GroupRecord& target = group.others.at(job->target);
    if (target.epoch == job->given_epoch && target.IsGift()) return;
    job->given_epoch = 0;
    job->runs = 0;
    if (++job->moved == job->slots.ranges.size()) return job->Enter(State::kSuccess, now);
  }
  job->Enter(job->must_cancel ? State::kCancelled : State::kWaiting, now);
}

void MigrationState::Save(std::string& out) const {
  PutU8(out, static_cast<uint8_t>(jobs.size()));
  for (const MigrationJob& job : jobs) job.Save(out);
  PutU64(out, failed_run);
  PutString(out, failure);
  if (!arrival) return;
  PutU64(out, arrival->run);
  arrival->header.Save(out);
  PutVarint(out, arrival->pieces);
  PutU16(out, arrival->level);
  PutVarint(out, arrival->cut_epoch);
  PutVarint(out, arrival->cut_version.value());
  AppendSnapshotSettings(out, arrival->settings);
}

bool MigrationState::Load(std::string_view bytes) {
  if (exists()) return false;
  Reader in(bytes);
  for (uint8_t left = in.U8(); left > 0 && in.ok(); --left) jobs.push_back(MigrationJob::Load(in));
  failed_run = in.U64();
  failure = in.String();
  if (in.Done()) return exists();
  arrival = Arrival{.run = in.U64(),
                    .header = RunHeader::Load(in),
                    .pieces = in.Varint(),
                    .level = in.U16(),
                    .cut_epoch = in.Varint(),
                    .cut_version = Index(in.Varint())};
  return in.ok() && ReadSnapshotSettings(in.Take(in.remaining()), arrival->settings);
}

}  // namespace kvorum::store
