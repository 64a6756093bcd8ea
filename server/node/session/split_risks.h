// SPDX-License-Identifier: Apache-2.0
//
// Remembers the recent requests that would fail after a shard split.
// Followers report theirs to the leader, which shows them in the dry run of RAFT DIVIDE.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "server/node/session/sessions.h"

namespace kvorum::server {

// The node's thread.
class SplitRisks {
 public:
  enum class Kind : uint8_t {
    kSeveralSlots,
    kSplittableCommand,
    kSplittableTransaction,
    kFlush,
    kWholeInTransaction,
    kWholeInScript,
    kBroadcastTracking,
    kOneShardOnly,
  };
  // Also for scripts whose client is not known.
  static constexpr std::string_view kUndeclaredKeys = "a script or SORT";

  SplitRisks(Surroundings& around, Statistics& stats, const Sessions& sessions)
      : around_(around), stats_(stats), sessions_(sessions) {}

  // Also for requests that a setting allows now. `command` must outlive this object. `session` may
  // be null.
  void Note(Kind kind, std::string_view command, const Session* session);
  // Call it once a turn.
  void Tend();
  void OnReport(NodeId from, SplitRiskReport report);

  // Those of all members from the last ten minutes, this node's first.
  [[nodiscard]] std::vector<SplitRisk> Recent();

 private:
  struct Noted {
    Kind kind;
    std::string_view command;
    Micros at = 0;
    std::string client{};
  };
  struct Report {
    Micros at = 0;
    SplitRiskReport said;
  };

  void Remember(Kind kind, std::string_view command, const Session* session);
  void LookAtSessions();
  [[nodiscard]] std::vector<SplitRisk> Own() const;
  void AddMissingSettings(std::vector<SplitRisk>& risks) const;

  Surroundings& around_;
  Statistics& stats_;
  const Sessions& sessions_;
  std::vector<Noted> noted_;  // one for each kind and command
  std::map<NodeId, Report> reports_;
  Micros tend_at_ = 0;
};

}  // namespace kvorum::server
