// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/batch_sink.h"

#include "base/check.h"
#include "store/entry/as_user.h"

namespace kvorum::server {

void BatchSink::Begin(Batch& batch, Index index) {
  batch_ = &batch;
  index_ = index;
  next_ = 0;
  last_end_ = around_.stopwatch().Read();
}

resp::Reply* BatchSink::Begin(uint32_t command, const store::Origin* /*origin*/) {
  if (batch_->waiters.empty()) return nullptr;  // the node's own entry: ProposeOwn
  KV_CHECK(next_ < batch_->waiters.size());
  const Waiter& waiter = batch_->waiters[next_];
  KV_CHECK(waiter.kind == Waiter::Kind::kWrite && waiter.command == command);
  notifications_.BeforeCommand(*waiter.session, waiter.sequence);
  inner_.RunFor(*waiter.session);
  const bool takes_reply = sessions_.TakesReply(*waiter.session);
  output_begin_ = waiter.session->ReplyBuffer().size();
  if (waiter.mute || waiter.session->closed || !takes_reply) return nullptr;
  reply_ = resp::Reply(&waiter.session->ReplyBuffer(), waiter.protocol);
  return &reply_;
}

void BatchSink::End(uint32_t command) {
  if (batch_->waiters.empty()) return;
  const Waiter& waiter = batch_->waiters[next_++];
  Session& session = *waiter.session;
  const Micros now = around_.stopwatch().Read();
  if (stats_.IsSlow(now - last_end_)) NoteSlow(waiter, now - last_end_);
  session.last_write = index_;
  session.Confirm();
  session.position = {index_, command + 1};
  CommandStats& stats = stats_.Of(*waiter.row);
  stats.us.Observe(around_.now().boot_us - batch_->at);
  stats.run_us -= (stats.run_us + 7) / 8;
  stats_.CountReply(session, *waiter.row, output_begin_);
  replies_.End(session, waiter.sequence, /*logged=*/true);
  notifications_.AfterCommand(session);
  const size_t first = next_;
  while (next_ < batch_->waiters.size() && batch_->waiters[next_].kind != Waiter::Kind::kWrite) {
    Ride(batch_->waiters[next_++], {index_, command + 1});
  }
  last_end_ = next_ > first ? around_.stopwatch().Read() : now;
  // Only now: commands behind the write needed the session's state from before.
  replies_.Release(session, &OpenRequests::writes);
}

// Finds the arguments in the envelope. That is slow, but slow commands are rare.
void BatchSink::NoteSlow(const Waiter& waiter, Micros took) {
  store::EnvelopeReader reader(batch_->envelope.view());
  store::EnvelopeCommand command;
  for (uint32_t i = 0; i <= waiter.command; ++i) KV_CHECK(reader.Next(command));
  store::LookThroughAs(command);
  command.args[0] = waiter.row->name.substr(0, waiter.row->name.find('|'));
  stats_.NoteDuration(*waiter.session, *waiter.row, command.args, took);
}

void BatchSink::Ride(Waiter& waiter, Position position) {
  Session& session = *waiter.session;
  if (session.closed) return;
  // After the session's last write, a read can be answered later: no reply behind it depends on the
  // order.
  if (session.open.writes == 1 && replies_.MustWait(session, waiter.sequence)) {
    sessions_.PutBack(session, TakeBack(waiter));
    return;
  }
  if (waiter.kind == Waiter::Kind::kBytes) {
    if (!waiter.mute) session.output.append(waiter.bytes);
    if (waiter.bytes.starts_with('-')) stats_.CountError(session, waiter.bytes);
    replies_.End(session, waiter.sequence);
    return;
  }
  const std::vector<std::string_view> argv(waiter.argv.begin(), waiter.argv.end());
  reads_.ExecuteInEntry(session,
                        {argv, waiter.database, waiter.protocol, waiter.mute, waiter.sequence},
                        *waiter.row, position);
}

}  // namespace kvorum::server
