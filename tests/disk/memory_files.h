// SPDX-License-Identifier: Apache-2.0
//
// A disk in memory that can lose power, change bytes, fill up and lie. For each file it has the
// durable bytes, and the ordered writes that are not durable. For each directory it has the durable
// names, and the ordered creates, renames and unlinks that are not. Reads see everything, as
// through a page cache. Crash decides what is kept.
//
// MakeDir is durable at once (the real one syncs the parent). Locks and open files belong to a
// process: Crash forgets the locks, and older File objects must not be used after it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "disk/files.h"

namespace kvorum::disk {

enum class CrashMode : unsigned char {
  kProcess,        // the process dies, the machine lives: nothing is lost, nothing becomes durable
  kDropUnsynced,   // power loss, nothing unsynced survives
  kKeepUnsynced,   // power loss, but everything was on the disk already
  kRandomSectors,  // power loss: each unsynced sector is kept, dropped or garbled; of the unsynced
                   // directory operations, the first ones or any of them survive
};

enum class Operation : unsigned char {
  kWrite,
  kSync,
  kRename,
  kRead,
  kTruncate,
  kOpen,
  kRemove,
  kSyncDir
};

enum class FaultKind : unsigned char {
  kIoError,          // EIO without effect (after a sync, pages stay dirty)
  kNoSpace,          // ENOSPC; half of a write is done
  kErrorPagesClean,  // kSync: EIO, and the pages are marked clean without being on the disk
  kShortRead,        // kRead: returns half of the bytes
  kLost,             // kWrite: reported ok and visible, but never durable
};

enum class ReadFault : unsigned char { kNone, kIoError, kFlippedBit };

class MemoryFile;

class MemoryFiles final : public Files {
 public:
  MemoryFiles();
  ~MemoryFiles() override;

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Remove(const std::string& path) override;
  Result<std::vector<std::string>> List(const std::string& dir) override;
  Status MakeDir(const std::string& dir) override;
  Status SyncDir(const std::string& dir) override;
  Result<bool> Exists(const std::string& path) override;
  Result<uint64_t> FreeBytes(const std::string& dir) override;
  [[nodiscard]] uint64_t SectorBytes() const override { return sector_bytes_; }
  [[nodiscard]] uint64_t BootId() const override { return boot_id_; }
  Result<std::unique_ptr<Lock>> LockFile(const std::string& path) override;

  void SetBootId(uint64_t id) { boot_id_ = id; }
  // The unit that a power loss keeps, drops or garbles.
  void SetSectorBytes(uint64_t bytes) { sector_bytes_ = bytes; }
  void Crash(Rng& rng, CrashMode mode);

  // The `nth` next operation of that kind (1 = the next one) fails once. With `forever`, all later
  // ones fail, too.
  void FailNth(Operation operation, uint64_t nth, FaultKind kind, bool forever = false);
  void ClearFaults();
  // For all reads until the next call. The files stay as they are.
  void SetReadFault(ReadFault fault) { read_fault_ = fault; }

  // Counts operations that change something (writes, syncs, truncates, renames, removes, opens that
  // create a file, directory syncs), since construction.
  [[nodiscard]] uint64_t changes() const { return changes_; }
  // From the `n`th next change on (1 = the next one), every call fails without effect, as if the
  // process had died there. If the `n`th is a write, its first half is done.
  void StopAtChange(uint64_t n);
  void Resume();  // a new process: ends StopAtChange and releases locks
  [[nodiscard]] bool stopped() const { return stopped_; }

  void SetCapacity(uint64_t bytes) { capacity_ = bytes; }  // writes above it fail with ENOSPC
  [[nodiscard]] uint64_t UsedBytes() const;

  // Changes one byte in the cache and on the disk, with xor.
  void Corrupt(const std::string& path, uint64_t offset, uint8_t mask = 0x01);
  // Shortens or extends the file in the cache and on the disk.
  void Resize(const std::string& path, uint64_t size);
  // The bytes that a read would return.
  [[nodiscard]] std::string Contents(const std::string& path) const;
  // Writes durable bytes.
  void Put(const std::string& path, std::string_view bytes);
  void PutAt(const std::string& path, uint64_t offset, std::string_view bytes);

  // The present disk, with its unsynced changes. Restore goes back to it.
  class Image;
  [[nodiscard]] std::shared_ptr<const Image> Save() const;
  void Restore(const Image& image);

 private:
  friend class MemoryFile;
  friend class MemoryLock;
  struct Inode;
  struct Directory;
  struct Fault {
    Operation operation;
    uint64_t countdown;
    FaultKind kind;
    bool forever;
  };
  using InodeRef = std::shared_ptr<Inode>;

  Status Begin(Operation operation, FaultKind* fault, bool* faulted, bool* half);
  Directory* FindDir(const std::string& path, std::string* name);
  [[nodiscard]] InodeRef FindInode(const std::string& path) const;
  void SettleData(Inode& inode, Rng& rng, CrashMode mode) const;
  static void SettleNames(Directory& dir, Rng& rng, CrashMode mode);

  std::map<std::string, Directory> dirs_;
  std::set<std::string> locks_;
  std::vector<std::weak_ptr<MemoryFile*>> open_;  // a removed file takes room until it is closed
  std::vector<Fault> faults_;
  ReadFault read_fault_ = ReadFault::kNone;
  uint64_t boot_id_ = 1;
  uint64_t sector_bytes_ = 512;
  uint64_t changes_ = 0;
  uint64_t stop_at_ = UINT64_MAX;
  bool stopped_ = false;
  uint64_t capacity_ = UINT64_MAX;
};

}  // namespace kvorum::disk
