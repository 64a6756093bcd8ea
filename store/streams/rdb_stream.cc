// SPDX-License-Identifier: Apache-2.0
//
// Streams in RDB: the entries in blocks, numbers, and groups with their pending entries and
// consumers.
//
//   block: id of its first entry 16 (big-endian) | listpack
//   listpack: entries | deleted ones | n | name * n | 0      names that most entries have
//             flags | ms | sequence | value * n              an entry with these names, or
//             flags | ms | sequence | m | (name, value) * m  an entry with names of its own
//   ms and sequence are counted from the block's id. The number of its elements follows each entry.
#include "store/streams/rdb_stream.h"

#include <algorithm>
#include <bit>
#include <map>
#include <utility>
#include <vector>

#include "store/rdb/listpack.h"
#include "store/rdb/packed_entries.h"
#include "store/rdb/rdb.h"
#include "store/streams/stream_type.h"
#include "store/streams/stream_value.h"
#include "store/tree/shapes.h"

namespace kvorum::store {

namespace {

constexpr int64_t kDeleted = 1;
constexpr int64_t kSameNames = 2;
constexpr size_t kIdBytes = 16;

void PutId(std::string& out, StreamId id) {
  PutU64(out, std::byteswap(id.ms));
  PutU64(out, std::byteswap(id.sequence));
}
StreamId TakeId(Reader& in) {
  const uint64_t ms = std::byteswap(in.U64());
  return {ms, std::byteswap(in.U64())};
}
void PutIdAsLengths(std::string& out, StreamId id) {
  PutRdbLength(out, id.ms);
  PutRdbLength(out, id.sequence);
}
StreamId TakeIdAsLengths(RdbReader& in) {
  const uint64_t ms = in.Length();
  return {ms, in.Length()};
}

// ---- blocks of entries, written -----------------------------------------------------------------

class BlockWriter {
 public:
  // Names and values in turn.
  using Fields = std::vector<std::string_view>;

  static bool IsFull(size_t entries, size_t bytes) {
    return entries >= kStreamNodeMaxEntries || bytes >= kStreamNodeMaxBytes;
  }
  [[nodiscard]] bool Full() const { return IsFull(entries_.size(), bytes_); }
  [[nodiscard]] bool empty() const { return entries_.empty(); }
  void Add(StreamId id, Fields fields) {
    for (const std::string_view text : fields) bytes_ += text.size();
    entries_.push_back({id, std::move(fields)});
  }
  void Finish(std::string& out) {
    const Fields& names = entries_.front().fields;
    ListpackWriter listpack;
    listpack.AddInteger(static_cast<int64_t>(entries_.size()));
    listpack.AddInteger(0);
    listpack.AddInteger(static_cast<int64_t>(names.size() / 2));
    for (size_t i = 0; i < names.size(); i += 2) listpack.Add(names[i]);
    listpack.AddInteger(0);
    for (const Entry& entry : entries_) Write(entry, listpack);
    std::string id;
    PutId(id, entries_.front().id);
    PutRdbString(out, id);
    PutRdbString(out, listpack.Finish());
  }

 private:
  struct Entry {
    StreamId id;
    Fields fields;
  };
  void Write(const Entry& entry, ListpackWriter& listpack) const {
    const StreamId first = entries_.front().id;
    const Fields& names = entries_.front().fields;
    const size_t count = entry.fields.size() / 2;
    bool same = entry.fields.size() == names.size();
    for (size_t i = 0; same && i < names.size(); i += 2) same = names[i] == entry.fields[i];
    listpack.AddInteger(same ? kSameNames : 0);
    listpack.AddInteger(static_cast<int64_t>(entry.id.ms - first.ms));
    listpack.AddInteger(static_cast<int64_t>(entry.id.sequence - first.sequence));
    if (!same) listpack.AddInteger(static_cast<int64_t>(count));
    for (size_t i = 0; i < entry.fields.size(); i += 2) {
      if (!same) listpack.Add(entry.fields[i]);
      listpack.Add(entry.fields[i + 1]);
    }
    listpack.AddInteger(static_cast<int64_t>(same ? count + 3 : 2 * count + 4));
  }

  std::vector<Entry> entries_;
  size_t bytes_ = 0;
};

// The count precedes the blocks.
size_t CountBlocks(const StreamValue& stream) {
  size_t blocks = 0;
  size_t entries = 0;
  size_t bytes = 0;
  stream.ForEach({}, StreamId::Max(), false, [&](const StreamValue::Entry& entry) {
    if (BlockWriter::IsFull(entries, bytes)) entries = bytes = 0;
    if (entries++ == 0) ++blocks;
    ForEachField(entry, [&](std::string_view text) { bytes += text.size(); });
    return true;
  });
  return blocks;
}

constexpr size_t kPendingPerPiece = 256;

// ---- read ---------------------------------------------------------------------------------------

class BlockReader {
 public:
  BlockReader(RdbReader& payload, StreamId first, std::string_view listpack)
      : payload_(payload), first_(first), in_(PackedEntries::Format::kListpack, listpack) {}

