// SPDX-License-Identifier: Apache-2.0
// ../../../../README.md says what every client does here.
import java.io.FileInputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import redis.clients.jedis.AbstractPipeline;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisCluster;
import redis.clients.jedis.JedisPooled;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.JedisSentineled;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.AbstractTransaction;
import redis.clients.jedis.Response;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.json.Path2;

public class Client {
  static void check(boolean condition, String what) {
    if (!condition) {
      System.out.println("WRONG " + what);
      System.exit(1);
    }
  }

  static DefaultJedisClientConfig config = DefaultJedisClientConfig.builder().build();

  static void useTls(String authority) throws Exception {
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null);
    try (FileInputStream file = new FileInputStream(authority)) {
      store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(file));
    }
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    config = DefaultJedisClientConfig.builder().ssl(true).sslSocketFactory(context.getSocketFactory()).build();
  }

  static UnifiedJedis connect(String mode, HostAndPort node) {
    if (mode.equals("cluster")) return new JedisCluster(Set.of(node), config);
    if (mode.equals("plain")) return new JedisPooled(node, config);
    return new JedisSentineled("mymaster", config, Set.of(node), config);
  }

  interface Work {
    void run();
  }

  // Repeats the work until it succeeds, as an application must when its library gives up.
  static void patiently(Work work) {
    Thread thread = new Thread(() -> {
      while (true) {
        try {
          work.run();
          return;
        } catch (JedisException error) {
          try {
            Thread.sleep(20);
          } catch (InterruptedException end) {
            return;
          }
        }
      }
    });
    thread.setDaemon(true);
    thread.start();
  }

  // Both counters grow together, or neither does.
  static void transact(UnifiedJedis client) {
    try (AbstractTransaction transaction = client.multi()) {
      Response<Long> first = transaction.incr("compat:a");
      Response<Long> second = transaction.incr("compat:b");
      if (transaction.exec() != null) check(first.get().equals(second.get()), "transaction");
    }
  }

  static void useModules(UnifiedJedis client) {
    client.del("compat:filter");
    check(client.jsonSet("compat:doc", Path2.ROOT_PATH, "{\"n\":1,\"tags\":[\"a\"]}").equals("OK"), "JSON.SET");
    check(client.jsonNumIncrBy("compat:doc", Path2.of("n"), 1.5).toString().equals("[2.5]"), "JSON.NUMINCRBY");
    check(client.jsonArrLen("compat:doc", Path2.of("tags")).equals(List.of(1L)), "JSON.ARRLEN");
    check(client.jsonGet("compat:doc", Path2.of("tags")).toString().equals("[[\"a\"]]"), "JSON.GET");
    check(client.bfReserve("compat:filter", 0.01, 50).equals("OK"), "BF.RESERVE");
    check(client.bfMAdd("compat:filter", "a", "a").equals(List.of(true, false)), "BF.MADD");
    check(client.bfInfo("compat:filter").get("Capacity").equals(50L), "BF.INFO");
  }

  public static void main(String[] arguments) throws Exception {
    HostAndPort node = new HostAndPort("127.0.0.1", Integer.parseInt(arguments[1]));
    if (arguments.length > 2) useTls(arguments[2]);
    boolean cluster = arguments[0].equals("cluster");
    UnifiedJedis client = connect(arguments[0], node);
    check(client.set("compat:k", "v\u0000\r\n").equals("OK"), "set");
    check(client.get("compat:k").equals("v\u0000\r\n"), "get");
    client.del("compat:n");
    Response<Long> last = null;
    try (AbstractPipeline pipeline = client.pipelined()) {
      for (int i = 0; i < 100; i++) last = pipeline.incr("compat:n");
      pipeline.sync();
    }
    check(last.get() == 100, "pipeline");
    useModules(client);
    CountDownLatch popped = new CountDownLatch(1);
    CountDownLatch heard = new CountDownLatch(1);
    patiently(() -> {
      List<String> got = connect(arguments[0], node).blpop(0, "compat:queue");
      check(got.get(1).equals("job"), "blpop");
      popped.countDown();
    });
    patiently(() -> connect(arguments[0], node).subscribe(new JedisPubSub() {
      @Override
      public void onMessage(String channel, String message) {
        heard.countDown();
      }
    }, "compat:news"));
    System.out.println("READY");

    int sets = 0, errors = 0, acknowledged = 0;
    long end = System.currentTimeMillis() + 6000;
    for (int i = 1; System.currentTimeMillis() < end; i++) {
      try {
        client.set("compat:seq", Integer.toString(i));
        acknowledged = i;
        sets++;
        int read = Integer.parseInt(client.get("compat:seq"));
        check(read >= acknowledged, "read " + read + " after " + acknowledged);
        if (!cluster) transact(client);  // this library has no transactions for clusters
      } catch (JedisException error) {
        errors++;
        Thread.sleep(20);
      }
    }
    check(Integer.parseInt(client.get("compat:seq")) >= acknowledged, "the last write");
    client.rpush("compat:queue", "job");
    check(popped.await(5, TimeUnit.SECONDS), "the client that waits for a list got nothing");
    for (int i = 0; i < 50 && heard.getCount() > 0; i++) {
      client.publish("compat:news", "hello");
      heard.await(100, TimeUnit.MILLISECONDS);
    }
    check(heard.getCount() == 0, "the subscriber heard nothing");
    System.out.println("DONE sets=" + sets + " errors=" + errors);
    System.exit(0);
  }
}
