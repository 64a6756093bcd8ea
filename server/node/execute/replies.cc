// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/replies.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"
#include "server/node/acl/access.h"
#include "server/node/audit/audit_log.h"
#include "server/node/execute/blocked_clients.h"
#include "store/entry/exec.h"

namespace kvorum::server {

using ItemKind = RequestQueue::Kind;
using ItemState = RequestQueue::State;

// ---- admission ----------------------------------------------------------------------------------

bool Replies::AdmitsWrite(Session& session, const Destination& to, const store::CommandRow& row,
                          store::Argv argv) {
  const RequestQueue& queue = session.queue;
  if (!Admits(session, to)) return false;
  if (queue.had_tentative()) {
    Retry(session);
    return false;
  }
  // The write's own messages would overtake those that wait in the queue.
  if (queue.had_message() && CanPublish(row, argv)) return false;
  return queue.unanswered_reads() == 0 || MayPassReads(session);
}

bool Replies::CanPublish(const store::CommandRow& row, store::Argv argv) const {
  return row.Has(store::kFlagPubsub) || store::RunsScript(row, argv) ||
         around_.machine().settings().Get(store::Setting::kNotifyKeyspaceEvents) != 0;
}

// Reads that a write has passed may have to run inside its entry. There they cannot wait for room
// or for the next turn. And they get INDOUBT if a split takes their slot or a snapshot covers the
// write.
bool Replies::MayPassReads(Session& session) const {
  RequestQueue& queue = session.queue;
  if (queue.had_sliced_read()) return false;
  const RequestQueue::Cost cost = queue.CostOfReads([&](const RequestQueue::Item& read) {
    const BorrowedArgv argv = read.arguments();
    const size_t present = around_.machine().ExpectedReply(*read.row, argv, read.request.database);
    const RequestCost expected =
        sessions_.Expect(session, Resource::kTurn, *read.row, read.request.With(argv));
    // An earlier write of the queue may be about to set the key.
    return RequestQueue::Cost{expected.ns, std::max(present, queue.largest_write())};
  });
  return queue.unanswered_reads() <= Allowed(session) && cost.ns <= kBatchUs * kNsPerUs &&
         cost.bytes <= kShareReplyBytes && around_.member().KeepsUp() && !ownership_.IsChanging();
}

// The size of a reply is known only when it exists, and then it must be accepted. So a session only
// asks for as many replies as should fit, judged by recent ones.
size_t Replies::Allowed(const Session& session) const {
  if (session.largest_reply == 0) return kFirstForwards;
  if (session.largest_reply > kSmallBufferBytes && sessions_.memory().IsShort()) return 1;
  return std::clamp<size_t>(sessions_.OutputLimit() / session.largest_reply, 1,
                            kForwardsPerSession);
}

QueuePlace Replies::Push(Session& session, ItemKind kind, const Request& request,
                         const store::CommandRow* row, size_t bytes) {
  const auto epilogue = session.epilogues.find(request.sequence);
  if (epilogue != session.epilogues.end()) {
    bytes += epilogue->second.bytes();
    if (!epilogue->second.messages.empty()) session.queue.NoteMessage();
  }
  return session.queue.Push(kind, request, row, bytes);
}

QueuePlace Replies::Add(Session& session, ItemKind kind, const Request& request,
                        const store::CommandRow* row, const Destination& to, size_t bytes) {
  if (session.queue.empty()) session.queue.SetDestination(to);
  const QueuePlace place = Push(session, kind, request, row, bytes);
  if (session.blocked != nullptr) session.queue.Seal();
  return place;
}

void Replies::Defer(Session& session, const Request& request, const store::CommandRow& row) {
  Push(session, ItemKind::kDeferred, request, &row, 0);
  if (row.Has(store::kFlagPubsub)) session.queue.NoteMessage();
}

void Replies::Answer(Session& session, const Request& request, std::string bytes,
                     Position position) {
  RequestQueue::Answer answer{std::move(bytes), position};
  if (session.queue.empty()) return End(session, request, answer);
  const QueuePlace place = Push(session, ItemKind::kImmediate, request, nullptr, 0);
  session.queue.SetAnswer(place, std::move(answer));
}

void Replies::Release(Session& session) {
  session.queue.Release();
  NoticeIdle(session);
}

// ---- requests that run on this node's state -----------------------------------------------------

// Replies wait in the queue while the output is full. One growing string would need three times
// their memory.
bool Replies::IsNext(const Session& session, QueuePlace place) const {
  if (place == kNotQueued) return true;
  return place == session.queue.head() && (session.output.size() < sessions_.OutputLimit() ||
                                           session.closed() || session.blocked != nullptr);
}

resp::Reply* Replies::BeginReply(Session& session, const Request& request, QueuePlace place) {
  notifications_.BeforeCommand(session, request.sequence);
  const bool wanted = sessions_.TakesReply(session) && !request.mute && !session.closed();
  // This node reads these replies before the client gets them.
  const bool inspected = session.blocked != nullptr || session.epilogues.contains(request.sequence);
  request_ = request;
  spare_.clear();
  buffer_ = IsNext(session, place) && wanted && !inspected ? &session.output : &spare_;
  begin_ = buffer_->size();
  if (!wanted && !inspected) return nullptr;
  reply_ = resp::Reply(buffer_, request.protocol);
  size_t most = sessions_.memory().MostReplyBytes();
  // The replies that wait for another shard's link will each be copied into a frame.
  if (session.source == Source::kRelayed)
    most -= std::min<uint64_t>(most - kAlwaysFitsBytes, sessions_.memory().bytes() / 3);
  reply_.Limit(most);
  reply_.LimitValues(most, sessions_.memory().MostValueBytes(session));
  return &reply_;
}

void Replies::Executed(Session& session, QueuePlace place, Position position, bool logged) {
  session.NoteReply(reply_bytes());
  if (buffer_ == &spare_) {
    TakeBuffered(session, place, {std::exchange(spare_, {}), position, /*ran=*/true, logged});
  } else {
    if (place != kNotQueued) session.queue.PopExecuted(position);
    NoteEnd(session, request_.sequence, written(), position);
    if (!lent_.empty()) SendLent(session);
    sessions_.EndReply(session, request_.sequence, position, logged);
  }
  notifications_.AfterCommand(session);
  if (place != kNotQueued) Advance(session);
}

void Replies::SendLent(Session& session) {
  const std::string_view value = std::exchange(lent_, {});
  const size_t sent = around_.host().SendAhead(session, value);
  const size_t of_value = std::min(sent, value.size());
  std::string& output = session.output;
  output.reserve(output.size() + value.size() + resp::kLineEnd.size() - sent);
  output.append(value.substr(of_value)).append(resp::kLineEnd.substr(sent - of_value));
}

void Replies::TakeBuffered(Session& session, QueuePlace place, RequestQueue::Answer answer) {
  if (place == kNotQueued) return End(session, request_, answer);
  // Invalidations go straight into the output, so they can overtake a reply that waits.
  const bool is_next = IsNext(session, place);
  answer.untracked = !is_next;
  session.queue.SetAnswer(place, std::move(answer));
  is_next ? Pop(session) : sessions_.memory().Count(session);
}

// ---- other outcomes -----------------------------------------------------------------------------

void Replies::SetAnswer(Session& session, QueuePlace place, RequestQueue::Answer answer) {
  // This node will not see the write being applied, so earlier reads could not run before it.
  while (answer.ran && session.queue.HasReadBefore(place)) {
    SetError(session, session.queue.first_read(), kReadInDoubt);
  }
  session.queue.SetAnswer(place, std::move(answer));
  if (!IsNext(session, place)) sessions_.memory().Count(session);
}

void Replies::SetError(Session& session, QueuePlace place, std::string_view error) {
  std::string bytes;
  resp::Reply(&bytes, session.queue[place].request.protocol).Error(error);
  session.queue.SetAnswer(place, {std::move(bytes)});
}

void Replies::ExecutedElsewhere(Session& session, QueuePlace place, std::string bytes,
                                Position position, bool untracked) {
  session.NoteReply(bytes.size());
  SetAnswer(session, place,
            {std::move(bytes), position, /*ran=*/true, /*logged=*/false, untracked});
  Advance(session);
}

void Replies::Unknown(Session& session, QueuePlace place) {
  std::string bytes;
  resp::Reply(&bytes, session.queue[place].request.protocol).Error(kInDoubt);
  SetAnswer(session, place, {.bytes = std::move(bytes), .ran = true});
  Advance(session);
}

void Replies::Rejected(Session& session, QueuePlace place, std::string error) {
  session.NoteReply(error.size());
  SetAnswer(session, place, {std::move(error)});
  Advance(session);
}

void Replies::NotExecuted(Session& session, QueuePlace place, std::vector<std::string> argv) {
  session.queue.SetRetry(place, std::move(argv));
  Advance(session);
}

void Replies::ReadInDoubt(Session& session) {
  SetError(session, session.queue.first_read(), kReadInDoubt);
  Advance(session);
}

void Replies::RetryReads(Session& session) {
  if (session.queue.unanswered_reads() == 0) return;
  session.queue.RetryReads();
  Advance(session);
}

// ---- the exit -----------------------------------------------------------------------------------

void Replies::Advance(Session& session) {
  RequestQueue& queue = session.queue;
  while (!queue.empty()) {
    const RequestQueue::Item& head = queue[queue.head()];
    if (head.state == ItemState::kRetry) {
      if (!queue.AnyRanBehindHead()) {
        if (queue.in_flight() == 0) Retry(session);
        return;
      }
      SetError(session, queue.head(), kClusterDown);
    } else if (head.state == ItemState::kOpen) {
      if (head.kind != ItemKind::kDeferred) return;
      const BorrowedArgv argv = head.arguments();
      SetAnswer(session, queue.head(),
                {run_deferred_(session, head.request.With(argv), *head.row)});
    }
    if (!IsNext(session, queue.head())) {
      // Read more all the same: the client may write all its requests before it reads a reply.
      if (EndsWithVisit(session.stall)) sessions_.MarkDirty(session);
      return;
    }
    Pop(session);
  }
  NoticeIdle(session);
}

void Replies::Pop(Session& session) {
  const Request request = session.queue[session.queue.head()].request.With({});
  RequestQueue::Answer answer = session.queue.PopAnswered();
  End(session, request, answer);
}

void Replies::Retry(Session& session) {
  // A follower sees in its log that a former term's commands are lost, and forwards them again.
  const Destination& to = session.queue.destination();
  const bool here =
      to.kind != Destination::Kind::kRelayHost && to.kind != Destination::Kind::kLanes;
  const bool former_term = here && to.term != around_.member().core().term();
  const bool known_lost = IsBoundToTerm(session.source) && former_term;
  session.delayed |= former_term;
  std::vector<OwnedRequest> requests = session.queue.TakeAll();
  for (auto request = requests.rbegin(); request != requests.rend(); ++request) {
    if (known_lost) {
      session.link->Refuse(session, request->sequence);
    } else {
      sessions_.PutBack(session, std::move(*request));
    }
  }
  NoticeIdle(session);
}

// For a reply that was not written straight into the output.
void Replies::End(Session& session, const Request& request, RequestQueue::Answer& answer) {
  if (session.blocked != nullptr && blocked_.GoesOnWaiting(session, answer.bytes)) return;
  if (!session.epilogues.empty()) RunEpilogue(session, request.sequence, answer.bytes);
  if (answer.untracked) notifications_.tracking().Distrust(session);
  NoteEnd(session, request.sequence, answer.bytes, answer.position);
  if (!answer.bytes.empty() && !request.mute && !session.closed() &&
      sessions_.TakesReply(session)) {
    const bool moves = session.output.empty() && answer.bytes.size() > kKeptBufferBytes;
    moves ? session.output = std::move(answer.bytes) : session.output += answer.bytes;
  }
  if (answer.untracked) notifications_.tracking().Distrust(session);
  sessions_.EndReply(session, request.sequence, answer.position, answer.logged);
}

void Replies::NoteEnd(Session& session, uint64_t sequence, std::string_view reply,
                      Position position) {
  const OpenCall call = session.calls.End(sequence);
  if (call.audit > AuditScope::kNothing)
    audit_.RecordResult(session, sequence, call, reply, position);
  if (!CanGiveUp(session.source)) return;
  if (IsOwnClient(session.source)) stats_.CountReply(call, reply, position);
  const Micros now = around_.now().boot_us;
  const Micros waited = session.WaitedUs(now);
  session.replied_at = now;
  if (call.row == nullptr) return;
  // A script that sends SAVE or RAFT ADD expects that it takes long.
  if (waited >= kPausedUs && !call.row->Has(store::kFlagAdmin) && session.HasWork())
    session.NoteLongWait();
  // The latency of the requests behind a blocking command does not include its wait.
  if (!call.row->Has(store::kFlagBlocking)) return;
  session.input_at = now;
  if (call.since == OpenCall::kUntimed && waited > 0) session.calls.Restart(now);
}

void Replies::RunEpilogue(Session& session, uint64_t sequence, std::string& reply) {
  const auto epilogue = session.epilogues.extract(sequence);
  if (epilogue.empty()) return;
  if (!ExecEpilogue::WasExecuted(reply)) {
    if (std::optional<Login>& sender = epilogue.mapped().sender)
      access_.Restore(session, std::move(*sender));
    return;
  }
  epilogue.mapped().InsertWithheld(reply);
  for (Published& message : epilogue.mapped().messages) {
    notifications_.Publish(session, std::move(message));
  }
}

void Replies::NoticeIdle(Session& session) {
  if (session.Owed()) return;
  if (session.HasWork() || session.EndsWhenIdle()) sessions_.MarkDirty(session);
  if (session.closing()) sessions_.MarkOutput(session);
  if (session.link != nullptr) session.link->BecameIdle(session);
}

// ---- flow ---------------------------------------------------------------------------------------

void Replies::Resume(Stall why) {
  sessions_.Resume(why, [this](Session& session) {
    if (!GoesOn(session)) sessions_.MarkOutput(session);  // its socket may be read again
  });
}

// A client that does not read its replies gets no more of them, because they would pile up here. It
// goes on when they are sent.
bool Replies::GoesOn(const Session& session) const {
  return session.stall != Stall::kWait && TakesMore(session);
}

bool Replies::TakesMore(const Session& session) const {
  return OutputHasRoom(session) && (session.link == nullptr || session.link->HasRoom(session));
}

bool Replies::ExpectsLongReply(const Request& request, const store::CommandRow& row) const {
  constexpr size_t kShortReplyBytes = size_t{64} << 10;
  size_t bytes = 0;
  store::ForEachCommandIn(row, request.argv, [&](const store::CommandRow& one, store::Argv argv) {
    bytes += around_.machine().ExpectedReply(one, argv, request.database);
  });
  return bytes > kShortReplyBytes;
}

bool Replies::OutputHasRoom(const Session& session) const {
  return !session.killed() && session.output.size() < sessions_.OutputLimit();
}

}  // namespace kvorum::server
