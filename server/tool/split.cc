// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool split: adds learners, shows the dry run of RAFT SPLIT, and splits.
#include <algorithm>
#include <iostream>

#include "resp/format.h"
#include "server/config/error_prefixes.h"
#include "server/config/first_groups.h"
#include "server/tool/address_files.h"
#include "server/tool/commands.h"
#include "server/tool/new_nodes.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

class ShardSplit {
 public:
  explicit ShardSplit(const ToolArguments& arguments)
      : arguments_(arguments),
        job_(arguments),
        hosts_(arguments.words.begin() + 1, arguments.words.end()) {}

  Status Run() {
    Status status = job_.Begin();
    if (!status.ok()) return status;
    if (!IsDone()) {
      status = AddLearners();
      if (status.ok()) status = job_.Await([this] { return IsDone() ? Status::Ok() : ShowPlan(); });
      if (!status.ok() || arguments_.Has("--dry-run")) return status;
      if (status = arguments_.Confirm(); !status.ok()) return status;
    }
    if (status = job_.Await([this] { return Split(); }); !status.ok()) return status;
    UpdateAddressFiles(job_);
    std::cout
        << "These nodes form " << job_.Find(hosts_[0])->shard.Name()
        << ".\nAdd them to the load balancer and Prometheus, and back up with --all-shards.\n";
    if (arguments_.Has("--empty")) std::cout << "kvorum-tool rebalance gives them slots.\n";
    return Status::Ok();
  }

 private:
  [[nodiscard]] bool IsDone() const {
    const auto first = job_.Find(hosts_[0]);
    return first && job_.shards().size() > 1 && first->shard.nodes.size() == hosts_.size() &&
           std::ranges::all_of(hosts_, [&](const std::string& host) {
             const auto member = job_.Find(host);
             return member && member->shard.id == first->shard.id;
           });
  }

  Result<ShardStatus> ShardToSplit() const {
    if (arguments_.Has("--shard")) return job_.FindShard(arguments_.Option("--shard"));
    for (const std::string& host : hosts_) {
      if (const auto member = job_.Find(host)) return member->shard;
    }
    if (job_.shards().size() == 1) return job_.shards().front();
    return job_.AskForShard();
  }

  Status ChooseRange(const ShardStatus& shard) {
    if (arguments_.Has("--empty")) {
      range_ = {"EMPTY"};
      return arguments_.Has("--slots") || arguments_.Has("--keys")
                 ? Refusal("--empty takes neither --keys nor --slots")
                 : Status::Ok();
    }
    if (!arguments_.Has("--slots")) {
      std::string share = arguments_.Option("--keys", "50");
      if (share.ends_with('%')) share.pop_back();
      const uint64_t percent = resp::ParseUnsigned(share).value_or(0);
      range_ = {"KEYS", share + "%"};
      return percent >= 1 && percent <= 99 ? Status::Ok()
                                           : Refusal("--keys takes a share from 1% to 99%");
    }
    if (arguments_.Has("--keys")) return Refusal("give --keys or --slots, not both");
    const std::optional<SlotRange> wanted = ParseSlotRange(arguments_.Option("--slots"));
    const auto contains = [&wanted](std::string_view text) {
      const std::optional<SlotRange> own = ParseSlotRange(text);
      return own && own->first <= wanted->first && wanted->last <= own->last;
    };
    if (!wanted || wanted->Text() == shard.slots ||
        std::ranges::none_of(store::WordsOf(shard.slots), contains))
      return Refusal("--slots takes FIRST-LAST, a part of " + shard.slots);
    UseSlots(*wanted);
    return Status::Ok();
  }

  void UseSlots(SlotRange slots) {
    range_ = {"SLOTS", std::to_string(slots.first), std::to_string(slots.last)};
  }

  Status AddLearners() {
    const Result<ShardStatus> shard = ShardToSplit();
    if (!shard.ok()) return shard.status();
    shard_id_ = shard.value().id;
    if (std::ssize(hosts_) < std::min(shard.value().Voters(), 3) && !arguments_.Has("--force"))
      return Refusal(
          "a shard of fewer than three nodes tolerates no failure: name more, or add --force");
    NewNodes learners(job_, hosts_, /*as_learners=*/true);
    Status status = ChooseRange(shard.value());
    if (status.ok()) status = learners.Check(shard.value());
    if (status.ok()) status = job_.DemandPermission(shard.value(), "DIVIDE");
    if (!status.ok()) return status;
    for (const std::string& host : hosts_) {
      const auto member = job_.Find(host);
      if (member && member->node.Votes())
        return Refusal(host + " is a voter: a new shard needs new nodes or learners");
      if (!member && arguments_.Has("--dry-run"))
        return Refusal("a dry run needs the learners, and " + host + " has not joined");
    }
    status = learners.Prepare(shard_id_);
    return status.ok() ? learners.AddTo(shard_id_) : status;
  }

  Result<std::vector<std::string>> Send(bool dry_run) {
    Command command{"RAFT", "DIVIDE"};
    for (const std::string& host : hosts_) {
      const auto member = job_.Find(host);
      if (!member) return NotYet(host);
      command.push_back(std::to_string(member->node.id));
    }
    command.insert(command.end(), range_.begin(), range_.end());
    if (dry_run) command.emplace_back("DRYRUN");
    if (arguments_.Has("--force")) command.emplace_back("FORCE");
    const Result<ShardStatus> shard = job_.FindShard(shard_id_);
    return shard.ok() ? job_.TellLeader(shard.value(), command)
                      : NotYet("a current map of the shards");
  }

  // The split then moves exactly the slots of this plan.
  Status ShowPlan() {
    const auto reply = Send(/*dry_run=*/true);
    if (!reply.ok()) return reply.status();
    ReplyFields plan = FieldsOf(reply.value());
    if (plan["verdict"].contains(kDoesNotKeepUp)) return NotYet("the learners to keep up");
    const auto part = [&plan](const std::string& which) {
      if (plan[which + "_slots"].empty()) return std::string("no slots\n");
      return "slots " + plan[which + "_slots"] + ", " + plan[which + "_keys"] + " keys, " +
             plan[which + "_bytes"] + " bytes\n";
    };
    std::cout << "Plan: split shard " << shard_id_ << ".\n  moving:  " << part("moving")
              << "  staying: " << part("staying") << "  pause:   about " << plan["pause_ms"]
              << " ms\n  recent requests that would break: " << plan["would_break"] << '\n';
    if (const auto slots = ParseSlotRange(plan["moving_slots"])) UseSlots(*slots);
    return plan["verdict"] == "ready" || arguments_.Has("--force")
               ? Status::Ok()
               : Refusal(plan["verdict"] + "; --force splits anyway");
  }

  Status Split() {
    if (!IsDone()) {
      const auto reply = Send(/*dry_run=*/false);
      return reply.ok() ? NotYet("the new shard") : reply.status();
    }
    return job_.Find(hosts_[0])->shard.Leader() == nullptr ? NotYet("the new shard's leader")
                                                           : Status::Ok();
  }

  const ToolArguments& arguments_;
  ClusterJob job_;
  std::vector<std::string> hosts_;
  std::string shard_id_;
  Command range_;
};

}  // namespace

Status SplitShard(const ToolArguments& arguments) { return ShardSplit(arguments).Run(); }

}  // namespace kvorum::server
