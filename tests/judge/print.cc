// SPDX-License-Identifier: Apache-2.0
#include "tests/judge/print.h"

#include <string_view>

#include "tests/store/fixture.h"

namespace kvorum::judge {
namespace {

std::string JsonString(std::string_view bytes) {
  constexpr std::string_view kHex = "0123456789abcdef";
  std::string text = "\"";
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (c >= ' ' && c <= '~' && c != '"' && c != '\\') {
      text += c;
    } else {
      text += {'\\', 'u', '0', '0', kHex[byte / kHex.size()], kHex[byte % kHex.size()]};
    }
  }
  return text + '"';
}

std::string JsonObject(const Words& command, std::string_view compare, std::string_view refusal) {
  std::string words;
  for (const std::string& word : command) words += (words.empty() ? "" : ",") + JsonString(word);
  return R"({"command":[)" + words + R"(],"compare":)" + JsonString(compare) + R"(,"refusal":)" +
         JsonString(refusal) + "}";
}

std::string_view ComparisonOf(const Step& step) {
  if (step.ignored) return "ignored";
  switch (step.order) {
    case Order::kAny:
      return "any order";
    case Order::kAnyPairs:
      return "any order of pairs";
    case Order::kKindOnly:
      return "kind only";
    case Order::kExact:
      break;
  }
  return "exact";
}

std::string StepToJson(const Step& step) {
  const std::string number = std::to_string(step.number);
  if (step.kind == Step::Kind::kDatabase) return JsonObject({"SELECT", number}, "exact", "");
  if (step.kind == Step::Kind::kProtocol) return JsonObject({"HELLO", number}, "ignored", "");
  const std::string reply = store::Store().Bytes(step.command);
  return JsonObject(step.command, ComparisonOf(step), reply.starts_with('-') ? reply : "");
}

}  // namespace

std::string ToJson(const Sequence& sequence) {
  std::string steps;
  for (const Step& step : sequence) {
    if (step.kind != Step::Kind::kAdvance) steps += (steps.empty() ? "" : ",") + StepToJson(step);
  }
  return "[" + steps + "]";
}

}  // namespace kvorum::judge
