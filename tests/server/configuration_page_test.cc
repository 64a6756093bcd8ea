// SPDX-License-Identifier: Apache-2.0
//
// docs/configuration.md ends with a table of all directives. It must say what the code says. With
// KVORUM_REWRITE=1 the test writes the table anew.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <map>
#include <sstream>
#include <string>

#include "resp/format.h"
#include "server/config/directives.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kTableBegins = "| directive | status in Kvorum | description |\n";

std::string Names(const Directive& directive) {
  std::string names = "`" + std::string(directive.name) + "`";
  if (!directive.old_name.empty()) names += ", `" + std::string(directive.old_name) + "`";
  return names;
}

std::string OtherCells(const Directive& directive) {
  std::string row;
  const std::string own = directive.get(Config());
  std::string text(directive.why);
  switch (directive.fate) {
    case Fate::kTaken:
      row += " | yes";
      text = directive.doc;
      break;
    case Fate::kIgnored:
      row += " | no effect";
      break;
    case Fate::kDiffers:
      row += own.empty() || directive.adds ? " | differs" : " | always `" + own + "`";
      break;
    case Fate::kRefused:
      row += own.empty() ? " | refused" : " | must be `" + own + "`";
      break;
  }
  text[0] = resp::ToUpper(text[0]);
  return row + " | " + text + (text.ends_with('.') ? " |\n" : ". |\n");
}

TEST(ConfigurationPage, SaysWhatBecomesOfEachDirective) {
  std::map<std::string_view, const Directive*> sorted;
  for (const Directive& directive : Directives()) sorted[directive.name] = &directive;
  std::string table = std::string(kTableBegins) + "|---|---|---|\n";
  std::map<std::string, std::string> ignored;  // one row for each reason, at the end
  for (const auto& [name, directive] : sorted) {
    if (directive->fate == Fate::kIgnored) {
      std::string& names = ignored[OtherCells(*directive)];
      names += (names.empty() ? "| " : ", ") + Names(*directive);
    } else {
      table += "| " + Names(*directive) + OtherCells(*directive);
    }
  }
  for (const auto& [cells, names] : ignored) table += names + cells;

  const std::string path = KVORUM_SOURCE_DIR "/docs/configuration.md";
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
