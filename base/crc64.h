// SPDX-License-Identifier: Apache-2.0
//
// CRC-64 with the polynomial of David T. Jones, as in Redis: the checksum for DUMP and RESTORE.
// Intel's ISA-L computes it.
#pragma once

#include <cstdint>
#include <string_view>

namespace kvorum {

// For "123456789" it is e9c6d914c4b8d9ca. `before`: the checksum of earlier bytes. Any thread.
uint64_t Crc64Jones(std::string_view bytes, uint64_t before = 0);

}  // namespace kvorum
