// SPDX-License-Identifier: Apache-2.0
//
// The definitions and aliases of search indexes as stamped changes, by which shards share them
// (docs/decisions/0028-state-across-shards.md). While a shard keeps stamps, its definitions are a
// function of these items.
//
// They are stored among the settings, one for each name. So a shard of an older release keeps them
// and passes them on, although it cannot use them.
#pragma once

namespace kvorum::store {

class Keyspace;

// Call it after a command has changed the definitions. It does nothing without stamps.
void StampIndexes(Keyspace& keyspace);
// At the first split. Older items become void, so an older backup cannot bring an index back.
void StampIndexesAnew(Keyspace& keyspace);
// Call it when a restored shard begins to keep stamps. Any other change wins over its definitions.
void StampIndexesAsOldest(Keyspace& keyspace);
// Call it after a merge, and when the feature level has risen.
void InstallStampedIndexes(Keyspace& keyspace);

}  // namespace kvorum::store
