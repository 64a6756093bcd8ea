// SPDX-License-Identifier: Apache-2.0
package writer;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.function.Consumer;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.params.ScanParams;

class JedisClient implements Client {
  private final UnifiedJedis jedis;

  JedisClient(String way, List<String> addresses, boolean tuned) {
    var nodes = new LinkedHashSet<>(addresses.stream().map(HostAndPort::from).toList());
    jedis = switch (way) {
      case "cluster" -> tuned
          ? RedisClusterClient.builder().nodes(nodes).topologyRefreshPeriod(Duration.ofSeconds(1)).build()
          : RedisClusterClient.create(nodes);
      case "sentinel" -> RedisSentinelClient.builder().masterName("mymaster").sentinels(nodes).build();
      default -> RedisClient.create(nodes.iterator().next());
    };
  }

  public void push(String key, String value) {
    jedis.rpush(key, value);
  }

  public String pop(String key) {
    List<String> job = jedis.blpop(1, key);
    return job == null || job.isEmpty() ? null : job.get(1);
  }

  public List<String> scan(String pattern) {
    var keys = new ArrayList<String>();
    String cursor = "0";
    do {
      var page = jedis.scan(cursor, new ScanParams().match(pattern).count(100));
      keys.addAll(page.getResult());
      cursor = page.getCursor();
    } while (!cursor.equals("0"));
    return keys;
  }

  public void listen(String channel, Consumer<String> heard) {
    var listener = new JedisPubSub() {
      @Override
      public void onMessage(String from, String message) {
        heard.accept(message);
      }
    };
    jedis.subscribe(listener, channel);
  }
}
