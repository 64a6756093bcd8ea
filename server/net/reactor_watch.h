// SPDX-License-Identifier: Apache-2.0
//
// Watches the reactor's thread from another thread. The reactor may be at one long command (KEYS
// over millions of keys). Then it sends nothing, and must not look like a dead process. Or it may
// hang, on a broken disk. Then nobody must be told that it lives. The difference is whether its
// thread uses the processor.
//
//   a turn takes longer than `look_every`, and the thread works         a beat for the other nodes
//   .. and longer than `busy_most`                                      no more beats: an endless
//                                                                       command is a failure, too;
//                                                                       standard error names it
//   a turn takes a second and more, and the thread works                /readyz is as before: all
//                                                                       replicas execute the same
//   .. and longer than `busy_most`, or the thread does not work         /readyz fails
//   .. and it has not worked for a long time                            /livez fails
#pragma once

#include <atomic>
#include <condition_variable>
#include <ctime>
#include <functional>
#include <mutex>

#include "base/thread.h"
#include "base/time.h"

namespace kvorum::server {

class ReactorWatch {
 public:
  struct Options {
    Micros look_every = 25'000;
    Micros busy_most = 30'000'000;  // 0: no beats
  };
  enum class Finding : uint8_t { kTurns, kIsBusy, kHangs, kStandsStill };

  ReactorWatch() = default;
  ~ReactorWatch() { Stop(); }
  ReactorWatch(const ReactorWatch&) = delete;
  ReactorWatch& operator=(const ReactorWatch&) = delete;

  // Watches the calling thread from now on. `beat` is called on the watch's thread.
  Status Start(Options options, std::function<void()> beat);
  void Stop();

  // The watched thread calls these at the beginning and the end of each turn.
  void TurnBegins(Micros now) {
    turned_at_.store(now, std::memory_order_relaxed);
    in_turn_.store(true, std::memory_order_relaxed);
  }
  void TurnEnds() { in_turn_.store(false, std::memory_order_relaxed); }

  // Any thread.
  [[nodiscard]] Finding Look() const;

 private:
  void Run();
  void LookOnce();
  [[nodiscard]] bool MayBeBusyFor(Micros busy) const;
  void ReportLongCommand(Micros turned_at);
  [[nodiscard]] Micros ProcessorTime() const;

  Options options_;
  std::function<void()> beat_;
  clockid_t processor_clock_{};
  std::atomic<Micros> turned_at_{0};  // beginning of the newest turn; 0: none yet
  std::atomic<bool> in_turn_{false};
  std::atomic<Micros> worked_at_{0};  // when the thread was last seen to have worked
  Micros processor_time_ = 0;         // its processor time at that moment
  Micros reported_turn_ = 0;          // beginning of the last turn that was reported as too long
  std::mutex mutex_;                  // guards stop_
  std::condition_variable wake_;
  bool stop_ = false;
  Thread thread_;
};

}  // namespace kvorum::server
