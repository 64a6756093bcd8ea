// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/sections.h"

#include <algorithm>

#include "base/coding.h"
#include "store/keyspace/keyspace.h"

namespace kvorum::store {
namespace {

using SectionHash = void (*)(Keyspace&, std::string&);

// The digest leaves out the timeline. It covers the loaded scripts and the mark at fixed places.
void HashNothing(Keyspace& /*keyspace*/, std::string& /*out*/) {}

void HashStamps(Keyspace& keyspace, std::string& out) {
  for (const uint64_t hash : keyspace.shared_changes().Hashes()) PutFixed(out, hash);
}

void HashSubscribers(Keyspace& keyspace, std::string& out) {
  PutFixed(out, keyspace.subscribers().Fingerprint());
}

// `Part` returns the section of a keyspace, and `Exists` is asked about that section.
template <class Part, class Exists>
constexpr Section SectionOf(SnapshotKind kind, std::string_view name, InRestore in_restore,
                            Part /*part*/, Exists /*exists*/) {
  const auto save = [](Keyspace& keyspace, std::string& out) { Part()(keyspace)->Save(out); };
  return {kind,
          name,
          in_restore,
          [](Keyspace& keyspace) { return Exists()(*Part()(keyspace)); },
          save,
          [](Keyspace& keyspace, std::string_view body) { return Part()(keyspace)->Load(body); },
          save};
}

// For a section whose saved bytes are not its share in the digest.
constexpr Section HashedBy(SectionHash hash, Section section) {
  section.hash = hash;
  return section;
}

constexpr auto kIfItExists = [](const auto& part) { return part.exists(); };

// Its presence is the information.
constexpr Section kShortOfMemorySection{
    SnapshotKind::kShortOfMemory,
    "mark",
    InRestore::kOfFirstShard,
    [](Keyspace& keyspace) { return keyspace.short_of_memory(); },
    [](Keyspace& /*keyspace*/, std::string& /*out*/) {},
    [](Keyspace& keyspace, std::string_view body) {
      keyspace.SetShortOfMemory(true);
      return body.empty();
    },
    HashNothing};

void SaveIndexes(Keyspace& keyspace, std::string& out) { keyspace.indexes().Save(out); }

constexpr Section kIndexesSection{
    SnapshotKind::kIndexes,
    "search indexes",
    InRestore::kOfFirstShard,
    [](Keyspace& keyspace) { return keyspace.indexes().exists(); },
    SaveIndexes,
    [](Keyspace& keyspace, std::string_view body) { return keyspace.EditIndexes().Load(body); },
    SaveIndexes};

constexpr Section kStateSections[] = {
    HashedBy(HashNothing,
             SectionOf(
                 SnapshotKind::kLoadedScripts, "loaded scripts", InRestore::kOfFirstShard,
                 [](Keyspace& all) { return &all.scripts().loaded(); },
                 [](const auto& scripts) { return scripts.size() > 0; })),
    kShortOfMemorySection,
    SectionOf(
        SnapshotKind::kUsers, "users", InRestore::kOfFirstShard,
        [](Keyspace& all) { return &all.users(); }, kIfItExists),
    SectionOf(
        SnapshotKind::kGroup, "group", InRestore::kRewritten,
        [](Keyspace& all) { return &all.group(); },
        [](const GroupState& group) { return group.InUse(); }),
    SectionOf(
        SnapshotKind::kImport, "import", InRestore::kRewritten,
        [](Keyspace& all) { return &all.import(); },
        [](const ImportState& import) { return import.run != 0; }),
    SectionOf(
        SnapshotKind::kReplication, "stream for replicas", InRestore::kDropped,
        [](Keyspace& all) { return &all.replication(); },
        [](const ReplicationStream& stream) { return stream.on(); }),
    SectionOf(
        SnapshotKind::kExpiryHold, "hold of expiry", InRestore::kMerged,
        [](Keyspace& all) { return &all.hold(); },
        [](const ExpiryHold& hold) { return hold.active(); }),
    HashedBy(HashNothing, SectionOf(
                              SnapshotKind::kTimeline, "timeline", InRestore::kDropped,
                              [](Keyspace& all) { return &all.timeline(); }, kIfItExists)),
    HashedBy(HashStamps,
             SectionOf(
                 SnapshotKind::kSharedChanges, "stamped changes", InRestore::kOfFirstShard,
                 [](Keyspace& all) { return &all.shared_changes(); }, kIfItExists)),
    SectionOf(
        SnapshotKind::kEditHistory, "history of file edits", InRestore::kOfFirstShard,
        [](Keyspace& all) { return &all.edit_history(); }, kIfItExists),
    HashedBy(HashSubscribers,
             SectionOf(
                 SnapshotKind::kSubscribers, "subscriber counts", InRestore::kOfFirstShard,
                 [](Keyspace& all) { return &all.subscribers(); }, kIfItExists)),
    SectionOf(
        SnapshotKind::kMigration, "slot migration", InRestore::kRewritten,
        [](Keyspace& all) { return &all.migration(); }, kIfItExists),
    SectionOf(
        SnapshotKind::kCaptures, "capture rules", InRestore::kMerged,
        [](Keyspace& all) { return &all.captures(); }, kIfItExists),
    kIndexesSection,
};

}  // namespace

std::span<const Section> Sections() { return kStateSections; }

const Section* FindSection(SnapshotKind kind) {
  const Section* const found = std::ranges::find(kStateSections, kind, &Section::kind);
  return found == std::end(kStateSections) ? nullptr : found;
}

}  // namespace kvorum::store
