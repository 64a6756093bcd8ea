// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/sessions.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {

namespace {

// Behind a load balancer, an id may be used at another node, and must name nobody there. So ids
// come in blocks, whose remainder by a prime tells the nodes apart. Nodes with the same remainder
// count from far apart. Ids rise, and stay below 2^53 for JavaScript.
uint64_t ClientId(NodeId node, uint64_t opened_before) {
  constexpr uint64_t kPrime = 8191;
  constexpr uint64_t kBlock = 100'000;
  const uint64_t number = node.value() - 1;
  const uint64_t count = ((number / kPrime % 1021) << 29) + opened_before;
  return (count / kBlock * kPrime + number % kPrime) * kBlock + count % kBlock + 1;
}

}  // namespace

Session& Sessions::Open(Source source, PortKind kind, ReplyLink* link) {
  const Config& config = around_.config();
  const Micros now = around_.now().boot_us;
  auto session = std::make_unique<Session>();
  session->id = ClientId(config.node_id, opened_++);
  session->account.session = session.get();
  session->source = source;
  session->kind = kind;
  session->link = link;
  session->opened_at = session->stranger_since = session->last_active = session->input_at = now;
  resp::ParserLimits limits;
  limits.max_bulk_bytes = config.proto_max_bulk_len;
  limits.max_argument_bytes_total =
      std::clamp(2 * limits.max_bulk_bytes, resp::kDefaultRequestBytes, kMaxRequestBytes);
  session->parser.SetLimits(limits);
  if (IsOwnClient(source)) {
    count_.connections.Add(1);
    count_.connections_total.Add();
  }
  Session& opened = *session;
  all_.emplace(opened.id, std::move(session));
  return opened;
}

Session* Sessions::FindClient(uint64_t id) const {
  const auto found = all_.find(id);
  const bool there =
      found != all_.end() && !found->second->closed() && IsListed(found->second->source);
  return there ? found->second.get() : nullptr;
}

// ---- work ---------------------------------------------------------------------------------------

void Sessions::MarkDirty(Session& session) {
  if (!session.closed() && session.lists.dirty.Set()) dirty_.push_back(&session);
}

std::span<Session* const> Sessions::TakeDirty() {
  visited_.clear();
  visited_.swap(dirty_);
  return visited_;
}

void Sessions::ReturnDirty(std::span<Session* const> sessions) {
  dirty_.insert(dirty_.begin(), sessions.begin(), sessions.end());
}

void Sessions::PutBack(Session& session, OwnedRequest request) {
  KeepStalled(session, std::move(request));
  MarkDirty(session);
}

void Sessions::KeepStalled(Session& session, OwnedRequest request) {
  // A command that waited for its reply is decided again. One that is stalled stays so.
  if (session.blocked != nullptr && session.stall == Stall::kWait) SetStall(session, Stall::kNone);
  session.backlog.Insert(std::move(request));
}

void Sessions::GrantMemory() {
  if (!memory_.has_waiters()) return;
  for (Session* const session : memory_.FindBlockers(all_, around_.now().boot_us)) Evict(*session);
  for (Session* const session : memory_.ServeWaiters()) {
    MarkDirty(*session);
    MarkOutput(*session);  // its socket may be read again
  }
}

// A short command always passes if it is its client's only one. So does one of the node itself: the
// open commands may be waiting for the end of its MIGRATE.
bool Sessions::MaySend(SendWindow& window, Session& session, const Request& request) {
  const bool passes =
      !session.Owed() && (request.bytes() <= kLoneRequestBytes || session.login.name.empty());
  if (passes) SendWindow::Withdraw(session.account);
  return passes || window.Admit(session.account, request.bytes());
}

