// SPDX-License-Identifier: Apache-2.0
//
// Copies the ages and counters of keys from one node to another, in pages that take less than a
// millisecond. They are in no snapshot and no log entry. Both keyspaces may change between two
// pages, and a key that one of them lacks is skipped.
#pragma once

#include "store/keyspace/keyspace.h"
#include "store/keyspace/use_page.h"

namespace kvorum::store {

[[nodiscard]] UsePage ReadUsePage(Keyspace& keyspace, UseCursor from);
// Accepts any content.
void AdoptUsePage(Keyspace& keyspace, const UsePage& page);

}  // namespace kvorum::store
