// SPDX-License-Identifier: Apache-2.0
//
// SUBSCRIBE and similar commands, PUBLISH, SPUBLISH, PUBSUB. See server/node/push/pubsub.h.
#include <array>
#include <utility>

#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/node/push/notifications.h"
#include "store/command/pubsub_replies.h"

namespace kvorum::server {
namespace {

constexpr std::array<std::string_view, 3> kSubscribed = {"subscribe", "psubscribe", "ssubscribe"};
constexpr std::array<std::string_view, 3> kUnsubscribed = {"unsubscribe", "punsubscribe",
                                                           "sunsubscribe"};

// Channels and patterns are counted together, shard channels apart.
int64_t CountFor(const Session& session, Subject subject) {
  const auto& all = session.subscriptions;
  return static_cast<int64_t>(subject == Subject::kShardChannel ? all[2].size()
                                                                : all[0].size() + all[1].size());
}

// False: the command runs again later. Its replies are messages, so CLIENT REPLY OFF does not hold
// them back.
bool MayChangeSubscriptions(LocalCall& call) {
  SubscriptionHolds& holds = call.node.notifications().subscribers().holds();
  if (!holds.TryHold(call.session) && !call.in_transaction) {
    call.next = next::Again{Stall::kCounts};
    return false;
  }
  call.next = next::Reply{.unmute = true};
  return true;
}

template <Subject kSubject>
void Subscribe(LocalCall& call) {
  if (!MayChangeSubscriptions(call)) return;
  for (const std::string_view name : call.argv.subspan(1)) {
    call.node.notifications().pubsub().Subscribe(call.session, kSubject, name, call.node.now());
    call.reply.Push(3);
    call.reply.Bulk(kSubscribed[static_cast<size_t>(kSubject)]);
    call.reply.Bulk(name);
    call.reply.Integer(CountFor(call.session, kSubject));
  }
}

template <Subject kSubject>
void Unsubscribe(LocalCall& call) {
  if (!MayChangeSubscriptions(call)) return;
  const auto& own = call.session.subscriptions[static_cast<size_t>(kSubject)];
  std::vector<std::string> names(call.argv.begin() + 1, call.argv.end());
  if (names.empty()) names.assign(own.begin(), own.end());
  const auto tell = [&](const std::string* name) {
    call.reply.Push(3);
    call.reply.Bulk(kUnsubscribed[static_cast<size_t>(kSubject)]);
    name == nullptr ? call.reply.Null() : call.reply.Bulk(*name);
    call.reply.Integer(CountFor(call.session, kSubject));
  };
  for (const std::string& name : names) {
    call.node.notifications().pubsub().Unsubscribe(call.session, kSubject, name);
    tell(&name);
  }
  if (names.empty()) tell(nullptr);
}

template <bool kShard>
void Publish(LocalCall& call) {
  Notifications& notifications = call.node.notifications();
  Published message{
      .shard = kShard, .channel = std::string(call.argv[1]), .text = std::string(call.argv[2])};
  const ClusterSubscribers& cluster = notifications.subscribers();
  uint64_t receivers =
      cluster.AreShownTo(call.session) ? cluster.ReceiversElsewhere(call.argv[1], kShard) : 0;
  if (call.in_transaction) {
    receivers += notifications.pubsub().Receivers(call.argv[1], kShard);
    call.session.epilogues[call.sequence].messages.push_back(std::move(message));
  } else {
    receivers += notifications.Publish(call.session, std::move(message));
  }
  call.reply.Integer(static_cast<int64_t>(receivers));
}

void Inspect(LocalCall& call) {
  ClusterSubscribers& cluster = call.node.notifications().subscribers();
  if (!cluster.AreShownTo(call.session)) {
    store::ReplyToPubsub(call.node.notifications().pubsub(), call.argv, call.reply);
    return;
  }
  const ClusterSubscribers::Exact exact = cluster.MakeExact(call.session, call.sequence);
  if (exact == ClusterSubscribers::Exact::kYes) {
    store::ReplyToPubsub(cluster, call.argv, call.reply);
  } else if (exact == ClusterSubscribers::Exact::kSoon && !call.in_transaction) {
    call.next = next::Again{Stall::kCounts};
  } else {
    call.reply.Error(ClusterSubscribers::kErrNotExact);
  }
}

constexpr uint32_t kFlags = store::kFlagPubsub | store::kFlagLoading | store::kFlagStale;
constexpr uint32_t kFlagsSubscribing = kFlags | store::kFlagNoScript | store::kFlagWhileSubscribed;

constexpr CommandRow kSubcommands[] = {
    {.name = "pubsub|channels",
     .arity = -2,
     .flags = kFlags,
     .scope = Scope::kAllSubscribers,
     .docs = {"Lists the channels with a subscriber.", "2.8.0", "pubsub", "O(N), for N channels."},
     .syntax = "[pattern]",
     .local = Inspect},
    {.name = "pubsub|numpat",
     .arity = 2,
     .flags = kFlags,
     .scope = Scope::kAllSubscribers,
     .docs = {"Counts the distinct patterns subscribed to.", "2.8.0", "pubsub", "O(1)"},
     .local = Inspect},
    {.name = "pubsub|numsub",
     .arity = -2,
     .flags = kFlags,
     .scope = Scope::kAllSubscribers,
     .docs = {"Counts the subscribers of each channel.", "2.8.0", "pubsub", "O(1) per argument."},
     .syntax = "[channel [channel ...]]",
     .local = Inspect},
    {.name = "pubsub|shardchannels",
     .arity = -2,
     .flags = kFlags,
     .scope = Scope::kAllSubscribers,
     .docs = {"Lists the shard channels with a subscriber.", "7.0.0", "pubsub",
              "O(N), for N shard channels."},
     .syntax = "[pattern]",
     .local = Inspect},
    {.name = "pubsub|shardnumsub",
     .arity = -2,
     .flags = kFlags,
     .scope = Scope::kAllSubscribers,
     .docs = {"Counts the subscribers of each shard channel.", "7.0.0", "pubsub",
              "O(1) per argument."},
     .syntax = "[shardchannel [shardchannel ...]]",
     .local = Inspect},
    {.name = "pubsub|help",
     .arity = 2,
     .flags = kFlags,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "6.2.0", "pubsub", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kSubcommands));

constexpr CommandRow kRows[] = {
    {.name = "subscribe",
     .arity = -2,
     .flags = kFlagsSubscribing,
     .scope = Scope::kAllSubscribers,
     .docs = {"Starts receiving the messages of channels.", "2.0.0", "pubsub",
              "O(1) per argument."},
     .syntax = "channel [channel ...]",
     .local = Subscribe<Subject::kChannel>,
     .reach = store::Reach::kChannels},
    {.name = "unsubscribe",
     .arity = -1,
     .flags = kFlagsSubscribing,
     .scope = Scope::kAllSubscribers,
     .docs = {"Stops receiving the messages of the named channels, or of all.", "2.0.0", "pubsub",
              "O(1) per channel."},
     .syntax = "[channel [channel ...]]",
     .local = Unsubscribe<Subject::kChannel>},
    {.name = "psubscribe",
     .arity = -2,
     .flags = kFlagsSubscribing,
     .scope = Scope::kAllSubscribers,
     .docs = {"Starts receiving the messages of all channels that match the patterns.", "2.0.0",
              "pubsub", "O(1) per argument."},
     .syntax = "pattern [pattern ...]",
     .local = Subscribe<Subject::kPattern>,
     .reach = store::Reach::kChannelPatterns},
    {.name = "punsubscribe",
     .arity = -1,
     .flags = kFlagsSubscribing,
     .scope = Scope::kAllSubscribers,
     .docs = {"Ends the named pattern subscriptions, or all.", "2.0.0", "pubsub",
              "O(1) per pattern."},
     .syntax = "[pattern [pattern ...]]",
     .local = Unsubscribe<Subject::kPattern>},
    {.name = "ssubscribe",
     .arity = -2,
     .flags = kFlagsSubscribing,
     .keys = {1, -1, 1},
     .key_use = {store::kKeyNotKey},
     .docs = {"Starts receiving the messages of shard channels.", "7.0.0", "pubsub",
              "O(1) per argument."},
     .syntax = "shardchannel [shardchannel ...]",
     .local = Subscribe<Subject::kShardChannel>,
     .reach = store::Reach::kChannels},
    {.name = "sunsubscribe",
     .arity = -1,
     .flags = kFlagsSubscribing | store::kFlagAnySlot,
     .keys = {1, -1, 1},
     .key_use = {store::kKeyNotKey},
     .docs = {"Stops receiving the messages of the named shard channels, or of all.", "7.0.0",
              "pubsub", "O(1) per channel."},
     .syntax = "[shardchannel [shardchannel ...]]",
     .local = Unsubscribe<Subject::kShardChannel>},
    // After the client's earlier writes: a client that gets the message must find them.
    {.name = "publish",
     .arity = 3,
     .flags = kFlags | store::kFlagFast | store::kFlagMayReplicate | store::kFlagDeferred,
     .scope = Scope::kAllSubscribers,
     .docs = {"Sends a message to a channel's subscribers on all nodes, without storing it.",
              "2.0.0", "pubsub", "O(S + P + N), for S subscribers, P patterns and N nodes."},
     .syntax = "channel message",
     .local = Publish<false>,
     .reach = store::Reach::kFirstChannel},
    {.name = "spublish",
     .arity = 3,
     .flags = kFlags | store::kFlagFast | store::kFlagMayReplicate | store::kFlagDeferred,
     .keys = {1, 1, 1},
     .key_use = {store::kKeyNotKey},
     .docs = {"Sends a message to a shard channel's subscribers, without storing it.", "7.0.0",
              "pubsub", "O(S + N), for S subscribers and N nodes."},
     .syntax = "shardchannel message",
     .local = Publish<true>,
     .reach = store::Reach::kFirstChannel},
    {.name = "pubsub",
     .arity = -2,
     .docs = {"Inspects the subscriptions.", "2.8.0", "pubsub", "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> PubsubCommands() { return kRows; }

}  // namespace kvorum::server
