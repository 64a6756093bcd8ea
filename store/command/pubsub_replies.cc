// SPDX-License-Identifier: Apache-2.0
#include "store/command/pubsub_replies.h"

#include <algorithm>

#include "resp/format.h"
#include "store/command/index.h"
#include "store/keyspace/subscriber_counts.h"

namespace kvorum::store {
namespace {

constexpr CommandRow kRows[] = {
    {.name = "pubsub|channels", .arity = -2, .flags = kFlagPubsub},
    {.name = "pubsub|numpat", .arity = 2, .flags = kFlagPubsub},
    {.name = "pubsub|numsub", .arity = -2, .flags = kFlagPubsub},
    {.name = "pubsub|shardchannels", .arity = -2, .flags = kFlagPubsub},
    {.name = "pubsub|shardnumsub", .arity = -2, .flags = kFlagPubsub},
};

}  // namespace

const CommandRow* PubsubRowOf(Argv argv) {
  if (argv.size() < 2 || !resp::EqualsIgnoreCase(argv[0], "pubsub")) return nullptr;
  for (const CommandRow& row : kRows) {
    if (resp::EqualsIgnoreCase(argv[1], row.name.substr(row.name.find('|') + 1))) return &row;
  }
  return nullptr;
}

uint64_t ReplyToPubsub(const SubscriberView& view, Argv argv, resp::Reply& reply) {
  const CommandRow& row = *PubsubRowOf(argv);
  const Subject subject =
      row.name.starts_with("pubsub|shard") ? Subject::kShardChannel : Subject::kChannel;
  const Argv arguments = argv.subspan(2);
  if (row.name.ends_with("numsub")) {
    reply.Array(2 * arguments.size());
    for (const std::string_view name : arguments) {
      reply.Bulk(name);
      reply.Integer(static_cast<int64_t>(view.Subscribers(subject, name)));
    }
    return price::Lookups(arguments.size());
  }
  if (arguments.size() > 1 || !CheckArity(row, argv.size())) {
    ReplyWrongArity(row, reply);
    return 0;
  }
  if (row.name.ends_with("numpat")) {
    const size_t patterns = view.Names(Subject::kPattern).size();
    reply.Integer(static_cast<int64_t>(patterns));
    return price::Walks(patterns);
  }
  const Glob pattern(arguments.empty() ? "*" : arguments[0]);
  std::vector<std::string_view> names = view.Names(subject);
  uint64_t work = price::Walks(argv.back().size());
  for (const std::string_view name : names) work += PriceOfMatch(pattern, name);
  std::erase_if(names, [&](std::string_view name) { return !pattern.Matches(name); });
  std::ranges::sort(names);
  reply.Array(names.size());
  for (const std::string_view name : names) reply.Bulk(name);
  return work;
}

}  // namespace kvorum::store
