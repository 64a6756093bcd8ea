// SPDX-License-Identifier: Apache-2.0
#include "disk/posix_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "base/check.h"
#include "base/out_of_memory.h"
#include "base/thread.h"
#include "disk/limits.h"

namespace kvorum::disk {
namespace {

#ifdef IOV_MAX
constexpr size_t kMaxPieces = IOV_MAX;
#else
constexpr size_t kMaxPieces = 1024;
#endif

Status Failed(const char* call, const std::string& path, int error) {
  StatusCode code = StatusCode::kIo;
  if (error == ENOENT) code = StatusCode::kNotFound;
  if (error == ENOSPC || error == EDQUOT) code = StatusCode::kNoSpace;
  return {code, path + ": " + call + ": " + std::generic_category().message(error)};
}

template <class Call>
auto Retried(Call call) {
  auto result = call();
  while (result == -1 && errno == EINTR) result = call();
  return result;
}

class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  [[nodiscard]] int get() const { return fd_; }

 private:
  int fd_;
};

// Direct writes are gathered here first, because the device needs aligned memory. There is enough
// room for a log that is behind: it should not wait for the device after every few records.
constexpr size_t kGatherBytes = 1 << 20;
constexpr size_t kGatherAlignment = 4096;

struct FreeMemory {
  void operator()(char* memory) const { std::free(memory); }
};
using GatherRoom = std::unique_ptr<char, FreeMemory>;

class PosixFile final : public File {
 public:
  PosixFile(Descriptor fd, std::string path) : fd_(std::move(fd)), path_(std::move(path)) {}

  Status WriteAt(uint64_t offset, std::span<const std::string_view> pieces) override {
    return gather_room_ == nullptr ? WritePieces(offset, pieces) : WriteGathered(offset, pieces);
  }

  bool UseDirectIo() override {
#ifdef STATX_DIOALIGN
    struct statx info = {};
    if (::statx(fd_.get(), "", AT_EMPTY_PATH, STATX_DIOALIGN, &info) != 0) return false;
    if ((info.stx_mask & STATX_DIOALIGN) == 0 || info.stx_dio_offset_align == 0) return false;
    if (kBlockBytes % info.stx_dio_offset_align != 0) return false;
    if (kGatherAlignment % info.stx_dio_mem_align != 0) return false;
    const int flags = ::fcntl(fd_.get(), F_GETFL);
    if (flags < 0 || ::fcntl(fd_.get(), F_SETFL, flags | O_DIRECT) != 0) return false;
    gather_room_.reset(static_cast<char*>(
        AllocateOrEnd([&] { return std::aligned_alloc(kGatherAlignment, kGatherBytes); })));
    return true;
#else
    return false;
#endif
  }

  Result<size_t> ReadAt(uint64_t offset, size_t n, std::string& out) override {
    if (gather_room_ != nullptr) return ReadDirect(offset, n, out);
    const size_t before = out.size();
    out.resize(before + n);
    size_t got = 0;
    while (got < n) {
      const ssize_t read = Retried([&] {
        return ::pread(fd_.get(), out.data() + before + got, n - got,
                       static_cast<off_t>(offset + got));
      });
      if (read < 0) {
        const int error = errno;
        out.resize(before);
        return Failed("pread", path_, error);
      }
      if (read == 0) break;
      got += static_cast<size_t>(read);
    }
    out.resize(before + got);
    return got;
  }

  Status SyncData() override {
    if (Retried([&] { return ::fdatasync(fd_.get()); }) != 0) {
      return Failed("fdatasync", path_, errno);
    }
    return Status::Ok();
  }

  void DropCache() override { (void)::posix_fadvise(fd_.get(), 0, 0, POSIX_FADV_DONTNEED); }

  Result<uint64_t> Size() override {
    struct stat info = {};
    if (::fstat(fd_.get(), &info) != 0) return Failed("fstat", path_, errno);
    return static_cast<uint64_t>(info.st_size);
  }

  Status Truncate(uint64_t size) override {
    if (Retried([&] { return ::ftruncate(fd_.get(), static_cast<off_t>(size)); }) != 0) {
      return Failed("ftruncate", path_, errno);
    }
    return Status::Ok();
  }

  Status Allocate(uint64_t size) override {
    int error = EINTR;
    while (error == EINTR) error = ::posix_fallocate(fd_.get(), 0, static_cast<off_t>(size));
    return error == 0 ? Status::Ok() : Failed("posix_fallocate", path_, error);
  }

  // The kernel grants a write lease only to the last one who has the file open.
  bool IsUnshared() override {
    struct stat info = {};
    if (::fstat(fd_.get(), &info) != 0 || info.st_nlink != 0) return false;
    // The default signal of a broken lease would end the process.
    return ::fcntl(fd_.get(), F_SETSIG, SIGURG) == 0 &&
           ::fcntl(fd_.get(), F_SETLEASE, F_WRLCK) == 0 &&
           ::fcntl(fd_.get(), F_SETLEASE, F_UNLCK) == 0;
  }

