// SPDX-License-Identifier: Apache-2.0
#include "server/start.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/entropy.h"
#include "disk/identity.h"
#include "disk/seeds.h"
#include "metrics/http_endpoint.h"
#include "server/config/cluster_nodes.h"
#include "server/config/old_data.h"
#include "server/net/clocks.h"
#include "server/net/founding.h"
#include "server/net/join.h"

namespace kvorum::server {
namespace {

// A line about the progress of a long start.
constexpr Micros kLoadingLogUs = 5'000'000;

// Asks the cluster to take this new node in. Returns the incarnation of its data directory. A node
// that was refused leaves nothing on its disk, so it is still new the next time.
Result<uint64_t> Join(disk::Files& files, const Config& config) {
  // RAFT ADD spends the id. So first check that the directory can be used.
  if (auto lock = disk::LockDirectory(files, ""); !lock.ok()) {
    return Status(lock.status().code(), config.dir + ": " + lock.status().message());
  }
  if (Status status = Knock(config); !status.ok()) return status;
  const disk::Identity wanted{ClusterIdOf(config), config.node_id, Entropy() | 1};
  const Result<disk::Joining> joining = disk::NoteJoining(files, "", wanted);
  if (!joining.ok()) return joining.status();
  const uint64_t incarnation = joining.value().identity.incarnation;
  const JoinAnswer answer = AskToJoin(config, incarnation, joining.value().again);
  if (answer.status.ok()) return incarnation;
  if (answer.refused) (void)disk::ForgetJoining(files, "");
  return answer.status;
}

// A node that has an identity, and not the members yet: it was killed before it heard from them.
Status JoinAgain(disk::Files& files, const Config& config) {
  const auto identity = disk::ReadIdentity(files, "");
  if (!identity.ok()) return identity.status();
  return AskToJoin(config, identity.value()->incarnation, /*again=*/true).status;
}

// Answers probes from the first moment on: the process lives, and does not serve yet.
class Probes {
 public:
  Status Start(const Config& config, const TlsService& tls, const LoadingDoor& door) {
    tls.Protect(endpoint_);
    endpoint_.Handle("/livez", [] { return metrics::HttpReply{200, "ok\n"}; });
    endpoint_.Handle("/readyz", [&door] {
      const std::string what = door.waits_for();
      return metrics::HttpReply{503, what.empty() ? "starting\n" : "starting: " + what + "\n"};
    });
    return config.metrics_port == 0 ? Status::Ok()
                                    : endpoint_.Start(config.metrics_bind, config.metrics_port);
  }

