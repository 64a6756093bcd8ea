// SPDX-License-Identifier: Apache-2.0
//
// XDELEX and XACKDEL delete entries with regard to the consumer groups that refer to them.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "store/command/call.h"
#include "store/command/key_effects.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/streams/entry_references.h"
#include "store/streams/group_effects.h"
#include "store/streams/stream_replies.h"
#include "store/streams/stream_type.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

namespace {

// The replies for one id.
constexpr int64_t kNoSuchEntry = -1;
constexpr int64_t kEntryDeleted = 1;
constexpr int64_t kStillReferenced = 2;

struct Deletion {
  std::optional<References> references;
  Argv ids;
};

void TakeIds(Options& options, Deletion& deletion) {
  constexpr std::string_view kErrCount = "ERR Number of IDs must be a positive integer";
  const int64_t count = options.Integer(kErrCount);
  if (count < 1) return options.Fail(kErrCount);
  if (!options.HasMore(static_cast<size_t>(count)))
    return options.Fail("ERR The `numids` parameter must match the number of arguments");
  deletion.ids = options.Arguments(static_cast<size_t>(count));
}

bool ParseDeletion(Argv argv, size_t from, resp::Reply& reply, Deletion& deletion) {
  Options options(argv, from);
  while (options.Next()) {
    if (TakeReferences(options, deletion.references)) continue;
    if (options.Is("ids") && options.HasMore()) {
      TakeIds(options, deletion);
    } else {
      options.Syntax();
    }
  }
  if (deletion.ids.empty()) options.Syntax();
  return options.Finish(reply);
}

template <size_t kFrom>
bool CheckDeletion(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  Deletion deletion;
  return ParseDeletion(argv, kFrom, error, deletion);
}

// Changes one stream, and tells replicas in commands that Redis 7.0 knows.
class EntryRemover {
 public:
  EntryRemover(Call& call, StreamValue& stream, const Deletion& deletion)
      : call_(call), stream_(stream), references_(deletion.references.value_or(References::kKeep)) {
    if (references_ != References::kKeep) groups_ = stream.Groups();
  }

  int64_t Delete(StreamId id) {
    call_.Charge(price::Lookups(groups_.size()));
    if (references_ == References::kDelete) {
      for (const StreamValue::Group& group : groups_) Acknowledge(call_, stream_, group, id);
    } else if (IsReferenced(stream_, groups_, id)) {
      return kStillReferenced;
    }
    if (!stream_.Delete(id)) return kNoSuchEntry;
    deleted_any_ = true;
    if (call_.replicates()) call_.Replicate({"XDEL", call_.Arg(1), id.Text()});
    return kEntryDeleted;
  }

  [[nodiscard]] bool deleted_any() const { return deleted_any_; }

 private:
  Call& call_;
  StreamValue& stream_;
  References references_;
  std::vector<StreamValue::Group> groups_;
  bool deleted_any_ = false;
};

// XACKDEL has the name of a group before its options.
template <bool kAcknowledges>
void DeleteEntries(Call& call) {
  Deletion deletion;
  if (!ParseDeletion(call.argv, kAcknowledges ? 3 : 2, call.reply, deletion)) return;
  const StreamValue* old = nullptr;
  if (!call.WantFrom(call.FindForWrite(call.Arg(1)), old)) return;
  const auto group = kAcknowledges && old != nullptr ? old->FindGroup(call.Arg(2)) : std::nullopt;
  if (old == nullptr || (kAcknowledges && !group)) {
    call.reply.Array(deletion.ids.size());
    for (size_t i = 0; i < deletion.ids.size(); ++i) call.reply.Integer(kNoSuchEntry);
    return;
  }
  if (!AreIds(deletion.ids, 0, call.reply)) return;
  const bool lists_groups = deletion.references > References::kKeep;
  if (lists_groups && !ReserveGroupLists(call, *old)) return;
  Edited<StreamValue> stream;
  if (!call.Edit(call.Arg(1), stream)) return;
  EntryRemover remover(call, *stream, deletion);
  call.reply.Array(deletion.ids.size());
  for (const std::string_view text : deletion.ids) {
    const StreamId id = StreamId::Parse(text, 0).value_or(StreamId{});
    if (!group) {
      call.reply.Integer(remover.Delete(id));
    } else if (Acknowledge(call, *stream, *group, id)) {
      // The entry counts as deleted even if it was gone before.
      call.reply.Integer(std::max(remover.Delete(id), kEntryDeleted));
    } else {
      call.reply.Integer(kNoSuchEntry);
    }
  }
  if (remover.deleted_any()) call.Report(events::kXdel, call.Arg(1));
}

constexpr CommandRow kRows[] = {
    {.name = "xdelex",
     .opcode = Opcode::kXdelex,
     .level = kNewCommandsLevel,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes stream entries, optionally only those that all groups have acknowledged.",
              "8.2.0", "stream", "O(G log N) per id, for N entries and G consumer groups."},
     .syntax = "key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
     .handler = DeleteEntries<false>,
     .check = CheckDeletion<2>,
     .key_effects = KeepsElements},
    {.name = "xackdel",
     .opcode = Opcode::kXackdel,
     .level = kNewCommandsLevel,
     .arity = -6,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyUpdate | kKeyDelete},
     .docs = {"Acknowledges pending entries of a consumer group, and deletes them like XDELEX.",
              "8.2.0", "stream", "O(G log N) per id, for N entries and G consumer groups."},
     .syntax = "key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
     .handler = DeleteEntries<true>,
     .check = CheckDeletion<3>,
     .key_effects = KeepsElements},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> StreamDeletionCommands() { return kRows; }

}  // namespace kvorum::store
