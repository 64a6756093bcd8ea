// SPDX-License-Identifier: Apache-2.0
package writer;

import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.data.redis.autoconfigure.LettuceClientOptionsBuilderCustomizer;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Profile;
import org.springframework.data.redis.connection.MessageListener;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/** A Spring Boot application. Unless it is tuned, its properties only say where the nodes are. */
class SpringClient implements Client {
  @SpringBootApplication
  static class Application {
    @Bean
    @Profile("tuned")
    LettuceClientOptionsBuilderCustomizer rejectWhileDisconnected() {
      return options -> options.disconnectedBehavior(DisconnectedBehavior.REJECT_COMMANDS);
    }
  }

  private final StringRedisTemplate template;
  private final RedisMessageListenerContainer listeners = new RedisMessageListenerContainer();

  static Map<String, Object> properties(String way, String nodes, boolean tuned) {
    Map<String, Object> properties = new HashMap<>(switch (way) {
      case "cluster" -> Map.of("spring.data.redis.cluster.nodes", nodes);
      case "sentinel" -> Map.of(
          "spring.data.redis.sentinel.nodes", nodes, "spring.data.redis.sentinel.master", "mymaster");
      default -> Map.of("spring.data.redis.url", "redis://" + nodes);
    });
    if (tuned) {
      properties.put("spring.profiles.active", "tuned");
      properties.put("spring.data.redis.lettuce.cluster.refresh.period", "1s");
    }
    return properties;
  }

  SpringClient(String way, List<String> addresses, boolean tuned) {
    var properties = properties(way, String.join(",", addresses), tuned);
    var context = new SpringApplicationBuilder(Application.class).properties(properties).run();
    template = context.getBean(StringRedisTemplate.class);
    // Asking for this class fails if Spring Boot has chosen Jedis, which is also on the class path.
    listeners.setConnectionFactory(context.getBean(LettuceConnectionFactory.class));
    listeners.afterPropertiesSet();
  }

  public void push(String key, String value) {
    template.opsForList().rightPush(key, value);
  }

  public String pop(String key) {
    return template.opsForList().leftPop(key, Duration.ofSeconds(1));
  }

  public void listen(String channel, Consumer<String> heard) throws InterruptedException {
    MessageListener listener = (message, pattern) -> heard.accept(new String(message.getBody()));
    listeners.addMessageListener(listener, new ChannelTopic(channel));
    listeners.start();
    Thread.sleep(Long.MAX_VALUE);
  }
}
