<!-- The writer's results go to standard output, so the libraries log to standard error. -->
<configuration>
  <appender name="stderr" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder><pattern>%d{HH:mm:ss.SSS} %logger{0}: %msg%n%ex{1}</pattern></encoder>
  </appender>
  <root level="INFO"><appender-ref ref="stderr"/></root>
</configuration>
