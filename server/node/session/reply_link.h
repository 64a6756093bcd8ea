// SPDX-License-Identifier: Apache-2.0
//
// Takes the replies of a session whose client is connected to another node. Sessions with a socket
// have no link: the reactor sends their output.
#pragma once

#include <cstdint>

namespace kvorum::server {

struct Session;

class ReplyLink {
 public:
  // The reply to this request is at the end of the session's output. `logged`: it comes from
  // applying the request's log entry.
  virtual void ReplyEnded(Session& session, uint64_t sequence, bool logged) = 0;
  // The request was not executed. The client's node decides what to do with it.
  virtual void Refuse(Session& session, uint64_t sequence) = 0;
  // The session has output, or is to be closed.
  virtual void OutputMarked(Session& session) = 0;
  // Whether the link takes more replies of this session.
  [[nodiscard]] virtual bool HasRoom(const Session& session) const = 0;
  // While it is full, a request with a long reply runs only if AdmitLong says so.
  [[nodiscard]] virtual bool IsFull(const Session& /*session*/) const { return false; }
  virtual bool AdmitLong(Session& /*session*/) { return true; }
  // The session may have nothing left to do.
  virtual void BecameIdle(Session& session) = 0;

 protected:
  ~ReplyLink() = default;
};

}  // namespace kvorum::server
