// SPDX-License-Identifier: Apache-2.0
#include "server/import/command_stream.h"

#include <utility>
#include <vector>

#include "resp/format.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kNoCommand =
    "a command was expected: this is neither RDB nor AOF, or it is damaged";

uint64_t ReadCount(SourceBytes& in, char kind) {
  if (in.Byte() != static_cast<uint8_t>(kind)) in.Fail(kNoCommand);
  const std::optional<uint64_t> count = resp::ParseUnsigned(in.Line());
  if (!count) in.Fail(kNoCommand);
  return count.value_or(0);
}

// Leaves `argv` empty for a line that is no command: a time stamp, or a master's sign of life.
void ReadCommand(SourceBytes& in, std::vector<std::string_view>& argv) {
  argv.clear();
  if (in.Peek(1).find_first_of("#\r\n") == 0) return (void)in.Line();
  // The bytes may move until the last one has come.
  absl::InlinedVector<std::pair<size_t, size_t>, 8> places;
  for (uint64_t left = ReadCount(in, '*'); left > 0 && in.ok(); --left) {
    const uint64_t size = ReadCount(in, '$');
    places.emplace_back(in.record().size(), size);
    in.Take(size);
    if (in.Take(2) != "\r\n") in.Fail(kNoCommand);
  }
  if (!in.ok()) return;
  for (const auto& [from, size] : places) argv.push_back(in.record().substr(from, size));
}

// The search module's commands that change no key. With DD, dropping an index deletes its keys.
bool DefinesIndex(const std::vector<std::string_view>& argv) {
  if (argv.empty() || !resp::EqualsIgnoreCase(argv[0].substr(0, 3), "ft.")) return false;
  const std::string_view name = argv[0].substr(argv[0].substr(3).starts_with('_') ? 4 : 3);
  const auto begins = [name](std::string_view word) {
    return resp::EqualsIgnoreCase(name.substr(0, word.size()), word);
  };
  return begins("create") || begins("alter") || begins("alias") || begins("dict") ||
         begins("syn") ||
         (begins("dropindex") &&
          (argv.size() == 2 || resp::EqualsIgnoreCase(argv.back(), "_forcekeepdocs")));
}

}  // namespace

void ReadCommands(SourceBytes& in, uint8_t database, PieceWriter& out) {
  std::vector<std::string_view> argv;
  std::string steps;
  bool in_transaction = false;
  const auto is = [&](std::string_view name) {
    return !argv.empty() && resp::EqualsIgnoreCase(argv[0], name);
  };
  in.BeginRecord();
  while (in_transaction || !in.Peek(1).empty()) {
    ReadCommand(in, argv);
    if (is("select")) {
      const uint64_t number = resp::ParseUnsigned(argv.back()).value_or(store::kDatabases);
      if (number >= store::kDatabases)
        in.Fail("database " + store::PlainLine(argv.back()) + " does not exist here");
      database = static_cast<uint8_t>(number);
    } else if (is("multi") || is("exec")) {
      in_transaction = is("multi");
    } else if (DefinesIndex(argv)) {
      out.Warn("definitions of search indexes are not imported");
    } else if (!argv.empty() && !is("ping") && !is("replconf")) {
      store::AppendImportStep(steps, in.place(), database, argv);
    }
    if (steps.size() > kMostRecordBytes) in.Fail("a transaction of more than 512 MiB");
    if (!in.ok()) return;
    in.BeginRecord();
    if (in_transaction) continue;
    out.Add(steps, in.place(), database);
    steps.clear();
  }
}

}  // namespace kvorum::server
