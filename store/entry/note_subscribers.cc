// SPDX-License-Identifier: Apache-2.0
//
// A leader writes down the cluster's subscriber counts, so that a script sees the same on all
// replicas.
#include "store/command/call.h"
#include "store/command/families.h"

namespace kvorum::store {
namespace {

void NoteSubscribers(Call& call) {
  // They are one frame of a snapshot.
  constexpr size_t kMostBytes = kMaxStringBytes;
  SubscriberCounts& counts = call.WritableKeyspace().subscribers();
  const bool ok =
      ForEachCount(call.Arg(1), [&](Subject subject, std::string_view name, uint64_t count) {
        if (counts.Set(subject, name, count) == 0 && counts.bytes() > kMostBytes)
          counts.Set(subject, name, 0);
      });
  ok ? call.reply.Ok() : call.reply.Error(kErrSyntax);
}

constexpr CommandRow kRows[] = {
    {.name = "note-subscribers",
     .opcode = Opcode::kNoteSubscribers,
     .level = kOneServerLevel,
     .arity = 2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagLoading,
     .scope = Scope::kShard,
     .docs = {"Records subscriber counts for scripts.", "7.2.0", "server", "O(N), for N channels."},
     .handler = NoteSubscribers},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> SubscriberNoteCommands() { return kRows; }

}  // namespace kvorum::store