void Sessions::CountWaiting() {
  const std::array<size_t, kAdmissionResources.size()> waiting{
      scheduler_.Waiting(Resource::kTurn), scheduler_.Waiting(Resource::kLog),
      scheduler_.Waiting(Resource::kLink), memory_.waiting_requests(), memory_.waiting_replies()};
  const Micros passed = Time() - std::exchange(counted_at_, Time());
  for (size_t i = 0; i < waiting.size(); ++i) {
    NodeCounters::Admission& count = count_.admission[i];
    const int64_t before = count.waiting.Get();
    if (before == 0 && waiting[i] == 0) continue;
    count.waited_us.Add(static_cast<uint64_t>(before * passed));
    count.waiting.Set(static_cast<int64_t>(waiting[i]));
  }
}

std::optional<size_t> Sessions::UncommittedBytes() const {
  const raft::Core& core = around_.member().core();
  return core.IsLeader() ? std::optional(core.uncommitted_bytes()) : std::nullopt;
}

Workload Sessions::WorkloadOf(const Account& account) const {
  const Session& session = *account.session;
  return {session.queue.in_flight(), session.Unparsed().size(), session.backlog.bytes()};
}

// ---- stalls -------------------------------------------------------------------------------------

void Sessions::SetStall(Session& session, Stall why) {
  const bool parked = session.stall == Stall::kParked;
  if (parked != (why == Stall::kParked)) count_.parked.Add(parked ? -1 : 1);
  session.stall = why;
}

void Sessions::Suspend(Session& session, Stall why) {
  SetStall(session, why);
  if (session.lists.stalled.Set()) stalled_.push_back(&session);
}

Verdict Sessions::Stalled(Session& session, Stall why) {
  if (EndsWithVisit(why)) {
    SetStall(session, why);
  } else {
    Suspend(session, why);
  }
  return Verdict::kStalled;
}

void Sessions::Resume(Stall why, const std::function<void(Session&)>& visit) {
  std::erase_if(stalled_, [&](Session* session) {
    if (session->stall != why && !session->closed()) return false;
    session->lists.stalled.Clear();
    SetStall(*session, Stall::kNone);
    visit(*session);
    MarkDirty(*session);
    return true;
  });
}

bool Sessions::Park(Session& session, uint64_t sequence, ParkCause cause) {
  const Micros now = around_.now().boot_us;
  session.parked_at_ = park_timers_.Start(session, sequence, cause, now);
  if (now >= ParkedUntil(session)) return false;
  if (session.stall != Stall::kParked) count_.parked_total.Add();
  Suspend(session, Stall::kParked);
  return true;
}

// A forwarded command also waits at its client's node, which sends the error.
Micros Sessions::ParkedUntil(const Session& session) const {
  return WaitsHere(session.source) ? session.parked_at_ + park_timeout_
                                   : std::numeric_limits<Micros>::max();
}

void Sessions::ResumeExpired() {
  const Micros now = around_.now().boot_us;
  std::erase_if(stalled_, [&](Session* session) {
    if (session->stall != Stall::kHeld || now < session->retries.held_until()) return false;
    session->lists.stalled.Clear();
    SetStall(*session, Stall::kNone);
    MarkDirty(*session);
    return true;
  });
  for (Session* session : stalled_) {
    if (session->stall == Stall::kParked && now >= ParkedUntil(*session)) MarkDirty(*session);
  }
}

Micros Sessions::NextExpiry() const {
  Micros next = std::numeric_limits<Micros>::max();
  for (const Session* session : stalled_) {
    if (session->stall == Stall::kHeld) next = std::min(next, session->retries.held_until());
    if (session->stall != Stall::kParked || session->backlog.empty()) continue;
    next = std::min(next, ParkedUntil(*session));
  }
  return next;
}

// ---- output -------------------------------------------------------------------------------------

void Sessions::MarkOutput(Session& session) {
  count_.output_peak.Note(session.output.size());
  memory_.Count(session);
  if (session.closed()) return;
  if (session.link != nullptr) return session.link->OutputMarked(session);
  if (session.lists.output.Set()) outputs_.push_back(&session);
}

void Sessions::Flush(const std::function<void(Session&)>& flush) {
  flushed_.clear();
  flushed_.swap(outputs_);
  for (Session* session : flushed_) {
    session->lists.output.Clear();
    if (!session->output_held || session->killed()) flush(*session);
  }
}

