// SPDX-License-Identifier: Apache-2.0
//
// The objects that all parts of a node use: its configuration, its member of the Raft group with
// the state, and the way out to peers and people. A part gets this and not the node, so its limits
// are easy to see.
#pragma once

#include <utility>

#include "base/time.h"
#include "replica/member.h"
#include "server/config/config.h"
#include "server/node/context/event_log.h"
#include "server/node/context/seams.h"
#include "server/startup/startup_result.h"
#include "store/machine.h"

namespace kvorum::server {

// The node's thread.
class Surroundings {
 public:
  // All of these must outlive this object. `member` may be constructed later.
  Surroundings(Config& config, store::Machine& machine, replica::Member& member,
               const NodeSeams& seams, StartupResult startup, Micros started_at)
      : config_(config),
        machine_(machine),
        member_(member),
        seams_(seams),
        startup_(std::move(startup)),
        started_at_(started_at) {}
  Surroundings(const Surroundings&) = delete;
  Surroundings& operator=(const Surroundings&) = delete;

  [[nodiscard]] Config& config() const { return config_; }
  [[nodiscard]] const StartupResult& startup() const { return startup_; }
  [[nodiscard]] store::Machine& machine() const { return machine_; }
  [[nodiscard]] replica::Member& member() const { return member_; }
  [[nodiscard]] PeerWire& wire() const { return seams_.wire; }
  [[nodiscard]] Host& host() const { return seams_.host; }
  [[nodiscard]] replica::Stopwatch& stopwatch() const { return seams_.stopwatch; }
  [[nodiscard]] EntryArchive* archive() const { return seams_.archive; }     // may be null
  [[nodiscard]] disk::Files* directory() const { return seams_.directory; }  // may be null
  [[nodiscard]] const disk::Acquaintances* acquaintances() const {           // may be null
    return seams_.acquaintances;
  }
  // The incarnation with which this node has met that id. 0: never met.
  [[nodiscard]] uint64_t IncarnationOf(NodeId id) const {
    return seams_.acquaintances == nullptr ? 0 : seams_.acquaintances->KnownAs(id);
  }
  [[nodiscard]] Now now() const { return member_.now(); }
  [[nodiscard]] Micros started_at() const { return started_at_; }
  [[nodiscard]] Micros UptimeUs() const { return now().boot_us - started_at_; }
  // Microseconds since 1970, for TIME. Between two milliseconds of the wall clock, the boot clock
  // counts.
  [[nodiscard]] int64_t WallMicros() {
    const int64_t wall = now().wall_ms * 1000;
    const int64_t guess = now().boot_us + boot_to_wall_;
    if (guess >= wall && guess < wall + 1000) return guess;
    if (guess >= wall + 1000 && guess < wall + 2000)
      return wall + 999;  // the next millisecond is near
    boot_to_wall_ = wall - now().boot_us;
    return wall;
  }

  // Recorded for RAFT EVENTS and the file of events.
  void Happened(replica::Event event) {
    seams_.host.Record(
        EventLog::Line(config_.node_id, events_.Add(now().wall_ms, std::move(event))));
  }
  // This node cannot go on, so the process ends.
  void Halt(const Status& why) {
    Happened({"halts", member_.core().term(), {{"why", why.message()}}});
    seams_.host.Halt(why);
  }
  [[nodiscard]] const EventLog& events() const { return events_; }

 protected:
  ~Surroundings() = default;

 private:
  Config& config_;
  store::Machine& machine_;
  replica::Member& member_;
  NodeSeams seams_;
  StartupResult startup_;
  Micros started_at_;
  EventLog events_;
  Micros boot_to_wall_ = 0;
};

}  // namespace kvorum::server
