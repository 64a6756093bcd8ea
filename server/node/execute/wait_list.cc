// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/wait_list.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace kvorum::server {

void WaitList::Begin(store::LocalCall& call, Micros deadline, Wait::Check check) {
  Session& session = call.session;
  OwnedRequest request{.argv = {call.argv.begin(), call.argv.end()},
                       .database = session.database,
                       .protocol = session.protocol,
                       .mute = call.mute,
                       .sequence = call.sequence};
  Begin(session, std::move(request), deadline, std::move(check));
  call.next = next::Later{};
}

void WaitList::Begin(Session& session, OwnedRequest request, Micros deadline, Wait::Check check) {
  waits_.push_back({&session, std::move(request), deadline, std::move(check)});
  sessions_.SetStall(session, Stall::kWait);
  session.queue.Hold();
}

void WaitList::Check() {
  std::erase_if(waits_, [this](Wait& wait) {
    Session& session = *wait.session;
    const bool expired = wait.deadline != 0 && around_.now().boot_us >= wait.deadline;
    // Nobody may ever end this wait otherwise. What the client has sent behind it does not run.
    if (session.hung_up && wait.deadline == 0) sessions_.Close(session, Closing::kAfterReplies);
    const bool gone = session.closed() || (session.closing() && wait.deadline == 0);
    std::string bytes;
    resp::Reply reply(&bytes, wait.request.protocol);
    const Wait::Answer answer = wait.check(reply, expired || gone);
    if (answer == Wait::Answer::kNotYet) return false;
    if (answer == Wait::Answer::kReplied && !session.closed()) {
      replies_.Answer(session, wait.request.With({}), std::move(bytes));
    } else if (answer == Wait::Answer::kElsewhere && !WaitsHere(session.source)) {
      session.link->Refuse(session,
                           wait.request.sequence);  // the client's node knows the new leader
    } else if (answer == Wait::Answer::kElsewhere) {
      sessions_.PutBack(session, std::move(wait.request));
    }
    sessions_.SetStall(session, Stall::kNone);
    replies_.Release(session);
    return true;
  });
}

bool WaitList::Unblock(Session& session, std::string_view reply) {
  const auto wait = std::find_if(waits_.begin(), waits_.end(),
                                 [&](const Wait& one) { return one.session == &session; });
  if (wait == waits_.end()) return false;
  wait->deadline = around_.now().boot_us;
  if (reply.starts_with('-')) {
    wait->check = [error = std::string(reply)](resp::Reply& out, bool /*last*/) {
      out.Raw(error);
      return Wait::Answer::kReplied;
    };
  }
  return true;
}

Micros WaitList::NextDeadline() const {
  Micros first = std::numeric_limits<Micros>::max();
  for (const Wait& wait : waits_) {
    if (wait.deadline != 0) first = std::min(first, wait.deadline);
  }
  return first;
}

}  // namespace kvorum::server
