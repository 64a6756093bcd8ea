// SPDX-License-Identifier: Apache-2.0
#include "disk/segment.h"

#include <algorithm>
#include <cstring>

#include "base/check.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "disk/meta_coding.h"

namespace kvorum::disk {
namespace {

constexpr uint64_t kSegmentMagic = 0x474F4C4D52564B01ULL;
// Each commit record's body begins with this number xor the seal, so that a search finds it behind
// damage.
constexpr uint64_t kCommitMark = 0x9C71E6B42FD0A835ULL;

// Depends on the cluster, so a record of another cluster never verifies.
uint32_t CommitCrc(uint64_t cluster_id, std::string_view body) {
  std::string seed;
  PutU64(seed, cluster_id);
  return Crc32c(Crc32c(0, seed), body);
}

bool DecodeCommit(std::string_view body, uint64_t cluster_id, uint64_t seal, CommitBody* commit) {
  if (body.size() != kCommitBodyBytes) return false;
  Reader in(body);
  const bool typed = in.U8() == static_cast<uint8_t>(RecordType::kCommit);
  const bool marked = in.U64() == (kCommitMark ^ seal);
  commit->segment = in.U64();
  commit->offset = in.U64();
  commit->batch = in.U64();
  commit->synced_batch = in.U64();
  commit->vote_sequence = in.U64();
  commit->records = in.U32();
  const uint32_t crc = in.U32();
  return in.Done() && typed && marked &&
         crc == CommitCrc(cluster_id, body.substr(0, kCommitBodyBytes - 4));
}

// Verifies the record at `start` and advances `chain`. Returns nullptr, or what is wrong.
const char* Unframe(std::string_view bytes, uint64_t start, uint32_t* chain,
                    std::string_view* body) {
  if (start > bytes.size() || bytes.size() - start < kRecordFrameBytes) {
    return "the file ends within a batch";
  }
  uint32_t length = 0;
  std::memcpy(&length, bytes.data() + start, 4);
  if (length == 0 || length > kMaxRecordBytes) return "invalid record length";
  if (length > bytes.size() - start - kRecordFrameBytes) return "the file ends within a record";
  const std::string_view checked = bytes.substr(start, 4 + length);
  uint32_t stored = 0;
  std::memcpy(&stored, bytes.data() + start + 4 + length, 4);
  const uint32_t crc = Crc32c(*chain, checked);
  if (crc != stored) return "the checksum of a record does not match";
  *body = checked.substr(4);
  *chain = crc;
  return nullptr;
}

// `in` is after the type byte.
bool DecodeEntry(Reader& in, GroupId expected, Record* record) {
  const GroupId group(in.U32());
  record->index = Index(in.U64());
  record->term = Term(in.U64());
  record->entry_type = static_cast<raft::EntryType>(in.U8());
  record->payload = in.Take(in.remaining());
  if (record->entry_type == raft::EntryType::kConfig &&
      !raft::DecodeConfiguration(record->payload)) {
    return false;
  }
  return in.ok() && group == expected && record->index.value() != 0 &&
         record->index != Index::Max() && record->term.value() != 0 &&
         record->term != Term::Max() && static_cast<uint8_t>(record->entry_type) != 0;
}

}  // namespace

std::string EncodeHeader(const SegmentHeader& header) {
  std::string block;
  PutU64(block, kSegmentMagic);
  PutU32(block, kSegmentVersion);
  PutU64(block, header.sequence);
  PutU64(block, header.cluster_id);
  PutU64(block, header.node.value());
  PutU32(block, header.group.value());
  PutU64(block, header.last_batch);
  PutU64(block, header.last_index.value());
  PutU64(block, header.last_term.value());
  PutMeta(block, header.base);
  PutU64(block, header.seal);
  KV_CHECK(block.size() <= kSegmentHeaderBytes - 4);
  block.resize(kSegmentHeaderBytes - 4, '\0');
  PutU32(block, Crc32c(0, block));
  return block;
}

bool DecodeHeader(std::string_view block, SegmentHeader* header) {
  if (block.size() < kSegmentHeaderBytes) return false;
  uint32_t crc = 0;
  std::memcpy(&crc, block.data() + kSegmentHeaderBytes - 4, 4);
  block = block.substr(0, kSegmentHeaderBytes - 4);
  if (crc != Crc32c(0, block)) return false;
  Reader in(block);
  if (in.U64() != kSegmentMagic) return false;
  const uint32_t version = in.U32();
  if (version < 1 || version > kSegmentVersion) return false;
  header->sequence = in.U64();
  header->cluster_id = in.U64();
  header->node = NodeId(in.U64());
  header->group = GroupId(in.U32());
  header->last_batch = in.U64();
  header->last_index = Index(in.U64());
  header->last_term = Term(in.U64());
  header->base = ReadMeta(in);
  header->seal = version < 3 ? 0 : in.U64();
  // Terms never fall along a log. A log that is no longer than its base ends in the base's term.
  const bool at_base = header->last_index == header->base.index;
  return in.ok() && header->sequence != 0 && header->last_index >= header->base.index &&
         header->last_term >= header->base.term &&
         (!at_base || header->last_term == header->base.term);
}

uint32_t ChainStart(uint64_t segment) {
  std::string seed;
  PutU64(seed, segment);
  return Crc32c(0, seed);
}

void PutEntryBody(std::string& out, GroupId group, const raft::Entry& entry) {
  // A new field of the struct must not be forgotten here: this line would not compile.
  const auto& [term, index, type, payload] = entry;
  PutU8(out, static_cast<uint8_t>(RecordType::kEntry));
  PutU32(out, group.value());
  PutU64(out, index.value());
  PutU64(out, term.value());
  PutU8(out, static_cast<uint8_t>(type));
}

void PutBaseBody(std::string& out, GroupId group, const raft::SnapshotMeta& base, bool reset) {
  PutU8(out, static_cast<uint8_t>(RecordType::kBase));
  PutU32(out, group.value());
  PutU8(out, reset ? 1 : 0);
  PutMeta(out, base);
}

void PutCommitBody(std::string& out, uint64_t cluster_id, uint64_t seal, const CommitBody& commit) {
  const size_t start = out.size();
  PutU8(out, static_cast<uint8_t>(RecordType::kCommit));
  PutU64(out, kCommitMark ^ seal);
  PutU64(out, commit.segment);
  PutU64(out, commit.offset);
  PutU64(out, commit.batch);
  PutU64(out, commit.synced_batch);
  PutU64(out, commit.vote_sequence);
  PutU32(out, commit.records);
  PutU32(out, CommitCrc(cluster_id, std::string_view(out).substr(start)));
}

const char* EntryReader::Next(Record* record) {
  do {
    record->offset = offset_;
    if (const char* wrong = Unframe(bytes_, offset_ - start_, &chain_, &record->body)) return wrong;
    Reader in(record->body);
    record->type = static_cast<RecordType>(in.U8());
    if (record->type == RecordType::kEntry && !DecodeEntry(in, group_, record))
      return "a malformed record";
    offset_ += record->body.size() + kRecordFrameBytes;
    if (record->type == RecordType::kCommit) offset_ = RoundToSector(offset_);
  } while (record->type != RecordType::kEntry);
  return nullptr;
}

BatchReader::BatchReader(std::string_view bytes, const SegmentHeader& header)
    : bytes_(bytes),
      segment_(header.sequence),
      cluster_id_(header.cluster_id),
      seal_(header.seal),
      group_(header.group),
      chain_(ChainStart(header.sequence)),
      batch_(header.last_batch) {}

bool BatchReader::Bad(uint64_t at, const char* why) {
  bad_offset_ = at;
  why_ = why;
  return false;
}

bool BatchReader::Nonsense(uint64_t at, const char* why) {
  nonsense_ = true;
  return Bad(at, why);
}

bool BatchReader::NextRecord(uint64_t* at, uint32_t* chain, Record* record) {
  *record = {};
  record->offset = *at;
  record->chain = *chain;
  if (const char* wrong = Unframe(bytes_, *at, chain, &record->body)) return Bad(*at, wrong);
  if (!Parse(record->body, record)) return Nonsense(*at, "a malformed record");
  *at += record->body.size() + kRecordFrameBytes;
  return true;
}

bool BatchReader::Parse(std::string_view body, Record* record) {
  Reader in(body);
  record->type = static_cast<RecordType>(in.U8());
  switch (record->type) {
    case RecordType::kEntry:
      return DecodeEntry(in, group_, record);
    case RecordType::kBase: {
      const GroupId group(in.U32());
      const uint8_t reset = in.U8();
      record->base = ReadMeta(in);
      record->reset = reset == 1;
      return in.Done() && group == group_ && reset <= 1;
    }
    case RecordType::kCommit:
      return DecodeCommit(body, cluster_id_, seal_, &record->commit);
  }
  return false;
}

bool BatchReader::CheckCommit(const CommitBody& commit, size_t records) {
  if (commit.segment != segment_ || commit.offset != offset_) {
    return Nonsense(offset_, "a batch that was written for another file or offset");
  }
  if (commit.batch != batch_ + 1) return Nonsense(offset_, "a batch out of order");
  if (commit.synced_batch >= commit.batch)
    return Nonsense(offset_, "a batch that claims to be synced before it was written");
  if (commit.records != records) return Nonsense(offset_, "a batch with records missing");
  return true;
}

size_t BatchReader::FindCommit(size_t from, CommitBody* commit) const {
  std::string mark;
  PutU8(mark, static_cast<uint8_t>(RecordType::kCommit));
  PutU64(mark, kCommitMark ^ seal_);
  PutU64(mark, segment_);
  size_t at = bytes_.find(mark, from);
  for (; at != std::string_view::npos; at = bytes_.find(mark, at + 1)) {
    if (!DecodeCommit(bytes_.substr(at, kCommitBodyBytes), cluster_id_, seal_, commit)) continue;
    if (commit->batch > batch_ && commit->offset >= offset_ && commit->offset <= at) break;
  }
  return at;
}

bool BatchReader::SkipDamage() {
  CommitBody commit;
  const size_t at = FindCommit(offset_, &commit);
  if (at == std::string_view::npos || bytes_.size() - at < kCommitBodyBytes + 4) return false;
  std::memcpy(&chain_, bytes_.data() + at + kCommitBodyBytes, 4);
  offset_ = RoundToSector(at + kCommitBodyBytes + 4);
  batch_ = commit.batch;
  return true;
}

BatchReader::Evidence BatchReader::SearchBehind() const {
  Evidence evidence;
  CommitBody commit;
  for (size_t at = FindCommit(offset_, &commit); at != std::string_view::npos;
       at = FindCommit(at + 1, &commit)) {
    evidence.any = true;
    evidence.vote_sequence = std::max(evidence.vote_sequence, commit.vote_sequence);
    if (commit.synced_batch > evidence.synced_batch) {
      evidence.synced_batch = commit.synced_batch;
      evidence.offset = at;
    }
  }
  return evidence;
}

}  // namespace kvorum::disk
