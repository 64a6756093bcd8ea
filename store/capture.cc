// SPDX-License-Identifier: Apache-2.0
#include "store/capture.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "store/command/families.h"
#include "store/keyspace/prices.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {
namespace {

// A stream that is too large loses so many bytes more than the append has added.
constexpr size_t kCaptureTrimBytes = size_t{16} << 10;
// For an entry's id and lengths.
constexpr size_t kCaptureEntryBytes = 16;

// Permissions, memory limits and closed slots do not apply, and no client's command is counted.
void RunForCapture(Call::Context context, Opcode opcode, uint8_t database, Argv argv) {
  constexpr uint64_t kUnusedSeed = 1;
  context.inner = nullptr;
  context.user = nullptr;
  context.touches = false;
  const CommandRow& row = *StoreIndex().Find(opcode);
  resp::Reply reply = resp::Reply::Discard();
  Call call(context, row, argv, {database, context.keyspace.log_time(), kUnusedSeed}, reply);
  KeyObserver* const observer = context.keyspace.observer();
  if (observer != nullptr) observer->BeforeWrite(call);
  row.handler(call);
  if (observer != nullptr) observer->AfterWrite(call, kUnusedSeed);
}

const StreamValue& StreamIn(const Record& record) {
  return *static_cast<const StreamValue*>(record.collection());
}

void CountLost(const Call::Context& context, CaptureRule& rule, uint64_t events) {
  rule.lost += events;
  context.stats.capture_lost.Add(events);
}

// How many of these ascending ids some consumer group has not acknowledged.
size_t CountUnacknowledged(const StreamValue& stream, const std::vector<StreamId>& ids,
                           Bounds& bounds) {
  std::vector<bool> is_open(ids.size());
  const auto place_behind = [&](StreamId id) {
    return std::ranges::upper_bound(ids, id) - ids.begin();
  };
  for (const StreamValue::Group& group : stream.Groups()) {
    bounds.charged += price::Lookups(1 + ids.size());
    std::fill(is_open.begin() + place_behind(group.last_delivered), is_open.end(), true);
    stream.ForEachPending(group, ids.front(), [&](const StreamValue::Pending& pending) {
      const auto place = static_cast<size_t>(place_behind(pending.id) - 1);
      if (ids[place] == pending.id) is_open[place] = true;
      return pending.id < ids.back();
    });
  }
  return static_cast<size_t>(std::ranges::count(is_open, true));
}

// Removes about so many bytes of the oldest entries, but never the newest one.
void TrimCaptured(const Call::Context& context, CaptureRule& rule, const StreamValue& stream,
                  size_t bytes) {
  std::vector<StreamId> ids;
  StreamId first_kept;
  size_t removed = 0;
  stream.ForEach({}, StreamId::Max(), /*backwards=*/false, [&](const StreamValue::Entry& entry) {
    first_kept = entry.id;
    if (removed >= bytes || ids.size() + 1 == stream.size()) return false;
    ids.push_back(entry.id);
    removed += kCaptureEntryBytes;
    ForEachField(entry, [&](std::string_view text) { removed += text.size(); });
    return true;
  });
  if (ids.empty()) return;
  CountLost(context, rule, CountUnacknowledged(stream, ids, context.bounds));
  const std::string id = first_kept.Text();
  const std::string_view argv[] = {"xtrim", rule.stream, "minid", id};
  RunForCapture(context, Opcode::kXtrim, rule.database, argv);
}

// Gives the rule's next event its id. False: the stream cannot take that id.
bool NumberEvent(const Keyspace& keyspace, CaptureRule& rule) {
  ++rule.last_number;
  rule.last_ms = std::max(rule.last_ms, static_cast<uint64_t>(keyspace.log_time()));
  const Record* const record = keyspace.FindUnexpired(rule.database, rule.stream);
  if (record == nullptr) return true;
  if (record->type() != Type::kStream) return false;
  const StreamId last = StreamIn(*record).last_id();
  if (StreamId{rule.last_ms, rule.last_number} > last) return true;
  const bool needs_later_time = rule.last_number <= last.sequence;
  if (needs_later_time && last.ms == UINT64_MAX) return false;
  rule.last_ms = last.ms + (needs_later_time ? 1 : 0);
  return true;
}

void AppendEvent(const Call::Context& context, CaptureRule& rule, std::string_view event,
                 std::string_view key, const std::optional<std::string>& value) {
  const Keyspace& keyspace = context.keyspace;
  if (!NumberEvent(keyspace, rule)) return CountLost(context, rule, 1);
  const std::string id = StreamId{rule.last_ms, rule.last_number}.Text();
  const std::string_view words[] = {"xadd",  rule.stream,         id, "event", event, "key", key,
                                    "value", value ? *value : key};
  const Argv argv = Argv(words).first(std::size(words) - (value ? 0 : 2));
  size_t bytes = kCaptureEntryBytes;
  for (const std::string_view field : argv.subspan(3)) bytes += field.size();
  context.bounds.charged += price::Changes(4) + price::Bytes(4 * bytes);
  RunForCapture(context, Opcode::kXadd, rule.database, argv);
  context.stats.capture_events.Add();

  const StreamValue& stream = StreamIn(*keyspace.FindUnexpired(rule.database, rule.stream));
  if (stream.entry_bytes() > rule.max_bytes) {
    TrimCaptured(context, rule, stream, bytes + kCaptureTrimBytes);
  } else if (keyspace.DataBytes() > context.bounds.limits.hard) {
    TrimCaptured(context, rule, stream, bytes);
  }
}

// The value is copied, because an append may move records.
std::optional<std::string> ValueAfter(const Keyspace& keyspace, const CaptureRules::Pending& one) {
  const KeyEvent* const event = one.event;
  if (event == &events::kExpired) return one.last_value;
  // The same command may have stored another value at this key.
  if (event == &events::kDel || (event->letter != '$' && event->letter != 'g')) return std::nullopt;
  const Record* const record = keyspace.FindUnexpired(one.database, *one.key);
  if (record == nullptr || !record->is_string()) return std::nullopt;
  Digits digits;
  const std::string_view value = record->Text(digits);
  if (value.size() > CaptureRules::kMostFieldBytes) return std::nullopt;
  return std::string(value);
}

void AppendPending(const Call::Context& context, CaptureRule& rule,
                   const CaptureRules::Pending& one) {
  if (!one.key) {
    if (rule.database == one.database) AppendMark(context, rule, one.event->name);
    return;
  }
  if (!rule.Covers(one.database, *one.key) || !rule.Wants(*one.event)) return;
  if (one.has_expiry && rule.Wants(events::kExpired)) return;
  if (one.is_lost_timer) {
    if (rule.Wants(events::kEvicted)) return;
    // Readers see a gap. An entry would take memory while the shard is short of it.
    NumberEvent(context.keyspace, rule);
    return CountLost(context, rule, 1);
  }
  if (one.key->size() > CaptureRules::kMostFieldBytes) {
    CountLost(context, rule, 1);
    return AppendMark(context, rule, "lost");
  }
  AppendEvent(context, rule, one.event->name, *one.key,
              rule.has_values ? ValueAfter(context.keyspace, one) : std::nullopt);
}

}  // namespace

void AppendCaptured(const Call::Context& context) {
  CaptureRules& captures = context.keyspace.captures();
  for (const CaptureRules::Pending& one : captures.TakePending()) {
    for (CaptureRule& rule : captures.writable()) AppendPending(context, rule, one);
  }
}

void AppendMark(const Call::Context& context, CaptureRule& rule, std::string_view event) {
  AppendEvent(context, rule, event, "", std::nullopt);
}

void FitCapturesToShard(const Call::Context& context) {
  const GroupState& group = context.keyspace.group();
  if (!group.IsSharded()) return;
  CaptureRules& rules = context.keyspace.captures();
  for (CaptureRule& rule : rules.writable()) {
    if (group.own.slots.Has(rule.slot()) && !rule.IsInOneSlot()) AppendMark(context, rule, "stop");
  }
  rules.RemoveIf([&](const CaptureRule& rule) {
    return !group.own.slots.Has(rule.slot()) || !rule.IsInOneSlot();
  });
}

}  // namespace kvorum::store
