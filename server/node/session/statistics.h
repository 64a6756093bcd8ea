// SPDX-License-Identifier: Apache-2.0
//
// Counts clients and commands of a node, for INFO, LATENCY HISTOGRAM and the metrics. A request is
// counted at its client's node, when it gets its reply, so sums over all nodes are right. Any
// thread may read counters and histograms. The rest belongs to the node's thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/stats.h"
#include "base/time.h"
#include "server/node/context/peer_message.h"
#include "server/node/context/surroundings.h"
#include "server/node/session/open_calls.h"
#include "server/node/session/profiler.h"
#include "server/node/session/rates.h"
#include "server/node/session/recent_peak.h"
#include "store/command/command.h"

namespace kvorum::server {

// The errors that the metrics count separately. Scripts can invent any number of others.
inline constexpr std::string_view kErrorCodes[] = {
    "BUSYGROUP", "BUSYKEY",    "CLUSTERDOWN", "CROSSSLOT", "ERR",       "EXECABORT", "INDOUBT",
    "LOADING",   "MASTERDOWN", "MISCONF",     "MOVED",     "NOAUTH",    "NOGROUP",   "NOPERM",
    "NOSCRIPT",  "OOM",        "READONLY",    "TRYAGAIN",  "WRONGPASS", "WRONGTYPE", "OTHER"};

// The store counts on every replica, and again when it replays the log. These count once: for a
// logged command on the leader, and for a read on the node that serves it.
struct StoreCounters {
  Counter expired_keys;
  Counter expired_fields;
  Counter evicted_keys;
  Counter refused_for_memory;
  Counter replies_too_large;
  Counter scripts_stopped;
  Counter scripts_half_done;
  Counter capture_events;
  Counter capture_lost;
};

// The metrics' names for the resources of docs/decisions/0047-admission.md.
inline constexpr std::array<std::string_view, 5> kAdmissionResources{
    "cpu", "log", "forwarding", "request_memory", "reply_memory"};

struct NodeCounters {
  struct Admission {
    Gauge waiting;
    Counter waited_us;
  };

  Gauge connections;
  Gauge limited_sockets;
  Counter connections_total;
  Counter connections_rejected;
  Counter evicted_clients;        // for maxmemory-clients
  Counter input_disconnections;   // for client-query-buffer-limit
  Counter output_disconnections;  // of clients that do not read
  Counter gap_disconnections;     // of subscribers that have missed a message
  Gauge buffered_message_bytes;   // server/node/push/message_outbox.h
  Gauge backup_at_ms;             // the wall clock at the last RAFT BACKUP DONE
  Gauge parked;                   // sessions
  Counter parked_total;           // times a session was parked
  Counter park_timeouts;          // CLUSTERDOWN
  Counter abandoned;              // server/node/dispatch/abandoned.h
  Counter redirected;             // MOVED
  Counter forwarded;              // commands carried to the leader
  Counter forwards_resent;        // carried again after a leader died
  Counter forwards_from_log;      // whose reply came from this node's log
  Counter indoubt;                // INDOUBT
  Counter relayed;                // commands sent to another group
  Counter several_slots;          // requests with keys of several slots, refused or not
  Counter whole_keyspace;         // requests of standalone clients that cover only one shard
  std::array<Counter, 5> denied;  // by store::Denial::Reason
  Counter denied_total;
  std::array<Admission, kAdmissionResources.size()> admission;
  Counter commands;
  Counter reads;   // those of them that read keys
  Counter writes;  // and those that write
  Counter keyspace_hits;
  Counter keyspace_misses;
  StoreCounters store;
  // For INFO: also on a follower, but not in a replay of the log.
  Counter applied_expired_keys;
  Counter applied_expired_fields;
  Counter replies;
  Counter error_replies;
  std::array<Counter, std::size(kErrorCodes)> errors;
  Counter protocol_errors;
  Counter bytes_in;
  Counter bytes_out;
  // Of one client's buffers. Node's thread only.
  RecentPeak input_peak;
  RecentPeak output_peak;
};

// What INFO and LATENCY say about a command.
struct CommandTotals {
  uint64_t calls = 0;
  uint64_t us = 0;  // of execution
  uint64_t rejected = 0;
  uint64_t failed = 0;
  std::array<uint64_t, Histogram::kBuckets> histogram{};
};

struct CommandStats {
  Counter calls;     // also inside of transactions and scripts
  Counter rejected;  // refused before the execution
  Counter failed;    // executed, and the reply is an error
  Histogram us;      // from the arrival of a request to the end of the turn that answers it
  // The execution time of calls inside of transactions and scripts. The metrics leave it out,
  // because no client waits for one of them.
  Histogram inner_us;
  // All execution time. A command shares it with its form in the log. Node's thread only.
  uint64_t* executed_us = nullptr;
};

class Statistics {
 public:
  // Values at the last CONFIG RESETSTAT. INFO counts from there. The counters themselves, which the
  // exporter reads, never go back.
  struct Base {
    uint64_t connections_total = 0;
    uint64_t connections_rejected = 0;
    uint64_t evicted_clients = 0;
    uint64_t input_disconnections = 0;
    uint64_t output_disconnections = 0;
    uint64_t commands = 0;
    uint64_t bytes_in = 0;
    uint64_t bytes_out = 0;
    uint64_t error_replies = 0;
    uint64_t expired_keys = 0;
    uint64_t expired_fields = 0;
    uint64_t evicted_keys = 0;
    uint64_t keyspace_hits = 0;
    uint64_t keyspace_misses = 0;
    absl::flat_hash_map<const store::CommandRow*, CommandTotals> by_command;
  };

