// SPDX-License-Identifier: Apache-2.0
#include "server/node/scheduling/send_window.h"

#include <utility>

namespace kvorum::server {

bool SendWindow::Admit(Account& account, size_t bytes) {
  if (account.awaited_window == this) return false;
  Withdraw(account);  // its command has another route now
  const auto cost = static_cast<Nanos>(bytes);
  const bool is_visited = &account == visited_;
  if (IsOpen() && (queue_.empty() || (is_visited && quantum_ > 0))) {
    if (is_visited) quantum_ -= cost;
    queue_.Charge(account, cost);
    return true;
  }
  queue_.Join(account, cost, /*continues=*/is_visited && quantum_ < kQuantumNs);
  account.awaited_window = this;
  return false;
}

Account* SendWindow::VisitNext() {
  Account* const next = WantsTurn() ? &queue_.TakeNext() : nullptr;
  if (next != nullptr) next->awaited_window = nullptr;
  visited_ = next;
  quantum_ = kQuantumNs;
  return next;
}

void SendWindow::Withdraw(Account& account) {
  if (SendWindow* const window = std::exchange(account.awaited_window, nullptr))
    window->queue_.Leave(account);
}

}  // namespace kvorum::server
