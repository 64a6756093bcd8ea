// SPDX-License-Identifier: Apache-2.0
#include "server/archive/archive_files.h"

#include <algorithm>
#include <array>
#include <optional>

#include "base/coding.h"
#include "base/crc32c.h"
#include "disk/limits.h"
#include "disk/snapshot_format.h"
#include "store/entry/envelope.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kArchiveMagic = "KVRMARC1";

std::optional<ArchiveFile> ParseArchiveName(std::string_view name) {
  constexpr size_t kDigits = 16;
  std::array<uint64_t, 5> numbers{};
  if (name.size() < numbers.size() * (kDigits + 1)) return std::nullopt;
  for (size_t i = 0; i < numbers.size(); ++i) {
    if (!disk::ParseHex16(name.substr(i * (kDigits + 1), kDigits), &numbers[i]))
      return std::nullopt;
  }
  const ArchiveFile file{{numbers[0], numbers[1]},
                         Index(numbers[2]),
                         Index(numbers[3]),
                         static_cast<UnixMs>(numbers[4])};
  if (file.Name() != name || file.first > file.last || file.time < 0) return std::nullopt;
  return file;
}

// The checksum of the name keeps a renamed file from passing for other entries.
std::string HeadOfLog(const ArchiveFile& file) {
  std::string head(kArchiveMagic);
  PutU32(head, Crc32c(0, file.Name()));
  return head;
}

bool UnpackLog(std::string_view chunks, std::string& content) {
  std::string unpacked;
  Reader in(chunks);
  for (uint64_t number = 0; !in.Done(); ++number) {
    const uint32_t length = in.U32();
    const uint32_t crc = in.U32();
    const std::string_view bytes = in.Take(length & ~disk::kChunkPacked);
    const bool packed = (length & disk::kChunkPacked) != 0;
    if (!in.ok() || crc != disk::ChunkCrc(number, length, bytes) ||
        (packed && !disk::UnpackChunk(bytes, unpacked)))
      return false;
    content += packed ? unpacked : bytes;
  }
  return true;
}

}  // namespace

std::string ArchiveFile::Name() const {
  return history.Name() + "-" + disk::Hex16(first.value()) + "-" + disk::Hex16(last.value()) + "-" +
         disk::Hex16(static_cast<uint64_t>(time)) + (is_snapshot() ? ".snap" : ".log");
}

const ArchiveFile* ArchiveListing::LogWith(Index index) const {
  const ArchiveFile* best = nullptr;
  for (const ArchiveFile& log : logs) {
    if (log.first > index) break;
    if (log.last >= index && (best == nullptr || log.last > best->last)) best = &log;
  }
  return best;
}

Index ArchiveListing::Last() const {
  Index last = snapshots.empty() ? Index() : snapshots.back().last;
  for (const ArchiveFile& log : logs) last = std::max(last, log.last);
  return last;
}

std::vector<ArchiveListing::Gap> ArchiveListing::Gaps() const {
  std::vector<Gap> gaps;
  Index reached = snapshots.empty() ? Last() : snapshots.front().last;
  if (!logs.empty()) reached = std::min(reached, logs.front().last);
  for (const ArchiveFile& log : logs) {
    if (log.first > reached + 1) gaps.push_back({reached + 1, log.first - 1});
    reached = std::max(reached, log.last);
  }
  if (reached < Last()) gaps.push_back({reached + 1, Last()});
  return gaps;
}

Result<std::map<History, ArchiveListing>> ListArchive(disk::Files& files, const std::string& dir) {
  const auto names = files.List(dir);
  if (!names.ok()) return names.status();
  std::map<History, ArchiveListing> all;
  for (const std::string& name : names.value()) {
    const std::optional<ArchiveFile> file = ParseArchiveName(name);
    if (!file) continue;
    ArchiveListing& listing = all[file->history];
    (file->is_snapshot() ? listing.snapshots : listing.logs).push_back(*file);
  }
  return all;
}

UnixMs TimeOfEntry(const raft::Entry& entry) {
  return entry.type == raft::EntryType::kBatch
             ? store::EnvelopeReader(entry.payload.view()).log_time()
             : 0;
}

ArchiveFile ArchiveLogOf(History history, std::span<const raft::Entry> entries) {
  ArchiveFile file{history, entries.front().index, entries.back().index};
  for (const raft::Entry& entry : entries) file.time = std::max(file.time, TimeOfEntry(entry));
  return file;
}

std::string EncodeArchiveLog(const ArchiveFile& file, std::span<const raft::Entry> entries) {
  std::string content;
  for (const raft::Entry& entry : entries) {
    PutVarint(content, entry.term.value());
    PutU8(content, static_cast<uint8_t>(entry.type));
    PutString(content, entry.payload.view());
  }
  std::string bytes = HeadOfLog(file);
  std::string packed;
  for (size_t at = 0; at < content.size(); at += disk::kSnapshotChunkBytes) {
    const disk::WrittenChunk chunk =
        disk::EncodeChunk(at / disk::kSnapshotChunkBytes,
                          std::string_view(content).substr(at, disk::kSnapshotChunkBytes), packed);
    bytes.append(chunk.header).append(chunk.bytes);
  }
  return bytes;
}

Result<std::vector<raft::Entry>> ReadArchiveLog(disk::Files& files, const std::string& dir,
                                                const ArchiveFile& file) {
  const std::string path = disk::JoinPath(dir, file.Name());
  const Result<std::string> bytes = disk::ReadWhole(files, path);
  if (!bytes.ok()) return bytes.status();
  const std::string head = HeadOfLog(file);
  std::string content;
  const bool intact = bytes.value().starts_with(head) &&
                      UnpackLog(std::string_view(bytes.value()).substr(head.size()), content);
  std::vector<raft::Entry> entries;
  Reader in(content);
  for (Index index = file.first; index <= file.last && in.ok(); index = index + 1) {
    entries.push_back(
        {Term(in.Varint()), index, static_cast<raft::EntryType>(in.U8()), Payload(in.String())});
  }
  if (!intact || !in.Done()) return Status(StatusCode::kCorrupt, path + " is damaged");
  return entries;
}

}  // namespace kvorum::server
