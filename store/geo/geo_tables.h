// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/command/command.h"

namespace kvorum::store {

std::span<const CommandRow> GeoCommands();        // geo.cc
std::span<const CommandRow> GeoSearchCommands();  // geo_search.cc

inline constexpr CommandTable kGeoTables[] = {GeoCommands, GeoSearchCommands};

}  // namespace kvorum::store
