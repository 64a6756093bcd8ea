// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/ownership_changes.h"

#include <algorithm>

#include "disk/files.h"
#include "server/node/session/client_tracking.h"
#include "store/command/shard_scope.h"

namespace kvorum::server {

void OwnershipChanges::HeardOf(Branch branch) {
  const raft::Core& core = around_.member().core();
  const Index cut = core.log().last_index();
  if (around_.member().Found(branch)) {
    around_.Happened(
        {"founds", core.term(), {{"group", disk::Hex16(branch.value())}, {"cut", cut.value()}}});
  } else if (groups_.AdoptIfLeftBehind(branch)) {
    around_.host().Log(Host::Level::kWarning,
                       "this node's disk has lost a shard split: it catches up with its shard " +
                           disk::Hex16(branch.value()));
  } else {
    return;
  }
  groups_.FollowLog();
  reads_.Lost();
  carrier_.LeftGroup();
  notifications_.pubsub().Forked(cut);
  for (const auto& [id, session] : sessions_.all())
    session->last_write = std::min(session->last_write, cut);
}

void OwnershipChanges::FollowLog() {
  groups_.FollowLog();
  const store::GroupRecord& own = ownership_.own_shard();
  const bool awaits_slots = own.epoch != 0 && ownership_.AwaitsSlots();
  if (std::exchange(awaits_slots_, awaits_slots) && !awaits_slots) replies_.Resume(Stall::kParked);
  if (std::exchange(version_, own.version) == own.version) return;
  replies_.Resume(Stall::kParked);
  const Term term = around_.member().core().term();
  if (const std::optional<store::GroupRecord>& new_shard = ownership_.new_shard()) {
    around_.Happened({"slots-closed",
                      term,
                      {{"slots", new_shard->slots.Text()}, {"index", own.index().value()}}});
  }
  const bool other_slots = std::exchange(slots_, own.slots) != own.slots;
  if (std::exchange(epoch_, own.epoch) == own.epoch && !other_slots) return;
  const std::string slots = own.slots.Text();
  around_.Happened({"slots", term, {{"slots", slots}, {"epoch", epoch_}}});
  around_.host().Log(Host::Level::kNotice,
                     "this node's shard has " + (slots.empty() ? "no slots" : "slots " + slots));
  notifications_.Divided();
  // These clients would keep stale values. They get an error when they ask for BCAST again.
  for (const auto& [id, session] : sessions_.all()) {
    if (session->tracking == nullptr || !session->IsStandalone() ||
        store::OwnsPrefixes(own, session->tracking->prefixes))
      continue;
    sessions_.Close(*session, Closing::kAfterReplies);
    if (Session* const listener = sessions_.FindClient(session->tracking->redirect))
      sessions_.Close(*listener, Closing::kAfterReplies);
  }
  blocked_.TryAll();
  guests_.DismissFormerMembers();
}

}  // namespace kvorum::server
