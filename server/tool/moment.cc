// SPDX-License-Identifier: Apache-2.0
#include "server/tool/moment.h"

#include <iostream>

#include "server/archive/archive_files.h"
#include "server/tool/skip_list.h"

namespace kvorum::server {

void Moment::Found(const raft::Entry& first) {
  entry = first.index;
  std::cerr << "the first entry from " << TimeText(*time) << " (UTC) on is " << entry.value()
            << ", at " << TimeText(TimeOfEntry(first)) << "; --index chooses another\n";
}

Status BadIndex() {
  return {StatusCode::kInvalid,
          "--index takes a position as 'kvorum-tool log' prints it, such as 17.2"};
}

Result<Moment> MomentIn(const ToolArguments& arguments) {
  Moment moment;
  moment.allows_idle = arguments.Has("--allow-idle");
  if (arguments.options.contains("--before")) {
    moment.time = ParseTime(arguments.Option("--before"));
    if (!moment.time)
      return Status(
          StatusCode::kInvalid,
          "--before takes a time such as '2026-12-23 10:41:07Z' or 2026-12-23T11:41:07.113+01:00");
  }
  if (!arguments.options.contains("--index")) return moment;
  if (moment.time) return Status(StatusCode::kInvalid, "give --index or --before, not both");
  const std::optional<LogPosition> position = LogPosition::Parse(arguments.Option("--index"));
  if (!position || position->command == 0U) return BadIndex();
  moment.entry = position->entry;
  moment.command = position->command.value_or(1);
  return moment;
}

Result<RecoveryPoint> RecoveryPoint::From(const ToolArguments& arguments) {
  const Result<Moment> moment = MomentIn(arguments);
  Result<SkipList> skips = moment.ok() ? SkipList::From(arguments) : moment.status();
  if (!skips.ok()) return skips.status();
  return RecoveryPoint{moment.value(), std::move(skips).value(), arguments.Option("--history")};
}

}  // namespace kvorum::server
