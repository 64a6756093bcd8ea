// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/batches.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/limits.h"
#include "server/config/limits.h"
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
  log_has_room_ = around_.member().core().uncommitted_bytes() < raft::kMaxUncommittedBytes / 2;
}

void Batches::MakeRoom(Micros run_us) {
  if (writer_.bytes() >= kBatchBytes || open_.run_us + run_us > kBatchUs) ProposeOpen();
}

void Batches::AddWrite(Session& session, const Request& request, const store::CommandRow& row,
                       Micros run_us) {
  const store::Origin origin{session.remote.node, session.remote.start, request.sequence};
  Waiter& waiter = AddWaiter(session, request, Waiter::Kind::kWrite);
  waiter.command = writer_.count();
  waiter.row = &row;
  const store::Origin* const carried = IsBoundToTerm(session.source) ? &origin : nullptr;
  const size_t bytes_before = writer_.bytes();
  if (session.login.limits != nullptr && row.reach == store::Reach::kKnownWhenRun) {
    store::AddAsUser(writer_, session.login.name, row.opcode, request.database, carried,
                     request.argv);
  } else {
    writer_.Add(row.opcode, request.database, carried, request.argv);
  }
  size_t growth = writer_.bytes() - bytes_before + kGrowthPerWrite;
  if (row.growth != nullptr) {
    growth += around_.machine().ExpectedGrowth(row, request.argv, request.database);
  }
  open_.growth += growth;
  growth_ += growth;
  if (store::MayChangeUsers(row, request.argv)) open_.changes_users = true;
  open_.run_us += run_us;
  session.open.AddWrite(open_.id, around_.member().core().term());
}

bool Batches::AddRead(Session& session, const Request& request, const store::CommandRow& row) {
  const Micros run_us = stats_.Of(row).run_us;
  const bool long_batch = open_.run_us > 0 && open_.run_us + run_us > kBatchUs;
  if (session.open.batch_reads >= replies_.Allowed(session) || long_batch) return false;
  open_.run_us += run_us;
  ++session.open.batch_reads;
  Waiter& waiter = AddWaiter(session, request, Waiter::Kind::kRead);
  waiter.row = &row;
  waiter.argv.assign(request.argv.begin(), request.argv.end());
  return true;
}

Waiter& Batches::AddWaiter(Session& session, const Request& request, Waiter::Kind kind) {
  Waiter& waiter = open_.waiters.emplace_back();
  waiter.kind = kind;
  waiter.mute = request.mute;
  waiter.database = request.database;
  waiter.protocol = request.protocol;
  waiter.session = &session;
  waiter.sequence = request.sequence;
  return waiter;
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
    if (batches_.back().changes_users)
      users_change_ = {batches_.back().term, around_.member().core().log().last_index()};
    return;
  }
  log_has_room_ = false;
  Batch refused = std::move(batches_.back());
  batches_.pop_back();
  growth_ -= refused.growth;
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
  open_.id = id + 1;
  return id;
}

// The commands of a lost batch certainly had no effect, so each is decided again.
void Batches::Requeue(Batch& batch) {
  store::EnvelopeReader reader(batch.envelope.view());
  store::EnvelopeCommand command;
  for (Waiter& waiter : batch.waiters) {
    OwnedRequest request = TakeBack(waiter);
    if (waiter.kind == Waiter::Kind::kWrite) {
      KV_CHECK(reader.Next(command));
      store::LookThroughAs(command);
      // For "config|set" only the first word: the second is an argument.
      request.argv.emplace_back(waiter.row->name.substr(0, waiter.row->name.find('|')));
      request.argv.insert(request.argv.end(), command.args.begin() + 1, command.args.end());
      request.form = waiter.row->opcode;
    }
    // The node that carried the command knows from the log that it is lost, and carries it again.
    const bool known_lost =
        IsBoundToTerm(waiter.session->source) && batch.term != around_.member().core().term();
    if (known_lost) {
      waiter.session->link->Refuse(*waiter.session, waiter.sequence);
    } else {
      sessions_.PutBack(*waiter.session, std::move(request));
    }
    if (waiter.kind == Waiter::Kind::kWrite)
      replies_.Release(*waiter.session, &OpenRequests::writes);
  }
}

store::ReplySink* Batches::Applying(replica::ProposalId id) {
  KV_CHECK(!batches_.empty() && batches_.front().id == id);
  sink_.Begin(batches_.front(), around_.machine().applied() + 1);
  applying_since_ = around_.stopwatch().Read();
  return &sink_;
}

void Batches::Applied(replica::ProposalId id) {
  KV_CHECK(batches_.front().id == id);
  KV_CHECK(sink_.Done());
  const Micros took = around_.stopwatch().Read() - applying_since_;
  if (took > kBatchUs) NoteRun(batches_.front(), took);
  growth_ -= batches_.front().growth;
  batches_.pop_front();
}

// It is not known which command took so long. So for a while, entries with any of them are smaller.
void Batches::NoteRun(const Batch& batch, Micros took) {
  if (batch.waiters.empty()) return;  // the node's own entry: ProposeOwn
  const Micros each = took / static_cast<Micros>(batch.waiters.size());
  for (const Waiter& waiter : batch.waiters) {
    if (waiter.row == nullptr) continue;
    CommandStats& stats = stats_.Of(*waiter.row);
    stats.run_us = std::max(stats.run_us, each);
  }
}

void Batches::Lost(replica::ProposalId id, replica::Loss loss) {
  KV_CHECK(!batches_.empty() && batches_.front().id == id);
  Batch batch = std::move(batches_.front());
  batches_.pop_front();
  growth_ -= batch.growth;
  if (loss == replica::Loss::kNever) {
    Requeue(batch);
    return;
  }
  for (Waiter& waiter : batch.waiters) {
    Session& session = *waiter.session;
    if (waiter.kind == Waiter::Kind::kWrite) stats_.count().indoubt.Add();
    if (!session.closed && !waiter.mute) {
      resp::Reply reply(&session.ReplyBuffer(), waiter.protocol);
      if (waiter.kind == Waiter::Kind::kBytes) {
        reply.Raw(waiter.bytes);
      } else if (waiter.kind == Waiter::Kind::kRead) {
        // This read should see a write whose outcome is unknown.
        reply.Error("CLUSTERDOWN The write that this read follows is in doubt");
      } else {
        reply.Error(kInDoubt);
      }
    }
    replies_.End(session, waiter.sequence);
    if (waiter.kind == Waiter::Kind::kWrite) replies_.Release(session, &OpenRequests::writes);
  }
}

}  // namespace kvorum::server
