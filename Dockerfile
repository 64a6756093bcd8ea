# SPDX-License-Identifier: Apache-2.0
# docker build -t kvorum .
# docker run -p 127.0.0.1:6379:6379 -v kvorum:/data kvorum

# 12 works too, but its OpenSSL is slower at some handshakes.
ARG DEBIAN=13
# A stage or an image with g++ 16 and CMake 4.4 in PATH. It must have the Debian release above, because the
# programs link its libraries.
ARG TOOLCHAIN

FROM mambaorg/micromamba:latest AS micromamba

FROM debian:${DEBIAN}-slim AS conda-forge
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY --from=micromamba /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
WORKDIR /src
COPY .python-version ./
COPY scripts/install-toolchain scripts/jobs scripts/say.sh scripts/
RUN scripts/install-toolchain && micromamba clean --all --yes --quiet
ENV PATH=/src/build/toolchain/bin:$PATH

# Buildah 1.28 would skip a stage that only the default of an ARG names.
FROM ${TOOLCHAIN:-conda-forge} AS build
ARG DEBIAN
RUN . /etc/os-release && [ "$ID $VERSION_ID" = "debian $DEBIAN" ] \
 || { echo "TOOLCHAIN is $PRETTY_NAME, but DEBIAN is $DEBIAN" >&2; exit 1; }
WORKDIR /src
COPY scripts/check-toolchain scripts/install-packages scripts/jobs scripts/lua-source scripts/say.sh scripts/
RUN scripts/install-packages build optimized && rm -rf /var/lib/apt/lists/*
COPY CMakeLists.txt CMakePresets.json ./
COPY scripts/build-optimized scripts/
COPY cmake cmake
COPY base base
COPY resp resp
COPY raft raft
COPY disk disk
COPY store store
COPY replica replica
COPY metrics metrics
COPY server server
COPY benchmark/command_rows.py benchmark/training.py benchmark/
COPY tests/e2e/kvorum_cluster.py tests/e2e/kvorum_tls.py tests/e2e/
# Parallel compilers. Empty: as many as the cores and the free memory allow.
ARG JOBS
# "no" builds without a profile, in a third of the time.
ARG OPTIMIZED=yes
RUN if [ "$OPTIMIZED" = no ]; then \
      cmake --preset optimized \
      && cmake --build build/optimized -j "${JOBS:-$(scripts/jobs)}" --target kvorum-server kvorum-tool; \
    else scripts/build-optimized; fi \
 && cmake --install build/optimized --component programs --prefix /out --strip

FROM debian:${DEBIAN}-slim
# The libraries of both binaries, whose names contain their versions. Compose files for Redis and
# Valkey name their users and programs. /data is open to all users, so that any --user can start with a
# new volume; the server's files are private. With /var/lib/redis of redis-tools, a file from Debian
# would put the data outside of the volume.
RUN for name in kvorum redis valkey; do \
      groupadd --system --non-unique --gid 999 "$name" \
      && useradd --system --non-unique --uid 999 --gid 999 --home-dir /data --no-create-home \
           --shell /usr/sbin/nologin "$name" || exit; \
    done \
 && apt-get update \
 && apt-get install -y --no-install-recommends \
      'libabsl2*' libisal2 libjemalloc2 liblz4-1 libprometheus-cpp-core1.0 'libspdlog1*' libssl3 libxxhash0 \
      libstemmer0d 'libutf8proc[0-9]' redis-tools \
 && rm -rf /var/lib/apt/lists/* /var/lib/redis \
 && ln -s docker-entrypoint.sh /usr/local/bin/redis-server \
 && ln -s docker-entrypoint.sh /usr/local/bin/valkey-server \
 && ln -s /usr/bin/redis-cli /usr/local/bin/valkey-cli \
 && install -d -o kvorum -g kvorum -m 1777 /data \
 && install -d -o kvorum -g kvorum /etc/kvorum
COPY --from=build /out /usr/local
COPY deploy/docker/entrypoint.sh /usr/local/bin/docker-entrypoint.sh
COPY deploy/docker/healthcheck.sh /usr/local/bin/docker-healthcheck.sh
COPY --chown=kvorum:kvorum deploy/docker/kvorum.conf /etc/kvorum/kvorum.conf
COPY LICENSE NOTICE /usr/share/doc/kvorum/

VOLUME /data
WORKDIR /data
# Cluster clients, standalone clients, peers, metrics. Only the first is open by default.
EXPOSE 6379 6479 16379 9101
# After SIGTERM, the server transfers leadership, finishes running commands and exits with 0.
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=60s --retries=3 CMD ["docker-healthcheck.sh"]
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["kvorum-server"]
