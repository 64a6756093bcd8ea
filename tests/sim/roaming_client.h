// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/model/text.h"
#include "tests/sim/talker.h"

namespace kvorum::sim {

// A client that repeats requests at changing nodes until it is destroyed. It gives up a connection
// that stays silent.
class RoamingClient {
 public:
  struct Request {
    Talker::Words words;
    Talker::Hear done = [](const std::string&) {};
  };

  RoamingClient(Lab& lab, std::function<Request()> next) : lab_(lab), next_(std::move(next)) {
    Tick();
  }

 private:
  void Tick() {
    EventQueue& events = lab_.world().events();
    events.After(lab_.Random(2'000, 30'000), [this, alive = std::weak_ptr(alive_)] {
      if (!alive.expired()) Tick();
    });
    const bool is_answered = model::ReadReply(reply_).type != 0;
    if (!is_answered && talker_ && !talker_->closed() && events.now() < sent_at_ + 400'000) return;
    if (is_answered) request_.done(reply_);
    const std::vector<NodeId>& nodes = lab_.world().Ids();
    if (!is_answered || lab_.rng.OneIn(1, 10))
      talker_.emplace(lab_, nodes[lab_.rng.Below(nodes.size())]);
    reply_.clear();
    request_ = next_();
    sent_at_ = events.now();
    talker_->Say(request_.words, [this](const std::string& bytes) { reply_ += bytes; });
  }

  Lab& lab_;
  std::function<Request()> next_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
  std::optional<Talker> talker_;
  Request request_;
  std::string reply_;
  Micros sent_at_ = 0;
};

}  // namespace kvorum::sim
