// SPDX-License-Identifier: Apache-2.0
//
// A standalone client of a scenario that has one request under way at a time. Its requests are not
// in the history, so the scenario judges the replies.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "resp/reply.h"
#include "tests/sim/lab.h"

namespace kvorum::sim {

class Talker {
 public:
  using Words = std::vector<std::string>;
  // Gets "" if the connection has ended. A subscriber goes on getting its messages.
  using Hear = std::function<void(const std::string& reply)>;

  Talker(Lab& lab, NodeId at, server::PortKind port = server::PortKind::kProxy)
      : lab_(lab), at_(at) {
    const std::weak_ptr<State> state = state_;
    const auto tell = [state](const std::string& bytes) {
      const std::shared_ptr<State> alive = state.lock();
      if (alive == nullptr) return;
      alive->closed |= bytes.empty();
      if (const Hear hear = alive->hear) hear(bytes);
    };
    connection_ = lab.node(at).Connect(port, tell, [tell] { tell(""); });
    state_->closed = connection_ == 0;
  }

  [[nodiscard]] bool closed() const { return state_->closed; }
  void Close() {
    if (!std::exchange(state_->closed, true)) lab_.node(at_).Disconnect(connection_);
  }
  // Does nothing if the connection has ended.
  void Say(const Words& words, Hear hear) {
    if (closed()) return;
    state_->hear = std::move(hear);
    std::string bytes;
    resp::Reply request(&bytes, resp::Protocol::kResp2);
    request.Array(words.size());
    for (const std::string& word : words) request.Bulk(word);
    lab_.node(at_).SendBytes(connection_, bytes);
  }
  // Runs the world until the reply is there.
  std::string Ask(const Words& words, Micros patience = 8'000'000) {
    const auto reply = std::make_shared<std::string>();
    Say(words, [reply](const std::string& bytes) { *reply += bytes; });
    lab_.Until([&] { return closed() || reply->ends_with("\r\n"); }, patience);
    return *reply;
  }

 private:
  struct State {
    Hear hear;
    bool closed = false;
  };

  Lab& lab_;
  NodeId at_;
  uint64_t connection_ = 0;
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

// The bulk strings in these replies. None of them may have a line end.
inline std::vector<std::string> BulksIn(std::string_view replies) {
  std::vector<std::string> bulks;
  for (bool is_bulk = false; !replies.empty();) {
    const std::string_view line = replies.substr(0, replies.find("\r\n"));
    replies.remove_prefix(std::min(line.size() + 2, replies.size()));
    if (is_bulk) bulks.emplace_back(line);
    is_bulk = !is_bulk && line.starts_with('$') && line != "$-1";
  }
  return bulks;
}

}  // namespace kvorum::sim
