"""What is special to Python. The conformance suite tests the rest."""

import asyncio
import http.server
import json
import os
import pathlib
import random
import socket
import threading
import time

import pytest

import holdfast
from holdfast._formats import fence_name, key_name
from holdfast._runtime import ThreadRuntime, run_blocking
from holdfast._sidecar import Request, Response, Sidecar, parse_response


class GrantingHandler(http.server.BaseHTTPRequestHandler):
    """Grants each key for a second. The id of the lease is the port of the connection, and so is the token."""

    protocol_version = "HTTP/1.1"

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        token = int(self.path.split("/")[3]) if "/leases/" in self.path else self.client_address[1]
        body = json.dumps({"leaseId": str(token), "fencingToken": token, "validForMs": 1000})
        self.wfile.write(f"HTTP/1.1 200 OK\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    do_DELETE = do_POST


@pytest.fixture
def url():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), GrantingHandler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def test_formats_match_the_vectors():
    vectors = json.loads((pathlib.Path(__file__).parents[2] / "conformance/vectors.json").read_bytes())
    for each in vectors["keys"]:
        assert key_name(each["key"]) == each["name"]
        assert fence_name("orders", each["name"], 0) == each["fence"]
        assert {of: holdfast.shard_of(each["key"], int(of)) for of in each["shards"]} == each["shards"]
    for each in vectors["ids"]:
        assert holdfast.shard_of(each["id"], each["of"]) == each["shard"]
    for each in vectors["fences"]:
        assert fence_name(each["lock"], each["key"], each["slot"]) == each["fence"]


def test_only_a_whole_response_is_parsed():
    seeded = random.Random(54)
    for _ in range(200):
        fields = {"detail": "".join(seeded.choices(["\r\n", "ä", "content-length: 1", '"'], k=seeded.randrange(9)))}
        body = json.dumps(fields, ensure_ascii=False).encode()
        headers = seeded.sample([b"x-content-length: 1\r\n", b"Content-Length: %d\r\n" % len(body), b"a: b\r\n"], 3)
        whole = b"HTTP/1.1 409 Conflict\r\n" + b"".join(headers) + b"\r\n" + body
        assert parse_response(whole) == (409, fields)
        assert not any(parse_response(whole[:end]) for end in range(len(whole)))


def test_wrong_calls_say_what_to_do(url):
    client = holdfast.Client(url)
    blocks = [client.key("orders", key) for key in ("", True, 7.5, None, "\ud83d")]
    blocks += [client.key("orders", "a", wait=wait) for wait in (None, "5", -1)]
    for block in [*blocks, client.key("orders", "a", keep_for=0), client.keys("orders", "ab"), client.leader("")]:
        with pytest.raises(holdfast.HoldfastError, match=r"; (use|pass|name) "), block:
            pass
    with pytest.raises(holdfast.HoldfastError, match="use AsyncClient"):
        client.run_shards("outbox", asyncio.sleep)
    with pytest.raises(holdfast.HoldfastError, match="write it as"):
        holdfast.Client("localhost:4040")


def test_forked_process_has_its_own_connections_and_renewals(url):
    client = holdfast.Client(url)
    with client.key("orders", "parent") as parent:
        if (child := os.fork()) == 0:
            try:
                with client.key("orders", "child") as lease:
                    lease.sleep(1.2)
                os._exit(lease.fencing_token == parent.fencing_token)
            finally:
                os._exit(2)
        assert os.waitpid(child, 0)[1] == 0


def test_blocked_event_loop_loses_the_lease_and_leaves_no_cancellation(url):
    async def main():
        with pytest.raises(holdfast.LeaseLostError, match="this process was blocked"):
            async with holdfast.AsyncClient(url).key("orders", "a"):
                time.sleep(1)
        await asyncio.sleep(0.01)

    asyncio.run(main())


def test_outer_timeout_stays_a_timeout_on_each_event_loop(url):
    client = holdfast.AsyncClient(url)

    async def main():
        async with asyncio.timeout(0.1), client.key("orders", "a"):
            await asyncio.sleep(10)

    for _ in range(2):
        with pytest.raises(TimeoutError):
            asyncio.run(main())


def test_only_a_missing_sidecar_is_blamed_on_the_label():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        sidecar = Sidecar(f"http://127.0.0.1:{silent.getsockname()[1]}", ThreadRuntime())
        assert "it may lack CPU" in run_blocking(sidecar.send(Request("GET", "/"), 0.05)).body["detail"]

    assert "the label holdfast.dev/inject" in run_blocking(sidecar.send(Request("GET", "/"))).body["detail"]


def test_missing_route_is_blamed_on_the_sidecars_version():
    assert "too old" in str(Response(404, {"code": "NoSuchPath", "detail": "any"}, 0).error())
