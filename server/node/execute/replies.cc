// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/replies.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "server/config/limits.h"

namespace kvorum::server {

void Replies::End(Session& session, uint64_t sequence, bool logged) {
  if (session.blocked != nullptr && blocked_.GoesOnWaiting(session)) return;
  ++session.commands;
  if (session.link != nullptr) return session.link->ReplyEnded(session, sequence, logged);
  sessions_.MarkOutput(session);
}

// The session has got a reply that it waited for.
void Replies::Release(Session& session, uint32_t OpenRequests::* count) {
  KV_CHECK(session.open.*count > 0);
  --(session.open.*count);
  if (session.Owed()) return;
  if (session.HasWork() || session.input_ended) sessions_.MarkDirty(session);
  if (session.closing) sessions_.MarkOutput(session);
  if (session.link != nullptr) session.link->BecameIdle(session);
}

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
  return !session.kill_now && session.output.size() < around_.config().output_soft_limit &&
         (session.link == nullptr || session.link->HasRoom(session));
}

// Whether the read must wait, because its reply has no room, or because an earlier read was put
// back and comes first.
bool Replies::MustWait(const Session& session, uint64_t sequence) const {
  const bool behind = !session.backlog.empty() && session.backlog.front().sequence < sequence;
  return behind || !TakesMore(session);
}

// The size of a reply is known only when it exists, and then it must be accepted. So a session only
// asks for as many replies as should fit, judged by recent ones.
size_t Replies::Allowed(const Session& session) const {
  if (session.largest_reply == 0) return kFirstForwards;
  return std::clamp<size_t>(around_.config().output_soft_limit / session.largest_reply, 1,
                            kForwardsPerSession);
}

}  // namespace kvorum::server
