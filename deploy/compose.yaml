# SPDX-License-Identifier: Apache-2.0
#
#   docker compose -f deploy/compose.yaml up --build
#
# Three nodes, Prometheus and Grafana, all published on loopback only:
#   redis-cli -c -p 6379        any of 6379-6381; a cluster client follows redirects
#   redis-cli -p 6479           any of 6479-6481; every node serves standalone clients
#   http://localhost:3000       Grafana opens on the Kvorum dashboard, no login
#   http://localhost:9090       Prometheus, with the alert rules
#
# Nodes redirect clients to 127.0.0.1 and the published port. For clients in containers on the same
# network, remove the ANNOUNCE lines. Redirects then point to kvorum-N and its port.

x-kvorum: &kvorum
  image: kvorum
  # The service `secret` builds the image. Parallel builds of one tag can fail.
  pull_policy: never
  restart: unless-stopped
  # Time for the leadership transfer at shutdown.
  stop_grace_period: 30s

x-environment: &environment
  KVORUM_CLUSTER_SECRET_FILE: /secret/cluster
  KVORUM_CLUSTER_NODES: "1=kvorum-1:6379@16379 2=kvorum-2:6380@16379 3=kvorum-3:6381@16379"
  KVORUM_PROXY_PORT: "6479"
  KVORUM_METRICS_PORT: "9101"
  KVORUM_CLUSTER_ANNOUNCE_IP: 127.0.0.1

services:
  # Generates the cluster secret, once.
  secret:
    image: kvorum
    build:
      context: ..
    restart: "no"
    command: ["sh", "-c", "[ -s /secret/cluster ] || od -An -N32 -tx1 /dev/urandom | tr -d ' \\n' >/secret/cluster"]
    volumes: ["secret:/secret"]
  kvorum-1:
    <<: *kvorum
    hostname: kvorum-1
    environment:
      <<: *environment
      KVORUM_NODE_ID: "1"
      KVORUM_PORT: "6379"
      KVORUM_CLUSTER_ANNOUNCE_PORT: "6379"
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:6479:6479"]
    volumes: ["data-1:/data", "secret:/secret:ro"]
    depends_on: {secret: {condition: service_completed_successfully}}
  kvorum-2:
    <<: *kvorum
    hostname: kvorum-2
    environment:
      <<: *environment
      KVORUM_NODE_ID: "2"
      KVORUM_PORT: "6380"
      KVORUM_CLUSTER_ANNOUNCE_PORT: "6380"
      KVORUM_CLUSTER_ANNOUNCE_PROXY_PORT: "6480"
    ports: ["127.0.0.1:6380:6380", "127.0.0.1:6480:6479"]
    volumes: ["data-2:/data", "secret:/secret:ro"]
    depends_on: {secret: {condition: service_completed_successfully}}
  kvorum-3:
    <<: *kvorum
    hostname: kvorum-3
    environment:
      <<: *environment
      KVORUM_NODE_ID: "3"
      KVORUM_PORT: "6381"
      KVORUM_CLUSTER_ANNOUNCE_PORT: "6381"
      KVORUM_CLUSTER_ANNOUNCE_PROXY_PORT: "6481"
    ports: ["127.0.0.1:6381:6381", "127.0.0.1:6481:6479"]
    volumes: ["data-3:/data", "secret:/secret:ro"]
    depends_on: {secret: {condition: service_completed_successfully}}

  prometheus:
    image: prom/prometheus:v2.53.4
    restart: unless-stopped
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=7d
    volumes:
      - ./prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./prometheus/rules.yml:/etc/prometheus/rules.yml:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:9090:9090"]

  grafana:
    image: grafana/grafana-oss:11.2.2
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/kvorum.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/var/lib/grafana/dashboards:ro
      - grafana:/var/lib/grafana
    ports: ["127.0.0.1:3000:3000"]
    depends_on: [prometheus]

volumes:
  secret:
  data-1:
  data-2:
  data-3:
  prometheus:
  grafana:
