// SPDX-License-Identifier: Apache-2.0
package writer;

import java.util.List;
import java.util.Set;

/** The writer for Jedis, Lettuce and Spring Boot. See the README of tests/compat/writers. */
public class Main {
  interface Action {
    void run() throws Exception;
  }

  static void repeat(Action action) {
    Runnable loop = () -> {
      while (true) {
        try {
          action.run();
        } catch (Exception failure) {
          System.err.println(failure);
          sleep(100);
        }
      }
    };
    Thread thread = new Thread(loop);
    thread.setDaemon(true);
    thread.start();
  }

  static void sleep(long milliseconds) {
    try {
      Thread.sleep(milliseconds);
    } catch (InterruptedException interrupted) {
      throw new IllegalStateException(interrupted);
    }
  }

  static void write(Client client, long pauseMs, String[] keys) {
    for (int number = 0; ; number++) {
      long began = System.currentTimeMillis();
      String outcome = "ok";
      try {
        client.push(keys[number % keys.length], Integer.toString(number));
      } catch (RuntimeException failure) {
        outcome = "error " + (failure + ", " + failure.getCause()).replace('\n', ' ');
      }
      long ended = System.currentTimeMillis();
      System.out.println("write " + number + " " + began + " " + ended + " " + outcome);
      sleep(pauseMs);
    }
  }

  public static void main(String[] args) {
    String way = args[1];
    List<String> addresses = List.of(args[2].split(","));
    boolean tuned = args[0].endsWith("-tuned");
    Client client = switch (args[0]) {
      case "jedis", "jedis-tuned" -> new JedisClient(way, addresses, tuned);
      case "lettuce", "lettuce-refresh", "lettuce-tuned" -> new LettuceClient(way, addresses, args[0]);
      case "spring", "spring-tuned" -> new SpringClient(way, addresses, tuned);
      default -> throw new IllegalArgumentException(args[0]);
    };
    if (args[4].endsWith("*")) {
      repeat(() -> {
        List<String> keys = client.scan(args[4]);
        System.out.println("scan " + keys.size() + " " + Set.copyOf(keys).size());
        sleep(Long.parseLong(args[3]));
      });
      sleep(Long.MAX_VALUE);
    }
    if (args.length > 5) {
      repeat(() -> {
        String job = client.pop(args[5]);
        if (job != null) System.out.println("job " + job);
      });
      repeat(() -> client.listen(args[5], message -> System.out.println("message " + message)));
    }
    write(client, Long.parseLong(args[3]), args[4].split(","));
  }
}