 private:
  metrics::HttpEndpoint endpoint_;
};

Result<Booted> LoadData(disk::Files& files, const Config& config, uint64_t incarnation) {
  Micros told_at = BootMicros();
  return Boot(files, config, incarnation, [&told_at](uint64_t bytes) {
    if (BootMicros() - told_at < kLoadingLogUs) return;
    told_at = BootMicros();
    spdlog::info("loading the data: {} MiB so far", bytes >> 20);
  });
}

// The newest members that the disk knows. Empty: it knows none.
raft::Configuration MembersOnDisk(const raft::Restart& restart) {
  for (auto entry = restart.entries.rbegin(); entry != restart.entries.rend(); ++entry) {
    if (entry->type != raft::EntryType::kConfig) continue;
    return raft::DecodeConfiguration(entry->payload.view()).value_or(raft::Configuration());
  }
  return restart.snapshot.configuration;
}

// A node without data, whose cluster-nodes name others. It begins with them, or joins them.
Status FoundOrJoin(disk::Files& files, Config& config, LoadingDoor& door) {
  const auto identity = disk::ReadIdentity(files, "");
  if (!identity.ok()) return identity.status();
  const uint64_t incarnation =
      identity.value() ? identity.value()->incarnation : disk::JoiningIncarnation(files, "");
  const Result<Founding> founding = AwaitOthers(config, /*has_data=*/false, incarnation, door);
  if (!founding.ok()) return founding.status();
  // The node was killed while it joined, and is a member by now.
  const Result<bool> asked = files.Exists("joining");
  if (!asked.ok()) return asked.status();
  const bool joins = founding.value().kind == Founding::Kind::kJoin ||
                     (asked.value() && founding.value().node != NodeId());
  if (joins) config.join = AddressText(*config.Find(founding.value().node));
  return Status::Ok();
}

// The only voter of its data, although cluster-nodes names others: it came from a backup, or was
// alone so far. The others join it, unless one of them has data, too.
Status AwaitThoseWhoJoin(const Config& config, const raft::Configuration& members,
                         LoadingDoor& door) {
  Config asked = config;
  std::erase_if(asked.cluster_nodes, [&](const NodeAddress& node) {
    return node.id != config.node_id && node.id <= members.removed_up_to;
  });
  if (asked.cluster_nodes.size() < 2) return Status::Ok();
  return AwaitOthers(asked, /*has_data=*/true, /*incarnation=*/0, door).status();
}

// Other groups would serve slots whose keys are here.
Status CheckFirstGroups(const Config& config, const raft::Configuration& members,
                        bool has_entries) {
  const bool has_data = has_entries || !members.empty();
  if (config.first_groups.empty() || !has_data || members.group.InUse() ||
      members.group.IsRestored())
    return Status::Ok();
  return {StatusCode::kInvalid,
          config.dir +
              " has data of a cluster that was bootstrapped with one shard: use cluster-nodes "
              "instead of cluster-group. RAFT DIVIDE adds shards"};
}

// A restored node without cluster-group lines asks the nodes that its backup knew.
Status ReadSeeds(disk::Files& files, Config& config) {
  if (!config.shard_seeds.empty()) return Status::Ok();
  const Result<disk::Seeds> seeds = disk::ReadSeeds(files, "");
  if (!seeds.ok()) return seeds.status();
  config.seeds_of_other_cluster = seeds.value().cluster_id != ClusterIdOf(config);
  for (const auto& [id, text] : seeds.value().addresses) {
    if (const auto place = ParsePlace(id, text)) config.shard_seeds.push_back(place->address);
  }
  return Status::Ok();
}

// An empty or partial log does not prove that the shard has no users. So a node that is new to a
// running cluster asks the others. A cluster that is bootstrapping gives no answer, and has none.
Index FindUsersIndex(const Config& config, const raft::Restart& restart,
                     const raft::Configuration& members) {
  const bool was_added =
      members.Contains(config.node_id) || config.node_id <= members.removed_up_to;
  const bool joins = !config.join.empty() || config.learns_members;
  const bool is_new = members.empty() ? restart.entries.empty() || joins : !was_added;
  const bool has_only_founders =
      config.auto_id && restart.base_index + restart.entries.size() == Index(1);
  if (!is_new && !has_only_founders) return {};
  std::vector<NodeAddress> others = config.cluster_nodes;
  for (const auto& [id, text] : members.addresses) {
    const std::optional<MemberPlace> place = ParsePlace(id, text);
    if (place && config.Find(id) == nullptr) others.push_back(place->address);
  }
  const Index next = restart.base_index + restart.entries.size() + 1;
  return AskForUsersIndex(config, others).value_or(is_new && joins ? next : Index());
}

Status OtherFirstMembers(const Config& config) {
  return {StatusCode::kInvalid,
          config.dir +
              " belongs to a cluster that began with other members than cluster-nodes names, and "
              "does not record the current members: list the original members" +
              (config.auto_id ? ". Or start with the former node-id and cluster-id, send RAFT "
                                "SNAPSHOT, and try again"
                              : ", or set cluster-id")};
}

Status Take(StartStep step, disk::Files& files, Config& config, const raft::Configuration& members,
            LoadingDoor& door) {
  if (step == StartStep::kServe) return Status::Ok();
  if (step == StartStep::kAwaitJoiners) return AwaitThoseWhoJoin(config, members, door);
  if (step == StartStep::kAskOthers) {
    if (Status status = FoundOrJoin(files, config, door); !status.ok()) return status;
  }
  if (step != StartStep::kRefuse && !config.join.empty()) return JoinAgain(files, config);
  return OtherFirstMembers(config);
}

// The node has written entries, and no other node was ever there to acknowledge them.
bool BeganAlone(const Config& config, const Booted& booted, const raft::Configuration& members) {
  return members.empty() && !booted.restart.entries.empty() &&
         !booted.acquaintances->MetOthers(config.node_id);
}

Result<Booted> StartWithAutoId(disk::Files& files, Config& config, LoadingDoor& door) {
  AutoId auto_id(files, config, Entropy);
  {
    const auto lock = disk::LockDirectory(files, "");
    if (!lock.ok())
      return Status(lock.status().code(), config.dir + ": " + lock.status().message());
    Status status = auto_id.Open(BootMicros());
    if (status.ok() && !auto_id.done()) status = AwaitId(config, auto_id, door);
    if (status.ok()) status = auto_id.Adopt();
    if (!status.ok()) return status;
  }
  Result<Booted> booted = LoadData(files, config, auto_id.incarnation());
  if (!booted.ok()) return booted;
  if (Status status = auto_id.Finish(booted.value()); !status.ok()) return status;
  const raft::Configuration members = MembersOnDisk(booted.value().restart);
  if (members.group.InUse())
    return Status(StatusCode::kInvalid, "node-id auto is not supported with several shards");
  if (Status status = CheckOwnAddress(config, members); !status.ok()) return status;
  // Data from before node-id auto, whose first members are in no entry.
  if (members.empty() && config.Find(config.node_id) != nullptr) {
    config.began_alone = BeganAlone(config, booted.value(), members);
    if (!config.began_alone && config.learns_members) return OtherFirstMembers(config);
    config.learns_members = false;
  }
  config.users_known_at = FindUsersIndex(config, booted.value().restart, members);
  return booted;
}

}  // namespace

Result<Booted> StartNode(disk::Files& files, Config& config, LoadingDoor& door,
                         const TlsService& tls) {
  if (const std::string note = IgnoredOldData(files, config); !note.empty())
    spdlog::warn("{}", note);
  if (Status status = door.Open(config); !status.ok()) return status;
  Probes probes;
  if (Status status = probes.Start(config, tls, door); !status.ok()) return status;
  if (config.auto_id) return StartWithAutoId(files, config, door);
  const uint64_t named = ClusterIdOf(config);
  bool returning = false;
  if (Status status = LearnCluster(files, config, &returning); !status.ok()) return status;
  const bool names_others = config.join.empty() && config.cluster_nodes.size() > 1;
  if (!returning && names_others) {
    if (Status status = FoundOrJoin(files, config, door); !status.ok()) return status;
    if (Status status = LearnCluster(files, config, &returning); !status.ok()) return status;
  }
  uint64_t incarnation = Entropy() | 1;
  if (!returning && !config.join.empty()) {
    const Result<uint64_t> joined = Join(files, config);
    if (!joined.ok()) return joined.status();
    incarnation = joined.value();
  }
  Result<Booted> booted = LoadData(files, config, incarnation);
  if (!booted.ok()) return booted;
  const raft::Restart& restart = booted.value().restart;
  const raft::Configuration members = MembersOnDisk(restart);
  const bool has_entries = !restart.entries.empty();
  if (Status status = CheckFirstGroups(config, members, has_entries); !status.ok()) return status;
  if (Status status = ReadSeeds(files, config); !status.ok()) return status;
  config.began_alone = names_others && BeganAlone(config, booted.value(), members);
  const StartStep step =
      DecideStart({.returning = returning,
                   .joins = !config.join.empty(),
                   .names_others = names_others,
                   .other_cluster = named != ClusterIdOf(config),
                   .knows_members = !members.empty(),
                   .has_entries = has_entries,
                   .alone = (members.IsSoleVoter(config.node_id) && !members.group.InUse() &&
                             config.first_groups.empty()) ||
                            config.began_alone});
  if (Status status = Take(step, files, config, members, door); !status.ok()) return status;
  config.users_known_at = FindUsersIndex(config, restart, members);
  return booted;
}

}  // namespace kvorum::server