 private:
  Result<size_t> ReadDirect(uint64_t offset, size_t n, std::string& out) {
    const size_t skip = offset % kBlockBytes;
    const size_t blocks = (std::min(skip + n, kGatherBytes) + kBlockBytes - 1) / kBlockBytes;
    const ssize_t read = Retried([&] {
      return ::pread(fd_.get(), gather_room_.get(), blocks * kBlockBytes,
                     static_cast<off_t>(offset - skip));
    });
    if (read < 0) return Failed("pread", path_, errno);
    const size_t got = std::min(n, std::max(static_cast<size_t>(read), skip) - skip);
    out.append(gather_room_.get() + skip, got);
    return got;
  }

  Status WritePieces(uint64_t offset, std::span<const std::string_view> pieces) {
    size_t next = 0;    // the piece to continue with
    size_t within = 0;  // bytes of it that are written
    while (true) {
      vectors_.clear();
      for (size_t i = next; i < pieces.size() && vectors_.size() < kMaxPieces; ++i) {
        const std::string_view rest = pieces[i].substr(i == next ? within : 0);
        if (!rest.empty()) vectors_.push_back({const_cast<char*>(rest.data()), rest.size()});
      }
      if (vectors_.empty()) {
        // Only empty pieces were in the list: skip them.
        next += kMaxPieces;
        within = 0;
        if (next >= pieces.size()) return Status::Ok();
        continue;
      }
      const ssize_t written = Retried([&] {
        return ::pwritev(fd_.get(), vectors_.data(), static_cast<int>(vectors_.size()),
                         static_cast<off_t>(offset));
      });
      if (written < 0) return Failed("pwritev", path_, errno);
      if (written == 0) return Failed("pwritev", path_, EIO);
      offset += static_cast<uint64_t>(written);
      within += static_cast<size_t>(written);
      while (next < pieces.size() && within >= pieces[next].size()) within -= pieces[next++].size();
      if (next == pieces.size()) return Status::Ok();
    }
  }

  Status WriteGathered(uint64_t offset, std::span<const std::string_view> pieces) {
    size_t gathered = 0;
    const auto write = [&] {
      const std::string_view all(gather_room_.get(), std::exchange(gathered, 0));
      const Status status = WritePieces(offset, {&all, 1});
      offset += all.size();
      return status;
    };
    for (std::string_view piece : pieces) {
      while (!piece.empty()) {
        const size_t n = std::min(piece.size(), kGatherBytes - gathered);
        std::memcpy(gather_room_.get() + gathered, piece.data(), n);
        piece.remove_prefix(n);
        gathered += n;
        if (gathered < kGatherBytes) continue;
        if (Status s = write(); !s.ok()) return s;
      }
    }
    return gathered > 0 ? write() : Status::Ok();
  }

  Descriptor fd_;
  std::string path_;
  std::vector<iovec> vectors_;  // reused
  GatherRoom gather_room_;      // only when writes bypass the cache
};

class PosixLock final : public Lock {
 public:
  explicit PosixLock(Descriptor fd) : fd_(std::move(fd)) {}

 private:
  Descriptor fd_;  // closing it releases the lock
};

Result<Descriptor> OpenPath(const std::string& path, int flags) {
  const int fd = Retried([&] { return ::open(path.c_str(), flags | O_CLOEXEC, 0600); });
  if (fd < 0) return Failed("open", path, errno);
  return Descriptor(fd);
}

constexpr int kLockAttempts = 10;

bool HasName(const Descriptor& fd, const std::string& path) {
  struct stat opened = {};
  struct stat named = {};
  return ::fstat(fd.get(), &opened) == 0 && ::stat(path.c_str(), &named) == 0 &&
         opened.st_ino == named.st_ino;
}

Status SyncPath(const std::string& path) {
  Result<Descriptor> fd = OpenPath(path, O_RDONLY | O_DIRECTORY);
  if (!fd.ok()) return fd.status();
  // EINVAL: this file system has no way to sync a directory.
  if (Retried([&] { return ::fsync(fd.value().get()); }) != 0 && errno != EINVAL) {
    return Failed("fsync", path, errno);
  }
  return Status::Ok();
}

std::string ParentOf(const std::string& path) {
  const size_t slash = path.find_last_of('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

// Files may come and go meanwhile. The hard links to a file share its size.
uint64_t AllocatedBelow(const std::string& dir) {
  constexpr uint64_t kStatBlockBytes = 512;
  uint64_t bytes = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator it(dir, error), end; !error && it != end;
       it.increment(error)) {
    struct stat info = {};
    if (::lstat(it->path().c_str(), &info) != 0 || info.st_nlink == 0) continue;
    bytes += S_ISDIR(info.st_mode)
                 ? AllocatedBelow(it->path())
                 : static_cast<uint64_t>(info.st_blocks) * kStatBlockBytes / info.st_nlink;
  }
  return bytes;
}

}  // namespace

PosixFiles::PosixFiles(std::string root) : root_(std::move(root)) {}

std::string PosixFiles::Full(const std::string& path) const {
  if (root_.empty()) return path.empty() ? "." : path;
  return path.empty() ? root_ : JoinPath(root_, path);
}

Result<std::unique_ptr<File>> PosixFiles::Open(const std::string& path, OpenMode mode) {
  int flags = O_RDWR;
  if (mode == OpenMode::kRead) flags = O_RDONLY;
  if (mode == OpenMode::kCreate) flags = O_RDWR | O_CREAT | O_TRUNC;
  Result<Descriptor> fd = OpenPath(Full(path), flags);
  if (!fd.ok()) return fd.status();
  return std::unique_ptr<File>(std::make_unique<PosixFile>(std::move(fd).value(), path));
}

Status PosixFiles::Rename(const std::string& from, const std::string& to) {
  if (::rename(Full(from).c_str(), Full(to).c_str()) != 0) return Failed("rename", from, errno);
  return Status::Ok();
}

Status PosixFiles::Remove(const std::string& path) {
  if (::unlink(Full(path).c_str()) != 0) return Failed("unlink", path, errno);
  return Status::Ok();
}

Result<std::vector<std::string>> PosixFiles::List(const std::string& dir) {
  DIR* handle = ::opendir(Full(dir).c_str());
  if (handle == nullptr) return Failed("opendir", dir, errno);
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = ::readdir(handle)) {
    if (entry->d_type != DT_DIR) names.emplace_back(entry->d_name);
    errno = 0;
  }
  const int error = errno;
  ::closedir(handle);
  if (error != 0) return Failed("readdir", dir, error);
  std::erase_if(names, [](const std::string& name) { return name == "." || name == ".."; });
  std::sort(names.begin(), names.end());
  return names;
}

