// SPDX-License-Identifier: Apache-2.0
//
// Definitions of search indexes do not travel with keys. The tool makes commands of them.
#pragma once

#include <map>
#include <ostream>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "resp/reply_reader.h"
#include "server/tool/routed_client.h"

namespace kvorum::server {

// One line for each command, quoted for the input of redis-cli. Nothing if there are none.
void PrintIndexCommands(std::ostream& out, std::string_view heading,
                        const std::vector<Command>& commands);

// The FT.CREATE that a reply of FT.INFO in RESP2 describes.
[[nodiscard]] Command CommandOfInfo(const std::string& name, resp::ReplyView info);

// Defines the indexes of a migration's source in its target.
class IndexMigration {
 public:
  // With `forced`, an index that cannot follow gives a warning instead of an error.
  explicit IndexMigration(bool forced) : forced_(forced) {}

  // Reads the source's definitions and synonyms, and checks that Kvorum accepts them.
  Status Read(RoutedClient& source);
  // Defines the indexes that the target lacks or has in another form, and waits until all are
  // built.
  Status Define(RoutedClient& target);
  // Whether neither end has changed since then, as a resync would change the target.
  Status Verify(RoutedClient& source, RoutedClient& target);

  [[nodiscard]] size_t size() const { return defined_.size(); }

 private:
  using ByName = std::map<std::string, std::vector<Command>>;

  Status Refuse(const std::string& why);

  bool forced_;
  std::string dialect_ = "1";  // the source's default
  ByName wanted_;
  ByName defined_;
  std::set<std::string> warnings_;
};

}  // namespace kvorum::server
