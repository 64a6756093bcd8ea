// SPDX-License-Identifier: Apache-2.0
//
// A redis-server or valkey-server in a temporary folder, behind a Unix socket, with a clock that
// the judge controls (clock.h).
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "tests/judge/sequence.h"

namespace kvorum::judge {

class Redis {
 public:
  explicit Redis(const std::string& program);
  ~Redis();
  Redis(const Redis&) = delete;
  Redis& operator=(const Redis&) = delete;

  // Begins without keys. If a step of the clock would end at a key's deadline, the step is made
  // longer, in `sequence`, too. clock.h says why.
  RawReplies Play(Sequence& sequence);

  // Whether Redis has this command.
  bool Knows(std::string_view name);

 private:
  void Connect();
  void Send(std::string_view bytes);
  std::string Receive();
  std::string Ask(const std::vector<std::string>& command);
  void SetClock(int64_t ms);
  // Removes expired keys, which DBSIZE would still count. True: a key's deadline is now.
  bool Settle();
  void Between(Step& step, int64_t& database);

  std::string folder_;
  pid_t pid_ = -1;
  int socket_ = -1;
  int64_t* clock_ = nullptr;
  std::string received_;
};

}  // namespace kvorum::judge
