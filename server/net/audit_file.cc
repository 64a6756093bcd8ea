// SPDX-License-Identifier: Apache-2.0
#include "server/net/audit_file.h"

#include <spdlog/spdlog.h>

#include <fcntl.h>
#include <unistd.h>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <filesystem>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "server/config/limits.h"
#include "server/net/audit_output.h"
#include "server/net/clocks.h"
#include "server/node/audit/audit_event.h"

namespace kvorum::server {
namespace {

// The thread pauses between two batches, so that a busy reactor need not wake it for each event.
constexpr std::chrono::milliseconds kAuditBatchPause{5};
constexpr std::chrono::microseconds kAuditSyncInterval{1'000'000};
// The server log reports a write or sync that takes so long, before the queue overflows.
constexpr Micros kAuditBlockedUs = 3'000'000;
constexpr std::chrono::seconds kAuditStopTimeout{1};

struct AuditBatch {
  std::string fields;                             // of all events
  std::vector<std::pair<UnixMs, size_t>> events;  // the time and size of each
  uint64_t overflow = 0;                          // the events after these that found no room
  Micros since = 0;
};

}  // namespace

struct AuditFile::Shared {
  Shared(const std::string& path, const DiskReserve& reserve) : output(path, reserve) {}

  AuditOutput output;
  Counter written;
  std::atomic<bool> is_half_full = false;
  std::mutex mutex;  // guards what follows
  std::condition_variable changed;
  Counter dropped;
  AuditBatch queue;
  Micros writing_since = 0;  // of the batch that is being written; 0: none
  size_t writing = 0;        // its events
  std::string error;
  std::string rotation_error;
  bool stop = false;
};

class AuditFile::Writer {
 public:
  Writer(Shared& shared, NodeId node) : shared_(shared), format_(node) {}

  void Run() {
    std::unique_lock lock(shared_.mutex);
    for (bool is_last = false; !is_last;) {
      shared_.changed.wait_for(lock, kAuditSyncInterval,
                               [this] { return shared_.stop || !shared_.queue.events.empty(); });
      is_last = shared_.stop;
      std::swap(batch_, shared_.queue);
      shared_.is_half_full = false;
      shared_.writing_since = std::exchange(batch_.since, 0);
      shared_.writing = batch_.events.size();
      lock.unlock();
      const uint64_t failed = WriteBatch();
      if (shared_.output.needs_sync() && (is_last || BootMicros() >= sync_at_)) {
        shared_.output.Sync();
        sync_at_ = BootMicros() + kAuditSyncInterval.count();
      }
      lock.lock();
      shared_.dropped.Add(failed);
      shared_.writing_since = 0;
      shared_.error = shared_.output.error();
      shared_.rotation_error = shared_.output.rotation_error();
      shared_.changed.wait_for(lock, kAuditBatchPause, [this] { return shared_.stop; });
    }
  }

 private:
  // Empties the batch. Returns how many of its events could not be written.
  uint64_t WriteBatch() {
    const bool works = ReportGap();
    lines_.clear();
    std::string_view fields = batch_.fields;
    for (const auto& [at, size] : batch_.events) {
      format_.Append(at, ++seq_, fields.substr(0, size), lines_);
      fields.remove_prefix(size);
    }
    const size_t written = works && !lines_.empty() ? shared_.output.Write(lines_) : 0;
    const uint64_t failed = batch_.events.size() - written;
    shared_.written.Add(written);
    seq_ += batch_.overflow;
    gap_ += failed + std::exchange(batch_.overflow, 0);
    batch_.fields.clear();
    batch_.events.clear();
    if (failed == 0) ReportGap();
    return failed;
  }

  // False: the file still fails.
  bool ReportGap() {
    if (gap_ == 0) return true;
    lines_.clear();
    format_.Append(ReadClocks().wall_ms, seq_ + 1,
                   R"("event":"dropped","count":)" + std::to_string(gap_), lines_);
    if (shared_.output.Write(lines_) == 0) return false;
    shared_.written.Add();
    ++seq_;
    gap_ = 0;
    return true;
  }

