# SPDX-License-Identifier: Apache-2.0
"""The image under Docker. Clients connect from the host, through a published port."""
import re
import shlex

from artifacts import IMAGE, SOURCE
from machine_case import MachineCase
from machines import Guest

OWN = f"--filter name={IMAGE}"
# Emulation is too slow for the timeouts of the health check and of elections.
SLOW_CLUSTER = "KVORUM_ELECTION_TIMEOUT: '3000'\n  KVORUM_HEARTBEAT_INTERVAL: '500'\n  "


class Image(MachineCase):
    functions = f"image={IMAGE} work=/tmp/{IMAGE}" + r"""
        name=$image
        mkdir -p $work && cd $work
        find_port() { port=$(docker port $name 6379/tcp | sed -n '1s/.*://p'); }
        start() {
          docker rm --force --volumes $name &>/dev/null || true
          docker run --detach --name $name --no-healthcheck -p 127.0.0.1::6379 "$@"
          find_port
        }
        cli() { redis-cli --no-auth-warning -p $port "$@"; }
        writes() { soon prints OK cli "$@" set key kept; }
        server_uid() { ps -o uid= -p "$(docker inspect --format '{{.State.Pid}}' $name)" | tr -d ' '; }
    """
    diagnosis = f"for id in $(docker ps -aq {OWN}); do docker logs --tail 20 $id; done"

    def setUp(self) -> None:
        if isinstance(self.machine, Guest):
            self.sh("systemctl start docker; docker image inspect $image >/dev/null || docker load <$share/image.tar")

    def tearDown(self) -> None:
        self.sh(f"""docker ps -aq {OWN} | xargs -r docker rm --force --volumes
                    docker volume ls -q {OWN} | xargs -r docker volume rm
                    docker network ls -q {OWN} | xargs -r docker network rm; rm -r $work""")

    def test_the_documented_lines(self) -> None:
        pages = "".join((SOURCE / page).read_text() for page in ("README.md", "docs/operate/docker.md"))
        lines = set(re.findall(r"^ *(docker run [^#\n]*)", pages.replace("\\\n", ""), re.M))
        self.assertGreaterEqual(len(lines), 3)
        for line in sorted(lines):
            own = re.sub(r"(?<= )kvorum(?=[ :]|$)", IMAGE, line).replace(":6379:6379", "::6379")
            login = "-a word" if "password" in line or "redis.conf" in line else ""
            with self.subTest(line):
                self.sh(f"""
                    echo word >password; echo 'requirepass word' >redis.conf
                    {own.replace("docker run", "docker run --no-healthcheck")}
                    find_port
                    writes {login}
                    docker exec $name docker-healthcheck.sh
                    prints 999 server_uid
                    docker stop $name
                    [ $(docker wait $name) = 0 ]
                    docker rm $name""")

    def test_a_new_container_has_the_data_and_a_restarted_one_the_configuration(self) -> None:
        self.sh("""
            start -v $name:/data $image
            writes
            has_own_runtime $(docker inspect --format '{{.State.Pid}}' $name) /usr/local
            start -v $name:/data $image
            soon prints kept cli get key
            prints OK cli config set maxclients 777
            prints OK cli config rewrite
            docker restart $name
            find_port
            soon prints 777 cli config get maxclients""")

    def test_secret_files(self) -> None:
        for mode in (644, 600):
            with self.subTest(mode=mode):
                self.sh(rf"""
                    install -m {mode} /dev/null password
                    options="-v $PWD/password:/password:ro -e KVORUM_REQUIREPASS_FILE=/password $image"
                    prints 'is empty' timeout 200 docker run --rm --name $name-empty $options
                    printf 'old\r\n' >password
                    start $options
                    writes -a old
                    echo new >password
                    REDISCLI_AUTH=old docker exec -e REDISCLI_AUTH $name kvorum-tool reload-secrets 127.0.0.1:6379
                    writes -a new
                    prints NOAUTH cli -a old get key
                    echo newer >next && mv next password
                    prints 'has been replaced' cli -a new raft reload-secrets""")

    def test_restrictions_of_the_container(self) -> None:
        for options, uid in (("--cap-drop ALL", 0), ("--user 1000:1000", 1000), ("--user redis --read-only", 999),
                             ("--cap-drop ALL --cap-add SETUID --cap-add SETGID", 999)):
            with self.subTest(options):
                self.sh(f"start {options} $image; writes; [ $(server_uid) = {uid} ]")

    def test_commands_and_health_checks_for_the_redis_image(self) -> None:
        for words in ("-v $PWD/conf:/data/redis.conf:ro $image redis-server /data/redis.conf",
                      "-v $PWD/conf:/run/secrets/config:ro $image redis-server /run/secrets/config",
                      "-e PW=word $image sh -c " + shlex.quote('redis-server --requirepass "$PW"')):
            with self.subTest(words):
                self.sh(f"""
                    echo 'requirepass word' >conf
                    start {words}
                    writes -a word
                    prints NOAUTH cli get key
                    prints 999 server_uid
                    prints PONG docker exec $name redis-cli -a word ping
                    docker stop $name
                    [ $(docker wait $name) = 0 ]""")

    def test_the_data_cannot_land_outside_of_the_volume(self) -> None:
        self.sh("prints 'Permission denied' timeout 200 docker run --rm --name $name $image --dir /var/lib/redis")

    def test_a_memory_limit(self) -> None:
        self.sh("""
            start --memory 192m --memory-swap 192m $image
            writes
            prints OOM redis-benchmark -p $port -t set -d 20000 -r 100000000 -n 15000 -c 4 -P 4 -q
            prints kept cli get key
            docker update --memory 256m --memory-swap 256m $name
            soon prints process_memory_limit:268435456 cli info memory
            writes
            prints false docker inspect --format '{{.State.OOMKilled}}' $name""")

    def test_the_compose_cluster_survives_its_leader(self) -> None:
        if not (self.share / "docker-compose").exists():
            self.skipTest("this machine has no Docker Compose 2")
        text = (SOURCE / "deploy/compose.yaml").read_text().replace("image: kvorum", f"image: {IMAGE}")
        if isinstance(self.machine, Guest):
            text = text.replace("KVORUM_PROXY_PORT", SLOW_CLUSTER + "KVORUM_PROXY_PORT")
            text = text.replace("  pull_policy", "  healthcheck: {disable: true}\n  pull_policy")
        (self.share / "compose.yaml").write_text(text)
        self.sh("""
            cp $share/docker-compose .
            compose="./docker-compose -p $name -f $share/compose.yaml"
            $compose up --detach --no-build kvorum-1 kvorum-2 kvorum-3
            soon prints OK redis-cli -c -p 6380 set key kept
            for node in 1 2 3; do
              if prints master redis-cli -p $((6378 + node)) role; then leader=$node; fi
            done
            docker rm --force $name-kvorum-$leader-1
            other=$((leader % 3 + 1))
            soon prints OK redis-cli -p $((6478 + other)) set second written
            prints kept redis-cli -p $((6478 + other)) get key
            $compose up --detach --no-build --no-deps kvorum-$leader
            soon prints written redis-cli -p $((6478 + leader)) get second
            soon docker exec $name-kvorum-$other-1 kvorum-tool status 127.0.0.1:$((6378 + other))""")
