// SPDX-License-Identifier: Apache-2.0
//
// docs/configuration.md ends with the tables of all directives. They must say what the code says.
// With KVORUM_REWRITE=1 the test rewrites them.
#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "resp/format.h"
#include "server/config/directives.h"
#include "tests/base/paths.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kTableBegins =
    "| directive | default | changes at runtime | description |\n";

constexpr std::string_view kUnappliedBegins = R"(
## Redis directives that are not applied

The status says what happens at startup. `CONFIG SET` is stricter: it refuses a value that would not be
applied, except for most directives that have no effect.

| status in Kvorum | meaning |
|---|---|
| no effect | Accepted with any value that Redis accepts, and ignored. |
| fixed at `VALUE` | Accepted with any value, but the server always behaves as if it were set to `VALUE`. |
| differs | Accepted with any value, but not applied. The note says what happens, or what to set instead. |
| must be ..., refused | The server does not start if the directive has another value than the one shown or, for "refused", if it is set at all. |

| directive | status in Kvorum | note |
|---|---|---|
)";

std::string Names(const Directive& directive) {
  std::string names = "`" + std::string(directive.name) + "`";
  if (!directive.old_name.empty()) names += ", `" + std::string(directive.old_name) + "`";
  return names;
}

std::string LastCell(std::string_view sentence) {
  std::string text(sentence);
  text[0] = resp::ToUpper(text[0]);
  return " | " + text + (text.ends_with('.') ? " |\n" : ". |\n");
}

// The default as people write it: a size has the largest unit that the directive reads back.
std::string DefaultOf(const Directive& directive) {
  // Off until the first leader of a new cluster turns it on.
  if (directive.setting == store::Setting::kBuiltinModules) return "`yes`";
  const std::string value = directive.get(Config());
  if (value.empty()) return "empty";
  uint64_t bytes = 0;
  if (!absl::SimpleAtoi(value, &bytes) || bytes == 0) return "`" + value + "`";
  for (const auto& [shift, unit] : {std::pair(30, "gb"), std::pair(20, "mb")}) {
    const std::string size = std::to_string(bytes >> shift) + unit;
    const std::array<std::string_view, 1> words = {size};
    Config config;
    if (directive.set(config, words).empty() && directive.get(config) == value)
      return "`" + size + "`";
  }
  return "`" + value + "`";
}

std::string AppliedCells(const Directive& directive) {
  std::string changes = directive.runtime ? "yes" : "no";
  if (directive.setting.has_value()) changes += ", cluster-wide";
  return " | " + DefaultOf(directive) + " | " + changes + LastCell(directive.doc);
}

std::string UnappliedCells(const Directive& directive) {
  const std::string own = directive.get(Config());
  std::string status = "no effect";
  if (directive.fate == Fate::kDiffers)
    status = own.empty() || directive.adds ? "differs" : "fixed at `" + own + "`";
  if (directive.fate == Fate::kRefused) status = own.empty() ? "refused" : "must be `" + own + "`";
  return " | " + status + LastCell(directive.why);
}

std::string Tables() {
  std::map<std::string_view, const Directive*> sorted;
  for (const Directive& directive : Directives()) sorted[directive.name] = &directive;
  std::string applied = std::string(kTableBegins) + "|---|---|---|---|\n";
  std::string unapplied(kUnappliedBegins);
  std::map<std::string, std::string> ignored;  // one row for each reason, at the end
  for (const auto& [name, directive] : sorted) {
    if (directive->fate == Fate::kTaken) {
      applied += "| " + Names(*directive) + AppliedCells(*directive);
    } else if (directive->fate == Fate::kIgnored) {
      std::string& names = ignored[UnappliedCells(*directive)];
      names += (names.empty() ? "| " : ", ") + Names(*directive);
    } else {
      unapplied += "| " + Names(*directive) + UnappliedCells(*directive);
    }
  }
  for (const auto& [cells, names] : ignored) unapplied += names + cells;
  return applied + unapplied;
}

TEST(ConfigurationPage, SaysWhatBecomesOfEachDirective) {
  const std::string table = Tables();
  const std::string path = SourcePath("docs/configuration.md");
  std::stringstream page;
  page << std::ifstream(path).rdbuf();
  const size_t begin = page.str().find(kTableBegins);
  ASSERT_NE(begin, std::string::npos);
  if (std::getenv("KVORUM_REWRITE") != nullptr) {
    std::ofstream(path) << page.str().substr(0, begin) << table;
    return;
  }
  EXPECT_EQ(page.str().substr(begin), table)
      << "KVORUM_REWRITE=1 server_test --gtest_filter='ConfigurationPage*' writes it anew";
}

}  // namespace
}  // namespace kvorum::server
