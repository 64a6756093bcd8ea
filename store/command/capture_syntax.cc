// SPDX-License-Identifier: Apache-2.0
#include "store/command/capture_syntax.h"

#include <string>
#include <utility>

#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/settings.h"

namespace kvorum::store {
namespace {

// 0: there is no letter, or a wrong one.
uint16_t ParseCaptureClasses(std::string_view letters) {
  int64_t classes = 0;
  for (const char letter : letters) {
    if (letter != 'A' && CaptureRule::kClasses.find(letter) == std::string_view::npos) return 0;
    classes |= letter == 'A' ? CaptureRule::kAllClasses : EventClass(letter);
  }
  const bool has_all = (classes & CaptureRule::kAllClasses) == CaptureRule::kAllClasses;
  return has_all ? CaptureRule::kAllClasses : static_cast<uint16_t>(classes);
}

std::string TakeCaptureName(Options& options, std::string_view name) {
  if (name.size() <= CaptureRule::kMostNameBytes) return std::string(name);
  options.Fail("ERR the name and the prefix of a capture rule can have 1024 bytes");
  return {};
}

}  // namespace

std::optional<CaptureRule> ParseCapture(Argv argv, uint8_t database, bool knows_class_d,
                                        resp::Reply& error) {
  Options options(argv, 2);
  CaptureRule rule{.database = database, .stream = TakeCaptureName(options, argv[1])};
  bool has_prefix = false;
  bool has_classes = false;
  bool has_size = false;
  while (options.Next()) {
    if (options.Is("prefix") && !std::exchange(has_prefix, true)) {
      rule.prefix = TakeCaptureName(options, options.Argument());
    } else if (options.Is("events") && !std::exchange(has_classes, true)) {
      const std::string_view letters = options.Argument();
      rule.classes = ParseCaptureClasses(letters);
      if (!knows_class_d && (rule.classes == 0 || letters.find('d') != std::string_view::npos))
        options.Fail("ERR EVENTS takes some of the letters g$lshzxetA");
      if (rule.classes == 0) options.Fail("ERR EVENTS takes some of the letters g$lshzxetdA");
    } else if (options.Is("maxbytes") && !std::exchange(has_size, true)) {
      rule.max_bytes = static_cast<uint64_t>(resp::ParseMemory(options.Argument()).value_or(0));
      if (!rule.IsValid()) options.Fail("ERR MAXBYTES takes a size from 64kb to 4gb");
    } else if (!options.Is("values") || std::exchange(rule.has_values, true)) {
      options.Syntax();
    }
  }
  if (!options.Finish(error)) return std::nullopt;
  return rule;
}

std::optional<CaptureRule> RuleIn(const CommandRow& row, Argv argv, uint8_t database) {
  if (row.opcode != Opcode::kXcapture) return std::nullopt;
  resp::Reply ignored = resp::Reply::Discard();
  return ParseCapture(argv, database, /*knows_class_d=*/true, ignored);
}

}  // namespace kvorum::store