  bool AddTo(StreamValue& stream) {
    const int64_t entries = Integer();
    const int64_t deleted = Integer();
    const std::vector<std::string> names = Texts(Integer());
    if (Integer() != 0 || !ok_) return false;
    int64_t seen_deleted = 0;
    int64_t seen = 0;
    for (std::string_view flags; ok_ && in_.Next(flags);) {
      const bool gone = AddEntry(ToInteger(flags), names, stream);
      ++(gone ? seen_deleted : seen);
    }
    return ok_ && in_.Done() && seen == entries && seen_deleted == deleted;
  }

 private:
  // Returns whether the entry was deleted.
  bool AddEntry(int64_t flags, const std::vector<std::string>& names, StreamValue& stream) {
    const StreamId id{first_.ms + static_cast<uint64_t>(Integer()),
                      first_.sequence + static_cast<uint64_t>(Integer())};
    const bool same = (flags & kSameNames) != 0;
    const std::vector<std::string> texts =
        Texts(same ? static_cast<int64_t>(names.size()) : 2 * std::min(Integer(), kMostTexts));
    Integer();  // the number of the entry's elements
    if ((flags & kDeleted) != 0 || !ok_) return true;
    std::vector<std::string_view> fields;
    for (size_t i = 0; i < texts.size(); ++i) {
      if (same) fields.push_back(names[i]);
      if (same && !payload_.Expand(names[i].size())) ok_ = false;
      fields.push_back(texts[i]);
    }
    if (!ok_ || fields.empty() || id <= stream.last_id()) {
      ok_ = false;
      return true;
    }
    stream.Append(id, fields);
    return false;
  }
  int64_t ToInteger(std::string_view text) {
    const auto value = resp::ParseInteger(text);
    ok_ = ok_ && value.has_value();
    return value.value_or(0);
  }
  int64_t Integer() {
    std::string_view text;
    ok_ = ok_ && in_.Next(text);
    return ok_ ? ToInteger(text) : 0;
  }
  std::vector<std::string> Texts(int64_t count) {
    std::vector<std::string> texts;
    ok_ = ok_ && count >= 0;
    for (std::string_view text; ok_ && count > 0; --count) {
      ok_ = in_.Next(text);
      texts.emplace_back(text);
    }
    return texts;
  }

