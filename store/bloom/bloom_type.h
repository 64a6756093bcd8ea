// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/command/type_row.h"

namespace kvorum::store::bloom {

extern const TypeRow kBloomType;

std::span<const CommandRow> BloomReadCommands();   // reads.cc
std::span<const CommandRow> BloomWriteCommands();  // writes.cc

}  // namespace kvorum::store::bloom
