// SPDX-License-Identifier: Apache-2.0
//
// The list of the command families that the state machine executes. A new family is added here and
// nowhere else.
#pragma once

#include <span>

#include "store/command/command.h"
#include "store/command/index.h"
#include "store/command/opcode.h"

namespace kvorum::store {

// Tables are constexpr and live for ever.
std::span<const std::span<const CommandRow>> StoreFamilies();

// One each, defined at the end of the family's own file.
std::span<const CommandRow> StringCommands();         // strings.cc: whole values
std::span<const CommandRow> StringPartCommands();     // string_parts.cc: APPEND, ranges, ...
std::span<const CommandRow> CounterCommands();        // counters.cc: INCR and its kind
std::span<const CommandRow> KeyCommands();            // keys.cc: DEL, RENAME, COPY, ...
std::span<const CommandRow> ExpiryCommands();         // expiry.cc
std::span<const CommandRow> IterationCommands();      // iteration.cc: SCAN, KEYS, RANDOMKEY
std::span<const CommandRow> DatabaseCommands();       // database_commands.cc: FLUSHALL, SWAPDB, ...
std::span<const CommandRow> ObjectCommands();         // object.cc: OBJECT and its subcommands
std::span<const CommandRow> SetCommands();            // sets.cc
std::span<const CommandRow> WaitingPopCommands();     // waiting_pops.cc: BLPOP, BLMOVE ...
std::span<const CommandRow> ScriptCommands();         // scripts.cc: EVAL, SCRIPT ...
std::span<const CommandRow> FunctionCommands();       // functions.cc: FCALL, FUNCTION ...
std::span<const CommandRow> StreamCommands();         // streams.cc: XADD, XRANGE ...
std::span<const CommandRow> StreamReadCommands();     // stream_reads.cc: XREAD, XREADGROUP
std::span<const CommandRow> ConsumerGroupCommands();  // consumer_groups.cc: XGROUP, XACK
std::span<const CommandRow> PendingEntryCommands();   // pending_entries.cc: XPENDING, XCLAIM ...
std::span<const CommandRow> StreamInfoCommands();     // stream_info.cc: XINFO
std::span<const CommandRow> ListCommands();           // lists.cc: pushes and reads
std::span<const CommandRow> ListEditCommands();       // list_edits.cc: LSET, LINSERT, LREM, LTRIM
std::span<const CommandRow> ListMoveCommands();       // list_moves.cc: pops, LMOVE
std::span<const CommandRow> HashCommands();           // hashes.cc: field by field
std::span<const CommandRow> HashIterationCommands();  // hash_iteration.cc: HGETALL, HSCAN, ...
std::span<const CommandRow> HashExpiryCommands();     // hash_expiry.cc: deadlines of fields
std::span<const CommandRow> HashExtendedCommands();   // hash_extended.cc: HGETEX, HSETEX, HGETDEL
std::span<const CommandRow> BitCommands();            // bits.cc: SETBIT, BITCOUNT, BITOP ...
std::span<const CommandRow> BitfieldCommands();       // bitfield.cc
std::span<const CommandRow> LcsCommands();            // lcs.cc
std::span<const CommandRow> HyperLogLogCommands();    // hyperloglogs.cc
std::span<const CommandRow> SortCommands();           // sort.cc
std::span<const CommandRow> ReplicaOfCommands();      // import.cc
std::span<const CommandRow> DumpCommands();           // dump.cc: DUMP, RESTORE
std::span<const CommandRow> SetPickCommands();        // set_picks.cc: SPOP, SRANDMEMBER
std::span<const CommandRow> SetAlgebraCommands();     // set_algebra.cc: SINTER, SUNION, SDIFF, ...
std::span<const CommandRow> ZsetCommands();           // zsets.cc: single members of sorted sets
std::span<const CommandRow> ZsetRangeCommands();      // zset_ranges.cc: ZRANGE, ZCOUNT, ...
std::span<const CommandRow> ZsetRemovalCommands();    // zset_removals.cc: ZPOPMIN, ...
std::span<const CommandRow> ZsetAlgebraCommands();    // zset_algebra.cc: ZUNION, ZINTER, ZDIFF, ...
std::span<const CommandRow> GeoCommands();            // geo.cc: GEOADD, GEOPOS, GEODIST, GEOHASH
std::span<const CommandRow> GeoSearchCommands();      // geo_search.cc

std::span<const CommandRow> ComparisonCommands();         // comparison.cc: DELEX, DIGEST
std::span<const CommandRow> BoundedCounterCommands();     // bounded_counter.cc: INCREX
std::span<const CommandRow> StreamDeletionCommands();     // stream_deletions.cc: XDELEX, XACKDEL
std::span<const CommandRow> StreamReleaseCommands();      // stream_release.cc: XNACK
std::span<const CommandRow> StreamIdempotenceCommands();  // stream_idempotence.cc: XCFGSET ...
std::span<const CommandRow> CaptureCommands();            // capture_commands.cc: XCAPTURE ...

// Commands that only entries hold. Clients cannot name them: they are found by opcode alone.
std::span<const std::span<const CommandRow>> LogOnlyFamilies();
std::span<const CommandRow> ImportCommands();       // import.cc
std::span<const CommandRow> UserCommands();         // user_changes.cc
std::span<const CommandRow> AsUserCommands();       // as_user.cc
std::span<const CommandRow> FeatureCommands();      // feature.cc
std::span<const CommandRow> TransactionCommands();  // exec.cc
std::span<const CommandRow> EvictionCommands();     // evict.cc
std::span<const CommandRow> KeyHoldCommands();      // hold_keys.cc
std::span<const CommandRow> ReplicationCommands();  // replication.cc
std::span<const CommandRow> GroupNoteCommands();    // note_group.cc

std::span<const CommandRow> MergeSharedCommands();     // store/merge_shared.cc
std::span<const CommandRow> FileEditCommands();        // store/entry/file_edits.cc
std::span<const CommandRow> SubscriberNoteCommands();  // store/entry/note_subscribers.cc
std::span<const CommandRow> MigrationCommands();       // store/migration/commands.cc
std::span<const CommandRow> SharedFunctionCommands();  // store/lua/functions.cc

// An index of all commands, built on first use.
const CommandIndex& StoreIndex();

}  // namespace kvorum::store
