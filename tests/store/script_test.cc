// SPDX-License-Identifier: Apache-2.0
//
// Runs tests/scripts/store/*.txt. A script consists of blocks:
//
//   > SET k v          a command, split as an inline request
//   advance 100        milliseconds of the log's clock
//   display 100        milliseconds of the wall clock alone
//   begins-at 1        begins anew, at this feature level; without it, at the newest
//   feature-level 2    raises the feature level
//   pulse              an entry without commands
//   db 1               the database of the following commands
//   resp 3             the protocol of the following commands
//   reload             takes a snapshot and loads it into a new machine
//   ----
//   the replies, one after another, up to an empty line
//
// With KVORUM_REWRITE=1 the test writes the new replies into the scripts: read the diff.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "tests/base/paths.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

std::string Execute(std::unique_ptr<Store>& now, const std::string& line) {
  Store& store = *now;
  if (line.starts_with("> ")) return store.RunLine(line.substr(2)) + "\n";
  std::istringstream words(line);
  std::string verb;
  int64_t number = 0;
  words >> verb >> number;
  if (verb == "advance") {
    store.Advance(number);
  } else if (verb == "display") {
    store.AdvanceDisplay(number);
  } else if (verb == "begins-at") {
    now = std::make_unique<Store>(MachineOptions{}, static_cast<FeatureLevel>(number));
  } else if (verb == "feature-level") {
    store.RaiseFeatureLevel(static_cast<FeatureLevel>(number));
  } else if (verb == "pulse") {
    store.Pulse();
  } else if (verb == "db") {
    store.SetDatabase(static_cast<uint8_t>(number));
  } else if (verb == "resp") {
    store.SetProtocol(static_cast<resp::Protocol>(number));
  } else if (verb == "reload") {
    store.Reload();
  } else {
    ADD_FAILURE() << "unknown line: " << line;
  }
  return "";
}

// Reads a script and returns it with the real replies.
std::string Rewrite(std::istream& in) {
  auto store = std::make_unique<Store>();
  std::string out;
  std::string replies;
  std::string line;
  bool expecting = false;
  while (std::getline(in, line)) {
    if (expecting) {
      if (!line.empty()) continue;
      out += replies + "\n";
      replies.clear();
      expecting = false;
      continue;
    }
    out += line + "\n";
    if (line == "----") {
      expecting = true;
    } else if (!line.empty() && line[0] != '#') {
      replies += Execute(store, line);
    }
  }
  if (expecting) out += replies;
  return out;
}

std::vector<std::filesystem::path> Scripts() {
  std::vector<std::filesystem::path> paths;
  const std::filesystem::path folder = SourcePath("tests/scripts/store");
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    if (entry.path().extension() == ".txt") paths.push_back(entry.path());
  }
  std::sort(paths.begin(), paths.end());
  return paths;
}

class Script : public testing::TestWithParam<std::filesystem::path> {};

TEST_P(Script, RepliesAreAsWritten) {
  std::stringstream text;
  text << std::ifstream(GetParam()).rdbuf();
  const std::string expected = text.str();
  const std::string seen = Rewrite(text);
  if (std::getenv("KVORUM_REWRITE") != nullptr) {
    std::ofstream(GetParam()) << seen;
  } else {
    EXPECT_EQ(seen, expected);
  }
}

// --gtest_filter='*/hashes' runs hashes.txt alone.
INSTANTIATE_TEST_SUITE_P(Scripts, Script, testing::ValuesIn(Scripts()),
                         [](const auto& one) { return one.param.stem().string(); });

}  // namespace
}  // namespace kvorum::store
