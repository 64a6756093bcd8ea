// SPDX-License-Identifier: Apache-2.0
//
// Whether there is room for writes, in memory and on the disk.
//
// Above maxmemory, if the policy allows it, the leader makes room: it chooses keys
// (store/keyspace/evictor.h), and an entry of the log removes them on every node
// (store/entry/evict.cc). Writes wait for that only if memory exceeds the limit by a sixteenth.
// Otherwise clients that write large values where small ones were would be faster than the
// evictions. After maxmemory was lowered, they need not wait for the whole excess: they may use
// half of the memory that evictions free.
//
// Scripts also wait until all replicas know whether memory is short. So a script that follows
// CONFIG SET maxmemory finds the new limit.
//
// These checks come before the log, and see only requests. What a command does when it is applied
// is bounded by the limits in its entry (store/command/bounds.h), which are computed here.
//
// When its own disk is nearly full, or a disk that a majority needs, the leader refuses writes
// before they are proposed. The rest of those disks is kept for commands that free memory, because
// only a smaller snapshot frees the log.
#pragma once

#include <algorithm>
#include <limits>
#include <optional>

#include "server/node/capacity/headroom.h"
#include "server/node/capacity/memory_guard.h"
#include "server/node/capacity/use_exchange.h"
#include "server/node/context/own_entries.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// For so long after a write was refused for lack of room, the node reports a problem.
inline constexpr Micros kRefusalShownUs = 10'000'000;

// The node's thread.
class Room {
 public:
  Room(Surroundings& around, OwnEntries& entries, const UseExchange& uses)
      : around_(around), entries_(entries), uses_(uses), guard_(around, uses) {}

  // maxmemory in bytes; 0: no limit. A percentage refers to the smallest of the voters' machines.
  [[nodiscard]] uint64_t Limit() const;

  // The limit above which this node evicts as the leader. It is lower than maxmemory if a voter
  // would outgrow its memory. The limit does not hold during an import, because the source decides
  // what is evicted.
  [[nodiscard]] uint64_t LimitInForce() const { return std::min(ConfiguredLimit(), cache_limit_); }

  // Call it at the start of each turn. Gives the machine this node's own limits. `buffers`: the
  // memory of the clients.
  void BeginTurn(uint64_t buffers);
  // For the leader's next entry with commands of clients. Nothing: the feature level has none.
  [[nodiscard]] store::EntryLimits EntryLimits() const;
  // The ceiling that this node would use as the leader; store::kNoLimit: none.
  [[nodiscard]] uint64_t Ceiling() const { return MemoryCeiling(Facts(uses_.SmallestMemory())); }
  // maxmemory-clients in bytes, as of this turn; 0: no limit.
  [[nodiscard]] uint64_t clients_limit() const { return clients_limit_; }
  // The memory that neither the data nor the log uses, as of this turn.
  [[nodiscard]] uint64_t available() const { return available_; }
  // For the keys that CLIENT TRACKING remembers. They can be given up, so they must not take room
  // from the data.
  [[nodiscard]] uint64_t TrackingLimit() const {
    return std::max(available_ / 4, uint64_t{1} << 20);
  }
  // script-work-limit in nanoseconds; store::kNoLimit: none.
  [[nodiscard]] uint64_t WorkLimit() const;
  // Whether the policy has keys to choose from.
  [[nodiscard]] bool CanEvict() const;
  // The size of the data as maxmemory-hard counts it.
  [[nodiscard]] uint64_t AllocatedBytes() const {
    return UsedBytes() + around_.machine().RoundingBytes();
  }
  // The data is so close to maxmemory-hard that ordinary writes get OOM.
  [[nodiscard]] bool IsAtCeiling() const;
  // The voter for whose memory the shard evicts early or refuses writes, or none.
  [[nodiscard]] NodeId ShortNode() const;
  [[nodiscard]] const MemoryGuard& guard() const { return guard_; }
  // The data exceeds maxmemory, and the policy evicts nothing.
  [[nodiscard]] bool OutOfMemory() const;

