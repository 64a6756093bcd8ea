// SPDX-License-Identifier: Apache-2.0
//
// The filters of CLIENT LIST and CLIENT KILL. A client matches if it passes all of them.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "server/commands/local_call.h"
#include "store/command/options.h"

namespace kvorum::server {

class ClientFilter {
 public:
  using Test = std::function<bool(const Session&)>;

  // `kills`: for CLIENT KILL, which skips the caller by default. `call` must outlive the filter.
  ClientFilter(LocalCall& call, bool kills) : call_(call), kills_(kills), skips_caller_(kills) {}

  // Reads the words behind the subcommand. False: the error was written.
  [[nodiscard]] bool Parse();
  [[nodiscard]] bool Matches(const Session& session) const;
  // `name` in lower case.
  [[nodiscard]] bool Has(const std::string& name) const { return tests_.contains(name); }
  // Of the filter ID.
  [[nodiscard]] int64_t id_count() const { return id_count_; }

 private:
  Test TakeTest(std::string_view name, store::Options& options);
  Test TakeIds(store::Options& options);
  Test TakeSeconds(std::string_view name, Micros Session::* since, store::Options& options);
  Test TakeType(store::Options& options);
  Test TakeLetters(std::string_view name, store::Options& options);
  void Fail(store::Options& options, std::string error);

  LocalCall& call_;
  bool kills_;
  bool skips_caller_;
  std::map<std::string, Test> tests_;  // by the filter's name, of which the last use counts
  int64_t id_count_ = 0;
  std::string error_;
};

}  // namespace kvorum::server
