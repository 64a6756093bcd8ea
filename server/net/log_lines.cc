// SPDX-License-Identifier: Apache-2.0
#include "server/net/log_lines.h"

#include <spdlog/spdlog.h>

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <system_error>
#include <utility>

#include "server/config/limits.h"
#include "server/net/log_output.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::seconds kLastLines{1};
constexpr int kLastWordsMs = 100;

int OpenFile(const std::string& path) {
  return ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644);
}

}  // namespace

Result<std::unique_ptr<LogLines>> LogLines::Open(const std::string& path,
                                                 const DiskReserve& reserve) {
  auto shared = std::make_shared<Shared>();
  shared->path = path;
  shared->reserve = reserve;
  shared->file = path.empty() ? STDOUT_FILENO : OpenFile(path);
  if (shared->file < 0) {
    return Status(StatusCode::kInvalid,
                  "logfile " + path + ": " + std::generic_category().message(errno));
  }
  std::unique_ptr<LogLines> lines(new LogLines(shared));
  if (Status status = lines->thread_.Start("kvorum-lines", [shared] { Run(*shared); });
      !status.ok())
    return status;
  return lines;
}

LogLines::LogLines(std::shared_ptr<Shared> shared) : shared_(std::move(shared)) {}

LogLines::~LogLines() {
  std::unique_lock lock(shared_->mutex);
  shared_->stop = true;
  shared_->changed.notify_all();
  lock.unlock();
  thread_.JoinOrAbandon(kLastLines);
}

void LogLines::Drain() const {
  std::unique_lock lock(shared_->mutex);
  shared_->changed.wait_for(lock, kLastLines,
                            [this] { return shared_->lines.empty() && !shared_->writing; });
}

void LogLines::Add(std::string_view line) {
  {
    const std::lock_guard lock(shared_->mutex);
    if (shared_->lines.size() + line.size() > kLogLinesBytes) {
      shared_->dropped.Add();
      ++shared_->dropped_since;
      return;
    }
    shared_->lines += line;
  }
  shared_->changed.notify_all();
}

void LogLines::Run(Shared& shared) {
  std::string lines;
  std::unique_lock lock(shared.mutex);
  for (;;) {
    shared.changed.wait(lock, [&shared] { return shared.stop || !shared.lines.empty(); });
    if (shared.lines.empty()) break;
    lines.clear();
    lines.swap(shared.lines);
    shared.writing = true;
    const uint64_t dropped = std::exchange(shared.dropped_since, 0);
    lock.unlock();
    const auto count = static_cast<uint64_t>(std::ranges::count(lines, '\n'));
    if (dropped > 0) {
      lines += "(" + std::to_string(dropped) +
               " lines were dropped: the log output was blocked or its disk was full)\n";
    }
    FollowName(shared);
    const bool fits = shared.reserve.AdmitToFile(shared.file, lines.size());
    // A line that cannot be written is lost: there is no place left to report it.
    if (fits) (void)WriteToLog(shared.file, lines);
    lock.lock();
    if (!fits) {
      shared.dropped.Add(count);
      shared.dropped_since += dropped + count;
    }
    shared.writing = false;
    shared.changed.notify_all();
  }
}

void LogLines::FollowName(Shared& shared) {
  if (shared.path.empty() || IsFileAt(shared.file, shared.path)) return;
  const int file = OpenFile(shared.path);
  if (file < 0) return;  // keep the old file: it is better than none
  ::close(std::exchange(shared.file, file));
}

void SetLogLevel(std::string_view loglevel) {
  const bool chatty = loglevel == "debug" || loglevel == "verbose";
  spdlog::set_level(chatty                  ? spdlog::level::debug
                    : loglevel == "warning" ? spdlog::level::warn
                                            : spdlog::level::info);
}

void SayLast(std::string_view text) {
  pollfd room{STDERR_FILENO, POLLOUT, 0};
  if (::poll(&room, 1, kLastWordsMs) <= 0) return;
  // A ready pipe accepts so much at once.
  (void)!::write(STDERR_FILENO, text.data(), std::min<size_t>(text.size(), PIPE_BUF));
}

}  // namespace kvorum::server