  // `around` is borrowed.
  Statistics(const Surroundings& around, Micros now)
      : around_(around), rates_(now), profiler_(around) {}
  // Call it before anything is counted: the exporter reads the list from its own thread.
  void AddCommand(const store::CommandRow& row);

  [[nodiscard]] NodeCounters& count() { return count_; }
  [[nodiscard]] const NodeCounters& count() const { return count_; }
  // Node's thread only. A request asks several times for its row, so the last answer is kept.
  [[nodiscard]] CommandStats& Of(const store::CommandRow& row) {
    if (std::exchange(last_row_, &row) != &row) last_stats_ = commands_.at(&row).get();
    return *last_stats_;
  }
  [[nodiscard]] const CommandStats& Of(const store::CommandRow& row) const {
    return *commands_.at(&row);
  }

  // For INFO commandstats, which leaves out all waiting.
  void CountExecution(const store::CommandRow& row, Micros us) {
    if (us > 0) *Of(row).executed_us += static_cast<uint64_t>(us);
  }
  // Call it for each command that is too quick to be timed. True: time this one as a sample.
  [[nodiscard]] bool TakesSample() {
    if (--until_sample_ > 0) return false;
    until_sample_ = kSampleEvery;
    return true;
  }
  // The time of all commands that a sample stands for. A pause of the thread is not multiplied.
  [[nodiscard]] static Micros Extrapolate(Micros sample) {
    return std::min(sample, Profiler::kQuickUs) * kSampleEvery;
  }
  // Counts `calls` commands that ran inside of a transaction or a script, and took `us` together.
  void CountInner(const store::CommandRow& row, uint64_t calls, Micros us, uint64_t failed);
  // `reply` is empty if nobody wants it. `position`: see Session::position.
  void CountReply(const OpenCall& call, std::string_view reply, Position position);
  // Takes over what the store has counted since the last call, or else forgets it.
  // `is_live`: the entries since the last call were new, also if this node does not lead.
  void FollowStore(bool counts, bool is_live = false);
  // Whether EndTurn has replies to time.
  [[nodiscard]] bool has_replies() const { return !answered_.empty(); }
  // The replies of this turn leave now.
  void EndTurn(Micros now);
  // When a client last got OOM or MISCONF. 0: never.
  [[nodiscard]] Micros no_room_at() const { return no_room_at_; }
  // Once a turn.
  void Sample();

  // CONFIG RESETSTAT.
  void Reset();
  [[nodiscard]] const Base& base() const { return base_; }
  [[nodiscard]] CommandTotals SinceReset(const store::CommandRow& row) const;
  // Error replies by their first word, since the last Reset.
  [[nodiscard]] const std::map<std::string, uint64_t, std::less<>>& errors() const {
    return errors_;
  }
  [[nodiscard]] Rates::PerSecond PerSecond() const;
  [[nodiscard]] size_t memory_peak() const { return memory_peak_; }
  [[nodiscard]] Profiler& profiler() { return profiler_; }
  [[nodiscard]] const Profiler& profiler() const { return profiler_; }

 private:
  // A prime, so that the samples meet all commands of a repeating pattern.
  static constexpr int kSampleEvery = 31;

  // The requests of a pipeline arrive together, so they share one of these.
  struct Answered {
    Histogram* us;
    Micros since;
    uint64_t count;
  };

  void CountCalls(const store::CommandRow& row, uint64_t calls);
  void CountErrorReply(const OpenCall& call, std::string_view error, Position position);
  void CountError(std::string_view code);
  void NoteLatency(CommandStats& stats, Micros since);
  [[nodiscard]] Rates::Totals Totals() const {
    return {count_.commands.Get(), count_.bytes_in.Get(), count_.bytes_out.Get()};
  }

  const Surroundings& around_;
  NodeCounters count_;
  absl::flat_hash_map<const store::CommandRow*, std::unique_ptr<CommandStats>> commands_;
  const store::CommandRow* last_row_ = nullptr;
  CommandStats* last_stats_ = nullptr;
  int until_sample_ = kSampleEvery;
  std::map<std::string_view, uint64_t> executed_us_;  // by command name
  Base base_;
  std::vector<Answered> answered_;  // in this turn
  std::array<uint64_t, sizeof(StoreCounters) / sizeof(Counter)> store_seen_{};
  Micros no_room_at_ = 0;
  std::map<std::string, uint64_t, std::less<>> errors_;
  Rates rates_;
  size_t memory_peak_ = 0;
  Profiler profiler_;
};

}  // namespace kvorum::server
