# SPDX-License-Identifier: Apache-2.0
"""Two nginx servers share Nchan's channels. Each must count the subscribers of both, and reach them in order.

Nchan finds the master with INFO, and counts with PUBSUB NUMSUB in a script. For Debian's libnginx-mod-nchan."""
import contextlib
import http.client
import itertools
import json
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from common import fail, succeed
from rounds import through_fault

CONFIG = """
load_module /usr/lib/nginx/modules/ngx_nchan_module.so;
daemon off;
pid nginx.pid;
error_log stderr warn;
events {}
http {
  access_log off;
  client_body_temp_path body;
  fastcgi_temp_path fastcgi;
  proxy_temp_path proxy;
  scgi_temp_path scgi;
  uwsgi_temp_path uwsgi;
  upstream store {
    nchan_redis_server 127.0.0.1:%s;
    nchan_redis_accurate_subscriber_count on;
  }
  server {
    listen unix:%s;
    location /publish { nchan_publisher; nchan_channel_id $arg_id; nchan_redis_pass store; }
    location /subscribe { nchan_subscriber eventsource; nchan_channel_id $arg_id; nchan_redis_pass store; }
  }
}
"""
PATIENCE_S = 5
PROBE = "probe"
channels = itertools.count(1)
delivered = 0


class Nginx:
    """The runner ends its processes, and removes its folder."""

    def __init__(self) -> None:
        folder = Path(tempfile.mkdtemp(dir=Path(__file__).parent))
        self.address = str(folder / "http")
        (folder / "nginx.conf").write_text(CONFIG % (sys.argv[2], self.address))
        subprocess.Popen(["/usr/sbin/nginx", "-e", "stderr", "-p", folder, "-c", "nginx.conf"],
                         stdin=subprocess.DEVNULL, stdout=sys.stderr)

    @contextlib.contextmanager
    def request(self, path: str, accept: str, body: str | None = None,
                timeout_s: float = PATIENCE_S) -> Iterator[http.client.HTTPResponse]:
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(timeout_s)
            connection.sock.connect(self.address)
            connection.request("POST" if body else "GET", path, body, {"Accept": accept})
            with connection.getresponse() as response:
                if response.status >= 300:
                    raise ConnectionError(f"HTTP {response.status} for {path}")
                yield response

    def publish(self, channel: int, text: str, timeout_s: float = PATIENCE_S) -> int:
        """Returns the number of subscribers."""
        with self.request(f"/publish?id={channel}", "text/json", text, timeout_s) as response:
            return int(json.load(response)["subscribers"])

    def serves(self) -> bool:
        """Nchan may never forward or answer a request that arrives while it connects, also with Valkey."""
        try:
            return self.publish(0, PROBE, timeout_s=1) == 0
        except OSError:
            return False


def eventually(condition: Callable[[], bool]) -> bool:
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        if condition():
            return True
        time.sleep(0.05)
    return False


def messages(stream: http.client.HTTPResponse) -> Iterator[str]:
    texts = (line.decode().removeprefix("data:").strip() for line in stream if line.startswith(b"data:"))
    return (text for text in texts if text != PROBE)


def broadcast() -> None:
    global delivered
    channel = next(channels)
    with contextlib.ExitStack() as cleanup:
        streams = [cleanup.enter_context(server.request(f"/subscribe?id={channel}", "text/event-stream"))
                   for server in servers * 2]
        # Nchan reports new subscribers to the store from a timer.
        assert eventually(lambda: servers[0].publish(channel, PROBE) == len(streams)), "subscribers are not counted"
        texts = [f"message {number}" for number in range(4)]
        counts = [server.publish(channel, text) for server, text in zip(itertools.cycle(servers), texts)]
        assert set(counts) == {len(streams)}, f"subscriber counts: {counts}"
        for stream in streams:
            received = list(itertools.islice(messages(stream), len(texts)))
            assert received == texts, f"received {received}"
            delivered += len(received)


servers = [Nginx(), Nginx()]
if not all(eventually(server.serves) for server in servers):
    fail("Nchan does not accept messages")
through_fault(broadcast, rounds=10)
succeed(f"messages={delivered}")
