// SPDX-License-Identifier: Apache-2.0
#include "server/node/forward/carried_replies.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {

void CarriedReplies::CarriedReply(Session& session, std::string_view bytes, bool mute,
                                  Position position) {
  session.position = position;
  // For WAIT, if this node leads by then: it must wait for everything that the client has seen.
  session.last_write = std::max(session.last_write, position.index);
  if (position.index != Index()) session.Confirm();
  session.NoteReply(bytes.size());
  if (bytes.starts_with('-')) stats_.CountError(session, bytes);
  if (!session.closed && !mute && sessions_.TakesReply(session)) {
    session.ReplyBuffer().append(bytes);
  }
  replies_.End(session, 0);
  replies_.Release(session, &OpenRequests::forwards);
}

void CarriedReplies::CarriedBack(Session& session, OwnedRequest request) {
  stats_.count().forwards_resent.Add();
  sessions_.PutBack(session, std::move(request));
  replies_.Release(session, &OpenRequests::forwards);
}

void CarriedReplies::CarriedUnknown(Session& session, resp::Protocol protocol, bool mute) {
  stats_.count().indoubt.Add();
  std::string bytes;
  resp::Reply(&bytes, protocol).Error(kInDoubt);
  CarriedReply(session, bytes, mute, {});
}

void CarriedReplies::CarriedRefused(Session& session, resp::Protocol protocol, bool mute) {
  std::string bytes;
  resp::Reply(&bytes, protocol).Error(kClusterDown);
  CarriedReply(session, bytes, mute, {});
}

}  // namespace kvorum::server