bool Sessions::TakesReply(Session& session) {
  replying_ = 0;
  EvictIfOverLimit();
  replying_ = session.id;
  return !session.killed();
}

void Sessions::EndReply(Session& session, uint64_t sequence, Position position, bool logged) {
  session.position = position;
  ++session.commands;
  session.account.used += kRequestNs;
  memory_.ReplyEnded(session, sequence);
  if (observer_) observer_(session, sequence);
  if (session.link != nullptr) return session.link->ReplyEnded(session, sequence, logged);
  MarkOutput(session);
}

void Sessions::Push(Session& session, std::string_view bytes) {
  if (session.killed() || !session.authenticated) return;
  memory_.Count(session);
  if (session.pushed_bytes > around_.config().output_hard_limit) {
    NoteUnread(session);
    return KillAndFree(session);
  }
  session.output.append(bytes);
  session.pushed_bytes += bytes.size();
  MarkOutput(session);
  EvictIfOverLimit();
}

void Sessions::NoteUnread(const Session& session) {
  count_.output_disconnections.Add();
  around_.host().LogRarely(Host::Nuisance::kUnreadReplies,
                           "Closing client that does not read its replies (output buffer limit): " +
                               session.peer_address + " with " +
                               std::to_string(session.output.size()) + " bytes");
}

void Sessions::Evict(Session& session) {
  around_.host().LogRarely(Host::Nuisance::kClientMemory,
                           "Evicting client " + session.peer_address + " with " +
                               std::to_string(session.counted_bytes) +
                               " bytes of buffers: all clients exceed maxmemory-clients");
  count_.evicted_clients.Add();
  session.evicted = true;
  evicted_bytes_ += session.counted_bytes;
  KillAndFree(session);
}

// A limit that the operator has set holds exactly.
void Sessions::FollowData() {
  const size_t bytes = around_.machine().HeapBytes();
  data_peak_.Age(around_.now().boot_us);
  data_peak_.Note(bytes);
  memory_.SetFreed(around_.config().maxmemory_clients ? 0 : data_peak_.bytes() - bytes);
}

void Sessions::Evict() {
  FollowData();
  if (!memory_.MayBeOverLimit()) return;
  for (Session* const session : memory_.ChooseVictims(all_, around_.now().boot_us)) Evict(*session);
  // One turn can evict many times the limit.
  if (evicted_bytes_ > memory_.bytes() / 2) ReleaseEvicted();
}

// A push can come in the middle of a command, whose reply must stay where it is.
void Sessions::KillAndFree(Session& session) {
  Close(session, Closing::kNow);
  if (session.id != replying_ && session.id != interrupted_) std::string().swap(session.output);
  session.queue.TruncateAnswers();
  for (auto& [sequence, epilogue] : session.epilogues) epilogue.withheld.clear();
}

// ---- the end ------------------------------------------------------------------------------------

void Sessions::Close(Session& session, Closing when) {
  if (when <= session.closing_) return;
  session.closing_ = when;
  if (when == Closing::kWhenIdle) return MarkDirty(session);
  memory_.RequestArrived(session);
  if (session.killed()) {
    memory_.ReplyEnded(session, UINT64_MAX);
    memory_.Count(session);
    scheduler_.Forget(session.account);
  }
  if (when == Closing::kDone) return closed_.push_back(&session);
  if (when == Closing::kNow) killed_.push_back(&session);
  MarkOutput(session);
}

// Clients that are evicted and reconnect leave freed buffers behind faster than the allocator
// returns them by itself.
void Sessions::FreeClosed() {
  WithdrawKilled();
  bool evicted = false;
  std::erase_if(closed_, [&](Session* session) {
    if (session->Owed() || session->lists.Any()) return false;
    memory_.Forget(*session);
    park_timers_.Forget(*session);
    evicted |= session->evicted;
    all_.erase(session->id);
    return true;
  });
  if (evicted) ReleaseEvicted();
}

void Sessions::ReleaseEvicted() {
  evicted_bytes_ = 0;
  around_.host().ReleaseFreedMemory();
}

}  // namespace kvorum::server
