# SPDX-License-Identifier: MIT
"""peerfs-s3 against a server that redirects, throttles, fails and lies."""

import contextlib
import email.utils
import random
import tempfile
import threading

import pytest

import s3
from devices import PATIENCE, eventually
from s3_calls import Client, connected, expect
from s3_mock import ETAG, Mock, error, listing, raw, redirect, reply, stall

DATA = random.Random(1).randbytes(400_000)
HTML = b"<!DOCTYPE html><html><body>Please log in</body></html>"

pytestmark = pytest.mark.no_mount


@contextlib.contextmanager
def mocked(**options):
    with Mock() as server, connected(server, **options) as client:
        server.objects["pre/fix/a"] = DATA
        yield server, client
        assert not server.script, "a step of the script was not reached"


def partial(where, body, length=None):
    """Return a response 206 that announces `length` bytes."""
    return (f'HTTP/1.1 206 OK\r\nETag: "1"\r\nContent-Range: bytes {where}\r\n'
            f"Content-Length: {length or len(body)}\r\n\r\n").encode() + body


def requests_are_signed_and_share_a_connection():
    with mocked(env={"AWS_SESSION_TOKEN": "t/+=" * 500}) as (server, client):
        expect(client.put("b", DATA), "OK", requests=1)
        assert expect(client.get("b", 5, 300_000), "OK", requests=1) == DATA[5:300_005]
        expect(client.get("c", 0, 1), "NOENT", requests=1)
        expect(client.remove("a"), "OK", requests=1)
        assert expect(client.list(), "OK", requests=1) == [("b", len(DATA))]
        assert server.connections == 1
        for _, _, headers, _ in server.seen:
            assert headers["x-amz-security-token"] == "t/+=" * 500
            assert s3.SECRET_KEY not in str(headers)


def eight_requests_run_at_once():
    with mocked() as (server, first), contextlib.ExitStack() as stack:
        all_there = threading.Barrier(8, timeout=PATIENCE)
        server.script = [lambda request: (all_there.wait(), request.serve())] * 8
        clients = [stack.enter_context(contextlib.closing(Client(first.directory)))
                   for _ in range(8)]
        for k, client in enumerate(clients):
            client.send("get", "a", offset=k, length=9)
        for k, client in enumerate(clients):
            assert expect(client.receive(), "OK", requests=1) == DATA[k:k + 9]


def virtual_host_addressing():
    with mocked() as (server, client):
        client.set(server, endpoint=f"http://localhost:{server.port}", addressing="virtual")
        assert expect(client.get("a", 0, 4), "OK") == DATA[:4]
        assert expect(client.list(), "OK") == [("a", len(DATA))]
        assert [(path, headers["Host"]) for _, path, headers, _ in server.seen] == [
            (path, f"{server.bucket}.localhost:{server.port}")
            for path in ("/pre/fix/a", "/?list-type=2&prefix=pre%2Ffix%2F")]


def certificate_of_another_host_is_refused():
    with tempfile.TemporaryDirectory() as top:
        s3.make_certificates(top, "DNS:other.example")
        with Mock(certificates=top) as server, connected(server) as client:
            expect(client.put("a", b"1"), "REFUSED", "cannot verify",
                   "no alternative certificate subject name matches", requests=1)
            assert not server.seen


def transient_failures_are_retried():
    def corrupt(request):
        request.body = b"x" + request.body[1:]
        request.serve()

    with mocked() as (server, client):
        for step in (error(500, "InternalError"), error(503, "SlowDown"), reply(502, HTML),
                     reply(429), error(400, "RequestTimeout"), error(409, "OperationAborted"),
                     error(200, "InternalError", headers=ETAG), corrupt,
                     raw(b"HTTP/1.1 200 OK\r\nETa"), raw(b"\0\1garbage\r\n\r\n")):
            server.script = [step]
            server.objects.pop("pre/fix/b", None)
            expect(client.put("b", DATA), "OK", requests=2)
            assert server.objects["pre/fix/b"] == DATA
        server.script = [raw(b"")]  # as if the server had closed the idle connection
        expect(client.put("c", DATA), "OK")
        assert server.objects["pre/fix/c"] == DATA


@pytest.mark.slow(30)
def retries_are_bounded_and_back_off():
    with mocked() as (server, client):
        server.script = [error(500, "InternalError", "disk on fire")] * 10
        expect(client.get("a", 0, 1, seconds=3600), "UNREACHABLE",
               "500 InternalError: disk on fire", requests=10)
        times = [seen[-1] for seen in server.seen]
        for k in range(9):
            assert times[k + 1] - times[k] >= min(0.1 * 2**k, 10) / 2


