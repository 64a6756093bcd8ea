// SPDX-License-Identifier: Apache-2.0
//
// Settings that all nodes must agree on (store/keyspace/settings.h), as far as this node's
// configuration names them.
//
// The files of two nodes may differ, so the group's value is the one in the log. A leader proposes
// values of its own file that were never set. Later, CONFIG SET or an edit of a file
// (server/node/edits/file_edits.h) changes a value. The server log names a file that has
// another one.
#pragma once

#include "server/node/context/own_entries.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class GroupSettings {
 public:
  GroupSettings(Surroundings& around, OwnEntries& entries) : around_(around), entries_(entries) {}

  // Once a turn.
  void Found(bool edit_pending);

 private:
  Surroundings& around_;
  OwnEntries& entries_;
  replica::ProposalId founding_ = 0;       // the newest proposal
  store::FeatureLevel founded_level_ = 0;  // a higher one may bring new settings
  Term founded_;                           // there is nothing left to propose in this term
};

}  // namespace kvorum::server