Status PosixFiles::MakeDir(const std::string& dir) {
  const std::string path = Full(dir);
  struct stat info = {};
  if (::stat(path.c_str(), &info) == 0) {
    if (!S_ISDIR(info.st_mode)) return Failed("mkdir", path, ENOTDIR);
    // Whoever made it may not have synced its name. The parent need not be readable.
    (void)SyncPath(JoinPath(path, ".."));
    return Status::Ok();
  }
  const std::string parent = ParentOf(path);
  if (parent != path && ::stat(parent.c_str(), &info) != 0) {
    PosixFiles plain("");
    if (Status s = plain.MakeDir(parent); !s.ok()) return s;
  }
  if (::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) return Failed("mkdir", path, errno);
  return SyncPath(parent);
}

Status PosixFiles::SyncDir(const std::string& dir) { return SyncPath(Full(dir)); }

Result<bool> PosixFiles::Exists(const std::string& path) {
  struct stat info = {};
  if (::stat(Full(path).c_str(), &info) == 0) return true;
  if (errno == ENOENT || errno == ENOTDIR) return false;
  return Failed("stat", path, errno);
}

Result<uint64_t> PosixFiles::FreeBytes(const std::string& dir) {
  struct statvfs info = {};
  if (Retried([&] { return ::statvfs(Full(dir).c_str(), &info); }) != 0) {
    return Failed("statvfs", dir, errno);
  }
  // ramfs and a tmpfs without a limit report no blocks at all. Sums with this do not overflow.
  constexpr uint64_t kUnlimitedBytes = uint64_t{1} << 50;
  const uint64_t free =
      info.f_blocks == 0 ? kUnlimitedBytes : uint64_t{info.f_bavail} * info.f_frsize;
  if (!quota_) return free;
  const uint64_t limit = quota_();
  return std::min(free, limit - std::min(limit, AllocatedBelow(root_)));
}

uint64_t PosixFiles::BootId() const {
  std::string uuid;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> uuid;
  std::erase(uuid, '-');
  uint64_t id = 0;
  return ParseHex16(std::string_view(uuid).substr(0, 16), &id) ? id : 0;
}

// The job is deferred only if the process can start no more threads.
void PosixFiles::RunBoth(const std::function<void()>& beside, const std::function<void()>& here) {
  Thread thread;
  const bool started = thread.Start("kvorum-disk", beside).ok();
  here();
  if (!started) beside();
}

Result<std::unique_ptr<Lock>> PosixFiles::LockFile(const std::string& path) {
  for (int attempt = 0; attempt < kLockAttempts; ++attempt) {
    Result<Descriptor> fd = OpenPath(Full(path), O_RDWR | O_CREAT);
    if (!fd.ok()) return fd.status();
    if (Retried([&] { return ::flock(fd.value().get(), LOCK_EX | LOCK_NB); }) != 0) {
      if (errno == EWOULDBLOCK) break;
      return Failed("flock", path, errno);
    }
    // The previous holder may have removed the file between the open and the flock.
    if (HasName(fd.value(), Full(path))) {
      return std::unique_ptr<Lock>(std::make_unique<PosixLock>(std::move(fd).value()));
    }
  }
  return Status(StatusCode::kBusy, path + ": another process holds the lock");
}

}  // namespace kvorum::disk
