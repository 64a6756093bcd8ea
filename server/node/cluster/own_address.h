// SPDX-License-Identifier: Apache-2.0
//
// Keeps the addresses in the Raft configuration current. A member that has moved, or was restored,
// has its leader record the address from its own directives. A leader whose whole shard has moved
// replaces all addresses at once (server/node/cluster/address_book.h).
#pragma once

#include <optional>
#include <string>

#include "server/node/cluster/address_book.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class OwnAddress {
 public:
  OwnAddress(Surroundings& around, const AddressBook& addresses)
      : around_(around), addresses_(addresses) {}

  // Call it once a turn.
  void TellIfDue();
  void OnNewAddress(NodeId from, const NewAddress& address);

 private:
  // The text for the configuration. Nothing: the recorded one stays.
  [[nodiscard]] std::optional<std::string> Replacement(const NodeAddress& address) const;
  void RecordMove();

  Surroundings& around_;
  const AddressBook& addresses_;
  Micros tell_at_ = 0;
};

}  // namespace kvorum::server
