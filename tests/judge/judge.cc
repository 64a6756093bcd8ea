// SPDX-License-Identifier: Apache-2.0
#include "tests/judge/judge.h"

#include <algorithm>
#include <utility>

#include "resp/format.h"
#include "tests/store/fixture.h"
#include "tests/store/printable.h"

namespace kvorum::judge {

namespace {

RawReplies PlayToKvorum(const Sequence& sequence) {
  store::Store store;
  RawReplies replies;
  for (const Step& step : sequence) {
    replies.emplace_back();
    switch (step.kind) {
      case Step::Kind::kCommand:
        replies.back() = store.Bytes(step.command);
        break;
      case Step::Kind::kDatabase:
        store.SetDatabase(static_cast<uint8_t>(step.number));
        break;
      case Step::Kind::kProtocol:
        store.SetProtocol(static_cast<resp::Protocol>(step.number));
        break;
      case Step::Kind::kAdvance:
        store.Advance(step.number);
        // Removes expired keys, as Redis::Settle does, because DBSIZE would count them.
        store.Pulse();
    }
  }
  return replies;
}

// Kvorum looks at the arguments before it looks at the data, and Redis often does it the other way
// round. So they may name different faults of the same command, or Redis finds no key and says
// nothing about the arguments.
bool DependsOnData(std::string_view redis) {
  constexpr std::string_view kNothingThere[] = {":0\r\n",  ":-1\r\n", "*0\r\n", "$-1\r\n",
                                                "*-1\r\n", "~0\r\n",  "%0\r\n", "_\r\n"};
  constexpr std::string_view kFaults[] = {
      "-WRONGTYPE",       "-NOGROUP",     "-ERR could not decode",
      "-ERR no such key", "-ERR member ", "-ERR The XGROUP subcommand requires"};
  return std::ranges::find(kNothingThere, redis) != std::end(kNothingThere) ||
         std::ranges::any_of(kFaults, [&](std::string_view f) { return redis.starts_with(f); });
}

bool IsAboutArguments(const Step& step, std::string_view reply) {
  return reply.starts_with('-') && PlayToKvorum({step})[0] == reply;
}

// -0 is 0 in a sorted set here.
std::string WithoutMinusZero(std::string reply) {
  constexpr std::pair<std::string_view, std::string_view> kForms[] = {
      {"$2\r\n-0\r\n", "$1\r\n0\r\n"}, {",-0\r\n", ",0\r\n"}};
  for (const auto& [minus_zero, zero] : kForms) {
    for (size_t at = 0; (at = reply.find(minus_zero, at)) != std::string::npos;) {
      reply.replace(at, minus_zero.size(), zero);
    }
  }
  return reply;
}

std::string Line(const std::vector<std::string>& command) {
  std::string line = ">";
  for (const std::string& word : command) {
    const bool plain = !word.empty() && std::ranges::all_of(word, [](char c) {
      return c > ' ' && c <= '~' && c != '"' && c != '\'' && c != '\\';
    });
    line += " " + (plain ? word : store::Quoted(word));
  }
  return line;
}

}  // namespace

std::string ToText(const Sequence& sequence) {
  std::string text;
  for (const Step& step : sequence) {
    const std::string number = std::to_string(step.number);
    if (step.kind == Step::Kind::kCommand) text += Line(step.command);
    if (step.kind == Step::Kind::kDatabase) text += "db " + number;
    if (step.kind == Step::Kind::kProtocol) text += "resp " + number;
    if (step.kind == Step::Kind::kAdvance) text += "advance " + number + "\npulse";
    text += "\n";
  }
  return text;
}

std::optional<Difference> Judge::Compare(Sequence& sequence) {
  RawReplies redis = redis_.Play(sequence);
  RawReplies kvorum = PlayToKvorum(sequence);
  for (size_t i = 0; i < redis.size(); ++i) {
    const Step& step = sequence[i];
    if (step.kind == Step::Kind::kCommand && resp::ToLower(step.command[0][0]) == 'z') {
      redis[i] = WithoutMinusZero(std::move(redis[i]));
      kvorum[i] = WithoutMinusZero(std::move(kvorum[i]));
    }
    if (step.ignored || kvorum[i] == redis[i]) continue;
    if (Canonical(kvorum[i], step.order) == Canonical(redis[i], step.order)) continue;
    if (redis[i].starts_with('-') && differences_.Reworded(kvorum[i])) continue;
    if (DependsOnData(redis[i]) && IsAboutArguments(step, kvorum[i])) continue;
    return Difference{i, kvorum[i], redis[i]};
  }
  return std::nullopt;
}

bool Judge::Try(Sequence shorter, Sequence& sequence, Difference& difference) {
  const auto found = Compare(shorter);
  if (!found || found->step + 1 != shorter.size()) return false;
  sequence = std::move(shorter);
  difference = *found;
  return true;
}

Difference Judge::Shrink(Sequence& sequence, Difference difference) {
  sequence.resize(difference.step + 1);
  // Leave out half of the steps, a quarter, ... one. Start again from the front as long as that
  // helps.
  for (size_t piece = sequence.size() / 2; piece > 0;) {
    bool shorter = false;
    for (size_t at = 0; at + piece < sequence.size();) {
      Sequence without = sequence;
      const auto first = without.begin() + static_cast<std::ptrdiff_t>(at);
      without.erase(first, first + static_cast<std::ptrdiff_t>(piece));
      if (Try(std::move(without), sequence, difference)) {
        shorter = true;
      } else {
        at += piece;
      }
    }
    if (piece > 1 || !shorter) piece /= 2;
  }
  for (size_t at = 0; at < sequence.size(); ++at) {
    for (size_t word = sequence[at].command.size(); word-- > 1;) {
      Sequence without = sequence;
      auto& command = without[at].command;
      command.erase(command.begin() + static_cast<std::ptrdiff_t>(word));
      Try(std::move(without), sequence, difference);
    }
  }
  return difference;
}

}  // namespace kvorum::judge
