// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool verify: loads a source as a restore would. Of an archive it reads every file first,
// because a restore of the newest state needs only some of them.
#include <iostream>

#include "base/time_text.h"
#include "disk/posix_files.h"
#include "server/archive/archive_files.h"
#include "server/tool/commands.h"
#include "server/tool/history.h"
#include "server/tool/manifest.h"
#include "server/tool/state.h"

namespace kvorum::server {
namespace {

Status VerifyState(const std::string& name, const std::string& path, const std::string& history,
                   SlotSet* unverified = nullptr) {
  const auto state = LoadState(path, {.history = history});
  if (!state.ok()) return state.status();
  store::Machine& machine = *state.value();
  if (machine.import().hides_data())
    return {StatusCode::kInvalid, name + " contains an unfinished import"};
  std::cout << name << ": " << CountKeys(machine) << " keys at index " << machine.applied().value()
            << ", as of " << TimeText(machine.log_time()) << ", verified\n"
            << (unverified == nullptr ? MissingSlots(machine.group().own.slots) : "");
  if (unverified != nullptr) *unverified = unverified->Minus(machine.group().own.slots);
  return Status::Ok();
}

Status VerifyBackup(const ToolArguments& arguments) {
  const std::string& path = arguments.words[0];
  const auto sources = SourcesIn(path);
  if (!sources.ok()) return sources.status();
  if (sources.value().front() == path)
    return VerifyState(path, path, arguments.Option("--history"));
  SlotSet unverified;
  for (const std::string& source : sources.value()) {
    if (Status status = VerifyState(source, source, arguments.Option("--history"), &unverified);
        !status.ok())
      return status;
  }
  if (unverified.ranges.empty()) return Status::Ok();
  return {StatusCode::kCorrupt, path + " lacks the slots " + unverified.Text()};
}

// The number of faults, which it prints.
size_t CheckFiles(disk::Files& files, const std::string& dir, const ArchiveListing& listing) {
  size_t faults = 0;
  const auto check = [&](const ArchiveFile& file, const Status& status) {
    // A node may have merged or pruned the file meanwhile.
    if (status.ok() || status.code() == StatusCode::kNotFound) return;
    ++faults;
    std::cout << "damaged: " << file.Name() << ": " << status.message() << '\n';
  };
  for (const ArchiveFile& log : listing.logs) check(log, ReadArchiveLog(files, dir, log).status());
  for (const ArchiveFile& snapshot : listing.snapshots)
    check(snapshot, LoadState(disk::JoinPath(dir, snapshot.Name())).status());
  for (const auto& [first, last] : listing.Gaps()) {
    ++faults;
    std::cout << "gap: entries " << first.value() << " to " << last.value() << " are missing\n";
  }
  return faults;
}

}  // namespace

Status VerifySource(const ToolArguments& arguments) {
  const std::string& path = arguments.words[0];
  disk::PosixFiles files("");
  const auto archive = ListArchive(files, path);
  if (!archive.ok() || archive.value().empty()) return VerifyBackup(arguments);
  size_t histories = 0;
  size_t faults = 0;
  SlotSet unverified;
  for (const auto& [history, listing] : archive.value()) {
    if (arguments.Option("--history", history.Name()) != history.Name()) continue;
    ++histories;
    faults += CheckFiles(files, path, listing);
    const Status newest = VerifyState(history.Name(), path, history.Name(), &unverified);
    if (newest.ok()) continue;
    ++faults;
    std::cout << history.Name() << ": the newest state cannot be restored: " << newest.message()
              << '\n';
  }
  if (histories == 0) return {StatusCode::kNotFound, path + " has no such history"};
  if (!unverified.empty()) std::cout << MissingSlots(SlotSet().Minus(unverified));
  if (faults == 0) return Status::Ok();
  return {StatusCode::kCorrupt, path + ": some points in time cannot be restored"};
}

}  // namespace kvorum::server
