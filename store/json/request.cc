// SPDX-License-Identifier: Apache-2.0
#include "store/json/request.h"

#include <algorithm>
#include "resp/format.h"
#include "store/json/parser.h"

namespace kvorum::store::json {

void ReplyNoMatch(Call& call, std::string_view path, std::string_view more) {
  call.reply.Error("ERR Path '" + std::string(path.substr(0, kErrorEchoBytes)) +
                   "' does not exist" + std::string(more));
}

void RefuseImport(Call& call, std::string_view why) {
  call.reply.Error("ERR the source's result is not known, because " + std::string(why));
}

Request::~Request() { call_.Charge(price::Walks(4 * evaluator_.steps() + parsed_bytes_)); }

bool Request::TakePath(std::string_view text, Path& path) {
  if (call_.imports() && text.find('\\') != std::string_view::npos)
    return RefuseImport(call_, "it may read escapes in a path differently"), false;
  Parsed<Path> parsed = ParsePath(text);
  if (!parsed) return call_.reply.Error(parsed.error()), false;
  path = *std::move(parsed);
  return Step(path.steps_to_parse);
}

bool Request::TakeValue(std::string_view text, std::string& values, Extent* extent) {
  parsed_bytes_ += text.size();
  if (values.empty())
    scratch_ =
        call_.feature_level() >= kJsonScratchLevel ? Scratch(call_.most_scratch()) : Scratch();
  const Parsed<> parsed = Parse(text, values, extent, scratch_);
  if (scratch_.has_failed()) return call_.ReserveScratch(kNoLimit);
  if (!parsed) call_.reply.Error(parsed.error());
  return parsed.has_value();
}

bool Request::TakeInteger(std::string_view text, int64_t& number) {
  const std::optional<int64_t> parsed = resp::ParseInteger(text);
  if (!parsed) call_.reply.Error(kErrNotInteger);
  number = parsed.value_or(0);
  return parsed.has_value();
}

bool Request::Find(const Path& path, const Document& document, Matches& matches) {
  matches = evaluator_.Find(path.query.segments, document.root());
  return Step(1);
}

bool Request::Step(uint64_t steps) {
  if (evaluator_.Step(steps)) return true;
  switch (evaluator_.fault()) {
    case Evaluator::Fault::kMemory:
      return call_.ReserveItems(kNoLimit);
    case Evaluator::Fault::kMatches:
      call_.reply.Error("ERR the JSONPath has more than 4194304 matches");
      return false;
    case Evaluator::Fault::kPattern:
      call_.reply.Error("ERR " + std::string(kUnsupportedPattern));
      return false;
    default:
      call_.reply.Error("ERR the JSON command needs more than 67108864 steps: use a narrower path");
      return false;
  }
}

// Without a limit on one walk, because any document must be readable as a whole.
bool Request::Measure(Node value, Extent& extent) {
  if (!Step(1)) return false;
  extent = ExtentOf(value);
  return Step(std::min(extent.values + extent.text_bytes / kBytesPerStep, kMaxSteps / 2));
}

}  // namespace kvorum::store::json
