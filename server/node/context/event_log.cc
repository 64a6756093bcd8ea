// SPDX-License-Identifier: Apache-2.0
#include "server/node/context/event_log.h"

#include <utility>

#include "base/json.h"
#include "base/time_text.h"
#include "server/config/limits.h"

namespace kvorum::server {

const EventLog::Recorded& EventLog::Add(UnixMs at, replica::Event event) {
  if (recent_.size() == kEventsKept) recent_.pop_front();
  return recent_.emplace_back(Recorded{at, std::move(event)});
}

std::string EventLog::Line(NodeId node, const Recorded& recorded) {
  std::string line = R"({"time":")" + TimeText(recorded.at) + R"(","node":)" +
                     std::to_string(node.value()) + R"(,"term":)" +
                     std::to_string(recorded.event.term.value()) + R"(,"event":)";
  AppendJsonText(recorded.event.name, line);
  for (const auto& [name, value] : recorded.event.details) {
    line += ',';
    AppendJsonText(name, line);
    line += ':';
    if (const auto* number = std::get_if<uint64_t>(&value)) {
      line += std::to_string(*number);
    } else {
      AppendJsonText(std::get<std::string>(value), line);
    }
  }
  return line + '}';
}

}  // namespace kvorum::server
