// SPDX-License-Identifier: Apache-2.0
#include "store/streams/stream_replies.h"

#include "store/command/call.h"

namespace kvorum::store {

void ReplyId(resp::Reply& reply, StreamId id) {
  if (reply.wanted()) reply.Bulk(id.Text());
}

void ReplyEntry(resp::Reply& reply, const StreamValue::Entry& entry, size_t more) {
  if (!reply.wanted()) return;
  reply.Array(2 + more);
  ReplyId(reply, entry.id);
  reply.Array(entry.field_count);
  ForEachField(entry, [&](std::string_view text) { reply.Bulk(text); });
}

namespace {

std::optional<StreamId> ParseBound(std::string_view text, uint64_t missing, bool& excluded,
                                   resp::Reply& reply) {
  if (text == "-") return StreamId{};
  if (text == "+") return StreamId::Max();
  excluded = text.starts_with('(');
  if (excluded) text.remove_prefix(1);
  const std::optional<StreamId> id = StreamId::Parse(text, missing);
  if (!id) reply.Error(kErrStreamId);
  return id;
}

}  // namespace

std::optional<StreamId> ParseRangeStart(std::string_view text, resp::Reply& reply) {
  bool excluded = false;
  std::optional<StreamId> id = ParseBound(text, 0, excluded, reply);
  if (!id || !excluded) return id;
  id = id->Next();
  if (!id) reply.Error("ERR invalid start ID for the interval");
  return id;
}

std::optional<StreamId> ParseRangeEnd(std::string_view text, resp::Reply& reply) {
  bool excluded = false;
  std::optional<StreamId> id = ParseBound(text, UINT64_MAX, excluded, reply);
  if (!id || !excluded) return id;
  id = id->Previous();
  if (!id) reply.Error("ERR invalid end ID for the interval");
  return id;
}

bool AreIds(Argv argv, size_t from, resp::Reply& reply) {
  for (const std::string_view text : argv.subspan(from)) {
    if (!StreamId::Parse(text, 0)) {
      reply.Error(kErrStreamId);
      return false;
    }
  }
  return true;
}

void ReplyNoGroup(Call& call) {
  call.reply.Error("NOGROUP No such key '" + std::string(call.Arg(1)) + "' or consumer group '" +
                   std::string(call.Arg(2)) + "'");
}

bool ReserveGroupLists(Call& call, const StreamValue& stream) {
  call.Charge(price::Walks(stream.BytesOfGroups()) / 2);
  return call.ReserveScratch(4 * stream.BytesOfGroups());
}

}  // namespace kvorum::store
