// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/batches.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/limits.h"
#include "server/config/limits.h"
#include "server/node/capacity/capture_budget.h"
#include "store/command/opcode.h"
#include "store/entry/as_user.h"

namespace kvorum::server {

namespace {
// A batch gets room for as many waiters as the one before had, up to so many.
constexpr size_t kExpectedWaiters = 1024;
// About what a new key takes beyond the bytes of its request.
constexpr size_t kGrowthPerWrite = 64;
}  // namespace

void Batches::BeginTurn() {
  turn_bytes_ = 0;
  was_held_ = IsHeld();
  log_has_room_ =
      around_.member().core().uncommitted_bytes() < raft::kMaxUncommittedBytes / 2 && !was_held_;
}

void Batches::TimeCommits() {
  const raft::Core& core = around_.member().core();
  std::optional<Micros> oldest;
  for (auto batch = std::ranges::upper_bound(batches_, timed_, {}, &Batch::id);
       batch != batches_.end() && batch->index <= core.commit(); ++batch) {
    timed_ = batch->id;
    if (!oldest && batch->term == core.term()) oldest = batch->at;
  }
  if (!oldest) return;
  // An acknowledgement may have waited through the last turn, unless the thread was idle since. If
  // that time counted, long turns would widen the window, and a wide window would keep them long.
  const Micros now = around_.now().boot_us;
  const Micros idle = std::clamp<Micros>(now - last_turn_.ended_at, 0, last_turn_.took);
  scheduler_.NoteCommit(now - *oldest, last_turn_.took - idle);
}

void Batches::SetHold(const Hold& hold) {
  ProposeOpen();
  hold_ = hold;
  was_held_ = true;
  log_has_room_ = false;
}

void Batches::MakeRoom(Nanos run_ns) {
  if (writer_.bytes() >= kBatchBytes || open_.run_ns + run_ns > kBatchUs * kNsPerUs) ProposeOpen();
}

void Batches::AddWrite(Session& session, const Request& request, const store::CommandRow& row,
                       WriteCost cost) {
  if (row.Has(store::kFlagNoScript) || row.opcode == store::Opcode::kExec)
    subscribers_.BeforeWrite(row, request.argv, *this);
  const store::Origin origin{session.remote.node, session.remote.start, request.sequence};
  const Destination log = replies_.To(Destination::Kind::kThisShard);
  scheduler_.NoteProposed(session.account, cost);
  open_.waiters.push_back({&session,
                           replies_.Add(session, RequestQueue::Kind::kWrite, request, &row, log),
                           &row, cost});
  const store::Origin* const carried = IsBoundToTerm(session.source) ? &origin : nullptr;
  const bool refuses_partial =
      row.reach == store::Reach::kKnownWhenRun && session.across.refuses_partial;
  const size_t bytes_before = writer_.bytes();
  if (session.login.limits != nullptr && row.reach == store::Reach::kKnownWhenRun) {
    store::AddAsUser(writer_, session.login.name, row.opcode, request.database, carried,
                     request.argv, refuses_partial);
  } else {
    writer_.Add(row.opcode, request.database, carried, request.argv, refuses_partial);
  }
  size_t growth = writer_.bytes() - bytes_before + kGrowthPerWrite;
  if (row.growth != nullptr) {
    growth += around_.machine().ExpectedGrowth(row, request.argv, request.database);
  }
  open_.growth += growth;
  growth_ += growth;
  if (store::MayChangeUsers(row, request.argv) ||
      RaisedCaptureBytes(around_.machine(), row, request.argv, request.database) != 0)
    open_.changes_admission = true;
  open_.run_ns += cost.ns();
  ++writes_added_;
}

void Batches::ProposeOpen() {
  if (writer_.count() == 0) return;
  open_.envelope =
      Payload(writer_.Finish(around_.member().log_time(), rng_.Next(), room_.EntryLimits()));
  open_.at = around_.now().boot_us;
  open_.term = around_.member().core().term();
  turn_bytes_ += open_.envelope.size();
  if (turn_bytes_ >= kTurnBytes) log_has_room_ = false;
  const replica::ProposalId id = open_.id;
  batches_.push_back(std::move(open_));
  open_ = Batch{.id = id + 1};
  open_.waiters.reserve(std::min(batches_.back().waiters.size(), kExpectedWaiters));
  if (!around_.member().Propose(batches_.back().envelope, id)) {
    batches_.back().index = around_.member().core().log().last_index();
    if (batches_.back().changes_admission)
      admission_change_ = {batches_.back().term, around_.member().core().log().last_index()};
    return;
  }
  log_has_room_ = false;
  Batch refused = std::move(batches_.back());
  batches_.pop_back();
  EndLost(refused);
  Requeue(refused);
}

std::optional<replica::ProposalId> Batches::ProposeOwn(store::EnvelopeWriter& writer) {
  const replica::ProposalId id = open_.id;
  batches_.push_back({.id = id,
                      .envelope = Payload(writer.Finish(around_.member().log_time(), rng_.Next())),
                      .at = around_.now().boot_us,
                      .term = around_.member().core().term()});
  if (around_.member().Propose(batches_.back().envelope, id)) {
    batches_.pop_back();
    return std::nullopt;
  }
  batches_.back().index = around_.member().core().log().last_index();
  open_.id = id + 1;
  return id;
}

// The commands of a lost batch certainly had no effect, so each is decided again.
void Batches::Requeue(Batch& batch) {
  store::EnvelopeReader reader(batch.envelope.view());
  store::EnvelopeCommand command;
  for (const Waiter& waiter : batch.waiters) {
    KV_CHECK(reader.Next(command));
    store::LookThroughAs(command);
    // For "config|set" only the first word: the second is an argument.
    const std::string_view name = waiter.row->name;
    command.args[0] = name.substr(0, name.find('|'));
    replies_.NotExecuted(*waiter.session, waiter.place, {command.args.begin(), command.args.end()});
  }
}

store::ReplySink* Batches::Applying(replica::ProposalId id) {
  KV_CHECK(!batches_.empty() && batches_.front().id == id);
  sink_.Begin(batches_.front(), around_.machine().applied() + 1);
  return &sink_;
}

void Batches::Applied(replica::ProposalId id) {
  KV_CHECK(batches_.front().id == id);
  KV_CHECK(sink_.Done());
  growth_ -= batches_.front().growth;
  writes_ended_ += batches_.front().waiters.size();
  batches_.pop_front();
}

void Batches::EndLost(const Batch& batch) {
  growth_ -= batch.growth;
  writes_ended_ += batch.waiters.size();
  for (const Waiter& waiter : batch.waiters) scheduler_.NoteLost(waiter.cost);
}

void Batches::Lost(replica::ProposalId id, replica::Loss loss) {
  KV_CHECK(!batches_.empty() && batches_.front().id == id);
  Batch batch = std::move(batches_.front());
  batches_.pop_front();
  EndLost(batch);
  if (loss == replica::Loss::kNever) {
    Requeue(batch);
    return;
  }
  for (const Waiter& waiter : batch.waiters) replies_.Unknown(*waiter.session, waiter.place);
}

}  // namespace kvorum::server
