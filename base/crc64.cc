// SPDX-License-Identifier: Apache-2.0
#include "base/crc64.h"

#include <isa-l/crc64.h>

#include "base/vector_registers.h"

namespace kvorum {

// ISA-L inverts the value before and after; Redis does not.
uint64_t Crc64Jones(std::string_view bytes, uint64_t before) {
  const uint64_t crc =
      crc64_jones_refl(~before, reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
  LeaveVectorRegisters();
  return ~crc;
}

}  // namespace kvorum
