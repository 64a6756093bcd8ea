// SPDX-License-Identifier: Apache-2.0
//
// Formats requests as audit events. Every line must be valid JSON within the size limit, and the
// lines of an event must decode to its items. The input is a client's stream of requests.
#include <algorithm>
#include <string>
#include <vector>

#include "base/check.h"
#include "resp/parser.h"
#include "server/commands/families.h"
#include "server/config/limits.h"
#include "server/node/audit/audit_arguments.h"
#include "server/node/audit/audit_event.h"
#include "server/node/node.h"
#include "tests/fuzz/fuzz.h"

namespace kvorum::fuzz {
namespace {

// A strict parser for objects of numbers, texts and lists of texts.
class DecodingSink final : public server::AuditSink {
 public:
  void Append(UnixMs at, std::string_view fields) override {
    std::string line;
    format_.Append(at, UINT64_MAX, fields, line);
    KV_CHECK(line.size() <= server::kAuditLineBytes);
    rest_ = line;
    KV_CHECK(Take("{"));
    do {
      ReadText();
      KV_CHECK(Take(":"));
      ReadValue();
    } while (Take(","));
    KV_CHECK(rest_ == "}\n");
  }
  [[nodiscard]] bool IsCongested() const override { return false; }
  [[nodiscard]] const std::vector<std::string>& items() const { return items_; }

 private:
  bool Take(std::string_view prefix) {
    if (!rest_.starts_with(prefix)) return false;
    rest_.remove_prefix(prefix.size());
    return true;
  }

  void ReadValue() {
    if (const size_t digits = rest_.find_first_not_of("0123456789"); digits > 0) {
      rest_ = rest_.substr(digits);
    } else if (Take("[")) {
      do {
        items_.push_back(ReadText());
      } while (Take(","));
      KV_CHECK(Take("]"));
    } else {
      ReadText();
    }
  }

  std::string ReadText() {
    KV_CHECK(Take("\""));
    std::string text;
    while (!Take("\"")) {
      if (Take("\\u00")) {
        text += static_cast<char>(std::stoi(std::string(rest_.substr(0, 2)), nullptr, 16));
        rest_ = rest_.substr(2);
        continue;
      }
      const bool is_escaped = Take("\\");
      const char c = rest_.at(0);
      KV_CHECK(is_escaped ? c == '"' || c == '\\' : c >= ' ' && c <= '~');
      text += c;
      rest_.remove_prefix(1);
    }
    return text;
  }

  server::AuditLineFormat format_{NodeId(UINT64_MAX)};
  std::string_view rest_;
  std::vector<std::string> items_;
};

void CheckEvent(std::string_view name, store::Argv args, store::Argv keys) {
  DecodingSink sink;
  server::AuditEvent event;
  event.Begin("command").Number("client", UINT64_MAX).Address(name).Text("user", name);
  event.Number("request", UINT64_MAX).Number("db", 15).Text("in", "multi");
  event.Text("command", std::string(store::kMaxCommandNameBytes, 'c'));
  event.WriteTo(sink, 1'700'000'000'000, {{"args", args}, {"keys", keys}});
  KV_CHECK(sink.items().size() == std::min(args.size() + keys.size(), server::kAuditItems));
  for (size_t i = 0; i < sink.items().size(); ++i) {
    std::string item(i < args.size() ? args[i] : keys[i - args.size()]);
    if (item.size() > server::kAuditTextBytes)
      item.replace(server::kAuditTextBytes, item.size(), "...");
    KV_CHECK(sink.items()[i] == item);
  }
}

void CheckStream(std::string_view input) {
  static const store::CommandIndex commands = server::AllCommands(server::LocalFamilies());
  // Repetition lets a short input fill several lines.
  const std::vector<std::string_view> copies(input.size() < 4 ? server::kAuditItems - 1 : 3, input);
  CheckEvent(input, copies, copies);
  resp::Parser parser(resp::ParserLimits{.authenticated = true});
  while (!input.empty()) {
    const resp::ParseResult parsed = parser.Next(input);
    if (parsed.kind != resp::ParseResult::Kind::kCommand) return;
    input.remove_prefix(parsed.consumed);
    resp::Reply ignored = resp::Reply::Discard();
    const store::CommandRow* const row = commands.Resolve(parsed.argv, ignored);
    if (row == nullptr) continue;
    const std::vector<std::string> args =
        server::AuditedArguments(*row, parsed.argv, commands, nullptr);
    CheckEvent(server::AuditedResult(row, input), server::BorrowedArgv(args.begin(), args.end()),
               parsed.argv);
  }
}

}  // namespace
}  // namespace kvorum::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kvorum::fuzz::CheckStream(kvorum::fuzz::View(data, size));
  return 0;
}
