// SPDX-License-Identifier: Apache-2.0
//
// XINFO.
#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <vector>

#include "store/command/call.h"
#include "store/command/help.h"
#include "store/command/options.h"
#include "store/streams/stream_replies.h"
#include "store/streams/stream_type.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

namespace {

const StreamValue* FindStream(Call& call) {
  const StreamValue* stream = nullptr;
  if (!call.Want(call.Arg(2), stream)) return nullptr;
  if (stream == nullptr) call.reply.Error(kErrNoSuchKey);
  return stream != nullptr && ReserveGroupLists(call, *stream) ? stream : nullptr;
}

void ReplyCount(Call& call, std::string_view name, uint64_t value) {
  call.reply.Bulk(name);
  call.reply.Integer(static_cast<int64_t>(value));
}
void ReplyNamedId(Call& call, std::string_view name, StreamId id) {
  call.reply.Bulk(name);
  ReplyId(call.reply, id);
}
void ReplyReadAndLag(Call& call, const StreamValue& stream, const StreamValue::Group& group) {
  call.reply.Bulk("entries-read");
  group.entries_read == -1 ? call.reply.Null() : call.reply.Integer(group.entries_read);
  call.reply.Bulk("lag");
  const auto lag = stream.LagOf(group);
  lag ? call.reply.Integer(static_cast<int64_t>(*lag)) : call.reply.Null();
}

void ReplyEdge(Call& call, const StreamValue& stream, std::string_view name, bool last) {
  call.reply.Bulk(name);
  bool found = false;
  stream.ForEach({}, StreamId::Max(), last, [&](const StreamValue::Entry& entry) {
    ReplyEntry(call.reply, entry);
    found = true;
    return false;
  });
  if (!found) call.reply.Null();
}

void ReplyProducers(Call& call, const ProducerIds& ids) {
  const size_t tracked = ids.CountUnexpired(call.display_now());
  ReplyCount(call, "idmp-duration", ids.limits().duration_s);
  ReplyCount(call, "idmp-maxsize", ids.limits().per_producer);
  ReplyCount(call, "pids-tracked", std::min<uint64_t>(ids.producers(), tracked));
  ReplyCount(call, "iids-tracked", tracked);
  ReplyCount(call, "iids-added", ids.counts().added);
  ReplyCount(call, "iids-duplicates", ids.counts().duplicates);
}

// Both forms of XINFO STREAM begin so, and have `more` pairs. A stream is no radix tree here. The
// numbers are those of a tree with a node for each stream-node-max-entries entries. Some libraries
// refuse fields that they do not know, so those of Redis 8 appear only where they are in use.
void ReplyHead(Call& call, const StreamValue& stream, size_t more) {
  const bool idempotent = stream.producer_ids().in_use();
  call.reply.Map((idempotent ? 13 : 7) + more);
  const uint64_t nodes = (stream.size() + 99) / 100;
  ReplyCount(call, "length", stream.size());
  ReplyCount(call, "radix-tree-keys", nodes);
  ReplyCount(call, "radix-tree-nodes", nodes + 1);
  ReplyNamedId(call, "last-generated-id", stream.last_id());
  ReplyNamedId(call, "max-deleted-entry-id", stream.max_deleted_id());
  ReplyCount(call, "entries-added", stream.entries_added());
  ReplyNamedId(call, "recorded-first-entry-id", stream.first_id());
  if (idempotent) ReplyProducers(call, stream.producer_ids());
}

size_t Shown(size_t there, int64_t count) {
  return count == 0 ? there : std::min(there, static_cast<size_t>(count));
}

void ReplyFullConsumer(Call& call, const StreamValue& stream, const StreamValue::Group& group,
                       const StreamValue::Consumer& consumer, int64_t count) {
  call.reply.Map(5);
  call.reply.Bulk("name");
  call.reply.Bulk(consumer.name);
  ReplyCount(call, "seen-time", static_cast<uint64_t>(consumer.seen));
  call.reply.Bulk("active-time");
  call.reply.Integer(consumer.active);
  ReplyCount(call, "pel-count", stream.PendingOf(consumer));
  call.reply.Bulk("pending");
  size_t left = Shown(stream.PendingOf(consumer), count);
  call.reply.Array(left);
  stream.ForEachPending(group, consumer, {}, [&](const StreamValue::Pending& pending) {
    if (left-- == 0) return false;
    call.reply.Array(3);
    ReplyId(call.reply, pending.id);
    call.reply.Integer(pending.delivered);
    call.reply.Integer(static_cast<int64_t>(pending.deliveries));
    return true;
  });
}

void ReplyFullGroup(Call& call, const StreamValue& stream, const StreamValue::Group& group,
                    int64_t count) {
  const size_t released = stream.ReleasedOf(group);
  call.reply.Map(released > 0 ? 8 : 7);
  call.reply.Bulk("name");
  call.reply.Bulk(group.name);
  ReplyNamedId(call, "last-delivered-id", group.last_delivered);
  ReplyReadAndLag(call, stream, group);
  ReplyCount(call, "pel-count", stream.PendingOf(group));
  if (released > 0) ReplyCount(call, "nacked-count", released);
  call.reply.Bulk("pending");
  std::map<uint32_t, std::string> names = stream.ConsumerNames(group);
  size_t left = Shown(stream.PendingOf(group), count);
  call.reply.Array(left);
  stream.ForEachPending(group, {}, [&](const StreamValue::Pending& pending) {
    if (left-- == 0) return false;
    call.reply.Array(4);
    ReplyId(call.reply, pending.id);
    call.reply.Bulk(names[pending.consumer]);
    call.reply.Integer(pending.DeliveredAt());
    call.reply.Integer(static_cast<int64_t>(pending.deliveries));
    return true;
  });
  call.reply.Bulk("consumers");
  const std::vector<StreamValue::Consumer> consumers = stream.Consumers(group);
  call.reply.Array(consumers.size());
  for (const StreamValue::Consumer& consumer : consumers) {
    ReplyFullConsumer(call, stream, group, consumer, count);
  }
}

void Stream(Call& call) {
  int64_t count = 10;
  bool full = false;
  Options options(call.argv, 3);
  while (options.Next()) {
    if (!full && options.Is("full")) {
      full = true;
    } else if (full && options.Is("count") && options.HasMore()) {
      count = options.Integer();
      if (count < 0) count = 10;
    } else {
      return ReplyWrongSubcommand(call.argv, call.reply);
    }
  }
  if (!options.Finish(call.reply)) return;
  const StreamValue* const stream = FindStream(call);
  if (stream == nullptr) return;
  const std::vector<StreamValue::Group> groups = stream->Groups();
  if (!full) {
    ReplyHead(call, *stream, 3);
    ReplyCount(call, "groups", groups.size());
    ReplyEdge(call, *stream, "first-entry", false);
    return ReplyEdge(call, *stream, "last-entry", true);
  }
  ReplyHead(call, *stream, 2);
  call.reply.Bulk("entries");
  size_t left = Shown(stream->size(), count);
  call.reply.Array(left);
  stream->ForEach({}, StreamId::Max(), false, [&](const StreamValue::Entry& entry) {
    if (left-- == 0) return false;
    ReplyEntry(call.reply, entry);
    return true;
  });
  call.reply.Bulk("groups");
  call.reply.Array(groups.size());
  for (const StreamValue::Group& group : groups) ReplyFullGroup(call, *stream, group, count);
}

void Groups(Call& call) {
  const StreamValue* const stream = FindStream(call);
  if (stream == nullptr) return;
  const std::vector<StreamValue::Group> groups = stream->Groups();
  call.reply.Array(groups.size());
  for (const StreamValue::Group& group : groups) {
    call.reply.Map(6);
    call.reply.Bulk("name");
    call.reply.Bulk(group.name);
    ReplyCount(call, "consumers", stream->Consumers(group).size());
    ReplyCount(call, "pending", stream->PendingOf(group));
    ReplyNamedId(call, "last-delivered-id", group.last_delivered);
    ReplyReadAndLag(call, *stream, group);
  }
}

void Consumers(Call& call) {
  const StreamValue* const stream = FindStream(call);
  if (stream == nullptr) return;
  const auto group = stream->FindGroup(call.Arg(3));
  if (!group) {
    return call.reply.Error("NOGROUP No such consumer group '" + std::string(call.Arg(3)) +
                            "' for key name '" + std::string(call.Arg(2)) + "'");
  }
  const std::vector<StreamValue::Consumer> consumers = stream->Consumers(*group);
  const auto since = [&](UnixMs at) { return std::max<int64_t>(call.display_now() - at, 0); };
  call.reply.Array(consumers.size());
  for (const StreamValue::Consumer& consumer : consumers) {
    call.reply.Map(4);
    call.reply.Bulk("name");
    call.reply.Bulk(consumer.name);
    ReplyCount(call, "pending", stream->PendingOf(consumer));
    call.reply.Bulk("idle");
    call.reply.Integer(since(consumer.seen));
    call.reply.Bulk("inactive");
    call.reply.Integer(consumer.active == -1 ? -1 : since(consumer.active));
  }
}

constexpr CommandRow kSubcommands[] = {
    {.name = "xinfo|stream",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {2, 2, 1},
     .docs = {"Describes a stream. FULL adds entries, groups and consumers.", "5.0.0", "stream",
              "O(log N), plus the size of the reply with FULL."},
     .syntax = "key [FULL [COUNT count]]",
     .handler = Stream},
    {.name = "xinfo|groups",
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {2, 2, 1},
     .docs = {"Describes each consumer group of a stream, with its lag.", "5.0.0", "stream",
              "O(N log N), for N groups."},
     .syntax = "key",
     .handler = Groups},
    {.name = "xinfo|consumers",
     .arity = 4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {2, 2, 1},
     .docs = {"Describes each consumer of a group, with its pending count and idle time.", "5.0.0",
              "stream", "O(N log N), for N consumers."},
     .syntax = "key groupname",
     .tips = "nondeterministic_output",
     .handler = Consumers},
    {.name = "xinfo|help",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagLoading | kFlagStale | kAclNoData,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "5.0.0", "stream", "O(1)"},
     .handler = StoreHelp},
};
static_assert(ValidRows(kSubcommands));

constexpr CommandRow kRows[] = {
    {.name = "xinfo",
     .arity = -2,
     .route = Route::kRead,
     .docs = {"Inspects streams, consumer groups and consumers.", "5.0.0", "stream",
              "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> StreamInfoCommands() { return kRows; }

}  // namespace kvorum::store
