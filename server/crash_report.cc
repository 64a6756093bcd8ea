// SPDX-License-Identifier: Apache-2.0
#include "server/crash_report.h"

#include <array>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <initializer_list>
#include <new>
#include <span>

#include "metrics/process.h"
#include "server/net/log_lines.h"
#include "store/command/apply_position.h"

namespace kvorum::server {
namespace {

constexpr int kOutOfMemoryExitCode = 4;
constexpr size_t kSignalStackBytes = size_t{128} << 10;
constexpr size_t kReportBytes = 512;

struct ReportedSignal {
  int number;
  std::string_view name;
};
constexpr ReportedSignal kFatalSignals[] = {{SIGABRT, "SIGABRT"}, {SIGSEGV, "SIGSEGV"},
                                            {SIGBUS, "SIGBUS"},   {SIGILL, "SIGILL"},
                                            {SIGFPE, "SIGFPE"},   {SIGTRAP, "SIGTRAP"}};
constexpr ReportedSignal kInterrupts[] = {{SIGINT, "SIGINT"}, {SIGTERM, "SIGTERM"}};

std::string_view program_name;
std::string_view advice_on_memory;
std::atomic<std::atomic<uint32_t>*> crash_flag = nullptr;
std::array<std::string_view, NSIG> signal_names;
std::array<struct sigaction, NSIG> earlier_actions;

// One write and no allocation: it runs in signal handlers, and without memory.
void SayWithPosition(std::string_view what, std::string_view detail, std::string_view rest) {
  const store::ApplyPosition position = store::Applying::Current();
  std::array<char, kReportBytes> line;
  size_t size = 0;
  const auto add = [&](std::initializer_list<std::string_view> parts) {
    for (const std::string_view part : parts) {
      size += part.copy(line.data() + size, line.size() - size);
    }
  };
  add({program_name, ": ", what, detail});
  if (position.index != Index())
    add({" while applying ", store::ApplyPositionText(position).view()});
  add({rest, "\n"});
  SayLast({line.data(), size});
}

void FlagCrash() {
  if (std::atomic<uint32_t>* const flag = crash_flag.load()) flag->store(1);
}

// When this returns, the allocation is tried again. So a second call at once means that it has
// failed again.
void OnOutOfMemory() {
  using Clock = std::chrono::steady_clock;
  thread_local Clock::time_point released_at;
  if (Clock::now() - released_at > std::chrono::milliseconds(1) && metrics::ReleaseFreedMemory()) {
    released_at = Clock::now();
    return;
  }
  FlagCrash();
  SayWithPosition("out of memory", "", advice_on_memory);
  std::_Exit(kOutOfMemoryExitCode);
}

void OnFatalSignal(int number, siginfo_t* info, void* /*context*/) {
  FlagCrash();
  SayWithPosition("fatal signal ", signal_names[number], "");
  ::sigaction(number, &earlier_actions[number], nullptr);
  // A bad access happens again on return, so a core dump or a sanitizer sees the original fault.
  const bool repeats = number == SIGSEGV && info->si_code > 0;
  if (!repeats) std::raise(number);
}

void OnInterrupt(int number, siginfo_t* /*info*/, void* /*context*/) {
  if (store::Applying::Current().index != Index()) {
    SayWithPosition("received ", signal_names[number], "");
  }
  ::sigaction(number, &earlier_actions[number], nullptr);
  std::raise(number);
}

void HandleSignals(std::span<const ReportedSignal> signals,
                   void (*handler)(int, siginfo_t*, void*)) {
  struct sigaction action = {};
  action.sa_sigaction = handler;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESTART;
  for (const auto& [number, name] : signals) {
    signal_names[number] = name;
    ::sigaction(number, &action, &earlier_actions[number]);
  }
}

}  // namespace

void ReportCrashes(std::string_view program, std::string_view memory_advice) {
  program_name = program;
  advice_on_memory = memory_advice;
  std::set_new_handler(OnOutOfMemory);
  static std::array<char, kSignalStackBytes> memory;
  stack_t stack = {};
  stack.ss_sp = memory.data();
  stack.ss_size = memory.size();
  ::sigaltstack(&stack, nullptr);
  HandleSignals(kFatalSignals, OnFatalSignal);
}

void FlagCrashesIn(std::atomic<uint32_t>& flag) { crash_flag.store(&flag); }

void ReportInterrupts() { HandleSignals(kInterrupts, OnInterrupt); }

}  // namespace kvorum::server