  static constexpr int64_t kMostTexts = int64_t{1} << 32;
  RdbReader& payload_;
  StreamId first_;
  PackedEntries in_;
  bool ok_ = true;
};

// Moves `count` entries from `pending` to the consumer.
bool GiveEntries(RdbReader& in, uint64_t count, const StreamValue::Group& group,
                 const StreamValue::Consumer& consumer,
                 std::map<StreamId, StreamValue::Pending>& pending, StreamValue& stream) {
  for (uint64_t left = count; left > 0; --left) {
    const auto owned = pending.find(TakeId(in.raw()));
    if (!in.ok() || owned == pending.end()) return false;
    owned->second.consumer = consumer.number;
    if (consumer.number == group.number)
      owned->second.delivered = static_cast<UnixMs>(count - left);
    stream.SavePending(group, owned->second);
    pending.erase(owned);
  }
  return in.ok();
}

// A stream that has never used idempotent ids gets no table for them, unless its limits are not
// Redis's defaults. Before kNewCommandsLevel the ids are dropped.
void LoadProducers(RdbReader& in, StreamValue& stream) {
  constexpr ProducerIds::Limits kDefaultsOfRedis{100, 100};
  const bool keeps = in.level() >= kNewCommandsLevel;
  const auto limit = [&](uint32_t most) {
    return static_cast<uint32_t>(std::clamp<uint64_t>(in.Length(), 1, most));
  };
  const ProducerIds::Limits limits{limit(ProducerIds::kMostLimits.duration_s),
                                   limit(ProducerIds::kMostLimits.per_producer)};
  ProducerIds& ids = stream.producer_ids();
  std::string producer_room;
  std::string room;
  for (uint64_t producers = in.Length(); producers > 0 && in.ok(); --producers) {
    const std::string_view producer = in.String(producer_room);
    for (uint64_t left = in.Length(); left > 0 && in.ok(); --left) {
      const std::string_view id = in.String(room);
      const StreamId entry = TakeIdAsLengths(in);
      if (!keeps || id.empty() || !in.Expand(producer.size())) continue;
      ids.SetLimits(stream.heap(), limits);
      ids.Add(stream.heap(), {entry, producer, id});
    }
  }
  const ProducerIds::Counts counts{in.Length(), in.Length()};
  if (!keeps || (counts.added == 0 && limits == kDefaultsOfRedis)) return;
  ids.SetLimits(stream.heap(), limits);
  ids.counts() = counts;
}

// The owner of entries that XNACK has released. Before kNewCommandsLevel it is a consumer without a
// name.
StreamValue::Consumer OwnerOfReleased(FeatureLevel level, const StreamValue::Group& group,
                                      StreamValue& stream) {
  if (level >= kNewCommandsLevel) return {.number = group.number};
  const auto known = stream.FindConsumer(group, "");
  return known ? *known : stream.AddConsumer(group, "", 0);
}

bool LoadConsumer(RdbType type, RdbReader& in, const StreamValue::Group& group,
                  std::map<StreamId, StreamValue::Pending>& pending, StreamValue& stream) {
  std::string room;
  const std::string name(in.String(room));
  const auto seen = in.raw().Fixed<UnixMs>();
  if (!in.ok() || stream.FindConsumer(group, name).has_value()) return false;
  StreamValue::Consumer consumer = stream.AddConsumer(group, name, seen);
  consumer.active = type >= RdbType::kStreamListpacks3 ? in.raw().Fixed<UnixMs>() : seen;
  stream.SaveConsumer(group, consumer);
  return GiveEntries(in, in.Length(), group, consumer, pending, stream);
}

bool LoadGroup(RdbType type, RdbReader& in, StreamValue& stream) {
  std::string room;
  const std::string name(in.String(room));
  const StreamId last = TakeIdAsLengths(in);
  const int64_t read = type == RdbType::kStreamListpacks ? stream.EntriesReadUpTo(last)
                                                         : static_cast<int64_t>(in.Length());
  if (!in.ok() || read < -1 || !stream.AddGroup(name, last, read)) return false;
  const StreamValue::Group group = *stream.FindGroup(name);
  std::map<StreamId, StreamValue::Pending> pending;
  for (uint64_t left = in.Length(); left > 0; --left) {
    StreamValue::Pending entry;
    entry.id = TakeId(in.raw());
    entry.delivered = in.raw().Fixed<UnixMs>();
    entry.deliveries = in.Length();
    if (!in.ok() || !pending.emplace(entry.id, entry).second) return false;
  }
  for (uint64_t left = in.Length(); left > 0; --left) {
    if (!LoadConsumer(type, in, group, pending, stream)) return false;
  }
  if (const uint64_t released = type >= RdbType::kStreamWithReleased ? in.Length() : 0) {
    const StreamValue::Consumer nobody = OwnerOfReleased(in.level(), group, stream);
    if (!GiveEntries(in, released, group, nobody, pending, stream)) return false;
  }
  // Each pending entry must belong to a consumer.
  return in.ok() && pending.empty();
}

}  // namespace

bool RdbStreamSlices::Next(size_t budget, std::string& out) {
  for (const size_t begin = out.size(); stage_ != Stage::kEnd && out.size() - begin < budget;) {
    switch (stage_) {
      case Stage::kBegin:
        PutRdbLength(out, CountBlocks(stream_));
        stage_ = Stage::kBlocks;
        break;
      case Stage::kBlocks:
        AppendBlock(out);
        break;
      case Stage::kGroup:
        AppendGroup(out);
        break;
      case Stage::kPending:
        AppendPending(out);
        break;
      case Stage::kConsumer:
        AppendConsumer(out);
        break;
      case Stage::kOwned:
        AppendOwned(out);
        break;
      case Stage::kEnd:
        break;
    }
  }
  return stage_ != Stage::kEnd;
}

void RdbStreamSlices::AppendBlock(std::string& out) {
  BlockWriter block;
  const StreamId first = std::exchange(next_, {});
  stream_.ForEach(first, StreamId::Max(), false, [&](const StreamValue::Entry& entry) {
    if (block.Full()) return next_ = entry.id, false;
    BlockWriter::Fields fields;
    fields.reserve(entry.field_count);
    ForEachField(entry, [&](std::string_view text) { fields.push_back(text); });
    block.Add(entry.id, std::move(fields));
    return true;
  });
  if (!block.empty()) block.Finish(out);
  if (next_ == StreamId()) AppendNumbers(out);
}

void RdbStreamSlices::AppendNumbers(std::string& out) {
  PutRdbLength(out, stream_.size());
  PutIdAsLengths(out, stream_.last_id());
  PutIdAsLengths(out, stream_.first_id());
  PutIdAsLengths(out, stream_.max_deleted_id());
  PutRdbLength(out, stream_.entries_added());
  PutRdbLength(out, groups_.size());
  stage_ = Stage::kGroup;
}

void RdbStreamSlices::AppendGroup(std::string& out) {
  stage_ = group_ == groups_.size() ? Stage::kEnd : Stage::kPending;
  if (stage_ == Stage::kEnd) return;
  PutRdbString(out, group().name);
  PutIdAsLengths(out, group().last_delivered);
  PutRdbLength(out, static_cast<uint64_t>(group().entries_read));
  PutRdbLength(out, stream_.PendingOf(group()));
}

void RdbStreamSlices::AppendPending(std::string& out) {
  size_t count = 0;
  const StreamId first = std::exchange(next_, {});
  stream_.ForEachPending(group(), first, [&](const StreamValue::Pending& pending) {
    if (count++ == kPendingPerPiece) return next_ = pending.id, false;
    PutId(out, pending.id);
    PutFixed(out, pending.DeliveredAt());
    PutRdbLength(out, pending.deliveries);
    return true;
  });
  if (next_ != StreamId()) return;
  // In this format every pending entry has a consumer. Released ones go to one without a name.
  consumers_ = stream_.Consumers(group());
  const bool has_nameless = !consumers_.empty() && consumers_.front().name.empty();
  if (stream_.ReleasedOf(group()) > 0 && !has_nameless)
    consumers_.insert(consumers_.begin(), {.number = group().number});
  PutRdbLength(out, consumers_.size());
  consumer_ = 0;
  stage_ = Stage::kConsumer;
}

void RdbStreamSlices::AppendConsumer(std::string& out) {
  if (consumer_ == consumers_.size()) {
    ++group_;
    stage_ = Stage::kGroup;
    return;
  }
  const StreamValue::Consumer& consumer = consumers_[consumer_++];
  const bool adopts = consumer.name.empty() && consumer.number != group().number;
  PutRdbString(out, consumer.name);
  PutFixed(out, consumer.seen);
  PutRdbLength(out, stream_.PendingOf(consumer) + (adopts ? stream_.ReleasedOf(group()) : 0));
  if (adopts) owners_.push_back({.number = group().number});
  owners_.push_back({.number = consumer.number});
  stage_ = Stage::kOwned;
}

void RdbStreamSlices::AppendOwned(std::string& out) {
  size_t count = 0;
  const StreamId first = std::exchange(next_, {});
  stream_.ForEachPending(group(), owners_.back(), first, [&](const StreamValue::Pending& pending) {
    if (count++ == kPendingPerPiece) return next_ = pending.id, false;
    PutId(out, pending.id);
    return true;
  });
  if (next_ == StreamId()) owners_.pop_back();
  if (owners_.empty()) stage_ = Stage::kConsumer;
}

std::unique_ptr<RdbValueWriter> WriteStreamRdb(const Collection& stream,
                                               const RdbPurpose& /*purpose*/) {
  return std::make_unique<RdbStreamSlices>(static_cast<const StreamValue&>(stream));
}

bool LoadRdb(RdbType type, RdbReader& in, StreamValue& stream) {
  std::string id_room;
  std::string room;
  for (uint64_t left = in.Length(); left > 0; --left) {
    const std::string_view id = in.String(id_room);
    const std::string_view listpack = in.String(room);
    if (!in.ok() || id.size() != kIdBytes) return false;
    Reader first(id);
    if (!BlockReader(in, TakeId(first), listpack).AddTo(stream)) return false;
  }
  const uint64_t size = in.Length();
  const StreamId last = TakeIdAsLengths(in);
  // There are files of Redis 5 whose length counts deleted entries.
  const bool may_be_more = type == RdbType::kStreamListpacks && in.level() >= kImportLevel;
  if (!in.ok() || (may_be_more ? size < stream.size() : size != stream.size()) ||
      last < stream.last_id())
    return false;
  uint64_t added = stream.size();
  StreamId max_deleted;
  if (type != RdbType::kStreamListpacks) {
    TakeIdAsLengths(in);  // the first id, which is also in the entries
    max_deleted = TakeIdAsLengths(in);
    added = in.Length();
  }
  stream.SetLastId(last, added, max_deleted);
  for (uint64_t left = in.Length(); left > 0; --left) {
    if (!LoadGroup(type, in, stream)) return false;
  }
  if (type >= RdbType::kStreamWithProducers) LoadProducers(in, stream);
  return in.ok();
}

}  // namespace kvorum::store
