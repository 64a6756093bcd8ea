// SPDX-License-Identifier: Apache-2.0
//
// Faults, drawn from a seed. Each kind has several forms, begins at a random moment, lasts a random
// time, and overlaps with others. It knows nothing of clients.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"
#include "base/time.h"
#include "tests/chaos/arena.h"

namespace kvorum::chaos {

enum class Fault : uint8_t {
  kKill,     // kill -9 of the leader, one, some or all nodes; at a moment, or at a call to the disk
  kPower,    // the same, and all or some unsynced data are lost
  kStop,     // SIGSTOP, SIGCONT
  kRestart,  // SIGTERM one after the other
  kPartition,  // all forms of partitions
  kReset,      // links are reset, also in the middle of a frame, or refused for a while
  kSlowLink,   // delay, jitter, little bandwidth
  kDisk,       // slow, failing, full
  kClock,      // the wall clock jumps
  kMembers,    // a member, living or dead, is removed, and another one joins in its place. New
               // members are reached without the proxies, so faults of links do not affect them
};

inline constexpr Fault kAllFaults[] = {Fault::kKill,     Fault::kPower,     Fault::kStop,
                                       Fault::kRestart,  Fault::kPartition, Fault::kReset,
                                       Fault::kSlowLink, Fault::kDisk,      Fault::kClock};
// "churn": members come and go, and processes, disks and clocks fail.
inline constexpr Fault kMemberFaults[] = {Fault::kMembers, Fault::kMembers, Fault::kMembers,
                                          Fault::kKill,    Fault::kPower,   Fault::kStop,
                                          Fault::kRestart, Fault::kDisk,    Fault::kClock};

std::string NameOf(Fault fault);
// Parses "kill,power", "all" (except members) or "churn". Nothing: a word is unknown.
std::optional<std::vector<Fault>> ParseFaults(const std::string& text);

class Nemesis {
 public:
  Nemesis(Arena& arena, std::vector<Fault> faults, uint64_t seed, bool talkative);

  // Causes faults for so long. Returns findings that no fault explains.
  std::vector<std::string> Run(Micros duration);
  // Ends all faults, and starts every node. Returns findings, too.
  std::vector<std::string> Heal();

  [[nodiscard]] const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  struct Active {
    Micros until;
    std::function<void()> end;
  };

  void Begin(Fault fault);
  void BeginKill();
  void BeginPower();
  void BeginStop();
  void BeginRestart();
  void BeginPartition();
  void BeginReset();
  void BeginSlowLink();
  void BeginDisk();
  void BeginClock();
  void BeginMembers();
  void SettleMembers();
  void Throttle(const std::vector<int>& nodes);
  void Flap();
  void Shape(int shape);
  void Say(const std::string& what);
  // Calls `end` after a random time.
  void During(Micros least, Micros most, std::function<void()> end);
  void StartLater(const std::vector<int>& nodes);
  void EndDue(Micros now);
  void Look();

  [[nodiscard]] int AnyNode();
  [[nodiscard]] int LeaderOrAny();
  // One node (often the leader), a minority, or all of them.
  [[nodiscard]] std::vector<int> Victims();
  // All nodes in random order.
  [[nodiscard]] std::vector<int> Shuffled();

  Arena& arena_;
  std::vector<Fault> faults_;
  Rng random_;
  bool talkative_;
  std::vector<Active> active_;
  std::set<int> unsettled_;  // seats whose member may be removed or not added
  std::vector<std::string> findings_;
  std::map<std::string, uint64_t> counts_;
};

}  // namespace kvorum::chaos
