// SPDX-License-Identifier: Apache-2.0
#include "server/node/cross_shard/shard_broadcast.h"

#include <algorithm>
#include <map>
#include <memory>

#include "server/node/cross_shard/metadata_sync.h"
#include "store/command/call.h"
#include "store/command/families.h"
#include "store/command/opcode.h"
#include "store/entry/exec.h"
#include "store/entry/import.h"
#include "store/search/shards.h"

namespace kvorum::server {
namespace {

// The form of a FUNCTION command that gets a stamp. nullptr: it is another command.
const store::CommandRow* SharedFormOf(const store::CommandRow& row) {
  const auto rows = store::SharedFunctionCommands();
  const auto found = std::ranges::find(rows, row.name, &store::CommandRow::name);
  return found == rows.end() ? nullptr : &*found;
}

bool IsError(const std::string& reply) { return reply.starts_with('-'); }

}  // namespace

class ShardBroadcast::Change {
 public:
  Change(ShardBroadcast& owner, Session& client, const Request& request,
         const store::CommandRow& row, bool elsewhere)
      : owner_(owner),
        groups_(owner.groups_),
        client_(client),
        row_(row),
        request_(Own(request)),
        elsewhere_(elsewhere) {
    const bool has_stamp = row.Has(store::kFlagChangesUsers) || &row == &store::ExecRow() ||
                           SharedFormOf(row) != nullptr || store::search::ChangesDefinitions(row);
    if (has_stamp) Pull();
    if (store::IsReplicaOf(row) && request.argv.size() > 2) AskForReadiness();
  }

  // False: not yet. With `last`, it always replies.
  bool Advance(resp::Reply& reply, bool last) {
    const auto is_open = [](const auto& one) { return one.second->output.empty(); };
    if (own_ == nullptr && pull_) {
      const bool pulled = pull_->Advance();
      if (!pulled && !last) return false;
      // The client may have sent a newer change elsewhere (server/node/dispatch/abandoned.h).
      const bool is_late = client_.hung_up && client_.WaitedUs(now()) >= kPausedUs;
      if (last || is_late || !pull_->failure().empty()) return reply.Error(kClusterDown), true;
    }
    if (own_ == nullptr && !questions_.empty()) {
      if (!last && std::ranges::any_of(questions_, is_open)) return false;
      if (const std::string error = ImportRefusal(); !error.empty())
        return reply.Error(error), true;
    }
    if (own_ == nullptr) RunHere();
    const bool pushes = pull_ && !own_->output.empty() && !IsError(own_->output);
    if (pushes && elsewhere_ && !last) {
      if (!std::exchange(pulls_again_, true)) Pull();
      if (!pull_->Advance()) return false;
      own_->last_write = pull_->merged_at();
    }
    const bool is_applied = owner_.around_.machine().applied() >= own_->last_write;
    // A shard may split meanwhile.
    for (const auto& [branch, record] : groups_.records()) {
      if (!last) AddSender(record, pushes && is_applied);
    }
    if (!last &&
        (own_->output.empty() || (pushes && !is_applied) || std::ranges::any_of(others_, is_open)))
      return false;
    client_.last_write = std::max(client_.last_write, own_->last_write);
    Reply(reply);
    return true;
  }

 private:
  [[nodiscard]] Micros now() const { return owner_.around_.now().boot_us; }
  [[nodiscard]] bool IsMissed(Branch shard) const { return pull_ && pull_->Missed(shard); }
  // A missing script only costs a NOSCRIPT, and a transaction has its own reply.
  [[nodiscard]] bool IgnoresOthers() const {
    return row_.opcode == store::Opcode::kScriptLoad || &row_ == &store::ExecRow();
  }

  void Pull() {
    std::set<Branch> shards;
    for (const auto& [branch, record] : groups_.records()) {
      if (branch != groups_.branch()) shards.insert(branch);
    }
    pull_.emplace(owner_.around_, groups_, owner_.inner_, shards, owner_.AgreedTime());
  }

  // An import must not begin or end in only some shards.
  void AskForReadiness() {
    OwnedRequest question = request_;
    question.argv = {std::string(row_.name), std::string(store::kImportQuestion)};
    for (const auto& [branch, record] : groups_.records())
      questions_[branch] = owner_.inner_.Ask(client_.login, branch, question);
  }

  [[nodiscard]] std::string ImportRefusal() const {
    std::vector<std::string> answers;
    for (const auto& [branch, asked] : questions_) {
      const std::string& answer = answers.emplace_back(asked->output);
      if (answer.empty() || answer.starts_with("-INDOUBT")) return std::string(kClusterDown);
      if (IsError(answer)) return answer.substr(1, answer.size() - 3);
    }
    const std::vector<std::string_view> argv(request_.argv.begin(), request_.argv.end());
    return std::string(store::ReadinessRefusal(argv, answers));
  }

  void RunHere() {
    OwnedRequest request = request_;
    const store::CommandRow* const shared = SharedFormOf(row_);
    if (pull_ && shared != nullptr) request.form = shared->opcode;
    own_ = owner_.inner_.Ask(client_.login, std::nullopt, std::move(request));
    own_->remote.caller = client_.caller();  // A transaction's scripts are audited with it.
    own_->across.refuses_partial = client_.across.refuses_partial;
    if (client_.across.watching_exec != request_.sequence) return;
    own_->across.watched_in = client_.across.watched_in;
    own_->across.watching_exec = own_->last_sequence;
  }

