// SPDX-License-Identifier: Apache-2.0
#include "store/streams/large_stream.h"

#include <algorithm>
#include <utility>

#include "store/streams/stream_value.h"

namespace kvorum::store {
namespace {

class StreamRebuilder {
 public:
  StreamRebuilder(const StreamValue& stream, const std::string& key,
                  const std::function<Status(std::vector<CommandWords>)>& send)
      : stream_(stream),
        key_(key),
        send_(send),
        part_bytes_(std::clamp(stream.MemoryBytes() / 32, kLeastPartBytes, kMostPartBytes)) {}

  Status Run() {
    AddPlaceholder({0, 1});  // creates the key
    Flush();
    for (const StreamValue::Group& group : stream_.Groups()) AddGroup(group);
    RemovePlaceholders();
    stream_.ForEach({}, StreamId::Max(), false, [this](const StreamValue::Entry& entry) {
      CommandWords add{"XADD", key_, entry.id.Text()};
      add.reserve(add.size() + entry.field_count);
      ForEachField(entry, [&add](std::string_view text) { add.emplace_back(text); });
      Add(std::move(add));
      return status_.ok();
    });
    Flush();
    Add({"XSETID", key_, stream_.last_id().Text(), "ENTRIESADDED",
         std::to_string(stream_.entries_added()), "MAXDELETEDID", stream_.max_deleted_id().Text()});
    Flush();
    // Only now: a replica with Redis 8 limits the count to the entries that were added so far.
    for (const StreamValue::Group& group : stream_.Groups()) {
      Add({"XGROUP", "SETID", key_, group.name, group.last_delivered.Text(), "ENTRIESREAD",
           std::to_string(group.entries_read)});
    }
    Flush();
    return status_;
  }

 private:
  static constexpr size_t kLeastPartBytes = size_t{256} << 10;
  static constexpr size_t kMostPartBytes = size_t{1} << 20;
  static constexpr size_t kPendingPerPart = 1'000;
  using Names = std::map<uint32_t, std::string>;

  void AddGroup(const StreamValue::Group& group) {
    Add({"XGROUP", "CREATE", key_, group.name, group.last_delivered.Text()});
    const Names names = stream_.ConsumerNames(group);
    for (const auto& [number, name] : names)
      Add({"XGROUP", "CREATECONSUMER", key_, group.name, name});
    if (stream_.PendingOf(group) == 0) return;
    RemovePlaceholders();
    std::vector<StreamValue::Pending> batch;
    stream_.ForEachPending(group, {}, [&](const StreamValue::Pending& pending) {
      if (batch.size() == kPendingPerPart) AddPending(group, names, std::exchange(batch, {}));
      batch.push_back(pending);
      return status_.ok();
    });
    AddPending(group, names, batch);
  }

  // A redirection can reorder the commands of one part, and XCLAIM ignores a missing entry. So the
  // claims never share a part with the commands that add or trim their placeholders.
  void AddPending(const StreamValue::Group& group, const Names& names,
                  const std::vector<StreamValue::Pending>& batch) {
    Add({"XTRIM", key_, "MINID", batch.front().id.Text()});
    for (const StreamValue::Pending& pending : batch) AddPlaceholder(pending.id);
    Flush();
    for (auto at = batch.begin(); at != batch.end();) {
      const StreamValue::Pending& first = *at;
      CommandWords claim{"XCLAIM", key_, group.name, first.released ? "" : names.at(first.consumer),
                         "0"};
      for (; at != batch.end() && SameDelivery(*at, first); ++at) claim.push_back(at->id.Text());
      claim.insert(claim.end(), {"TIME", std::to_string(first.DeliveredAt()), "RETRYCOUNT",
                                 std::to_string(std::min<uint64_t>(first.deliveries, INT64_MAX)),
                                 "FORCE", "JUSTID"});
      Add(std::move(claim));
    }
    Flush();
  }

  static bool SameDelivery(const StreamValue::Pending& a, const StreamValue::Pending& b) {
    return a.consumer == b.consumer && a.DeliveredAt() == b.DeliveredAt() &&
           a.deliveries == b.deliveries;
  }

  void AddPlaceholder(StreamId id) { Add({"XADD", key_, id.Text(), "", ""}); }

  // Unlike XDEL, XTRIM lets the last id go back.
  void RemovePlaceholders() {
    Add({"XTRIM", key_, "MAXLEN", "0"});
    Add({"XSETID", key_, "0-0"});
    Flush();
  }

  void Add(CommandWords command) {
    for (const std::string& word : command) bytes_ += sizeof(std::string) + word.size();
    part_.push_back(std::move(command));
    if (bytes_ >= part_bytes_) Flush();
  }

  void Flush() {
    if (status_.ok() && !part_.empty()) status_ = send_(std::move(part_));
    part_.clear();
    bytes_ = 0;
  }

  const StreamValue& stream_;
  const std::string& key_;
  const std::function<Status(std::vector<CommandWords>)>& send_;
  size_t part_bytes_;
  std::vector<CommandWords> part_;
  size_t bytes_ = 0;  // of part_ in memory
  Status status_;     // the first error
};

}  // namespace

bool CanRebuildStream(const Collection& content) {
  const auto& stream = static_cast<const StreamValue&>(content);
  return stream.max_deleted_id() <= stream.last_id() && stream.entries_added() >= stream.size() &&
         stream.entries_added() <= INT64_MAX;
}

Status RebuildStream(const Collection& content, const Rebuild& rebuild) {
  return StreamRebuilder(static_cast<const StreamValue&>(content), rebuild.key, rebuild.send).Run();
}

}  // namespace kvorum::store
