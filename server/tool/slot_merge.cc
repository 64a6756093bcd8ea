// SPDX-License-Identifier: Apache-2.0
#include "server/tool/slot_merge.h"

#include <algorithm>
#include <deque>
#include <iostream>
#include <memory>
#include <utility>

#include "base/check.h"
#include "server/config/first_groups.h"
#include "store/keyspace/capture_rules.h"
#include "store/keyspace/expiry_hold.h"
#include "store/keyspace/function_libraries.h"
#include "store/keyspace/limits.h"
#include "store/keyspace/sections.h"
#include "store/keyspace/slot.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

using store::SnapshotKind;

Status MalformedFrame() { return {StatusCode::kCorrupt, "the snapshot is malformed"}; }

// The keys of several snapshots, as the rest of one.
class KeyStream {
 public:
  void Add(FrameReader reader, SlotSet slots) {
    if (!slots.empty()) parts_.push_back({std::move(reader), std::move(slots)});
  }

  // As RestoreSource::next.
  Result<bool> Append(std::string& out) {
    constexpr size_t kChunkBytes = size_t{1} << 20;
    for (const size_t before = out.size(); !parts_.empty();) {
      if (out.size() - before >= kChunkBytes) return true;
      if (Status status = TakeFrame(out); !status.ok()) return status;
    }
    store::AppendSnapshotEnd(out, records_);
    return false;
  }

 private:
  struct Part {
    FrameReader reader;
    SlotSet slots;
  };

  Status TakeFrame(std::string& out) {
    Part& part = parts_.front();
    const Result<FrameReader::Frame> frame = part.reader.Take();
    if (!frame.ok()) return frame.status();
    const auto& [kind, body, bytes] = frame.value();
    if (kind == SnapshotKind::kEnd) return FinishPart();
    bool is_wanted = wants_collection_;
    if (kind == SnapshotKind::kRecord) {
      store::SnapshotRecord record;
      if (!store::ReadSnapshotRecord(body, store::kMaxStringBytes, record)) return MalformedFrame();
      // A file also has keys that were still arriving, and keys of slots that had left.
      is_wanted = record.database < store::kDatabases && part.slots.Has(store::SlotOf(record.key));
      if (record.type != store::Type::kString) wants_collection_ = is_wanted;
      records_ += is_wanted ? 1 : 0;
    }
    if (is_wanted) out += bytes;
    return Status::Ok();
  }

  // A file's last checksum comes behind its records.
  Status FinishPart() {
    for (std::string rest;;) {
      const Result<bool> more = parts_.front().reader.AppendRest(rest);
      if (!more.ok()) return more.status();
      if (!rest.empty()) return MalformedFrame();
      if (!more.value()) break;
    }
    parts_.pop_front();
    return Status::Ok();
  }

  std::deque<Part> parts_;
  uint64_t records_ = 0;
  bool wants_collection_ = false;  // the one whose parts are coming
};

// The state that the heads of all sources contribute.
struct Shared {
  store::FunctionLibraries functions;
  store::ExpiryHold hold;
  store::CaptureRules captures;
  bool has_modules = false;

  // `slots`: those that are taken from this source.
  Status Take(SnapshotHead& head, const SlotSet& slots) {
    for (const auto& [kind, body] : head.frames) {
      store::Settings one;
      has_modules |= kind == SnapshotKind::kSetting && store::ReadSnapshotSetting(body, one) &&
                     one.has_modules();
    }
    for (const std::string& body : head.Extract(SnapshotKind::kCaptures)) {
      store::CaptureRules other;
      if (!other.Load(body)) return MalformedFrame();
      for (const store::CaptureRule& rule : other.all()) {
        if (slots.Has(rule.slot())) captures.Put(rule);
      }
    }
    for (const std::string& body : head.Extract(SnapshotKind::kExpiryHold)) {
      store::ExpiryHold other;
      if (!other.Load(body)) return MalformedFrame();
      hold.at = hold.active() ? std::min(hold.at, other.at) : other.at;
    }
    for (const std::string& body : head.Extract(SnapshotKind::kFunctions)) {
      store::FunctionLibraries other;
      if (!other.Load(body)) return MalformedFrame();
      for (const auto& [name, library] : other.all()) Add(*library);
    }
    for (const store::Section& section : store::Sections()) {
      if (section.in_restore == store::InRestore::kMerged)
        KV_CHECK_MSG(head.Extract(section.kind).empty(), section.name);
    }
    return Status::Ok();
  }

