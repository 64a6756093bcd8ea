// SPDX-License-Identifier: Apache-2.0
#include "store/streams/stream_trim.h"

#include <algorithm>

#include "store/command/key_effects.h"
#include "store/streams/group_effects.h"
#include "store/streams/stream_replies.h"
#include "store/tree/shapes.h"

namespace kvorum::store {

bool StreamTrim::Take(Options& options, FeatureLevel level) {
  if (level >= kNewCommandsLevel && TakeReferences(options, references_)) return true;
  const bool maxlen = options.Is("maxlen");
  if (options.Is("limit") && options.HasMore()) {
    limit_ = options.Integer();
    if (*limit_ < 0) options.Fail("ERR The LIMIT argument must be >= 0.");
    return true;
  }
  if ((!maxlen && !options.Is("minid")) || !options.HasMore()) return false;
  if (given()) {
    options.Fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  }
  std::string_view text = options.Argument();
  if ((text == "~" || text == "=") && options.HasMore()) {
    about_ = text == "~";
    text = options.Argument();
  }
  if (maxlen) {
    const int64_t most = options.ToInteger(text);
    if (most < 0) options.Fail("ERR The MAXLEN argument must be >= 0.");
    maxlen_ = static_cast<uint64_t>(most);
  } else {
    minid_ = StreamId::Parse(text, 0);
    if (!minid_) {
      options.Fail(kErrStreamId);
      minid_ = StreamId{};
    }
  }
  return true;
}

void StreamTrim::Check(Options& options, bool imports) const {
  if (limit_ && !given()) {
    options.Fail("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  } else if (limit_ && !about_ && !imports) {
    options.Fail("ERR syntax error, LIMIT cannot be used without the special ~ option");
  }
}

namespace {

constexpr int64_t kNodesByDefault = 100;  // without LIMIT

// How many entries the nodes have that lie within the first `count` entries.
size_t InWholeNodes(const StreamValue& stream, size_t count, size_t max_entries, size_t max_bytes) {
  // Most calls of XADD end here: the first node reaches beyond these entries.
  if (count < max_entries && stream.most_entry_bytes() < max_bytes / (count + 1) &&
      count < stream.size())
    return 0;
  size_t whole = 0;
  size_t seen = 0;
  size_t bytes = 0;
  stream.ForEachSize([&](size_t size) {
    if (seen > whole && (seen - whole >= max_entries || bytes + size >= max_bytes)) {
      whole = seen;
      bytes = 0;
    }
    bytes += size;
    return seen++ < count;
  });
  return seen == count ? count : whole;
}

// Which of these ascending ids are pending in a group. One walk is faster than a lookup for each.
std::vector<bool> ArePending(const StreamValue& stream, std::span<const StreamValue::Group> groups,
                             std::span<const StreamId> ids) {
  std::vector<bool> found(ids.size());
  for (const StreamValue::Group& group : groups) {
    size_t at = 0;
    // A pending entry that was deleted ends the walk, because any number of them may follow.
    for (bool seeks = true; std::exchange(seeks, false);) {
      stream.ForEachPending(group, ids[at], [&](const StreamValue::Pending& pending) {
        while (at < ids.size() && ids[at] < pending.id) ++at;
        if (at == ids.size()) return false;
        seeks = ids[at] != pending.id;
        if (!seeks) found[at] = true;
        return !seeks;
      });
    }
  }
  return found;
}

// Acknowledges the `count` oldest entries in all groups.
void AcknowledgeOldest(Call& call, StreamValue& stream, size_t count) {
  for (const StreamValue::Group& group : stream.Groups()) {
    // Pending entries that were deleted earlier stay, so the search goes on behind each one.
    for (std::optional<StreamId> from = stream.first_id(); from.has_value();) {
      std::optional<StreamId> next;
      stream.ForEachPending(group, *from, [&](const StreamValue::Pending& pending) {
        next = pending.id;
        return false;
      });
      if (!next || stream.CountBefore(*next) >= count) break;
      call.Charge(price::Changes(2));
      if (stream.Find(*next)) Acknowledge(call, stream, group, *next);
      from = next->Next();
    }
  }
}

}  // namespace

// As Redis. Before kCorrectedLevel each node had 100 entries, whatever their size, and the last one
// stayed if it had fewer.
size_t StreamTrim::ByNodes(const Call& call, const StreamValue& stream, size_t count) const {
  const bool old = call.feature_level() < kCorrectedLevel;
  const int64_t entries =
      old ? kStreamNodeMaxEntries : call.setting(Setting::kStreamNodeMaxEntries);
  constexpr int64_t kLeast = 10'000;
  constexpr int64_t kMost = 1'000'000;
  const int64_t by_default =
      entries == 0 ? kLeast : std::min(entries, kMost / kNodesByDefault) * kNodesByDefault;
  // LIMIT 0 means no limit.
  const auto limit = static_cast<size_t>(limit_.value_or(by_default));
  if (limit != 0) count = std::min(count, limit);
  if (old) return count - count % kStreamNodeMaxEntries;
  // 0 means no limit here, too.
  const auto limit_of = [](int64_t setting) {
    return setting == 0 ? SIZE_MAX : static_cast<size_t>(setting);
  };
  // With huge nodes, the search for their ends passes entries that stay.
  if (entries == 0 || entries > kLeast) call.Charge(price::Walks(count));
  return InWholeNodes(stream, count, limit_of(entries),
                      limit_of(call.setting(Setting::kStreamNodeMaxBytes)));
}

// How many entries an ACKED trim examines to remove `count`. It passes over those that must stay.
size_t StreamTrim::MostLooks(const Call& call, const StreamValue& stream, size_t count) const {
  if (about_ && call.feature_level() < kAckedTrimLevel) return count;
  if (!minid_) return stream.size();
  const size_t older = stream.CountBefore(*minid_);
  return std::max(count, older - older % kStreamNodeMaxEntries);
}

size_t StreamTrim::TrimAcknowledged(Call& call, StreamValue& stream, size_t count) const {
  const std::vector<StreamValue::Group> groups = stream.Groups();
  StreamId read_by_all = StreamId::Max();
  for (const StreamValue::Group& group : groups)
    read_by_all = std::min(read_by_all, group.last_delivered);
  constexpr size_t kMostAtOnce = 512;
  size_t looks = MostLooks(call, stream, count);
  size_t removed = 0;
  std::optional<StreamId> from = StreamId{};
  for (size_t step = 1; from && looks > 0 && removed < count;
       step = std::min(2 * step, kMostAtOnce)) {
    std::vector<StreamId> ids;
    stream.ForEach(*from, read_by_all, false, [&](const StreamValue::Entry& entry) {
      ids.push_back(entry.id);
      return ids.size() < std::min(step, looks);
    });
    if (ids.empty()) break;
    from = ids.back().Next();
    looks -= ids.size();
    const std::vector<bool> pending = ArePending(stream, groups, ids);
    for (size_t i = 0; i < ids.size() && removed < count; ++i) {
      call.Charge(price::Lookups(2 + groups.size()));
      if (pending[i]) continue;
      // Replicas get a trim of the oldest entries at the end.
      if (call.replicates() && ids[i] != stream.first_id())
        call.Replicate({"XDEL", call.Arg(1), ids[i].Text()});
      stream.TrimOne(ids[i]);
      ++removed;
    }
  }
  return removed;
}

bool StreamTrim::Reserve(Call& call, const StreamValue* stream) const {
  return stream == nullptr || references_ <= References::kKeep || ReserveGroupLists(call, *stream);
}

size_t StreamTrim::Apply(Call& call, StreamValue& stream) const {
  size_t count = 0;
  if (maxlen_) count = stream.size() - std::min<size_t>(stream.size(), *maxlen_);
  if (minid_) count = stream.CountBefore(*minid_);
  if (about_ && count > 0) count = ByNodes(call, stream, count);
  if (count == 0) return 0;
  if (references_ == References::kAcked) {
    count = TrimAcknowledged(call, stream, count);
    if (count == 0) return 0;
  } else {
    if (references_ == References::kDelete) AcknowledgeOldest(call, stream, count);
    stream.Trim(count);
  }
  call.Charge(price::Lookups(2 * count));
  call.Report(events::kXtrim, call.Arg(1));
  if (call.replicates())
    call.Replicate({"XTRIM", call.Arg(1), "MAXLEN", std::to_string(stream.size())});
  return count;
}

void StreamTrim::AddEffect(const Call& call, KeyEffects& effects) const {
  if (references_ == References::kAcked) return;
  if (maxlen_) effects.push_back({KeyEffect::Kind::kTrims, *maxlen_});
  const std::optional<StreamId> last = minid_ ? minid_->Previous() : std::nullopt;
  if (!minid_ || !last) return;
  KeyEffect& removal = effects.emplace_back(KeyEffect{KeyEffect::Kind::kRemoves});
  removal.ranges.emplace_back(OrderMark(0), OrderMark(last->ms, last->sequence));
  if (const auto* const stream = call.FindAs<StreamValue>(call.Arg(1)))
    removal.spared = stream->size() - stream->CountBefore(*minid_);
}

}  // namespace kvorum::store
