// SPDX-License-Identifier: Apache-2.0
#include "server/node/migration/slot_sender.h"

#include <algorithm>
#include <utility>

#include "disk/files.h"
#include "replica/divider.h"
#include "replica/limits.h"
#include "server/node/capacity/room.h"
#include "server/node/execute/batches.h"
#include "server/node/migration/run_id.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/migration/commands.h"
#include "store/migration/slot_export.h"

namespace kvorum::server {
namespace {

using PieceKind = store::MigrationPiece::Kind;

constexpr uint8_t kMostRuns = 5;
constexpr Micros kProbeTargetEveryUs = 100'000;
constexpr Micros kBrieflyUs = 1'000'000;
constexpr Micros kTargetSilenceUs = 10'000'000;
constexpr Micros kTargetBusyUs = 60'000'000;
constexpr uint64_t kUsualBacklogBytes = uint64_t{256} << 20;
// The pause lasts until the target has applied what is left.
constexpr size_t kCloseBelowWeight = size_t{128} << 10;
constexpr const char* kNoAnswer = "the target does not answer";

}  // namespace

void SlotSender::Tend() {
  const replica::Member& member = around_.member();
  const Job* const job = around_.machine().migration().Current();
  tended_at_ = member.applied();
  has_more_ = false;
  wake_at_ = kNever;
  if (std::exchange(term_, member.core().term()) != member.core().term() ||
      !member.core().IsLeader()) {
    EndRun();
    note_.reset();
    noted_at_ = Index();
  }
  if (run_ && (job == nullptr || job->id != run_->job.id)) EndRun();
  // A GIVE would change the epoch that the other source counts on.
  const bool receives = around_.machine().migration().arrival.has_value();
  if (run_ && receives) GiveUp(Job::State::kWaiting, "this shard receives slots first");
  if (!member.Serves() || !member.KnowsFeatureLevel()) return;
  Report();
  const std::optional<raft::Division>& cut = member.core().configuration().group.division;
  if (job == nullptr && !cut) return;
  wake_at_ = now() + kProbeTargetEveryUs;
  if (job != nullptr && !run_ && !receives && IsSettled() && now() >= begin_at_) BeginRun(*job);
  if (run_ && run_->stage == Stage::kMeasuring) Measure();
  if (run_ && around_.machine().slot_export() != nullptr) Copy();
  if (cut && cut->IsMigration()) {
    Decide(job);
  } else if (run_ && run_->stage == Stage::kCopying && MayClose()) {
    Close();
  }
  if (run_ && run_->stage != Stage::kMeasuring) Transmit();
  ProposeNote();
}

bool SlotSender::WantsTurn() const {
  return has_more_ || (wake_at_ != kNever && around_.machine().applied() != tended_at_);
}

const store::GroupRecord& SlotSender::Target() const {
  return around_.machine().group().others.at(run_->job.target);
}

// The applied job shows all that this leader has decided.
bool SlotSender::IsSettled() const {
  const raft::Core& core = around_.member().core();
  return !note_ && !core.configuration().group.division &&
         around_.machine().applied() >= std::max(noted_at_, core.configuration_index());
}

void SlotSender::Enter(Stage stage) {
  run_->stage = stage;
  run_->stage_since = now();
}

// ---- the start of a run

void SlotSender::BeginRun(const Job& job) {
  if (job.state == Job::State::kHandingOver) return;
  if (job.state == Job::State::kCopying) {
    note_ = {job.id, Job::State::kWaiting, "the source's leader has changed"};
  } else if (job.runs >= kMostRuns) {
    note_ = {job.id, Job::State::kFailed,
             "five attempts have failed" +
                 (job.message.empty() ? "" : ", the last because " + job.message)};
  } else {
    run_ = Run{.job = job, .window = PieceWindow(NewRunId(term_, rng_.Next())), .heard_at = now()};
  }
}

// In slices, because it reads some keys of each slot.
void SlotSender::Measure() {
  constexpr size_t kSlotsPerTurn = 128;
  const SlotSet remaining = run_->job.Remaining();
  for (size_t slots = 0; slots < kSlotsPerTurn; ++run_->measured_to) {
    if (run_->measured_to > kLastHashSlot) return Enter(Stage::kAsking);
    if (!remaining.Has(run_->measured_to)) continue;
    const auto size = around_.machine().SizeOfSlot(static_cast<uint16_t>(run_->measured_to));
    run_->job_bytes += size.bytes;
    if (run_->job.range().Has(run_->measured_to)) run_->range_keys += size.keys;
    if (size.keys > 0) ++slots;
  }
  has_more_ = true;
}

void SlotSender::NoteWaiting(const std::string& why) {
  if (now() - run_->stage_since >= kBrieflyUs && std::exchange(run_->job.message, why) != why)
    note_ = {run_->job.id, Job::State::kWaiting, why};
}

// A queued run may wait for any time, because the work before it ends by itself.
void SlotSender::OnRefusal(const SlotAck& ack) {
  const std::string why = "the target " + ack.why;
  if (ack.state == SlotAck::State::kFailed) return GiveUp(Job::State::kFailed, why);
  if (run_->stage != Stage::kAsking)
    return GiveUp(Job::State::kWaiting, "the target has dropped the copy");
  if (ack.state != SlotAck::State::kBusy || !run_->busy_since) run_->busy_since = now();
  if (now() - *run_->busy_since >= kTargetBusyUs) return GiveUp(Job::State::kFailed, why);
  if (!ack.why.empty()) NoteWaiting(why);
}

void SlotSender::OnAck(const SlotAck& ack) {
  if (!run_ || ack.run != run_->window.run() || ack.term < run_->target_term) return;
  run_->target_term = ack.term;
  run_->heard_at = now();
  run_->acked_at = around_.member().log_time();
  // The message's travel time only makes this smaller.
  if (ack.log_time > run_->acked_at + replica::kWallWrongUs / 1000) {
    return GiveUp(Job::State::kFailed, "the target's clock is " +
                                           std::to_string(ack.log_time - run_->acked_at) +
                                           " ms ahead, so keys would expire early");
  }
  if (ack.state < SlotAck::State::kCopying || !run_->window.Acknowledge(ack)) return OnRefusal(ack);
  if (run_->stage == Stage::kAsking) {
    // Changes pile up while a large collection or slot is copied.
    const uint64_t backlog = std::max(kUsualBacklogBytes, around_.machine().DataBytes() / 8);
    around_.machine().BeginExport(run_->job.range(), std::min(backlog, room_.available() / 4));
    note_ = {run_->job.id, Job::State::kCopying, ""};
    Enter(Stage::kCopying);
  }
  if (ack.state == SlotAck::State::kReady) run_->stage = Stage::kReady;
}

// ---- the copy

void SlotSender::Copy() {
  using Ahead = store::SlotExport::Next;
  constexpr uint64_t kSlicesPerSecond = 512;
  constexpr Micros kMostCreditUs = 20'000;
  store::SlotExport& keys = *around_.machine().slot_export();
  PieceWindow& window = run_->window;
  const bool hurries = run_->stage != Stage::kCopying;
  const uint64_t rate = around_.config().snapshot_rate;
  const uint64_t copied = keys.copied_bytes();
  if (std::exchange(run_->rate, rate) != rate) run_->copy_at = 0;
  const bool is_due = now() >= run_->copy_at;
  if (is_due && !window.IsFull()) keys.Walk(rate == 0 ? SIZE_MAX : rate / kSlicesPerSecond);
  keys.QueueStaleKeys();
  if (now() - run_->heard_at >= (keys.overflowed() ? kBrieflyUs : kTargetSilenceUs))
    return GiveUp(Job::State::kWaiting, kNoAnswer);
  if (keys.overflowed())
    return GiveUp(Job::State::kFailed, "writes arrive faster than the target applies them");
  const auto may_take = [&](Ahead next) {
    if (next == Ahead::kCopy) return hurries || (is_due && keys.copied_bytes() == copied);
    if (next == Ahead::kFewChanges) return hurries || window.size() < 2;
    return next == Ahead::kManyChanges;
  };
  while (!window.IsFull() && may_take(keys.next())) {
    auto [steps, weight] = keys.Take();
    sent_bytes_.Add(steps.size());
    run_->sent_bytes += steps.size();
    window.Add(PieceKind::kSteps, std::move(steps), weight, now());
  }
  if (rate != 0) {
    run_->copy_at = std::max(run_->copy_at, now() - kMostCreditUs) +
                    static_cast<Micros>((keys.copied_bytes() - copied) * 1'000'000 / rate);
  }
  if (keys.walked() && keys.next() != Ahead::kCopy) {
    run_->walked_at = run_->walked_at.value_or(now());
  } else if (!window.IsFull()) {
    has_more_ = run_->copy_at <= now();
    wake_at_ = std::min(wake_at_, run_->copy_at);
  }
}

void SlotSender::Transmit() {
  constexpr Micros kAwaitLinkUs = 1'000;
  PieceWindow& window = run_->window;
  if (window.Send(around_.wire(), map_.LeadershipOf(run_->job.target).leader))
    wake_at_ = std::min(wake_at_, now() + kAwaitLinkUs);
  if (now() < run_->probe_at) return;
  run_->probe_at = now() + kProbeTargetEveryUs;
  if (run_->stage != Stage::kAsking) return window.Tell(around_.wire(), PieceKind::kProbe);
  if (Target().retired) return GiveUp(Job::State::kFailed, "the target is retired");
  if (!Target().slots.With(run_->job.range()).IsValid() ||
      !raft::MayMigrate(around_.member().core().configuration().group, run_->job.range()))
    return GiveUp(Job::State::kFailed, "a shard would have more than 16 slot ranges");
  std::string header;
  store::RunHeader{run_->job, map_.branch(), Target().epoch,
                   std::min<uint64_t>(run_->job_bytes, around_.machine().MemoryBytes())}
      .Save(header);
  window.Tell(around_.wire(), PieceKind::kBegin, std::move(header));
  if (now() - run_->heard_at >= kBrieflyUs) NoteWaiting(kNoAnswer);
}

// ---- the handover

bool SlotSender::HasKeysExpiredAt(UnixMs time) const {
  return around_.machine().next_deadline().value_or(time + 1) <= time;
}

// Under steady writes, a distant target is never within kCloseBelowWeight.
bool SlotSender::MayClose() const {
  const store::Machine& machine = around_.machine();
  const store::SlotExport& keys = *machine.slot_export();
  if (!run_->walked_at || keys.next() > store::SlotExport::Next::kFewChanges) return false;
  const Micros short_lag = Micros{around_.config().division_timeout_ms} * 1000 / 8;
  const bool is_near =
      run_->window.weight() + keys.backlog_bytes() < kCloseBelowWeight ||
      (now() - *run_->walked_at >= kBrieflyUs && run_->window.LagUs(now()) < short_lag);
  return is_near && now() - run_->heard_at < 3 * kProbeTargetEveryUs && IsSettled() &&
         !around_.member().core().configuration().IsJoint() && !batches_.IsHeld() &&
         !HasKeysExpiredAt(machine.log_time()) &&
         !store::IsNews(machine.group().others, map_.all_records().at(run_->job.target));
}

void SlotSender::Close() {
  replica::Member& member = around_.member();
  raft::Configuration next = member.core().configuration();
  if (!raft::MayMigrate(next.group, run_->job.range()))
    return GiveUp(Job::State::kFailed, "this shard has lost the slots");
  // A configuration has no time. This entry tells a point-in-time recovery when the range has left.
  store::EnvelopeWriter empty;
  if (!batches_.ProposeOwn(empty)) return;
  next.group.division =
      raft::Division{member.core().log().last_index() + 1, run_->job.target, run_->job.range(), {}};
  if (std::holds_alternative<raft::Proposed>(member.ProposeRevision(next))) Enter(Stage::kClosing);
}

void SlotSender::Decide(const Job* job) {
  replica::Member& member = around_.member();
  store::Machine& machine = around_.machine();
  if (!replica::MayDecideCut(member.core(), machine)) return;
  if (!run_ || job == nullptr || job->must_cancel) {
    EndRun();
    return member.ProposeKeep();
  }
  if (run_->stage == Stage::kClosing) {
    run_->closed_at = machine.log_time();
    Enter(Stage::kClosed);
  }
  if (run_->stage == Stage::kReady) {
    member.ProposeGive(Target().epoch);
    return run_.reset();
  }
  if (now() - run_->stage_since >= Micros{around_.config().division_timeout_ms} * 1000) {
    GiveUp(Job::State::kWaiting, "the target was not ready within division-timeout");
    return member.ProposeKeep();
  }
  // A key that a client has seen as expired must not return at a target whose clock is behind.
  if (run_->stage != Stage::kClosed || !machine.slot_export()->IsDrained() ||
      HasKeysExpiredAt(run_->closed_at))
    return;
  run_->window.Add(PieceKind::kLast, machine.slot_export()->Last(), /*weight=*/0, now());
  run_->stage = Stage::kSent;
  machine.EndExport();
  // For server/node/push/handover_events.h. Without it, an expiry may be announced twice.
  store::EnvelopeWriter writer;
  store::AddEndOfExport(writer, run_->job.id, machine.applied());
  (void)batches_.ProposeOwn(writer);
}

// ---- the job

void SlotSender::EndRun() {
  if (!run_) return;
  run_->window.Tell(around_.wire(), PieceKind::kAbort);
  around_.machine().EndExport();
  run_.reset();
}

void SlotSender::GiveUp(Job::State state, std::string why) {
  note_ = {run_->job.id, state, std::move(why)};
  begin_at_ = now() + kProbeTargetEveryUs;
  EndRun();
}

void SlotSender::ProposeNote() {
  const raft::Core& core = around_.member().core();
  if (!note_ || core.configuration().group.division) return;
  store::EnvelopeWriter writer;
  store::AddJobNote(writer, note_->job, note_->state, note_->message);
  if (!batches_.ProposeOwn(writer)) return;
  noted_at_ = core.log().last_index();
  note_.reset();
}

void SlotSender::Report() {
  const store::MigrationState& migration = around_.machine().migration();
  const Job* job = migration.Current();
  if (reported_ && reported_->IsOpen()) {
    const auto same = std::ranges::find(migration.jobs, reported_->id, &Job::id);
    if (same != migration.jobs.end()) job = &*same;
  }
  if (job == nullptr || (reported_ && reported_->id == job->id && reported_->state == job->state &&
                         reported_->message == job->message))
    return;
  reported_ = *job;
  const std::string target = disk::Hex16(job->target.value());
  const std::string state(job->StateName());
  replica::Event event{
      "slot-migration", term_, {{"slots", job->slots.Text()}, {"to", target}, {"state", state}}};
  if (!job->message.empty()) event.details.emplace_back("why", job->message);
  around_.Happened(std::move(event));
  around_.host().Log(job->message.empty() ? Host::Level::kNotice : Host::Level::kWarning,
                     "migration of slots " + job->slots.Text() + " to shard " + target + ": " +
                         state + (job->message.empty() ? "" : ": " + job->message));
}

SlotSender::Progress SlotSender::progress() const {
  if (!run_ || run_->stage < Stage::kCopying) return {};
  Progress progress{100, run_->sent_bytes, run_->window.bytes(), run_->acked_at};
  if (const store::SlotExport* const keys = around_.machine().slot_export()) {
    progress.percent = std::min<uint64_t>(100 * keys->walked_keys() / (run_->range_keys + 1), 99);
    progress.backlog_bytes += keys->backlog_bytes();
  }
  return progress;
}

}  // namespace kvorum::server
