// SPDX-License-Identifier: Apache-2.0
//
// The last line of a process that crashes. It names the command that was being applied
// (store/command/apply_position.h), which the operator needs for `kvorum-tool restore --skip`.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

namespace kvorum::server {

// Reports fatal signals, and so also failed checks and uncaught exceptions, which abort. The
// process still dies of the signal. When memory runs out, it prints `memory_advice` and exits with
// code 4. Call it on the thread that applies entries: that one gets a stack for the report, in case
// its own overflows. Both texts must be literals.
void ReportCrashes(std::string_view program, std::string_view memory_advice);

// A crash also sets `flag` to 1. It must stay valid until the process ends.
void FlagCrashesIn(std::atomic<uint32_t>& flag);

// Reports SIGINT and SIGTERM, too, if they interrupt a command. That names one that never ends.
void ReportInterrupts();

}  // namespace kvorum::server
