// SPDX-License-Identifier: Apache-2.0
//
// Hears of commands that run inside of a client's command: the steps of a transaction, and the
// calls of a script. So the client's node can count them like others.
#pragma once

#include <cstdint>
#include <string_view>

#include "store/command/command.h"
#include "store/keyspace/subscriber_view.h"

namespace kvorum::store {

struct Denial;  // store/users/denial.h

class InnerCalls {
 public:
  virtual ~InnerCalls() = default;

  struct Inner {
    const CommandRow* row;  // nullptr: a command that scripts execute themselves, such as PUBLISH
    Argv argv;
    uint8_t database;
    bool by_script;
  };
  // Returns a number that AfterInner gets back.
  virtual int64_t BeforeInner(const Inner& /*inner*/) { return 0; }
  virtual void AfterInner(const Inner& /*inner*/, int64_t /*before*/, bool /*failed*/) {}
  // The next commands run as this user instead of the client's present one. An empty name ends
  // that.
  virtual void StepRunsAs(std::string_view /*user*/) {}
  // The user may not run a command.
  virtual void InnerDenied(const Denial& /*denial*/, bool /*by_script*/) {}
  // For a script that runs as a read. nullptr: it sees the counts in the state.
  [[nodiscard]] virtual const SubscriberView* LiveSubscribers() const { return nullptr; }
  // Called every few milliseconds by a script that runs as a read. True: the script must end.
  virtual bool KillsScript(Argv /*argv*/, bool /*is_first_call*/) { return false; }
};

}  // namespace kvorum::store
