// SPDX-License-Identifier: Apache-2.0
//
// Limits the bytes of commands that were sent to another node and have no outcome yet. That node
// holds several copies of them, and cannot stop reading a link that also carries Raft's messages.
// So further commands wait with their clients, whose sockets are then not read.
//
// Those clients share the window by their bytes, each of which counts as a nanosecond.
#pragma once

#include <cstddef>
#include <memory>

#include "server/config/limits.h"
#include "server/node/scheduling/fair_queue.h"

namespace kvorum::server {

class SendWindow {
  struct Return {
    size_t bytes;
    void operator()(SendWindow* window) const { window->open_bytes_ -= bytes; }
  };

 public:
  // Counts until it is destroyed. It must not outlive the window.
  using Share = std::unique_ptr<SendWindow, Return>;

  explicit SendWindow(const SchedulerFacts& facts) : queue_(Resource::kLink, facts) {}

  [[nodiscard]] Share Take(size_t bytes) {
    open_bytes_ += bytes;
    return {this, Return{bytes}};
  }
  // While the window is open, a command of any size passes, but not past a client that waits.
  // False: the account is in this window's queue now.
  [[nodiscard]] bool Admit(Account& account, size_t bytes);
  // Gives the next waiting account a quantum, until the next call. nullptr: none may go now.
  Account* VisitNext();
  [[nodiscard]] bool WantsTurn() const { return !queue_.empty() && IsOpen(); }
  [[nodiscard]] size_t open_bytes() const { return open_bytes_; }
  [[nodiscard]] const FairQueue& queue() const { return queue_; }
  // From whichever window it waits for.
  static void Withdraw(Account& account);

 private:
  [[nodiscard]] bool IsOpen() const { return open_bytes_ < kCarriedBytes; }

  size_t open_bytes_ = 0;
  FairQueue queue_;
  const Account* visited_ = nullptr;
  Nanos quantum_ = 0;  // what is left of it
};

}  // namespace kvorum::server
