// SPDX-License-Identifier: Apache-2.0
//
// Whether a running Redis or Valkey can be migrated.
#pragma once

#include <map>
#include <set>
#include <string>

#include "server/tool/routed_client.h"

namespace kvorum::server {

using InfoFields = std::map<std::string, std::string>;

// An empty `section` asks for the default ones.
Result<InfoFields> InfoOf(RoutedClient& server, const std::string& section = {});

// Compares the function libraries of several servers.
class FunctionComparison {
 public:
  // A server that refuses FUNCTION LIST is left out.
  void Add(RoutedClient& server);
  [[nodiscard]] bool AreEqual() const { return variants_.size() < 2; }

 private:
  // The words of each reply, whose order differs between servers.
  std::set<std::multiset<std::string>> variants_;
};

// An error if the migration would lose data. A check that the ACL user may not make is a warning.
Status CheckSource(RoutedClient& source, bool is_forced);
// Prints the commands that the source's clients have used and Kvorum lacks.
void WarnOfMissingFeatures(RoutedClient& source, RoutedClient& target);

}  // namespace kvorum::server
