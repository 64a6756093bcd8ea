// SPDX-License-Identifier: Apache-2.0
//
// XNACK takes pending entries from their consumers, so that any other one can claim them at once.
#include <algorithm>
#include <optional>
#include <string>

#include "store/command/call.h"
#include "store/command/key_effects.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/streams/group_effects.h"
#include "store/streams/stream_replies.h"
#include "store/streams/stream_type.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {
namespace {

struct NackOptions {
  bool undoes_delivery = false;
  std::optional<uint64_t> deliveries;
  bool force = false;
  Argv ids;
};

void TakeNackIds(Options& options, NackOptions& nack) {
  constexpr std::string_view kErrCount = "ERR numids must be a positive integer";
  const int64_t count = options.Integer(kErrCount);
  if (count < 1) return options.Fail(kErrCount);
  if (!options.HasMore(static_cast<size_t>(count)))
    return options.Fail("ERR number of IDs doesn't match numids");
  nack.ids = options.Arguments(static_cast<size_t>(count));
}

bool ParseNack(Argv argv, resp::Reply& reply, NackOptions& nack) {
  Options options(argv, 3);
  options.Next();
  nack.undoes_delivery = options.Is("silent");
  if (options.Is("fatal")) {
    nack.deliveries = INT64_MAX;
  } else if (!options.Is("silent") && !options.Is("fail")) {
    options.Fail("ERR mode must be SILENT, FAIL, or FATAL");
  }
  while (options.Next()) {
    if (options.Is("ids") && options.HasMore()) {
      TakeNackIds(options, nack);
    } else if (options.Is("retrycount") && options.HasMore()) {
      const int64_t count = options.Integer();
      if (count < 0) options.Fail("ERR Invalid RETRYCOUNT value, must be >= 0");
      nack.deliveries = static_cast<uint64_t>(count);
    } else if (options.Is("force")) {
      nack.force = true;
    } else {
      const std::string word(options.word().substr(0, kErrorEchoBytes));
      reply.Error("ERR Unrecognized XNACK option '" + word + "'");
      return false;
    }
  }
  if (nack.ids.empty()) options.Fail("ERR syntax error, expected IDS keyword");
  return options.Finish(reply) && AreIds(nack.ids, 0, reply);
}

bool CheckXnack(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  NackOptions nack;
  return ParseNack(argv, error, nack);
}

// A replica gives the entry to a consumer without a name, as if it had been idle for ever.
bool ReleaseEntry(Call& call, const NackOptions& nack, StreamValue& stream,
                  const StreamValue::Group& group, StreamId id) {
  const std::optional<StreamValue::Pending> old = stream.FindPending(group, id);
  const bool in_stream = stream.Find(id).has_value();
  if (!old && !(nack.force && in_stream)) return false;
  uint64_t deliveries = old ? old->deliveries : 0;
  if (nack.undoes_delivery && deliveries > 0) --deliveries;
  const StreamValue::Pending released{id, group.number, call.NextTime(),
                                      nack.deliveries.value_or(deliveries), /*released=*/true};
  stream.SavePending(group, released);
  if (in_stream) {
    ReplicatePending(call, call.Arg(1), group, "", released);
  } else if (call.replicates()) {
    call.Replicate({"XACK", call.Arg(1), group.name, id.Text()});
  }
  return true;
}

void Xnack(Call& call) {
  NackOptions nack;
  if (!ParseNack(call.argv, call.reply, nack)) return;
  Edited<StreamValue> stream;
  if (!call.Edit(call.Arg(1), stream)) return;
  const auto group = stream ? stream->FindGroup(call.Arg(2)) : std::nullopt;
  if (!group) return ReplyNoGroup(call);
  call.Charge(price::Changes(4 * nack.ids.size()));
  int64_t released = 0;
  for (const std::string_view text : nack.ids) {
    const StreamId id = StreamId::Parse(text, 0).value_or(StreamId{});
    released += ReleaseEntry(call, nack, *stream, *group, id) ? 1 : 0;
  }
  // Wakes the clients that wait in XREADGROUP with CLAIM.
  if (released > 0) call.WritableKeyspace().recent().KeyChanged(call.database(), call.Arg(1));
  call.reply.Integer(released);
}

constexpr CommandRow kRows[] = {
    {.name = "xnack",
     .opcode = Opcode::kXnack,
     .level = kNewCommandsLevel,
     .arity = -7,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Releases pending entries without an XACK, so that another consumer can claim them.",
              "8.8.0", "stream", "O(log N) per id, for N pending entries."},
     .syntax =
         "key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE]",
     .handler = Xnack,
     .check = CheckXnack,
     .key_effects = KeepsElements},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> StreamReleaseCommands() { return kRows; }

}  // namespace kvorum::store
