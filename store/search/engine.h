// SPDX-License-Identifier: Apache-2.0
//
// Keeps this node's indexes in step with the definitions and the keys
// (docs/decisions/0054-search.md). Nothing in here is state: no write depends on it.
//
// Each command indexes the keys that it has changed, so its client pays for that, and a query never
// waits for a backlog. A new index is filled by a backfill, in slices. It walks through database 0,
// and new keys ahead of it are ignored.
//
// An index has only the keys of the shard's own slots. When those change, a backfill walks through
// the slots that have come or gone. A query waits for it, and so never meets a foreign row.
//
// An index that outgrows the node's free memory is dropped. Otherwise one command could end all
// replicas, and again at each start. An attempt to build it again takes all free memory, so it
// waits for a change that may let it succeed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "store/keyspace/keyspace.h"
#include "store/search/cursors.h"
#include "store/search/index.h"

namespace kvorum::store::search {

struct LocalIndex {
  struct Backfill {
    Database::Position next;
    uint32_t last_slot = kLastHashSlot;
    bool follows_slots = false;     // the index may have rows of another shard
    std::vector<std::string> keys;  // before `next`, and not indexed yet
    size_t visited = 0;
    size_t total = 0;
  };

  // Any one of these changes is worth another attempt to build a dropped index.
  struct Awaited {
    std::optional<std::string> key;  // of the large document that did not fit
    uint64_t data_bytes = 0;         // at most
    uint64_t headroom = 0;           // at least
  };

  IndexDefinitions::Words words;
  std::shared_ptr<const Schema> schema;  // null: the definition is invalid
  std::unique_ptr<Index> index;          // null: there is no schema, or no memory
  std::optional<Backfill> backfill;
  uint64_t serial = 0;  // changes with `index` and with `schema`
  Awaited awaited;
  uint64_t uses = 0;

  [[nodiscard]] bool is_complete() const { return index != nullptr && !backfill; }
  [[nodiscard]] double Progress() const;
};

class Engine {
 public:
  using ByName = std::map<std::string, LocalIndex, std::less<>>;

  // Call it after each change of the keyspace, and before a query.
  void Follow(Keyspace& keyspace) {
    if (keyspace.index_feed().has_news()) TakeNews(keyspace);
  }
  // A slice of the backfills and of freeing. True: there is more to do.
  bool Tend(Keyspace& keyspace, Micros now, bool may_build);
  // For a query. True: the index is complete, and has no row that has expired by the log's time.
  // With `collects`, it has no garbage either.
  bool CatchUp(LocalIndex& local, const Keyspace& keyspace, bool collects, Work& work,
               Work most_work);
  // See LocalLimits.
  void SetHeadroom(uint64_t headroom);
  // For tests. Any node may do this at any time.
  void RebuildAll();

  [[nodiscard]] ByName& all() { return indexes_; }
  [[nodiscard]] const ByName& all() const { return indexes_; }
  [[nodiscard]] Cursors& cursors() { return cursors_; }
  [[nodiscard]] const Cursors& cursors() const { return cursors_; }
  [[nodiscard]] Micros now() const { return now_; }
  // Each running or waiting query and each cursor holds a copy.
  [[nodiscard]] const std::shared_ptr<QueryMemory>& query_memory() const { return query_memory_; }
  [[nodiscard]] size_t running_queries() const {
    return static_cast<size_t>(query_memory_.use_count()) - 1 - cursors_.size();
  }

  [[nodiscard]] size_t bytes() const { return bytes_; }
  // Of removed rows and indexes, which Tend will free.
  [[nodiscard]] size_t GarbageBytes() const;
  [[nodiscard]] bool frees() const { return !dropped_.empty(); }

  // A backfill continues that began before the node had caught up, as after a start.
  [[nodiscard]] bool is_starting() const { return is_starting_; }

  // For tests, which want many short slices.
  Work slice_work = kSliceWork;

 private:
  struct Dropped {
    std::unique_ptr<Index> index;
    size_t bytes;
  };

  void TakeNews(Keyspace& keyspace);
  void FollowDefinitions(Keyspace& keyspace);
  void FollowSlots(LocalIndex& local, const SlotSet& changed);
  void Rebuild(LocalIndex& local);
  void Drop(LocalIndex& local);
  void Update(LocalIndex& local, const Keyspace& keyspace, std::string_view key, uint64_t limit,
              Work& work);
  void StepBackfill(LocalIndex& local, const Keyspace& keyspace, Work& work);
  void Collect(LocalIndex& local, Work& work, Work most_work);
  void FreeDropped(Work& work, Work most_work);

  ByName indexes_;
  std::vector<Dropped> dropped_;
  Cursors cursors_;
  std::shared_ptr<QueryMemory> query_memory_ = std::make_shared<QueryMemory>();
  size_t bytes_ = 0;
  uint64_t serials_ = 0;
  uint64_t headroom_ = UINT64_MAX;
  uint64_t limit_ = UINT64_MAX;  // of `bytes_`
  bool has_work_ = false;
  bool is_starting_ = false;
  Micros now_ = 0;
  Micros sweep_at_ = 0;
};

}  // namespace kvorum::store::search