  void AddSender(const store::GroupRecord& shard, bool can_push) {
    if (shard.branch == groups_.branch() || others_.contains(shard.branch)) return;
    if (pull_) {
      if (can_push && !IsMissed(shard.branch))
        others_[shard.branch] =
            owner_.inner_.Ask({}, shard.branch, pull_->PushFor(shard.branch, elsewhere_));
    } else if (&row_ != &store::ExecRow() &&
               (!IgnoresOthers() || groups_.HostIn(shard) != NodeId())) {
      others_[shard.branch] = owner_.inner_.Ask(client_.login, shard.branch, request_);
    }
  }

  void Reply(resp::Reply& reply) const {
    const std::string& here = own_->output;
    if (IgnoresOthers()) return here.empty() ? reply.Error(kInDoubt) : reply.Raw(here);
    std::string lacking;
    bool alike = !here.empty();
    for (const auto& [branch, record] : groups_.records()) {
      const auto other = others_.find(branch);
      const bool is_own = branch == groups_.branch();
      // Nothing was pushed, because nothing has changed.
      if (!is_own && other == others_.end() && pull_ && IsError(here)) continue;
      const std::string output = is_own                   ? here
                                 : other == others_.end() ? ""
                                                          : other->second->output;
      alike &= output == here;
      if (!output.empty() && !IsError(output)) continue;
      lacking += "; slots " + record.slots.Text() + ": " +
                 (output.empty() ? "no answer" : output.substr(1, output.size() - 3));
    }
    if (alike || lacking.empty()) return reply.Raw(here);
    reply.Error("INDOUBT some groups may lack this change" + lacking);
  }

  ShardBroadcast& owner_;
  const ShardMapCache& groups_;
  Session& client_;
  const store::CommandRow& row_;
  OwnedRequest request_;
  bool elsewhere_;  // a transaction with keys of another shard, so its change is fetched from there
  bool pulls_again_ = false;
  std::optional<MetadataSync> pull_;  // nothing: the change gets no stamp
  InnerClients::Handle own_;
  std::map<Branch, InnerClients::Handle> others_;
  std::map<Branch, InnerClients::Handle> questions_;
};

bool ShardBroadcast::IsFor(const Session& session, const Request& request,
                           const store::CommandRow& row) const {
  if (LogsInElsewhere(session.source) || session.login.name.empty()) return false;
  // Such a shard hosts no relays, and the others may not either. So each turns its modules on
  // alone.
  const store::Machine& machine = around_.machine();
  if (row.opcode == store::Opcode::kConfigSet && machine.feature_level() >= store::kMinimumLevel &&
      !machine.meets_minimum())
    return false;
  if (row.Has(store::kFlagChangesUsers)) return row.opcode != store::Opcode::kAclSave;
  if (store::IsReplicaOf(row) || store::search::ChangesDefinitions(row)) return true;
  if (&row == &store::ExecRow()) {
    // The change of any other transaction spreads by itself, a moment after the reply.
    if (session.blocked != nullptr || session.tracking != nullptr) return false;
    bool changes = store::MayChangeUsers(row, request.argv);
    store::ForEachCommandIn(row, request.argv, [&](const store::CommandRow& step, store::Argv) {
      changes |= SharedFormOf(step) != nullptr || store::search::ChangesDefinitions(step);
    });
    return changes;
  }
  // Cluster clients send SCRIPT LOAD and FUNCTION LOAD to each group themselves.
  return session.kind == PortKind::kProxy && row.route == store::Route::kWrite &&
         !row.TakesKeys() && row.topic() == store::Topic::kScripting;
}

// A shard that has a change gives its next one a later stamp. Users from before the first stamp may
// differ, and then the same changes have different results.
uint64_t ShardBroadcast::AgreedTime() const {
  constexpr auto kUsers = static_cast<size_t>(store::SharedKind::kUsers);
  const store::StampedItems& users = around_.machine().shared_changes().kinds[kUsers];
  for (const auto& [branch, record] : groups_.records()) {
    if (branch == groups_.branch()) continue;
    const std::optional<store::SharedHashes> theirs = groups_.LeadershipOf(branch).stamped;
    if (!theirs || (*theirs)[kUsers] != users.hash() ||
        gossip_.DifferencesOf(branch).starts_with("users"))
      return 0;
  }
  uint64_t newest = 0;
  for (const auto& [name, item] : users.all()) newest = std::max(newest, item.last().time);
  return newest;
}

Verdict ShardBroadcast::Run(Session& session, const Request& request, const store::CommandRow& row,
                            bool elsewhere) {
  if (session.Owed()) return sessions_.Stalled(session, Stall::kOrder);
  waits_.Begin(session, WithoutArguments(request), around_.now().boot_us + PatienceUs(),
               Begin(session, request, row, elsewhere));
  return Verdict::kDone;
}

Wait::Check ShardBroadcast::Begin(Session& session, const Request& request,
                                  const store::CommandRow& row, bool elsewhere) {
  const auto change = std::make_shared<Change>(*this, session, request, row, elsewhere);
  return [change](resp::Reply& reply, bool last) {
    return change->Advance(reply, last) ? Wait::Answer::kReplied : Wait::Answer::kNotYet;
  };
}

Micros ShardBroadcast::PatienceUs() const {
  const Config& config = around_.config();
  return (2 * Micros{config.election_park_timeout_ms} + config.indoubt_timeout_ms) * 1000;
}

}  // namespace kvorum::server
