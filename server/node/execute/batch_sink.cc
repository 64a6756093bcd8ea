// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/batch_sink.h"

#include <algorithm>

#include "base/check.h"

namespace kvorum::server {

void BatchSink::Begin(Batch& batch, Index index) {
  batch_ = &batch;
  index_ = index;
  next_ = 0;
  RestartTime();
}

resp::Reply* BatchSink::Begin(uint32_t command, const store::Origin* /*origin*/) {
  if (batch_->waiters.empty()) return nullptr;  // the node's own entry: ProposeOwn
  KV_CHECK(next_ == command && command < batch_->waiters.size());
  const Waiter& waiter = batch_->waiters[command];
  Session& session = *waiter.session;
  if (session.queue.HasReadBefore(waiter.place)) {
    reads_.RunBefore(session, waiter.place, command);
    RestartTime();
  }
  inner_.RunFor(&session);
  return replies_.BeginReply(session, session.queue[waiter.place].request.With({}), waiter.place);
}

void BatchSink::End(uint32_t command) {
  if (batch_->waiters.empty()) return;
  const Waiter& waiter = batch_->waiters[next_++];
  Session& session = *waiter.session;
  const Micros now = around_.stopwatch().Read();
  const size_t bytes = std::max(batch_->envelope.size(), replies_.written().size());
  if (stats_.profiler().Wants(now - last_end_, bytes)) {
    stats_.profiler().NoteLogged(session, *waiter.row, around_.machine().executed(),
                                 now - last_end_, replies_.written().size());
  }
  if (!IsBoundToTerm(session.source)) stats_.CountExecution(*waiter.row, now - last_end_);
  scheduler_.NoteApplied(session.account, waiter.cost, now - last_end_);
  last_end_ = now;
  session.last_write = index_;
  session.Confirm();
  // The client's node applies this entry too, and counts there.
  IsBoundToTerm(session.source) ? inner_.NoteRisks() : inner_.Count();
  replies_.Executed(session, waiter.place, {index_, command + 1}, /*logged=*/true);
}

}  // namespace kvorum::server
