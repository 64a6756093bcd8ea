// SPDX-License-Identifier: Apache-2.0
#include "store/command/families.h"

#include <array>

namespace kvorum::store {

std::span<const std::span<const CommandRow>> StoreFamilies() {
  static const std::array families = {StringCommands(),
                                      StringPartCommands(),
                                      CounterCommands(),
                                      KeyCommands(),
                                      ExpiryCommands(),
                                      IterationCommands(),
                                      DatabaseCommands(),
                                      ObjectCommands(),
                                      SetCommands(),
                                      WaitingPopCommands(),
                                      ScriptCommands(),
                                      FunctionCommands(),
                                      StreamCommands(),
                                      StreamReadCommands(),
                                      ConsumerGroupCommands(),
                                      PendingEntryCommands(),
                                      StreamInfoCommands(),
                                      ListCommands(),
                                      ListEditCommands(),
                                      ListMoveCommands(),
                                      HashCommands(),
                                      HashIterationCommands(),
                                      HashExpiryCommands(),
                                      HashExtendedCommands(),
                                      BitCommands(),
                                      BitfieldCommands(),
                                      LcsCommands(),
                                      HyperLogLogCommands(),
                                      SortCommands(),
                                      DumpCommands(),
                                      SetPickCommands(),
                                      SetAlgebraCommands(),
                                      ZsetCommands(),
                                      ZsetRangeCommands(),
                                      ZsetRemovalCommands(),
                                      ZsetAlgebraCommands(),
                                      GeoCommands(),
                                      GeoSearchCommands(),
                                      ReplicaOfCommands(),
                                      ComparisonCommands(),
                                      BoundedCounterCommands(),
                                      StreamDeletionCommands(),
                                      StreamReleaseCommands(),
                                      StreamIdempotenceCommands(),
                                      CaptureCommands()};
  return families;
}

std::span<const std::span<const CommandRow>> LogOnlyFamilies() {
  static const std::array families = {
      FeatureCommands(),        TransactionCommands(), EvictionCommands(),
      UserCommands(),           AsUserCommands(),      ImportCommands(),
      ReplicationCommands(),    GroupNoteCommands(),   MergeSharedCommands(),
      SharedFunctionCommands(), FileEditCommands(),    SubscriberNoteCommands(),
      MigrationCommands(),      KeyHoldCommands()};
  return families;
}

const CommandIndex& StoreIndex() {
  static const CommandIndex index = [] {
    CommandIndex built;
    for (const auto family : StoreFamilies()) built.Add(family);
    for (const auto family : LogOnlyFamilies()) built.AddLogOnly(family);
    return built;
  }();
  return index;
}

}  // namespace kvorum::store
