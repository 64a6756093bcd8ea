// SPDX-License-Identifier: Apache-2.0
//
// Replies and ranges that the commands about streams share.
#pragma once

#include <optional>
#include <string_view>

#include "store/command/call.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

// [id, [field, value, ...]]
// The caller adds `more` elements to the outer array.
void ReplyEntry(resp::Reply& reply, const StreamValue::Entry& entry, size_t more = 0);
void ReplyId(resp::Reply& reply, StreamId id);

// Parses "-", "+", "ms" or "ms-sequence". A "(" before one of the last two excludes it. Nothing:
// the error was written.
std::optional<StreamId> ParseRangeStart(std::string_view text, resp::Reply& reply);
std::optional<StreamId> ParseRangeEnd(std::string_view text, resp::Reply& reply);

// Whether all of argv[from...] are ids. False: the error was written.
bool AreIds(Argv argv, size_t from, resp::Reply& reply);

// For a command whose first arguments are key and group.
void ReplyNoGroup(Call& call);

// For a command that lists the stream's groups or consumers, each many times larger in memory than
// in the stream. False: the error was written.
[[nodiscard]] bool ReserveGroupLists(Call& call, const StreamValue& stream);

}  // namespace kvorum::store
