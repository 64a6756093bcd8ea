// SPDX-License-Identifier: Apache-2.0
//
// XREAD and XREADGROUP. They never wait here. A client that gave BLOCK and got null goes on waiting
// at its node (server/node/execute/blocked_clients.h).
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/command/timeout.h"
#include "store/keyspace/key_events.h"
#include "store/streams/group_effects.h"
#include "store/streams/idle_polls.h"
#include "store/streams/stream_replies.h"
#include "store/streams/stream_type.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

namespace {

constexpr std::string_view kLast = "$";
constexpr std::string_view kLastEntry = "+";
constexpr std::string_view kNew = ">";

struct ReadOptions {
  bool checks_timeout = false;  // the handlers never wait, and ignore a wrong one
  size_t timeout_at = 0;
  std::optional<std::string_view> group;
  std::string_view consumer;
  size_t count = SIZE_MAX;
  bool noack = false;
  std::optional<int64_t> claim_after_ms;
  size_t first_key = 0;
  size_t streams = 0;

  [[nodiscard]] std::string_view Key(Argv argv, size_t i) const { return argv[first_key + i]; }
  [[nodiscard]] std::string_view Id(Argv argv, size_t i) const {
    return argv[first_key + streams + i];
  }
};

void CheckReadId(std::string_view text, bool grouped, FeatureLevel level, Options& options) {
  if (text == kLastEntry && level >= kNewCommandsLevel) {
    if (!grouped) return;
    options.Fail(
        "ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of "
        "this consumer by specifying a proper ID, or use the > ID to get new messages. The + ID "
        "would just return an empty result set.");
  } else if (text == kLast && grouped) {
    options.Fail(
        "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of "
        "this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID "
        "would just return an empty result set.");
  } else if (text == kNew && !grouped) {
    options.Fail(
        "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
        "<consumer> option.");
  } else if (text != kLast && text != kNew && !StreamId::Parse(text, 0)) {
    options.Fail(kErrStreamId);
  }
}

void TakeBlock(Options& options, ReadOptions& read) {
  read.timeout_at = options.position();
  const std::string_view ms = options.Argument();
  if (read.checks_timeout &&
      options.ToInteger(ms, "ERR timeout is not an integer or out of range") < 0)
    options.Fail("ERR timeout is negative");
}

int64_t TakeClaim(Options& options, bool grouped) {
  if (!grouped)
    options.Fail("ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.");
  const int64_t ms = options.Integer("ERR min-idle-time is not an integer or out of range");
  if (ms < 0) options.Fail("ERR min-idle-time must be a positive integer");
  return ms;
}

template <bool kGrouped>
bool ParseRead(Argv argv, FeatureLevel level, resp::Reply& reply, ReadOptions& read) {
  Options options(argv, 1);
  while (read.first_key == 0 && options.Next()) {
    if (options.Is("block") && options.HasMore()) {
      TakeBlock(options, read);
    } else if (options.Is("count") && options.HasMore()) {
      const int64_t count = options.Integer();
      if (count > 0) read.count = static_cast<size_t>(count);
    } else if (options.Is("streams") && options.HasMore()) {
      read.first_key = options.position();
    } else if (options.Is("group") && options.HasMore()) {
      if (!kGrouped) {
        options.Fail(
            "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.");
      }
      read.group = options.Argument();
      read.consumer = options.Argument();
    } else if (options.Is("claim") && options.HasMore() && level >= kNewCommandsLevel) {
      read.claim_after_ms = TakeClaim(options, kGrouped);
    } else if (options.Is("noack")) {
      if (!kGrouped) {
        options.Fail(
            "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.");
      }
      read.noack = true;
    } else {
      options.Syntax();
    }
  }
  if (options.ok() && read.first_key == 0) options.Syntax();
  const size_t words = argv.size() - read.first_key;
  if (options.ok() && words % 2 != 0) {
    options.Fail(kGrouped ? "ERR Unbalanced 'xreadgroup' list of streams: for each stream key an "
                            "ID or '>' must be specified."
                          : "ERR Unbalanced 'xread' list of streams: for each stream key an ID or "
                            "'$' must be specified.");
  }
  if (options.ok() && kGrouped && !read.group) {
    options.Fail("ERR Missing GROUP option for XREADGROUP");
  }
  read.streams = words / 2;
  for (size_t i = 0; options.ok() && i < read.streams; ++i) {
    CheckReadId(read.Id(argv, i), kGrouped, level, options);
  }
  return options.Finish(reply);
}

// Writes the streams with entries, as pairs of key and entries.
class StreamsReply {
 public:
  explicit StreamsReply(resp::Reply& reply) : reply_(reply), part_(reply.To(&bytes_)) {}