def retry_after_is_obeyed():
    dates = {"Date": email.utils.formatdate(10**9, usegmt=True),
             "Retry-After": email.utils.formatdate(10**9 + 1, usegmt=True)}
    with mocked() as (server, client):
        for headers in ({"Retry-After": "1"}, dates):
            server.script = [error(503, "SlowDown", headers=headers)]
            expect(client.remove("b"), "OK", requests=2)
            assert server.seen[-1][-1] - server.seen[-2][-1] >= 1
        server.script = [error(503, "SlowDown", headers={"Retry-After": "9" * 18})]
        expect(client.remove("b"), "UNREACHABLE", "limits the rate", requests=1)


def the_servers_time_is_adopted():
    with mocked() as (server, client):
        for server.skew in (7200, -400 * 86400, 0):
            expect(client.put("b", DATA), "OK", requests=2)
            expect(client.get("b", 0, 1), "OK", requests=1)
        server.skew = 2 * 10**9 - int(email.utils.localtime().timestamp())
        server.script = [error(403, "RequestTimeTooSkewed", headers={"Date": None},
                               ServerTime="2033-05-18T03:33:20Z")]
        expect(client.get("b", 0, 1), "OK", requests=2)
        server.script = [error(403, "RequestTimeTooSkewed", headers={"Date": "soon"})]
        expect(client.get("b", 0, 1), "REFUSED", "clocks", requests=1)


def the_region_is_corrected():
    with mocked() as (server, client):
        server.region = "eu-west-3"
        expect(client.list(), "OK", requests=2)
        server.region = "ap-south-1"
        server.script = [error(301, "PermanentRedirect",
                               headers={"x-amz-bucket-region": server.region})]
        expect(client.put("b", DATA), "OK", requests=2)
        expect(client.list(), "OK", requests=1)
        server.script = [error(400, "AuthorizationHeaderMalformed", Region="x\r\nInjected: 1")]
        expect(client.list(), "REFUSED", "--region", requests=1)


def redirects_on_the_same_host_are_followed():
    with mocked() as (server, client), Mock() as other:
        server.script = [redirect(307, other.endpoint)]
        expect(client.put("b", DATA), "OK", requests=2)
        assert other.objects == {"pre/fix/b": DATA}
        expect(client.get("b", 0, 1), "NOENT", requests=1)  # it was temporary

        server.script = [redirect(301, other.endpoint)]
        assert expect(client.list(), "OK", requests=2) == [("b", len(DATA))]
        expect(client.get("b", 0, 1), "OK", requests=1)

        client.set(server)
        server.script = [redirect(307, server.endpoint)] * 6
        expect(client.get("a", 0, 1), "REFUSED", "redirects", requests=6)


def credentials_do_not_follow_unsafe_redirects():
    with tempfile.TemporaryDirectory() as top:
        s3.make_certificates(top, "IP:127.0.0.1,IP:127.0.0.2")
        with Mock(certificates=top) as server, Mock() as plain, \
                Mock("127.0.0.2", top) as stranger, connected(server) as client:
            for origin, words in ((plain.endpoint, "without TLS"),
                                  (stranger.endpoint, "unrelated host"),
                                  (stranger.endpoint.replace("//", "//127.0.0.1@"), "invalid"),
                                  (server.endpoint + "/other-bucket", "another path"),
                                  ("", "another path")):
                server.script = [redirect(307, origin)]
                expect(client.put("a", b"1"), "REFUSED", words, "--endpoint", requests=1)
            assert (plain.connections, stranger.connections) == (0, 0)


def only_no_such_key_means_missing():
    with mocked() as (server, client):
        for step, words in ((reply(404), "not answer like an S3"), (reply(404, HTML), "404"),
                            (error(404, "NoSuchBucket"), "there is no bucket"),
                            (error(403, "NoSuchKey"), "cannot "), (reply(200, HTML), "web console"),
                            (error(403, "AccessDenied"), "permissions"),
                            (error(400, "ExpiredToken"), "expired")):
            server.script = [step] * 3
            for answer in (client.get("a", 0, 9), client.put("a", b"1"), client.remove("a")):
                expect(answer, "REFUSED", words, requests=1)
        server.script = [error(404, "NoSuchKey")] * 3
        expect(client.put("a", b"1"), "REFUSED")
        expect(client.list(), "REFUSED")
        expect(client.remove("a"), "OK")


