// SPDX-License-Identifier: Apache-2.0
#include "server/tool/skip_list.h"

#include <algorithm>
#include <iostream>

#include "resp/format.h"
#include "store/command/apply_position.h"
#include "store/command/opcode.h"
#include "store/entry/as_user.h"

namespace kvorum::server {
namespace {

Status CannotSkip(const std::string& what, std::string_view why) {
  return {StatusCode::kInvalid, "cannot skip " + what + ": " + std::string(why)};
}

// Empty: the command may be skipped.
std::string_view WhyRequired(store::Opcode opcode) {
  switch (opcode) {
    case store::Opcode::kRaiseFeatureLevel:
      return "it raises the feature level, which later entries depend on";
    case store::Opcode::kReplicaof:
    case store::Opcode::kSlaveof:
    case store::Opcode::kImportFiles:
    case store::Opcode::kImport:
      return "it is a step of an import, which later steps depend on";
    default:
      return {};
  }
}

}  // namespace

std::optional<LogPosition> LogPosition::Parse(std::string_view text) {
  const size_t dot = text.find('.');
  const uint64_t entry = resp::ParseUnsigned(text.substr(0, dot)).value_or(0);
  if (entry == 0 || entry == UINT64_MAX) return std::nullopt;
  if (dot == std::string_view::npos) return LogPosition{Index(entry), std::nullopt};
  const std::optional<uint64_t> command = resp::ParseUnsigned(text.substr(dot + 1));
  if (!command) return std::nullopt;
  return LogPosition{Index(entry), command};
}

std::string LogPosition::Text() const {
  return std::to_string(entry.value()) + (command ? "." + std::to_string(*command) : "");
}

Result<SkipList> SkipList::From(const ToolArguments& arguments) {
  SkipList list;
  if (!arguments.options.contains("--skip")) return list;
  const std::string text = arguments.Option("--skip");
  for (size_t from = 0; from <= text.size();) {
    const size_t comma = std::min(text.find(',', from), text.size());
    const std::optional<LogPosition> position = LogPosition::Parse(text.substr(from, comma - from));
    if (!position || !position->command) {
      return Status(StatusCode::kInvalid,
                    "--skip takes positions as 'kvorum-tool log' prints them, such as 12.3,15.1");
    }
    if (position->command == 0U) {
      return CannotSkip(position->Text(), "it is the entry's expiry phase, not a command");
    }
    list.pending_.insert(*position);
    from = comma + 1;
  }
  return list;
}

Index SkipList::FirstEntry() const {
  return pending_.empty() ? Index(UINT64_MAX) : pending_.begin()->entry;
}

Result<std::vector<uint32_t>> SkipList::Take(Index index, std::string_view envelope,
                                             uint64_t count) {
  std::vector<uint32_t> numbers;
  store::EnvelopeReader reader(envelope);
  store::EnvelopeCommand command;
  for (uint32_t number = 0; reader.Next(command); ++number) {
    if (number >= count) {
      numbers.push_back(number);
    } else if (pending_.erase({index, number + 1}) != 0) {
      store::LookThroughAs(command);
      skipped_.emplace_back(store::ApplyPositionText({index, number + 1, command.opcode}).view());
      const std::string_view why = WhyRequired(command.opcode);
      if (!why.empty()) return CannotSkip(skipped_.back(), why);
      numbers.push_back(number);
    } else if (!skipped_.empty()) {
      ++replayed_after_;
    }
  }
  return numbers;
}

Status SkipList::Finish() const {
  if (empty()) return Status::Ok();
  if (!pending_.empty()) {
    return CannotSkip(pending_.begin()->Text(), "the replayed log has no such command");
  }
  for (const std::string& command : skipped_) std::cerr << "skipped " << command << '\n';
  if (replayed_after_ > 0) {
    std::cerr << "warning: later commands were replayed (" << replayed_after_
              << "). If a node ever executed a skipped command, their results may differ from "
                 "those that clients saw\n";
  }
  return Status::Ok();
}

}  // namespace kvorum::server
