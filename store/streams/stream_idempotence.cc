// SPDX-License-Identifier: Apache-2.0
//
// Also XCFGSET and XIDMPRECORD. Redis replicas get none of this, because most releases lack it.
#include "store/streams/stream_idempotence.h"

#include <xxhash.h>

#include "store/command/key_effects.h"
#include "store/command/opcode.h"
#include "store/streams/stream_type.h"

namespace kvorum::store {
namespace {

// A stream takes the shard's settings when it first needs limits.
ProducerIds::Limits ProducerLimitsOf(const Call& call, const StreamValue& stream) {
  if (stream.producer_ids().in_use()) return stream.producer_ids().limits();
  return {static_cast<uint32_t>(call.setting(Setting::kStreamIdmpDuration)),
          static_cast<uint32_t>(call.setting(Setting::kStreamIdmpMaxsize))};
}

void RememberId(const Call& call, StreamValue& stream, const ProducerIds::Item& item) {
  ProducerIds& ids = stream.producer_ids();
  ids.SetLimits(stream.heap(), ProducerLimitsOf(call, stream));
  ids.Add(stream.heap(), item);
  call.Charge(price::Changes(12) + 16 * price::Bytes(item.producer.size() + item.id.size()));
}

// False: the error was written.
bool EditExistingStream(Call& call, Edited<StreamValue>& stream) {
  if (!call.Edit(call.Arg(1), stream)) return false;
  if (!stream) call.reply.Error(kErrNoSuchKey);
  return static_cast<bool>(stream);
}

// A limit that is not given is 0.
bool ParseProducerLimits(Argv argv, resp::Reply& reply, ProducerIds::Limits& limits) {
  Options options(argv, 2);
  const auto take = [&](uint32_t& limit, uint32_t most, std::string_view twice,
                        std::string_view range) {
    if (limit != 0) options.Fail(twice);
    const int64_t value = options.Integer();
    if (value < 1 || value > most) options.Fail(range);
    limit = static_cast<uint32_t>(value);
  };
  while (options.Next()) {
    if (options.Is("idmp-duration") && options.HasMore()) {
      take(limits.duration_s, ProducerIds::kMostLimits.duration_s,
           "ERR IDMP-DURATION specified multiple times",
           "ERR IDMP-DURATION must be between 1 and 86400 seconds");
    } else if (options.Is("idmp-maxsize") && options.HasMore()) {
      take(limits.per_producer, ProducerIds::kMostLimits.per_producer,
           "ERR IDMP-MAXSIZE specified multiple times",
           "ERR IDMP-MAXSIZE must be between 1 and 10000 entries");
    } else {
      options.Syntax();
    }
  }
  if (argv.size() == 2) options.Fail("ERR At least one parameter must be specified");
  return options.Finish(reply);
}

bool CheckXcfgset(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  ProducerIds::Limits limits;
  return ParseProducerLimits(argv, error, limits);
}

void Xcfgset(Call& call) {
  ProducerIds::Limits given;
  Edited<StreamValue> stream;
  if (!ParseProducerLimits(call.argv, call.reply, given) || !EditExistingStream(call, stream))
    return;
  ProducerIds::Limits limits = ProducerLimitsOf(call, *stream);
  if (given.duration_s != 0) limits.duration_s = given.duration_s;
  if (given.per_producer != 0) limits.per_producer = given.per_producer;
  stream->producer_ids().SetLimits(stream->heap(), limits);
  call.reply.Ok();
}

bool CheckXidmprecord(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  Options options({}, 0);
  if (!StreamId::Parse(argv[4], 0)) options.Fail(kErrStreamId);
  if (argv[2].empty()) options.Fail("ERR producer ID must be non-empty");
  if (argv[3].empty()) options.Fail("ERR idempotent ID must be non-empty");
  return options.Finish(error);
}

void Xidmprecord(Call& call) {
  Edited<StreamValue> stream;
  if (!CheckXidmprecord(call.argv, call.feature_level(), call.reply) ||
      !EditExistingStream(call, stream))
    return;
  const ProducerIds::Item item{StreamId::Parse(call.Arg(4), 0).value_or(StreamId{}), call.Arg(2),
                               call.Arg(3)};
  if (!stream->Find(item.entry)) return call.reply.Error("ERR No such message in stream");
  const auto known = stream->producer_ids().Find(item.producer, item.id, call.log_time());
  if (known && *known != item.entry && !call.imports())
    return call.reply.Error("ERR IID already exists for this producer with a different stream ID");
  if (known != item.entry) RememberId(call, *stream, item);
  call.reply.Ok();
}

constexpr CommandRow kRows[] = {
    {.name = "xcfgset",
     .opcode = Opcode::kXcfgset,
     .level = kNewCommandsLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .docs =
         {"Sets for how long a stream remembers idempotent ids, and how many for each producer.",
          "8.6.0", "stream", "O(1)"},
     .syntax = "key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]",
     .handler = Xcfgset,
     .check = CheckXcfgset,
     .key_effects = KeepsElements},
    {.name = "xidmprecord",
     .opcode = Opcode::kXidmprecord,
     .level = kNewCommandsLevel,
     .arity = 5,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Gives an existing entry an idempotent id. Redis writes it into its AOF.", "8.6.2",
              "stream", "O(log N), for N idempotent ids."},
     .syntax = "key pid iid stream-id",
     .handler = Xidmprecord,
     .check = CheckXidmprecord},
};
static_assert(ValidRows(kRows));

}  // namespace

bool Idempotence::Take(Options& options, FeatureLevel level) {
  const bool automatic = options.Is("idmpauto") && options.HasMore();
  if (level < kNewCommandsLevel || !(automatic || (options.Is("idmp") && options.HasMore(2))))
    return false;
  if (given()) options.Fail("ERR syntax error, IDMP/IDMPAUTO specified multiple times");
  producer_ = options.Argument();
  if (producer_.empty()) {
    options.Fail(automatic ? "ERR syntax error, IDMPAUTO requires a non-empty producer ID"
                           : "ERR syntax error, IDMP requires a non-empty producer ID");
  }
  if (automatic) return true;
  id_ = options.Argument();
  if (id_.empty()) options.Fail("ERR syntax error, IDMP requires a non-empty idempotent ID");
  return true;
}

// A sum of hashes, so that the order of the fields does not matter.
void Idempotence::SetFields(Argv fields) {
  if (!given() || !id_.empty()) return;
  XXH128_hash_t sum{};
  for (size_t i = 0; i + 1 < fields.size(); i += 2) {
    const XXH128_hash_t pair[] = {XXH3_128bits(fields[i].data(), fields[i].size()),
                                  XXH3_128bits(fields[i + 1].data(), fields[i + 1].size())};
    const XXH128_hash_t hash = XXH3_128bits(pair, sizeof(pair));
    sum = {sum.low64 + hash.low64, sum.high64 + hash.high64};
  }
  PutU64(id_, sum.low64);
  PutU64(id_, sum.high64);
}

std::optional<StreamId> Idempotence::FindEarlier(const Call& call,
                                                 const StreamValue& stream) const {
  return stream.producer_ids().Find(producer_, id_, call.log_time());
}

void Idempotence::Remember(const Call& call, StreamValue& stream, StreamId entry) const {
  const size_t expired = stream.producer_ids().RemoveSomeExpired(stream.heap(), call.log_time());
  call.Charge(price::Changes(4 * expired));
  if (given()) RememberId(call, stream, {entry, producer_, id_});
}

std::span<const CommandRow> StreamIdempotenceCommands() { return kRows; }

}  // namespace kvorum::store