  void Add(const store::FunctionLibrary& library) {
    const auto known = functions.all().find(library.name);
    if (known != functions.all().end() && known->second->text == library.text) return;
    if (const std::string error = functions.Add(library, /*replace=*/false); !error.empty())
      std::cerr << "warning: a shard's own version of the library " << library.name
                << " is left out: " << error << '\n';
  }

  void AppendTo(std::string& out) const {
    if (!functions.all().empty())
      store::AppendSnapshotState(out, SnapshotKind::kFunctions, functions);
    if (hold.active()) store::AppendSnapshotState(out, SnapshotKind::kExpiryHold, hold);
    if (captures.exists()) store::AppendSnapshotState(out, SnapshotKind::kCaptures, captures);
  }
};

Result<std::string> MergedHead(SnapshotHead head, const Shared& shared, const SlotSet& slots,
                               std::optional<int64_t> maxmemory) {
  store::Settings settings;
  for (const std::string& body : head.Extract(SnapshotKind::kSetting)) {
    if (!store::ReadSnapshotSetting(body, settings)) return MalformedFrame();
  }
  if (maxmemory) settings.Set(store::Setting::kMaxmemory, *maxmemory);
  if (shared.has_modules) settings.Set(store::Setting::kBuiltinModules, 1);
  std::string bytes;
  head.AppendTo(bytes);
  store::AppendSnapshotSettings(bytes, settings);
  shared.AppendTo(bytes);
  if (head.group.own.epoch != 0) {
    store::GroupState group{.own = head.group.own, .others = head.group.others};
    group.own.slots = slots;
    store::AppendSnapshotState(bytes, SnapshotKind::kGroup, group);
  }
  if (head.import.run != 0) store::AppendSnapshotState(bytes, SnapshotKind::kImport, head.import);
  return bytes;
}

}  // namespace

Result<SlotSet> SlotsIn(std::string_view text) {
  std::string words(text);
  std::ranges::replace(words, ',', ' ');
  SlotSet slots = SlotSet::Of(kNoSlots);
  bool valid = true;
  for (const std::string_view word : store::WordsOf(words)) {
    const std::optional<SlotRange> range = ParseSlotRange(word);
    valid &= range.has_value();
    if (range) slots = slots.With(*range);
  }
  if (valid && slots.IsValid()) return slots;
  return Status(StatusCode::kInvalid,
                "--slots takes up to 16 ranges within 0-16383, such as 0-4095,8192-12287");
}

Result<RestoreSource> MergeSlots(const std::vector<RestoreSource>& sources, const SlotSet& slots,
                                 std::optional<int64_t> maxmemory) {
  RestoreSource merged = sources.front();
  const auto keys = std::make_shared<KeyStream>();
  std::optional<SnapshotHead> first;
  Shared shared;
  for (const RestoreSource& source : sources) {
    FrameReader reader(source);
    Result<SnapshotHead> head = SnapshotHead::Read(reader);
    if (!head.ok()) return head.status();
    if (head.value().import.hides_data())
      return Status(StatusCode::kInvalid, "this state contains an unfinished import");
    const SlotSet taken = slots.Minus(SlotSet().Minus(head.value().group.own.slots));
    if (Status status = shared.Take(head.value(), taken); !status.ok()) return status;
    keys->Add(std::move(reader), taken);
    const store::SnapshotHeader header = head.value().header;
    if (!first) first = std::move(head).value();
    first->header = {std::max(first->header.log_time, header.log_time),
                     std::max(first->header.databases, header.databases),
                     std::max(first->header.level, header.level)};
    merged.index = std::max(merged.index, source.index);
    merged.highest_node = std::max(merged.highest_node, source.highest_node);
  }
  Result<std::string> head = MergedHead(std::move(*first), shared, slots, maxmemory);
  if (!head.ok()) return head.status();
  merged.next = [bytes = std::make_shared<std::string>(std::move(head).value()),
                 keys](std::string& out) {
    out += std::exchange(*bytes, {});
    return keys->Append(out);
  };
  return merged;
}

}  // namespace kvorum::server
