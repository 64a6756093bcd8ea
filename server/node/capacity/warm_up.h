// SPDX-License-Identifier: Apache-2.0
//
// A member that has started or loaded a snapshot does not know when or how often its keys were
// used, so it would evict the wrong ones as the leader. Once it has caught up, it copies that from
// another member (store/keyspace/use_copy.h), first of all from the leader. If that member stops
// or has no copy itself, the next one continues at the same place.
//
// A member that was paused, cut off or far behind has missed reads, and has applied writes late.
// It copies again, but stays ready meanwhile.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "server/node/context/peer_message.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class WarmUp {
 public:
  explicit WarmUp(Surroundings& around) : around_(around) {}

  // Call it every few milliseconds. Each call sends one page to each member that has asked.
  void Tend(bool caught_up);
  void OnQuery(NodeId from, const UseQuery& query);
  void OnAnswer(NodeId from, const UseAnswer& answer);

  // This node is a cache, and still lacks the uses of some keys.
  [[nodiscard]] bool IsCopying() const { return !IsWarm() && NeedsUses(); }
  [[nodiscard]] bool is_sending() const { return !readers_.empty(); }

 private:
  struct Copy {
    uint64_t loads = 0;  // store::Machine::loads
    store::UseCursor next{};
    bool has_ended = false;
    NodeId source{};
    int unanswered = 0;  // queries to that source
    Micros ask_at = 0;
    std::set<NodeId> passed_over{};
    bool is_refresh = false;
  };
  struct Absence {
    Term term;  // at its beginning
    Micros until = 0;
  };
  struct Reader {
    store::UseCursor next;
    int pages = 0;
  };

  [[nodiscard]] bool IsWarm() const {
    return (copy_.has_ended || copy_.is_refresh) && copy_.loads == around_.machine().loads();
  }
  [[nodiscard]] bool NeedsUses() const;
  [[nodiscard]] NodeId ChooseSource() const;
  void RefreshAfterAbsence(bool caught_up, Micros elapsed);
  void Ask();
  void SendPages();

  Surroundings& around_;
  Copy copy_;
  std::optional<Absence> absence_;
  Micros tended_at_ = 0;
  Term tended_term_;
  Micros refresh_at_ = 0;  // not before
  std::map<NodeId, Reader> readers_;
};

}  // namespace kvorum::server