  // The caller writes the entries to the result.
  resp::Reply& Add(std::string_view key, size_t entries) {
    ++streams_;
    if (reply_.protocol() == resp::Protocol::kResp2) part_.Array(2);
    part_.Bulk(key);
    part_.Array(entries);
    return part_;
  }
  [[nodiscard]] bool wanted() const { return part_.wanted(); }
  void Finish() {
    if (streams_ == 0) return reply_.NullArray();
    reply_.protocol() == resp::Protocol::kResp2 ? reply_.Array(streams_) : reply_.Map(streams_);
    reply_.Append(part_);
  }

 private:
  resp::Reply& reply_;
  std::string bytes_;
  resp::Reply part_;
  size_t streams_ = 0;
};

std::vector<StreamValue::Entry> EntriesBehind(const StreamValue& stream, StreamId id,
                                              size_t count) {
  std::vector<StreamValue::Entry> entries;
  const std::optional<StreamId> first = id.Next();
  if (!first || count == 0) return entries;
  stream.ForEach(*first, StreamId::Max(), false, [&](const StreamValue::Entry& entry) {
    entries.push_back(entry);
    return entries.size() < count;
  });
  return entries;
}

// The id behind which XREAD reads.
StreamId StartOf(const StreamValue& stream, std::string_view from) {
  if (from != kLast && from != kLastEntry) return *StreamId::Parse(from, 0);
  if (from == kLast || stream.first_id() == StreamId{}) return stream.last_id();
  StreamId before_last;
  size_t seen = 0;
  stream.ForEach({}, StreamId::Max(), true, [&](const StreamValue::Entry& entry) {
    if (++seen == 2) before_last = entry.id;
    return seen < 2;
  });
  return before_last;
}

void Xread(Call& call) {
  ReadOptions read;
  if (!ParseRead<false>(call.argv, call.feature_level(), call.reply, read)) return;
  StreamsReply replies(call.reply);
  for (size_t i = 0; i < read.streams; ++i) {
    const std::string_view key = read.Key(call.argv, i);
    const std::string_view from = read.Id(call.argv, i);
    const StreamValue* stream = nullptr;
    if (!call.Want(key, stream)) return;
    if (stream == nullptr || from == kLast) continue;
    if (!replies.wanted()) continue;
    const auto entries =
        EntriesBehind(*stream, StartOf(*stream, from), std::min(read.count, call.most_items() + 1));
    call.Charge(price::Lookups(entries.size()));
    if (!call.ReserveItems(entries.size())) return;
    if (entries.empty()) continue;
    resp::Reply& part = replies.Add(key, entries.size());
    for (const StreamValue::Entry& entry : entries) ReplyEntry(part, entry);
  }
  replies.Finish();
}

// "$" and "+" refer to the stream as it is now, not at the moment when the client is served.
void PinXread(Call& call, std::vector<std::string>& argv) {
  ReadOptions read;
  resp::Reply ignored = resp::Reply::Discard();
  if (!ParseRead<false>(call.argv, call.feature_level(), ignored, read)) return;
  for (size_t i = 0; i < read.streams; ++i) {
    std::string& id = argv[read.first_key + read.streams + i];
    if (id != kLast && id != kLastEntry) continue;
    const auto* const stream = call.FindAs<StreamValue>(read.Key(call.argv, i));
    id = (stream != nullptr ? StartOf(*stream, id) : StreamId{}).Text();
  }
}

// Whether entries between the group's position and `next` may have been deleted or trimmed. Before
// kNewCommandsLevel they were overlooked, and stayed in the group's lag for ever.
bool MaySkipEntries(const Call& call, const StreamValue& stream, const StreamValue::Group& group,
                    StreamId first, StreamId next) {
  if (call.feature_level() < kNewCommandsLevel) return stream.HasTombstoneFrom(next);
  return group.last_delivered < first || stream.HasTombstoneFrom(group.last_delivered);
}

// With CLAIM, each entry comes with its idle time and the number of its earlier deliveries.
void ReplyWithHistory(resp::Reply& reply, const StreamValue::Entry& entry, int64_t idle_ms,
                      uint64_t deliveries) {
  ReplyEntry(reply, entry, 2);
  reply.Integer(idle_ms);
  reply.Integer(static_cast<int64_t>(deliveries));
}

void ClaimIdle(Call& call, std::string_view key, StreamValue& stream,
               const StreamValue::Group& group, const StreamValue::Consumer& consumer,
               StreamValue::Pending pending, resp::Reply& reply) {
  const int64_t idle_ms = call.log_time() - pending.DeliveredAt();
  if (const auto entry = stream.Find(pending.id))
    ReplyWithHistory(reply, *entry, idle_ms, pending.deliveries);
  pending.delivered = call.log_time();
  CountDelivery(call, pending);
  GivePending(call, key, stream, group, consumer, pending);
}

std::vector<StreamValue::Pending> FindIdle(const Call& call, const ReadOptions& read,
                                           StreamValue& stream, const StreamValue::Group& group) {
  if (!read.claim_after_ms) return {};
  return stream.FindIdle(group, *read.claim_after_ms, call.log_time(),
                         std::min(read.count, call.most_items()));
}

// Reads idle entries if asked to, and then new ones. They belong to the consumer until it
// acknowledges them.
void ReadNew(Call& call, const ReadOptions& read, StreamValue& stream, StreamValue::Group& group,
             StreamValue::Consumer& consumer, std::string_view key, StreamsReply& replies) {
  const std::vector<StreamValue::Pending> idle = FindIdle(call, read, stream, group);
  const auto entries = EntriesBehind(stream, group.last_delivered, read.count - idle.size());
  if (entries.empty() && idle.empty()) return;
  call.Charge(price::Changes(read.noack ? 1 : 4) * entries.size() +
              price::Changes(6 * idle.size()));
  resp::Reply& part = replies.Add(key, idle.size() + entries.size());
  consumer.active = call.log_time();
  for (const StreamValue::Pending& pending : idle)
    ClaimIdle(call, key, stream, group, consumer, pending, part);
  if (entries.empty()) return;
  const StreamId first = stream.first_id();
  for (const StreamValue::Entry& entry : entries) {
    read.claim_after_ms ? ReplyWithHistory(part, entry, 0, 0) : ReplyEntry(part, entry);
    if (group.entries_read != -1 && !MaySkipEntries(call, stream, group, first, entry.id)) {
      ++group.entries_read;
    } else {
      group.entries_read = stream.EntriesReadUpTo(entry.id);
    }
    group.last_delivered = entry.id;
  }
  std::vector<StreamId> ids;
  ids.reserve(entries.size());
  for (const StreamValue::Entry& entry : entries) ids.push_back(entry.id);
  stream.SaveGroup(group);
  ReplicatePosition(call, key, group);
  if (read.noack) return;
  for (const StreamId id : ids)
    GivePending(call, key, stream, group, consumer, {id, 0, call.log_time(), 1});
}

// Reads the entries that the consumer got before and has not acknowledged. Deleted entries come
// without fields.
void ReadHistory(Call& call, const ReadOptions& read, StreamValue& stream,
                 const StreamValue::Group& group, const StreamValue::Consumer& consumer,
                 std::string_view key, StreamId behind, StreamsReply& replies) {
  std::vector<StreamValue::Pending> history;
  if (const std::optional<StreamId> first = behind.Next()) {
    stream.ForEachPending(group, consumer, *first, [&](const StreamValue::Pending& pending) {
      history.push_back(pending);
      return history.size() < read.count;
    });
  }
  call.Charge(price::Changes(4 * history.size()));
  resp::Reply& part = replies.Add(key, history.size());
  for (StreamValue::Pending& pending : history) {
    if (const auto entry = stream.Find(pending.id)) {
      ReplyEntry(part, *entry);
      pending.delivered = call.log_time();
      CountDelivery(call, pending);
    } else {
      part.Array(2);
      ReplyId(part, pending.id);
      part.NullArray();
      continue;
    }
    GivePending(call, key, stream, group, consumer, pending);
  }
}

// How many entries the consumer would get from this stream.
size_t CountToRead(const ReadOptions& read, const StreamValue& stream,
                   const StreamValue::Group& group,
                   const std::optional<StreamValue::Consumer>& consumer, std::string_view from) {
  if (from != kNew) return consumer ? std::min(read.count, stream.PendingOf(*consumer)) : 0;
  const std::optional<StreamId> first = group.last_delivered.Next();
  return first ? std::min(read.count, stream.size() - stream.CountBefore(*first)) : 0;
}

// Reserves for new consumers and pending entries. All streams have the group.
bool ReserveRead(Call& call, const ReadOptions& read) {
  constexpr size_t kPendingBytes = 48;
  uint64_t bytes = 0;
  for (size_t i = 0; i < read.streams; ++i) {
    const std::string_view key = read.Key(call.argv, i);
    const std::string_view from = read.Id(call.argv, i);
    const auto& stream = *static_cast<const StreamValue*>(call.Find(key)->collection());
    const StreamValue::Group group = *stream.FindGroup(*read.group);
    const auto consumer = stream.FindConsumer(group, read.consumer);
    const size_t entries = CountToRead(read, stream, group, consumer, from);
    if (!call.ReserveItems(entries)) return false;
    if (!consumer) bytes += read.consumer.size();
    if (from == kNew && !read.noack) bytes += entries * kPendingBytes;
  }
  return call.Reserve(bytes);
}

// With NOACK, the group never gets the new entries again.
bool ReserveEntries(Call& call, const ReadOptions& read) {
  constexpr uint64_t kIdReplyBytes = 128;
  const bool is_owed = call.OwesReply();
  if (!read.noack && !is_owed) return true;
  uint64_t bytes = 0;
  size_t entries = 0;
  size_t fields = 0;
  for (size_t i = 0; i < read.streams; ++i) {
    Edited<StreamValue> edited;
    if (!call.Edit(read.Key(call.argv, i), edited) || !edited) return false;
    StreamValue& stream = *edited;
    const StreamValue::Group group = *stream.FindGroup(*read.group);
    size_t left = read.count;
    const auto add = [&](const std::optional<StreamValue::Entry>& entry) {
      bytes += kIdReplyBytes;
      if (entry) {
        ForEachField(*entry, [&](std::string_view text) {
          bytes += kReplyValueBytes + text.size();
          ++fields;
        });
      }
      ++entries;
      return --left > 0;
    };
    if (const std::string_view from = read.Id(call.argv, i); from != kNew) {
      const auto consumer = stream.FindConsumer(group, read.consumer);
      const std::optional<StreamId> first = StreamId::Parse(from, 0)->Next();
      if (consumer && first) {
        stream.ForEachPending(group, *consumer, *first, [&](const StreamValue::Pending& pending) {
          return add(stream.Find(pending.id));
        });
      }
      continue;
    }
    for (const StreamValue::Pending& pending : FindIdle(call, read, stream, group))
      add(stream.Find(pending.id));
    for (const StreamValue::Entry& entry : EntriesBehind(stream, group.last_delivered, left))
      add(entry);
  }
  return entries == 0 || call.ReserveReply(bytes, entries, /*parts=*/entries + fields);
}

// All streams must have the group before any is read.
bool HaveGroup(Call& call, const ReadOptions& read) {
  for (size_t i = 0; i < read.streams; ++i) {
    const std::string_view key = read.Key(call.argv, i);
    const StreamValue* stream = nullptr;
    if (!call.WantFrom(call.FindForWrite(key), stream)) return false;
    if (stream != nullptr && stream->FindGroup(*read.group)) continue;
    call.reply.Error("NOGROUP No such key '" + std::string(key) + "' or consumer group '" +
                     std::string(*read.group) + "' in XREADGROUP with GROUP option");
    return false;
  }
  return true;
}

bool FindsNothingNew(const Call& call) {
  ReadOptions read;
  resp::Reply ignored = resp::Reply::Discard();
  if (!ParseRead<true>(call.argv, call.feature_level(), ignored, read)) return false;
  for (size_t i = 0; i < read.streams; ++i) {
    const std::optional<PolledGroup> polled = WithRecentlySeenConsumer(
        call, read.Key(call.argv, i), read.group.value_or(""), read.consumer);
    if (!polled || read.Id(call.argv, i) != kNew ||
        !EntriesBehind(polled->stream, polled->group.last_delivered, 1).empty() ||
        (read.claim_after_ms && polled->stream.PendingOf(polled->group) > 0))
      return false;
  }
  return true;
}

void Xreadgroup(Call& call) {
  ReadOptions read;
  if (!ParseRead<true>(call.argv, call.feature_level(), call.reply, read) || !HaveGroup(call, read))
    return;
  if (call.is_tried_as_read()) return call.reply.NullArray();
  if (!ReserveRead(call, read) || !ReserveEntries(call, read)) return;
  StreamsReply replies(call.reply);
  for (size_t i = 0; i < read.streams; ++i) {
    const std::string_view key = read.Key(call.argv, i);
    const std::string_view from = read.Id(call.argv, i);
    Edited<StreamValue> stream;
    if (!call.Edit(key, stream) || !stream) return;
    StreamValue::Group group = *stream->FindGroup(*read.group);
    std::optional<StreamValue::Consumer> consumer = stream->FindConsumer(group, read.consumer);
    if (!consumer) {
      consumer = stream->AddConsumer(group, read.consumer, call.log_time());
      call.Report(events::kXgroupCreateconsumer, key);
      call.Replicate({"XGROUP", "CREATECONSUMER", key, group.name, read.consumer});
    }
    consumer->seen = call.log_time();
    if (from == kNew) {
      ReadNew(call, read, *stream, group, *consumer, key, replies);
    } else {
      ReadHistory(call, read, *stream, group, *consumer, key, *StreamId::Parse(from, 0), replies);
    }
    stream->SaveConsumer(group, *consumer);
  }
  replies.Finish();
}

std::optional<int64_t> MsUntilClaim(const Call& call) {
  ReadOptions read;
  resp::Reply ignored = resp::Reply::Discard();
  if (!ParseRead<true>(call.argv, call.feature_level(), ignored, read) || !read.claim_after_ms)
    return std::nullopt;
  int64_t ms = INT64_MAX;
  for (size_t i = 0; i < read.streams; ++i) {
    const Record* const record = call.Find(read.Key(call.argv, i));
    if (record == nullptr || record->type() != Type::kStream) continue;
    const auto& stream = *static_cast<const StreamValue*>(record->collection());
    if (const auto group = stream.FindGroup(read.group.value_or("")))
      ms = std::min(ms, stream.MsUntilIdle(*group, *read.claim_after_ms, call.display_now()));
  }
  return ms;
}

template <bool kGrouped>
bool CheckRead(Argv argv, FeatureLevel level, resp::Reply& error) {
  ReadOptions read{.checks_timeout = true};
  return ParseRead<kGrouped>(argv, level, error, read);
}

template <bool kGrouped>
void DemandOfRead(Argv argv, Demand& demand) {
  ReadOptions read{.checks_timeout = true};
  resp::Reply ignored = resp::Reply::Discard();
  if (!ParseRead<kGrouped>(argv, kFeatureLevel, ignored, read)) return;
  demand.group = read.group;
  demand.most = read.count;
  // A consumer's history is always there.
  if (!kGrouped || std::cmp_equal(std::ranges::count(argv.last(read.streams), kNew), read.streams))
    demand.timeout_at = read.timeout_at;
}

constexpr CommandRow kRows[] = {
    {.name = "xread",
     .arity = -4,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagBlocking | kFlagMovableKeys,
     .movable_keys = {.word = "streams"},
     .docs = {"Reads the entries after an id from each stream. With BLOCK it waits for some.",
              "5.0.0", "stream", "O(log N + M), for a value with N elements and M in the reply."},
     .syntax = "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
     .handler = Xread,
     .check = CheckRead<false>,
     .timeout = Timeout::kBlockOption,
     .waits_for = Type::kStream,
     .pin = PinXread,
     .demand = DemandOfRead<false>},
    {.name = "xreadgroup",
     .opcode = Opcode::kXreadgroup,
     .arity = -7,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagBlocking | kFlagMovableKeys,
     .key_use = {kKeyRo | kKeyAccess},
     .movable_keys = {.word = "streams", .word_from = 4},
     .docs =
         {"Delivers a group's new entries to a consumer, or rereads its pending ones. Can block.",
          "5.0.0", "stream", "O(M log N), for M entries delivered from N."},
     .syntax = "GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM "
               "min-idle-time:integer] [NOACK] STREAMS key [key ...] id [id ...]",
     .handler = Xreadgroup,
     .check = CheckRead<true>,
     .timeout = Timeout::kBlockOption,
     .waits_for = Type::kStream,
     .ms_until_ready = MsUntilClaim,
     .changes_nothing = FindsNothingNew,
     .demand = DemandOfRead<true>},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> StreamReadCommands() { return kRows; }

}  // namespace kvorum::store
