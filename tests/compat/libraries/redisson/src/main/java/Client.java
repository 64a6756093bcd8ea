// SPDX-License-Identifier: Apache-2.0
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RMapCache;
import org.redisson.api.map.event.EntryExpiredListener;
import org.redisson.client.RedisException;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/**
 * Entries of an RMapCache expire together, and two Redisson instances must hear of each one once. The
 * eviction script stops announcing entries when PUBLISH replies 0. tests/compat/README.md has the rules
 * for the fault, under "Behind HAProxy".
 */
public class Client {
  static final int ENTRIES = 20;
  static final int ROUNDS = 2;
  static final long PATIENCE_MS = 8000;
  static final long RECOVERY_MS = 20000;
  static final long STABLE_MS = 2000;

  record Instance(RMapCache<String, String> cache, Set<String> expired) {}

  static final List<Instance> instances = new ArrayList<>();
  static int round;
  static int errors;
  static String lastError;

  static void fail(String what) {
    System.out.println("WRONG " + what);
    System.exit(1);
  }

  static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  static Instance connect(String port) {
    Config config = new Config().setMinCleanUpDelay(1).setMaxCleanUpDelay(1);
    config.useSingleServer().setAddress("redis://127.0.0.1:" + port);
    RMapCache<String, String> cache = Redisson.create(config).getMapCache("cache", StringCodec.INSTANCE);
    Set<String> expired = ConcurrentHashMap.newKeySet();
    cache.addListener((EntryExpiredListener<String, String>) event -> {
      if (!expired.add(event.getKey())) fail(event.getKey() + " has expired twice");
    });
    return new Instance(cache, expired);
  }

  static void expireEntries() throws InterruptedException {
    round++;
    Map<String, String> entries = new HashMap<>();
    for (int i = 0; i < ENTRIES; i++) entries.put(round + ":" + i, "value");
    instances.get(round % instances.size()).cache.putAll(entries, 200, TimeUnit.MILLISECONDS);
    long deadline = nowMs() + PATIENCE_MS;
    for (Instance instance : instances) {
      while (!instance.expired.containsAll(entries.keySet()) && nowMs() < deadline) Thread.sleep(20);
      long heard = entries.keySet().stream().filter(instance.expired::contains).count();
      if (heard < ENTRIES) throw new IllegalStateException("a listener heard " + heard + " of " + ENTRIES);
    }
  }

  static boolean passes() throws InterruptedException {
    try {
      expireEntries();
      return true;
    } catch (IllegalStateException | RedisException error) {
      errors++;
      lastError = error.getMessage();
      System.err.println(error);
      return false;
    }
  }

  static void require(String when) throws InterruptedException {
    for (int i = 0; i < ROUNDS; i++) if (!passes()) fail(when + ": " + lastError);
  }

  public static void main(String[] arguments) throws InterruptedException {
    for (int i = 0; i < 2; i++) instances.add(connect(arguments[1]));
    require("before the fault");
    System.out.println("READY");
    CompletableFuture<Void> fault = CompletableFuture.runAsync(() -> new Scanner(System.in).hasNext());
    while (!fault.isDone()) passes();
    long ended = nowMs();
    for (long failed = ended; nowMs() < failed + STABLE_MS; ) {
      if (!passes()) failed = nowMs();
      if (failed > ended + RECOVERY_MS) fail("no recovery: " + lastError);
    }
    require("after the fault");
    int events = instances.stream().mapToInt(instance -> instance.expired.size()).sum();
    System.out.println("DONE events=" + events + " errors=" + errors);
    System.exit(0);
  }
}
