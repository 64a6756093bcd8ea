// SPDX-License-Identifier: Apache-2.0
//
// Limits the bytes of commands that were sent to another node and have no outcome yet. That node
// holds several copies of them, and cannot stop reading a link that also carries Raft's messages.
// So further commands wait with their clients, whose sockets are then not read.
#pragma once

#include <cstddef>
#include <memory>

#include "server/config/limits.h"
#include "server/node/session/session.h"

namespace kvorum::server {

class SendWindow {
  struct Return {
    size_t bytes;
    void operator()(SendWindow* window) const { window->open_bytes_ -= bytes; }
  };

 public:
  // Counts until it is destroyed. It must not outlive the window.
  using Share = std::unique_ptr<SendWindow, Return>;

  [[nodiscard]] Share Take(size_t bytes) {
    open_bytes_ += bytes;
    return {this, Return{bytes}};
  }
  // While the window is open, a command of any size passes. A short one always does if it is its
  // client's only one, so that the pipelines of other clients cannot starve it. So does one of the
  // node itself: the open commands may be waiting for the end of its MIGRATE.
  [[nodiscard]] bool Admits(const Session& session, const Request& request) const {
    return open_bytes_ < kCarriedBytes ||
           (!session.Owed() && (request.bytes() <= kShortBytes || session.login.name.empty()));
  }

 private:
  static constexpr size_t kShortBytes = 1024;

  size_t open_bytes_ = 0;
};

}  // namespace kvorum::server
