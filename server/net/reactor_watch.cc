// SPDX-License-Identifier: Apache-2.0
#include "server/net/reactor_watch.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "server/config/limits.h"
#include "server/net/clocks.h"
#include "server/net/log_lines.h"
#include "store/command/apply_position.h"
#include "store/lua/script_limits.h"

namespace kvorum::server {

Status ReactorWatch::Start(Options options, std::function<void()> beat) {
  options_ = options;
  beat_ = std::move(beat);
  ::pthread_getcpuclockid(::pthread_self(), &processor_clock_);
  worked_at_.store(BootMicros(), std::memory_order_relaxed);
  return thread_.Start("kvorum-watch", [this] { Run(); });
}

void ReactorWatch::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_one();
  thread_.Join();
}

void ReactorWatch::Run() {
  std::unique_lock lock(mutex_);
  while (!wake_.wait_for(lock, std::chrono::microseconds(options_.look_every),
                         [this] { return stop_; })) {
    lock.unlock();
    LookOnce();
    lock.lock();
  }
}

void ReactorWatch::LookOnce() {
  const Micros worked = ProcessorTime() - processor_time_;
  // A thread that only woke up to wait again has not worked.
  if (worked < kWorkedUs) return;
  processor_time_ += worked;
  const Micros now = BootMicros();
  worked_at_.store(now, std::memory_order_relaxed);
  const Micros turned_at = turned_at_.load(std::memory_order_relaxed);
  const Micros busy = now - turned_at;
  if (!in_turn_.load(std::memory_order_relaxed) || busy < options_.look_every) return;
  if (MayBeBusyFor(busy)) beat_();
  if (options_.busy_most == 0) return;
  if (busy >= options_.busy_most / 10 * 9) store::HurryReadScript();
  if (busy >= options_.busy_most) ReportLongCommand(turned_at);
}

// Such a script ends by its own limits. Another leader, or a restart, would run it too.
bool ReactorWatch::MayBeBusyFor(Micros busy) const {
  return busy < options_.busy_most || (options_.busy_most != 0 && store::IsInUntimedScript());
}

// The server log belongs to the watched thread, so this goes to standard error.
void ReactorWatch::ReportLongCommand(Micros turned_at) {
  const store::ApplyPosition position = store::Applying::Current();
  if (position.index == Index() || std::exchange(reported_turn_, turned_at) == turned_at) return;
  SayLast("kvorum-server: long-command-limit exceeded while applying " +
          std::string(store::ApplyPositionText(position).view()) + "\n");
}

Micros ReactorWatch::ProcessorTime() const {
  timespec t{};
  ::clock_gettime(processor_clock_, &t);
  return Micros{t.tv_sec} * 1'000'000 + t.tv_nsec / 1000;
}

ReactorWatch::Finding ReactorWatch::Look() const {
  const Micros now = BootMicros();
  const Micros turned_at = turned_at_.load(std::memory_order_relaxed);
  if (turned_at == 0) return Finding::kHangs;  // still starting: alive, but not ready
  if (now - turned_at < kTurnsAtLeastUs) return Finding::kTurns;
  const Micros worked_at = worked_at_.load(std::memory_order_relaxed);
  if (now - std::max(turned_at, worked_at) >= kStandsStillUs) return Finding::kStandsStill;
  const bool works = now - worked_at < kTurnsAtLeastUs;
  return works && MayBeBusyFor(now - turned_at) ? Finding::kIsBusy : Finding::kHangs;
}

}  // namespace kvorum::server
