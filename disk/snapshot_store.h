// SPDX-License-Identifier: Apache-2.0
//
// Snapshot files: `snapshot-<index>-<term>.snap`, 16 hex digits each. The two newest are kept.
// docs/formats/snapshot-file.md has the bytes; store/ decides what the chunks contain.
//
// A file is written under a temporary name, synced and renamed, and its directory is synced. So a
// file whose name ends in `.snap` is complete. Each chunk has a checksum that depends on its
// number, and a footer covers the whole. The log may be compacted only after Finish has returned
// ok.
//
// One thread at a time may use an object. Writers, readers and receivers must not outlive their
// store.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "disk/files.h"
#include "disk/limits.h"
#include "raft/types.h"

namespace kvorum::disk {

class SnapshotStore;

// Without Finish, the destructor removes the temporary file. After an error every call repeats it.
class SnapshotWriter {
 public:
  ~SnapshotWriter();
  SnapshotWriter(const SnapshotWriter&) = delete;
  SnapshotWriter& operator=(const SnapshotWriter&) = delete;

  Status Add(std::string_view bytes);
  // When it returns ok, the file is durable, has its name, and is in the store's list.
  Status Finish();
  [[nodiscard]] uint64_t content_bytes() const { return content_bytes_; }

 private:
  friend class SnapshotStore;
  SnapshotWriter(SnapshotStore& store, raft::SnapshotMeta meta, std::string temporary,
                 std::unique_ptr<File> file);
  Status FlushChunk();
  Status WriteFooter();
  Status Latch(Status status);

  SnapshotStore& store_;
  raft::SnapshotMeta meta_;
  std::string temporary_;
  std::unique_ptr<File> file_;
  std::string chunk_;
  std::string packed_;
  uint64_t offset_ = 0;
  uint64_t unsynced_bytes_ = 0;
  uint64_t chunks_ = 0;
  uint64_t content_bytes_ = 0;
  uint32_t content_crc_ = 0;
  bool finished_ = false;
  Status failure_;
};

class SnapshotReader {
 public:
  SnapshotReader(const SnapshotReader&) = delete;
  SnapshotReader& operator=(const SnapshotReader&) = delete;

  // Replaces `chunk` by the next bytes and returns true. Returns false at the end, when the footer
  // was right. kCorrupt names file and offset. Each returned chunk is good by itself; the whole is
  // good only after false.
  Result<bool> Next(std::string& chunk);
  // Reads to the end, and drops the chunks.
  Status CheckRest();
  [[nodiscard]] const raft::SnapshotMeta& meta() const { return meta_; }
  [[nodiscard]] uint64_t cluster_id() const { return cluster_id_; }
  [[nodiscard]] uint64_t file_bytes() const { return size_; }
  [[nodiscard]] uint64_t content_bytes() const { return content_bytes_; }  // read so far
  [[nodiscard]] uint64_t chunks() const { return chunks_; }                // read so far
  [[nodiscard]] double share_read() const {
    return static_cast<double>(offset_) / static_cast<double>(size_);
  }

  // Reads and checks the header.
  static Result<std::unique_ptr<SnapshotReader>> OpenFile(Files& files, const std::string& path);

 private:
  SnapshotReader(std::unique_ptr<File> file, std::string path)
      : file_(std::move(file)), path_(std::move(path)) {}
  Status ReadHeader();
  Status ReadFooter();
  [[nodiscard]] Status Corrupt(std::string_view what) const;

  std::unique_ptr<File> file_;
  std::string path_;
  std::string packed_;
  raft::SnapshotMeta meta_;
  uint64_t cluster_id_ = 0;
  uint64_t size_ = 0;
  uint64_t offset_ = 0;
  uint64_t chunks_ = 0;
  uint64_t content_bytes_ = 0;
  uint32_t content_crc_ = 0;
  bool done_ = false;
};

// A snapshot file that arrives from a peer, byte for byte. Without Finish, the destructor removes
// it.
class SnapshotReceiver {
 public:
  ~SnapshotReceiver();
  SnapshotReceiver(const SnapshotReceiver&) = delete;
  SnapshotReceiver& operator=(const SnapshotReceiver&) = delete;

  // Ignores bytes that were received already. A gap is kInvalid and changes nothing.
  Status WriteRaw(uint64_t offset, std::string_view bytes);
  [[nodiscard]] uint64_t received() const { return received_; }
  // Verifies all checksums and that the file is the announced one, then makes it durable and names
  // it. If it is corrupt, removes it and returns kCorrupt: ask for it again.
  Status Finish();

 private:
  friend class SnapshotStore;
  SnapshotReceiver(SnapshotStore& store, raft::SnapshotMeta meta, std::string temporary,
                   std::unique_ptr<File> file);
  Status FinishInner();
  Status Latch(Status status);

  SnapshotStore& store_;
  raft::SnapshotMeta meta_;
  std::string temporary_;
  std::unique_ptr<File> file_;
  uint64_t received_ = 0;
  uint64_t unsynced_bytes_ = 0;
  bool finished_ = false;
  Status failure_;
};

// Receives the content of a snapshot. An error from `chunk` ends the reading. All may be empty.
struct SnapshotSink {
  std::function<void()> begin;  // start anew: the chunks before came from a damaged file
  std::function<Status(std::string_view chunk)> chunk;
  std::function<void(double share)> progress{};  // of the file, every few chunks
};

class SnapshotStore {
 public:
  // Creates `dir`, removes temporary files, and reads the headers of the snapshots there. A file
  // with a damaged header is kept, but not listed, and note() names it.
  static Result<std::unique_ptr<SnapshotStore>> Open(Files& files, std::string dir,
                                                     uint64_t cluster_id);
  SnapshotStore(const SnapshotStore&) = delete;
  SnapshotStore& operator=(const SnapshotStore&) = delete;

