// SPDX-License-Identifier: Apache-2.0
//
// Entries that consumers have not acknowledged: XPENDING, XCLAIM, XAUTOCLAIM.
#include <algorithm>
#include <limits>
#include <map>
#include <string>
#include <vector>

#include "store/command/call.h"
#include "store/command/key_effects.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/streams/group_effects.h"
#include "store/streams/idle_polls.h"
#include "store/streams/stream_replies.h"
#include "store/streams/stream_type.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

namespace {

// ---- XPENDING ----------------------------------------------------------------------------------

struct PendingOptions {
  bool summary = true;
  int64_t min_idle = 0;
  StreamId first;
  StreamId last;
  int64_t count = 0;
  std::optional<std::string_view> consumer;
};

bool ParsePending(Argv argv, resp::Reply& reply, PendingOptions& pending) {
  if (argv.size() == 3) return true;
  pending.summary = false;
  size_t at = 3;
  Options options(argv, argv.size());
  if (resp::EqualsIgnoreCase(argv[3], "idle")) {
    if (argv.size() < 8) {
      options.Syntax();
      return options.Finish(reply);
    }
    pending.min_idle = options.ToInteger(argv[4]);
    at = 5;
  }
  if (argv.size() < at + 3 || argv.size() > at + 4) options.Syntax();
  if (options.ok()) pending.count = std::max<int64_t>(options.ToInteger(argv[at + 2]), 0);
  if (!options.Finish(reply)) return false;
  const auto first = ParseRangeStart(argv[at], reply);
  if (!first) return false;
  const auto last = ParseRangeEnd(argv[at + 1], reply);
  if (!last) return false;
  pending.first = *first;
  pending.last = *last;
  if (argv.size() == at + 4) pending.consumer = argv[at + 3];
  return true;
}

void ReplySummary(Call& call, const StreamValue& stream, const StreamValue::Group& group) {
  const size_t count = stream.PendingOf(group);
  call.reply.Array(4);
  call.reply.Integer(static_cast<int64_t>(count));
  if (count == 0) {
    call.reply.Null();
    call.reply.Null();
    return call.reply.NullArray();
  }
  StreamId first;
  stream.ForEachPending(group, {}, [&](const StreamValue::Pending& pending) {
    first = pending.id;
    return false;
  });
  ReplyId(call.reply, first);
  ReplyId(call.reply, stream.LastPending(group));
  std::vector<StreamValue::Consumer> consumers = stream.Consumers(group);
  call.Charge(price::Changes(2 * consumers.size()));
  std::erase_if(consumers, [&](const StreamValue::Consumer& consumer) {
    return stream.PendingOf(consumer) == 0;
  });
  call.reply.Array(consumers.size());
  for (const StreamValue::Consumer& consumer : consumers) {
    call.reply.Array(2);
    call.reply.Bulk(consumer.name);
    call.reply.BulkInteger(static_cast<int64_t>(stream.PendingOf(consumer)));
  }
}

void Xpending(Call& call) {
  PendingOptions options;
  if (!ParsePending(call.argv, call.reply, options)) return;
  const StreamValue* stream = nullptr;
  if (!call.Want(call.Arg(1), stream)) return;
  const auto group = stream == nullptr ? std::nullopt : stream->FindGroup(call.Arg(2));
  if (!group) return ReplyNoGroup(call);
  if (!ReserveGroupLists(call, *stream)) return;
  if (options.summary) return ReplySummary(call, *stream, *group);
  std::vector<StreamValue::Pending> found;
  const size_t most = std::min(static_cast<size_t>(options.count), call.most_items() + 1);
  const auto take = [&](const StreamValue::Pending& pending) {
    if (pending.id > options.last || found.size() >= most) return false;
    call.Charge(price::Lookups(1));
    if (pending.IsIdleFor(options.min_idle, call.display_now())) found.push_back(pending);
    return true;
  };
  if (options.consumer) {
    const auto consumer = stream->FindConsumer(*group, *options.consumer);
    if (!consumer) return call.reply.Array(0);
    stream->ForEachPending(*group, *consumer, options.first, take);
  } else {
    stream->ForEachPending(*group, options.first, take);
  }
  if (!call.ReserveItems(found.size())) return;
  std::map<uint32_t, std::string> names = stream->ConsumerNames(*group);
  call.Charge(price::Changes(names.size()));
  call.reply.Array(found.size());
  for (const StreamValue::Pending& pending : found) {
    call.reply.Array(4);
    ReplyId(call.reply, pending.id);
    call.reply.Bulk(names[pending.consumer]);
    call.reply.Integer(
        pending.released ? -1 : std::max<int64_t>(call.display_now() - pending.delivered, 0));
    call.reply.Integer(static_cast<int64_t>(pending.deliveries));
  }
}

// ---- XCLAIM ------------------------------------------------------------------------------------

struct ClaimOptions {
  int64_t min_idle = 0;
  std::vector<StreamId> ids;
  std::optional<int64_t> idle;
  std::optional<int64_t> time;
  std::optional<int64_t> retry_count;
  std::optional<StreamId> last_id;
  bool force = false;
  bool just_id = false;
};

int64_t ParseMinIdle(std::string_view text, std::string_view error, Options& options) {
  return std::max<int64_t>(options.ToInteger(text, error), 0);
}

bool ParseClaim(Argv argv, resp::Reply& reply, ClaimOptions& claim) {
  size_t at = 5;
  for (; at < argv.size(); ++at) {
    const auto id = StreamId::Parse(argv[at], 0);
    if (!id) break;
    claim.ids.push_back(*id);
  }
  Options options(argv, at);
  claim.min_idle = ParseMinIdle(argv[4], "ERR Invalid min-idle-time argument for XCLAIM", options);
  while (options.Next()) {
    if (options.Is("force")) {
      claim.force = true;
    } else if (options.Is("justid")) {
      claim.just_id = true;
    } else if (options.Is("idle") && options.HasMore()) {
      claim.idle = options.Integer("ERR Invalid IDLE option argument for XCLAIM");
    } else if (options.Is("time") && options.HasMore()) {
      claim.time = options.Integer("ERR Invalid TIME option argument for XCLAIM");
    } else if (options.Is("retrycount") && options.HasMore()) {
      claim.retry_count = options.Integer("ERR Invalid RETRYCOUNT option argument for XCLAIM");
      if (*claim.retry_count < 0) claim.retry_count.reset();  // as in Redis
    } else if (options.Is("lastid") && options.HasMore()) {
      claim.last_id = StreamId::Parse(options.Argument(), 0);
      if (!claim.last_id) options.Fail(kErrStreamId);
    } else {
      reply.Error("ERR Unrecognized XCLAIM option '" + std::string(options.word()) + "'");
      return false;
    }
  }
  return options.Finish(reply);
}

bool CheckXclaim(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  ClaimOptions claim;
  return ParseClaim(argv, error, claim);
}

// The consumer that claims. It is created if it is new.
StreamValue::Consumer Claimer(Call& call, StreamValue& stream, const StreamValue::Group& group) {
  std::optional<StreamValue::Consumer> consumer = stream.FindConsumer(group, call.Arg(3));
  if (!consumer) {
    consumer = stream.AddConsumer(group, call.Arg(3), call.log_time());
    call.Report(events::kXgroupCreateconsumer, call.Arg(1));
    call.Replicate({"XGROUP", "CREATECONSUMER", call.Arg(1), group.name, consumer->name});
  }
  consumer->seen = call.log_time();
  return *consumer;
}

void ReplyClaimed(Call& call, const StreamValue& stream, const std::vector<StreamId>& claimed,
                  bool just_id) {
  call.reply.Array(claimed.size());
  for (const StreamId id : claimed) {
    just_id ? ReplyId(call.reply, id) : ReplyEntry(call.reply, *stream.Find(id));
  }
}

void Xclaim(Call& call) {
  ClaimOptions options;
  if (!ParseClaim(call.argv, call.reply, options)) return;
  Edited<StreamValue> stream;
  if (!call.Edit(call.Arg(1), stream)) return;
  std::optional<StreamValue::Group> group = stream ? stream->FindGroup(call.Arg(2)) : std::nullopt;
  if (!group) return ReplyNoGroup(call);
  if (options.last_id && *options.last_id > group->last_delivered) {
    group->last_delivered = *options.last_id;
    stream->SaveGroup(*group);
    ReplicatePosition(call, call.Arg(1), *group);
  }
  StreamValue::Consumer consumer = Claimer(call, *stream, *group);
  UnixMs delivered = call.log_time();
  if (options.idle) delivered = call.log_time() - *options.idle;
  if (options.time) delivered = *options.time;
  if (delivered < 0 || delivered > call.log_time()) delivered = call.log_time();
  std::vector<StreamId> claimed;
  for (const StreamId id : options.ids) {
    std::optional<StreamValue::Pending> pending = stream->FindPending(*group, id);
    if (!stream->Find(id)) {
      Acknowledge(call, *stream, *group, id);  // no consumer can work on a deleted entry
      continue;
    }
    if (!pending && !options.force) continue;
    if (pending && !pending->IsIdleFor(options.min_idle, call.log_time())) continue;
    StreamValue::Pending claim = pending.value_or(StreamValue::Pending{id, 0, 0, 0});
    claim.delivered = delivered;
    if (options.retry_count) {
      claim.deliveries = static_cast<uint64_t>(*options.retry_count);
    } else if (!options.just_id) {
      CountDelivery(call, claim);
    }
    GivePending(call, call.Arg(1), *stream, *group, consumer, claim);
    consumer.active = call.log_time();
    claimed.push_back(id);
  }
  stream->SaveConsumer(*group, consumer);
  call.Charge(price::Changes(2 * options.ids.size()));
  ReplyClaimed(call, *stream, claimed, options.just_id);
}

// ---- XAUTOCLAIM --------------------------------------------------------------------------------

struct AutoclaimOptions {
  int64_t min_idle = 0;
  StreamId first;
  int64_t count = 100;
  bool just_id = false;
};

bool ParseAutoclaim(Argv argv, resp::Reply& reply, AutoclaimOptions& claim) {
  constexpr std::string_view kErrCount = "ERR COUNT must be > 0";
  constexpr int64_t kMostCount = std::numeric_limits<int64_t>::max() / 16;  // as in Redis
  Options options(argv, 6);
  claim.min_idle =
      ParseMinIdle(argv[4], "ERR Invalid min-idle-time argument for XAUTOCLAIM", options);
  if (!options.Finish(reply)) return false;
  const auto first = ParseRangeStart(argv[5], reply);
  if (!first) return false;
  claim.first = *first;
  while (options.Next()) {
    if (options.Is("count") && options.HasMore()) {
      claim.count = options.Integer(kErrCount);
      if (claim.count <= 0 || claim.count > kMostCount) options.Fail(kErrCount);
    } else if (options.Is("justid")) {
      claim.just_id = true;
    } else {
      options.Syntax();
    }
  }
  return options.Finish(reply);
}

bool CheckXautoclaim(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  AutoclaimOptions claim;
  return ParseAutoclaim(argv, error, claim);
}

bool HasNothingToClaim(const Call& call) {
  const auto polled = WithRecentlySeenConsumer(call, call.Arg(1), call.Arg(2), call.Arg(3));
  return polled && polled->stream.PendingOf(polled->group) == 0;
}

void Xautoclaim(Call& call) {
  AutoclaimOptions options;
  if (!ParseAutoclaim(call.argv, call.reply, options)) return;
  if (call.is_tried_as_read() && call.FindForWrite(call.Arg(1)) != nullptr) {
    call.reply.Array(3);
    ReplyId(call.reply, {});
    call.reply.Array(0);
    return call.reply.Array(0);
  }
  // The reply says where to go on, so looking at fewer entries is no error.
  const size_t most_items = call.most_items();
  Edited<StreamValue> stream;
  if (!call.Edit(call.Arg(1), stream)) return;
  const auto group = stream ? stream->FindGroup(call.Arg(2)) : std::nullopt;
  if (!group) return ReplyNoGroup(call);
  StreamValue::Consumer consumer = Claimer(call, *stream, *group);
  // For each wanted entry, so many are looked at.
  constexpr size_t kAttemptsPerEntry = 10;
  std::vector<StreamValue::Pending> seen;
  StreamId next;
  stream->ForEachPending(*group, options.first, [&](const StreamValue::Pending& pending) {
    if (seen.size() <
        std::min(most_items, kAttemptsPerEntry * static_cast<size_t>(options.count))) {
      seen.push_back(pending);
      return true;
    }
    next = pending.id;
    return false;
  });
  std::vector<StreamId> claimed;
  std::vector<StreamId> deleted;
  for (StreamValue::Pending& pending : seen) {
    if (claimed.size() + deleted.size() >= static_cast<size_t>(options.count)) {
      next = pending.id;
      break;
    }
    if (!stream->Find(pending.id)) {
      Acknowledge(call, *stream, *group, pending.id);
      deleted.push_back(pending.id);
      continue;
    }
    if (!pending.IsIdleFor(options.min_idle, call.log_time())) continue;
    pending.delivered = call.log_time();
    if (!options.just_id) CountDelivery(call, pending);
    GivePending(call, call.Arg(1), *stream, *group, consumer, pending);
    consumer.active = call.log_time();
    claimed.push_back(pending.id);
  }
  stream->SaveConsumer(*group, consumer);
  call.Charge(price::Changes(seen.size()) + price::Changes(4 * (claimed.size() + deleted.size())));
  call.reply.Array(3);
  ReplyId(call.reply, next);
  ReplyClaimed(call, *stream, claimed, options.just_id);
  call.reply.Array(deleted.size());
  for (const StreamId id : deleted) ReplyId(call.reply, id);
}

constexpr CommandRow kRows[] = {
    {.name = "xpending",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Summarizes or lists the entries that a group has delivered without an XACK.",
              "5.0.0", "stream",
              "O(log N + M), for N pending entries and M consumers or entries looked at."},
     .syntax = "key group [[IDLE min-idle-time:integer] start end count [consumer]]",
     .tips = "nondeterministic_output",
     .handler = Xpending},
    {.name = "xclaim",
     .opcode = Opcode::kXclaim,
     .arity = -6,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .docs =
         {"Gives the named pending entries to another consumer if they have been idle long enough.",
          "5.0.0", "stream", "O(log N) per argument, for a value with N elements."},
     .syntax = "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME "
               "unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]",
     .tips = "nondeterministic_output",
     .handler = Xclaim,
     .check = CheckXclaim,
     .key_effects = KeepsElements},
    {.name = "xautoclaim",
     .opcode = Opcode::kXautoclaim,
     .arity = -6,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Scans a group's pending entries from a cursor, and gives idle ones to a consumer.",
              "6.2.0", "stream", "O(COUNT log N), for N pending entries."},
     .syntax = "key group consumer min-idle-time start [COUNT count] [JUSTID]",
     .tips = "nondeterministic_output",
     .handler = Xautoclaim,
     .check = CheckXautoclaim,
     .changes_nothing = HasNothingToClaim,
     .key_effects = KeepsElements},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> PendingEntryCommands() { return kRows; }

}  // namespace kvorum::store