  Shared& shared_;
  AuditLineFormat format_;
  AuditBatch batch_;
  std::string lines_;
  uint64_t seq_ = 0;
  uint64_t gap_ = 0;  // lines that were lost since the last one in the file
  Micros sync_at_ = 0;
};

AuditFile::AuditFile(const Config& config, const DiskReserve& reserve)
    : config_(config), shared_(std::make_shared<Shared>(config.audit_file, reserve)) {}

AuditFile::~AuditFile() {
  std::unique_lock lock(shared_->mutex);
  shared_->stop = true;
  shared_->changed.notify_all();
  lock.unlock();
  if (thread_.JoinOrAbandon(kAuditStopTimeout)) return;
  lock.lock();
  spdlog::warn("the audit log's output is blocked: up to {} queued lines are lost",
               shared_->writing + shared_->queue.events.size());
}

Status AuditFile::Check(const Config& config) {
  namespace fs = std::filesystem;
  const std::string& path = config.audit_file;
  if (path.empty() || path == AuditOutput::kStandardError) return Status::Ok();
  const auto refusal = [&path](const std::string& why) {
    return Status(StatusCode::kInvalid, "audit-file " + path + ": " + why);
  };
  std::error_code error;
  const auto resolved = [&error](const fs::path& name) {
    return fs::weakly_canonical(fs::absolute(name, error), error);
  };
  if (path == "stdout" || (fs::exists(path, error) && !fs::is_regular_file(path, error)))
    return refusal("it is neither a regular file nor the word stderr");
  const fs::path file = resolved(path);
  if (error || !fs::is_directory(file.parent_path(), error))
    return refusal(error ? error.message() : std::generic_category().message(ENOTDIR));
  for (const auto& [name, other] : {std::pair("logfile", config.logfile),
                                    std::pair("configuration file", config.config_file)}) {
    if (!other.empty() && (resolved(other) == file || fs::equivalent(other, file, error)))
      return refusal(std::string("it is also the ") + name);
  }
  const bool exists = fs::exists(file, error);
  if (::faccessat(AT_FDCWD, (exists ? file : file.parent_path()).c_str(),
                  W_OK | (exists ? R_OK : X_OK), AT_EACCESS) != 0)
    return refusal(std::generic_category().message(errno));
  return Status::Ok();
}

Status AuditFile::Open() {
  if (config_.audit_file.empty()) {
    if (config_.audit_level != AuditLevel::kAdmin)
      spdlog::warn("audit-level has no effect without audit-file");
    return Status::Ok();
  }
  const Status status = shared_->output.Reopen();
  return status.ok()
             ? status
             : Status(status.code(), "audit-file " + config_.audit_file + ": " + status.message());
}

Status AuditFile::Start() {
  if (config_.audit_file.empty()) return Status::Ok();
  return thread_.Start("kvorum-audit", [shared = shared_, node = config_.node_id] {
    // A write beyond the file size limit (ulimit -f) must fail, and not end the process.
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGXFSZ);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    Writer(*shared, node).Run();
  });
}

void AuditFile::ReportErrors() {
  const std::lock_guard lock(shared_->mutex);
  const bool is_unrotated = !shared_->rotation_error.empty();
  if (!std::exchange(is_unrotated_, is_unrotated) && is_unrotated) {
    spdlog::warn("the audit log goes on in its renamed file, because it cannot open a new one: {}",
                 shared_->rotation_error);
  }
  const Micros since = shared_->writing_since;
  const bool fails = !shared_->error.empty() || shared_->queue.overflow > 0 ||
                     (since != 0 && BootMicros() - since > kAuditBlockedUs);
  if (std::exchange(is_failing_, fails) == fails) return;
  if (!fails) return spdlog::info("the audit log works again");
  spdlog::warn("the audit log cannot write its lines: {}",
               shared_->error.empty() ? "its output is blocked or too slow" : shared_->error);
}

void AuditFile::Append(UnixMs at, std::string_view fields) {
  const std::lock_guard lock(shared_->mutex);
  AuditBatch& queue = shared_->queue;
  if (queue.fields.size() + kAuditLineBytes > kAuditQueueBytes) {
    ++queue.overflow;
    return shared_->dropped.Add();
  }
  if (queue.events.empty()) {
    queue.since = BootMicros();
    shared_->changed.notify_all();
  }
  queue.fields += fields;
  queue.events.emplace_back(at, fields.size());
  if (queue.fields.size() >= kAuditQueueBytes / 2) shared_->is_half_full = true;
}

bool AuditFile::IsCongested() const {
  if (!shared_->is_half_full) return false;
  const std::lock_guard lock(shared_->mutex);
  const Micros oldest = shared_->writing_since != 0 ? shared_->writing_since : shared_->queue.since;
  return shared_->error.empty() && BootMicros() - oldest < kAuditStallUs;
}

const Counter& AuditFile::written() const { return shared_->written; }
const Counter& AuditFile::dropped() const { return shared_->dropped; }

}  // namespace kvorum::server
