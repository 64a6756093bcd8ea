// SPDX-License-Identifier: Apache-2.0
package writer;

import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanIterator;
import io.lettuce.core.api.sync.RedisListCommands;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

class LettuceClient implements Client {
  private final RedisClusterCommands<String, String> writer;
  private final RedisListCommands<String, String> worker; // BLPOP blocks its connection
  private final Supplier<StatefulRedisPubSubConnection<String, String>> connectPubSub;

  LettuceClient(String way, List<String> addresses, String variant) {
    if (way.equals("cluster")) {
      var seeds = addresses.stream().map(address -> RedisURI.create("redis://" + address));
      var client = RedisClusterClient.create(seeds.toList());
      if (!variant.equals("lettuce")) {
        var refresh = ClusterTopologyRefreshOptions.builder().enablePeriodicRefresh(Duration.ofSeconds(1));
        var options = ClusterClientOptions.builder().topologyRefreshOptions(refresh.build());
        if (variant.endsWith("-tuned")) options.disconnectedBehavior(DisconnectedBehavior.REJECT_COMMANDS);
        client.setOptions(options.build());
      }
      writer = client.connect().sync();
      worker = client.connect().sync();
      connectPubSub = client::connectPubSub;
    } else {
      String hosts = String.join(",", addresses);
      var client = RedisClient.create(
          way.equals("sentinel") ? "redis-sentinel://" + hosts + "#mymaster" : "redis://" + hosts);
      writer = client.connect().sync();
      worker = client.connect().sync();
      connectPubSub = client::connectPubSub;
    }
  }

  public void push(String key, String value) {
    writer.rpush(key, value);
  }

  public String pop(String key) {
    var job = worker.blpop(1, key);
    return job == null ? null : job.getValueOrElse(null);
  }

  public List<String> scan(String pattern) {
    return ScanIterator.scan(writer, ScanArgs.Builder.matches(pattern).limit(100)).stream().toList();
  }

  public void listen(String channel, Consumer<String> heard) throws InterruptedException {
    try (var connection = connectPubSub.get()) {
      connection.addListener(new RedisPubSubAdapter<>() {
        @Override
        public void message(String from, String message) {
          heard.accept(message);
        }
      });
      connection.sync().subscribe(channel);
      Thread.sleep(Long.MAX_VALUE);
    }
  }
}