def a_server_that_ignores_range_yields_the_right_bytes():
    with mocked() as (server, client):
        for step in (reply(200, DATA, ETAG), raw(b'HTTP/1.0 200 OK\r\nETag: "1"\r\n\r\n' + DATA),
                     raw(partial(f"1000-{len(DATA) - 1}/{len(DATA)}", DATA[1000:]))):
            for offset, length in ((1000, 1), (70_001, 200_000), (len(DATA) - 5, 5)):
                server.script = [step]
                got = expect(client.get("a", offset, length), "OK", requests=1)
                assert got == DATA[offset:offset + length]
        server.script = [reply(200, DATA, ETAG)]
        expect(client.get("a", len(DATA) - 5, 6), "DAMAGED", requests=1)


def short_or_misplaced_data_is_read_again():
    size, junk = len(DATA), bytes(300_000)
    with mocked() as (server, client):
        for step in (raw(partial(f"10-300009/{size}", junk[:200_000], 300_000)),
                     raw(partial(f"10-19/{size}", junk[:10])),
                     raw(partial(f"11-300010/{size}", junk)), raw(partial("nonsense", junk)),
                     raw(b'HTTP/1.0 200 OK\r\nETag: "1"\r\n\r\n' + junk[:99]),
                     reply(206, junk, ETAG),
                     reply(200, bytes(size), {**ETAG, "Content-Encoding": "gzip"})):
            server.script = [step]
            assert expect(client.get("a", 10, 300_000), "OK", requests=2) == DATA[10:300_010]


@pytest.mark.slow(20)
def a_stalled_transfer_is_repeated_or_times_out():
    with mocked() as (server, client):
        server.script = [stall(partial(f"0-299999/{len(DATA)}", bytes(200_000), 300_000))]
        assert expect(client.get("a", 0, 300_000), "OK", requests=2) == DATA[:300_000]
        server.script = [stall()]
        expect(client.put("b", b"1", seconds=1.9), "TIMEDOUT", "did not answer in time")
        eventually(lambda: server.abandoned == 2, what="both connections to be closed")


def a_caller_that_goes_away_ends_its_request():
    with mocked() as (server, first):
        client = Client(first.directory)
        server.script = [stall()]
        client.send("put", "b", seconds=3600)
        eventually(lambda: server.seen, what="the request")
        client.process.kill()
        client.close()
        eventually(lambda: server.abandoned, PATIENCE / 2, "the connection to be closed")
        assert len(server.seen) == 1


def listings_are_paged():
    with mocked() as (server, client):
        names = sorted(f"n/{k}" for k in range(25))
        server.page_size = 4
        server.objects = {"pre/fix/" + name: b"12" for name in names}
        server.objects.update({f"pre/fix/n/1{k}.Foreign": b"" for k in "ABCDEFGHI"})
        server.script = [lambda request: request.serve(), error(503, "SlowDown")]
        assert expect(client.list("n/"), "OK", requests=10) == [(name, 2) for name in names]


def doubtful_listings_fail():
    good = listing([("pre/fix/a", 1), ("pre/fix/b", 2)])
    with mocked() as (server, client):
        for body in (b"", HTML, good[:-1], good.replace(b"false", b"true"),
                     listing([("elsewhere/a", 1)]), listing([("pre/fix/a", -1)])):
            server.script = [reply(200, body)] * 2
            expect(client.list(), "UNREACHABLE", "invalid listing", requests=2)
        server.script = [reply(200, good + b" " * (9 << 20))]
        expect(client.list(), "UNREACHABLE", "too long", requests=1)
        for pages in ([listing([("pre/fix/" + name, 1)], name) for name in "abab"],
                      [listing([("pre/fix/a", 1)], "next"), good], [listing([], "same")] * 2):
            server.script = [reply(200, page) for page in pages]
            expect(client.list(), "UNREACHABLE", "repeats itself or does not end")


def the_servers_text_is_safe_to_show():
    token = "session-token-" + "0123456789" * 9
    with mocked(env={"AWS_SESSION_TOKEN": token}) as (server, client):
        server.script = [error(403, "Odd", "a\x9b2J\nb\u202e" + "c" * 999)]
        answer = client.remove("a")
        expect(answer, "REFUSED", "403 Odd: a??2J?b???ccc")
        assert answer.problem.endswith("Check the permissions of the access key.")
        server.script = [error(403, "Odd", "a\x1b[2J")]  # XML does not allow this character
        expect(client.remove("a"), "REFUSED", "(403 Odd)")
        for secret in (token, s3.SECRET_KEY, s3.ACCESS_KEY):
            server.script = [error(403, "Odd", "you sent " + secret[3:])]
            expect(client.remove("a"), "REFUSED", "(HTTP status 403)")
