// SPDX-License-Identifier: Apache-2.0
//
// Counters of the log; metrics/ reads them.
#pragma once

#include "base/stats.h"

namespace kvorum::disk {

// Written by the WAL's thread, readable by any.
struct WalStats {
  Counter appended_bytes;  // with record headers and padding
  Counter appended_batches;
  Counter appended_entries;
  Counter syncs;  // of segments
  Counter vote_saves;
  Counter segments_created;    // written with zeroes in advance
  Counter segments_allocated;  // not written in advance, because there was no spare
  Counter segments_recycled;   // taken from spare ones
  Counter segments_dropped;
  Gauge segments;
  Gauge disk_bytes;      // segments and spares
  Gauge allocated_room;  // see Wal::AllocatedRoom
  Gauge direct_io;       // 1: the newest segment is written past the operating system's cache
};

}  // namespace kvorum::disk