  // Why the leader refuses this write. nullptr: there is room.
  [[nodiscard]] const char* Refusal(const store::CommandRow& row, store::Argv argv,
                                    uint8_t database) const;
  // The disk space that a request of so many bytes needs, for the next three functions.
  [[nodiscard]] uint64_t DiskBytes(const store::CommandRow& row, store::Argv argv,
                                   uint64_t bytes) const;
  // Refusal for the disks alone, when a request of so many bytes is about to enter the log.
  [[nodiscard]] const char* DiskRefusal(const store::CommandRow& row, store::Argv argv,
                                        uint64_t bytes) const;
  // Whether an entry of so many bytes does not fit on this disk, or on those of a majority, even
  // after a cut of their logs.
  [[nodiscard]] bool ExceedsDisks(uint64_t bytes) const;
  // Whether a majority may lack the space for so many bytes beside the writes under way. For a
  // large write, that includes this node, and the members are asked to cut their logs.
  [[nodiscard]] bool MustWaitForDisks(uint64_t bytes) const;
  // Whether this node lacks the memory for the copies of a request of so many bytes, while its
  // clients hold `buffered` bytes, and evictions would not help.
  [[nodiscard]] bool IsTooLarge(uint64_t bytes, uint64_t buffered) const;
  // Why this shard cannot take so many more bytes of arriving slots, or "". It continues "the
  // target".
  [[nodiscard]] std::string_view ArrivalRefusal(uint64_t bytes) const;
  // New data must wait for evictions or for earlier writes.
  [[nodiscard]] bool IsCrowded() const;
  // Whether this write must wait for evictions, for earlier writes or for TellShortOfMemory. Then
  // WantsTurn says when to ask again, until ClientsGoOn.
  bool MustWait(const store::CommandRow& row, store::Argv argv);
  // Whether this write of so many bytes would get OOM now, but not after evictions. It then lowers
  // the cache's limit, and must ask again at NextWakeup.
  bool MustEvictFor(const store::CommandRow& row, store::Argv argv, uint8_t database,
                    size_t bytes) {
    return least_cache_ != 0 && LacksRoomFor(row, argv, database, bytes);
  }
  [[nodiscard]] Micros NextWakeup() const;  // the greatest Micros: none
  void ClientsGoOn() { waited_for_ = false; }
  [[nodiscard]] bool WantsTurn() const;
  // Once a turn.
  void EvictIfFull();
  // Call it once a turn, after EvictIfFull. Scripts need the same answer on all replicas
  // (store/entry/evict.cc).
  void TellShortOfMemory();
  // Checks the free disk space and the memory, a few times a second.
  void LookAtMachine();
  void SetDiskFull(bool full);
  [[nodiscard]] bool disk_full() const { return disk_full_; }
  // Whether this node, as the leader, refuses new data for lack of disk space.
  [[nodiscard]] bool RefusesData() const { return DiskSpace() != replica::Space::kForAll; }
  [[nodiscard]] bool lacks_memory() const { return lacks_memory_; }

 private:
  [[nodiscard]] replica::Space DiskSpace() const;
  [[nodiscard]] uint64_t LuaBytes(const MemoryFacts& facts) const;
  [[nodiscard]] uint64_t ConfiguredLimit() const {
    const uint64_t limit = Limit();
    return limit != 0 && around_.machine().import().active() ? 0 : limit;
  }
  // The shard's value, or else that of this node's configuration.
  [[nodiscard]] uint64_t SettingOrOwn(store::Setting setting) const;
  [[nodiscard]] MemoryFacts Facts(uint64_t machine_memory) const;
  [[nodiscard]] size_t UsedBytes() const;
  [[nodiscard]] uint64_t EvictableBytes() const;
  [[nodiscard]] bool IsAboveMaxmemory() const;
  [[nodiscard]] size_t CopiesOfRequest() const;
  [[nodiscard]] bool MustSlowDown() const;
  void FollowLimit();
  void WarnOfLargeSnapshot();
  [[nodiscard]] uint64_t LeastCache() const;
  [[nodiscard]] uint64_t SpareCacheBytes() const;
  [[nodiscard]] uint64_t CacheLimit() const;
  bool LacksRoomFor(const store::CommandRow& row, store::Argv argv, uint8_t database, size_t bytes);
  [[nodiscard]] uint64_t ClientsLimit(uint64_t free) const;
  // Whether the replicas do not know yet that memory is short, or that it is not.
  [[nodiscard]] bool MustTell() const;

  Surroundings& around_;
  OwnEntries& entries_;
  const UseExchange& uses_;
  MemoryGuard guard_;
  uint64_t cache_limit_ = store::kNoLimit;  // as of this turn
  uint64_t least_cache_ = 0;                // the same; 0: the policy evicts nothing
  uint64_t headroom_ = 0;                   // the same
  uint64_t buffers_ = 0;                    // the same
  // Writes that wait in MustEvictFor.
  struct Shortage {
    uint64_t cache_limit = store::kNoLimit;
    Micros asked_at = 0;
    Micros progressed_at = 0;
  } shortage_;
  replica::ProposalId evicting_ = 0;           // the newest proposal of EvictIfFull
  int64_t sparing_policy_ = 0;                 // the policy that spared all keys; 0: none did
  Micros evict_at_ = 0;                        // when that policy is asked again
  replica::ProposalId telling_ = 0;            // the newest proposal of TellShortOfMemory
  Micros tell_at_ = 0;                         // not before
  uint64_t most_in_flight_ = store::kNoLimit;  // see OwnEntries::GrowthInFlight
  uint64_t hard_refusals_ = 0;                 // the store's count
  Micros hard_refusal_at_ = 0;                 // when it last grew
  uint64_t followed_limit_ = 0;
  uint64_t tolerated_ = 0;  // bytes above that limit, because it was lowered
  uint64_t clients_limit_ = 0;
  uint64_t available_ = store::kNoLimit;
  bool searches_victims_ = false;  // the next turn goes on with it
  bool log_is_full_ = false;       // it has refused the last eviction
  bool waited_for_ = false;        // by writes
  bool disk_full_ = false;
  bool lacks_memory_ = false;
  bool warned_of_snapshot_ = false;
  // Machine::MemoryBytes, for IsCrowded.
  mutable size_t measured_ = 0;
  mutable std::pair<Index, Micros> measured_at_{Index(), -1};
};

}  // namespace kvorum::server
