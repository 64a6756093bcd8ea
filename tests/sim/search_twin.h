// SPDX-License-Identifier: Apache-2.0
//
// Clients that send random queries to any node and port, and compare each reply byte for byte with
// that of one machine with the same data. Queries pause for writes, and for nothing else.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "store/machine.h"
#include "tests/sim/talker.h"
#include "tests/store/search_model.h"

namespace kvorum::sim {

class SearchTwin {
 public:
  // With `has_faults`, a query may get an error or no reply, and no key is written twice.
  SearchTwin(Lab& lab, bool has_faults);

  void WriteSomething();
  // The step may delete the documents, so no slots may be moving.
  void ChangeDefinitions();
  // No request goes to a node between these two calls.
  void Avoid(NodeId id);
  void Admit(NodeId id) { avoided_.erase(id); }
  void AwaitReplies();
  [[nodiscard]] size_t answers() const { return answers_; }

 private:
  using Words = Talker::Words;

  struct Asker {
    std::optional<Talker> talker;  // nothing: no query is open
    resp::Protocol protocol = resp::Protocol::kResp2;
    Words query;
    std::string expected;  // with all pages of a cursor
    std::string pages;
    std::shared_ptr<std::string> heard;
    Micros sent_at = 0;
  };

  NodeId AnyNode();
  server::PortKind AnyPort();
  std::string RunAtTwin(const Words& words, resp::Protocol protocol = resp::Protocol::kResp2);
  void Change(const Words& words, server::PortKind port = server::PortKind::kProxy);
  void Define();
  Words DrawQuery();
  void Tick();
  void Begin(Asker& asker);
  void Send(Asker& asker, const Words& words);
  void Judge(Asker& asker);

  Lab& lab_;
  bool has_faults_;
  store::search_model::Generator draw_;
  store::Machine twin_{{}};
  std::deque<Asker> askers_{3};
  std::set<NodeId> avoided_;
  bool is_paused_ = false;
  size_t writes_ = 0;
  size_t answers_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace kvorum::sim
