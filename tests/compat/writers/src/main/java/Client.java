// SPDX-License-Identifier: Apache-2.0
// The writers for tests/compat/growing.py, which says what they print.
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import java.time.Duration;
import java.util.function.BiConsumer;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisCluster;

public class Client {
  // Lettuce refuses a node that its map lacks, so it must refresh the map by itself.
  static BiConsumer<String, String> lettuce(int port) {
    var client = RedisClusterClient.create("redis://127.0.0.1:" + port);
    var refresh = ClusterTopologyRefreshOptions.builder().enablePeriodicRefresh(Duration.ofSeconds(1));
    client.setOptions(ClusterClientOptions.builder().topologyRefreshOptions(refresh.build()).build());
    return client.connect().sync()::rpush;
  }

  public static void main(String[] args) throws InterruptedException {
    int port = Integer.parseInt(args[1]);
    BiConsumer<String, String> push =
        args[0].equals("lettuce")
            ? lettuce(port)
            : new JedisCluster(new HostAndPort("127.0.0.1", port))::rpush;
    for (int number = 0; ; number++) {
      long began = System.currentTimeMillis();
      String outcome = "ok";
      try {
        push.accept(args[2 + number % (args.length - 2)], Integer.toString(number));
      } catch (RuntimeException failure) {
        outcome = "error";
      }
      System.out.println(number + " " + began + " " + System.currentTimeMillis() + " " + outcome);
      Thread.sleep(2);
    }
  }
}