  // The newest by index, then term. Only its header is verified; Verify checks the rest.
  [[nodiscard]] std::optional<raft::SnapshotMeta> Latest() const;
  // Newest first.
  [[nodiscard]] const std::vector<raft::SnapshotMeta>& List() const { return snapshots_; }

  // Chooses the snapshot that a restart begins from: the newest that verifies as a whole, if any.
  // `note` names damaged files that were passed over. `sink` gets the content while it is verified,
  // so that a large file is read only once. The content counts only if a snapshot is returned.
  Result<std::optional<raft::SnapshotMeta>> ChooseForRecovery(std::string* note,
                                                              const SnapshotSink& sink = {});
  // kCorrupt: the log does not reach back to that choice, and the node must halt.
  [[nodiscard]] Status CheckChoice(const std::optional<raft::SnapshotMeta>& chosen, Index log_base,
                                   const std::string& note) const;

  Status Verify(const raft::SnapshotMeta& meta);
  Result<std::unique_ptr<SnapshotWriter>> Create(const raft::SnapshotMeta& meta);
  Result<std::unique_ptr<SnapshotReader>> Read(const raft::SnapshotMeta& meta);

  // For sending the file as it is. An open file stays whole when the snapshot is pruned.
  Result<std::unique_ptr<File>> OpenRaw(const raft::SnapshotMeta& meta);
  Result<uint64_t> FileBytes(const raft::SnapshotMeta& meta);
  // Appends exactly `n` bytes from `offset`, fewer only at the end of the file.
  Status ReadRaw(const raft::SnapshotMeta& meta, uint64_t offset, uint64_t n, std::string& out);
  Result<std::unique_ptr<SnapshotReceiver>> Receive(const raft::SnapshotMeta& meta);

  // Removes all but the two newest, and damaged files older than those. PruneSome does a short part
  // and returns whether there is more. A whole gigabyte at once would block the log for a tenth of
  // a second, because its blocks are discarded.
  Result<bool> PruneSome();
  Status Prune();
  // Pruning leaves the snapshots at these indexes, unless TendRoom needs their room.
  void Spare(std::vector<Index> indexes) { spared_ = std::move(indexes); }

  // Free bytes on the disk, the size of the newest snapshot's file, and that of the others.
  struct Room {
    uint64_t free = 0;
    uint64_t newest = 0;
    uint64_t older = 0;
    bool is_growing = false;  // large snapshots take several calls
    uint64_t unfinished = 0;  // the file of the snapshot that is being written
    uint64_t received = 0;    // the file of a snapshot that has arrived in part
  };
  // Measures the room. When less than `needed` is free and the newest snapshot verifies as a whole,
  // removes the others. Below `wanted` it does the same, unless one of them is spared.
  Result<Room> TendRoom(uint64_t needed, uint64_t wanted = 0);
  // Snapshots give up (kNoSpace) before less than this is free, because the log needs it. One that
  // is received may go further, because it replaces the whole log. Both are 0 at first.
  void LeaveFree(uint64_t when_writing, uint64_t when_receiving) {
    writer_leaves_ = when_writing;
    receiver_leaves_ = when_receiving;
  }
  [[nodiscard]] uint64_t bytes() const;  // of all listed files
  [[nodiscard]] const std::string& note() const { return note_; }

 private:
  friend class SnapshotWriter;
  friend class SnapshotReceiver;
  SnapshotStore(Files& files, std::string dir, uint64_t cluster_id)
      : files_(files), dir_(std::move(dir)), cluster_id_(cluster_id) {}

  Status Scan();
  Status Publish(const std::string& temporary, const raft::SnapshotMeta& meta, uint64_t bytes);
  [[nodiscard]] std::string PathOf(const raft::SnapshotMeta& meta) const;
  Status RemoveAt(size_t position);
  Result<bool> ShortenOutgoing();
  Status RemoveDamaged();
  Result<bool> VerifyNewestSome();
  Status MakeSomeRoom();
  Status CheckRoom(uint64_t bytes, uint64_t leave_free);

  Files& files_;
  std::string dir_;
  uint64_t cluster_id_;
  std::vector<raft::SnapshotMeta> snapshots_;  // newest first
  std::vector<uint64_t> sizes_;                // of the files, same order
  std::unique_ptr<File> outgoing_;             // a removed snapshot whose blocks are being freed
  std::vector<Index> spared_;
  std::string note_;
  size_t kept_ = kSnapshotsKept;
  uint64_t writer_leaves_ = 0;
  uint64_t receiver_leaves_ = 0;
  uint64_t unfinished_bytes_ = 0;
  uint64_t received_bytes_ = 0;
  uint64_t unchecked_bytes_ = 0;             // written since CheckRoom has last asked
  Index doubtful_;                           // the newest one, when it did not verify
  std::unique_ptr<SnapshotReader> checked_;  // the newest one, while TendRoom verifies it
  bool makes_room_ = false;                  // it has verified, and the others are being removed
};

// The cluster's newest snapshot in `dir` that verifies as a whole. Changes nothing.
std::optional<raft::SnapshotMeta> NewestIntactSnapshot(Files& files, const std::string& dir,
                                                       uint64_t cluster_id);

}  // namespace kvorum::disk
