// SPDX-License-Identifier: Apache-2.0
//
// Streams of capture rules are never evicted, so their MAXBYTES must fit into maxmemory.
#pragma once

#include <cstdint>

#include "store/machine.h"

namespace kvorum::server {

// The sum of MAXBYTES after this request, if it raises that sum and maxmemory is set. Otherwise 0.
[[nodiscard]] uint64_t RaisedCaptureBytes(const store::Machine& machine,
                                          const store::CommandRow& row, store::Argv argv,
                                          uint8_t database);

}  // namespace kvorum::server
