# SPDX-License-Identifier: MIT
"""peerfs metrics: what Prometheus reads, and the installed alert rules."""

import http.client
import json
import os
import re
import shutil
import signal
import subprocess

from devices import PATIENCE, PEERFS, SOURCE, eventually, freeze, pair, read, skip, write
from watching import HOSTILE, Follower, make_conflicts

MANUAL = read(SOURCE + "/man/peerfs-json.5").decode().split(".Sh METRICS")[1]
PROMTOOL = os.environ.get("PEERFS_PROMTOOL", os.path.dirname(PEERFS) + "/promtool")


def promtool(*words, text=None):
    program = shutil.which(PROMTOOL) or shutil.which("promtool")
    if not program:
        skip("no promtool; run scripts/fetch-promtool in the build directory")
    done = subprocess.run([program, *words], input=text, capture_output=True, text=True,
                          check=False, timeout=PATIENCE)
    assert done.returncode == 0, done.stdout + done.stderr


def parse(text):
    pairs = [line.rsplit(" ", 1) for line in text.splitlines() if not line.startswith("#")]
    assert len(dict(pairs)) == len(pairs), "a series is repeated"
    return {series: float(value) for series, value in pairs}


def values(text, name):
    return [value for series, value in parse(text).items() if series.split("{")[0] == name]


def figures_and_hostile_names(make):
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    for device in a, b, c:
        device.run("rename", HOSTILE)
    a.run("create", "2nd_folder-x", a.dir + "2")
    b.run("keep", "docs", "all")
    write(a.path("large"), os.urandom(1 << 20))
    make_conflicts(a, b, ["f"])
    eventually(lambda: 1 in values(a.run("metrics"), "peerfs_folder_keepers_complete"),
               what="a complete keeper")
    b.stop()
    eventually(lambda: sorted(values(a.run("metrics"), "peerfs_member_connected")) == [0, 1],
               what="the end of a session")
    text = a.run("metrics")
    a.run("umount", "2nd_folder-x")
    samples = parse(text)
    assert samples["peerfs_up"] == samples['peerfs_folder_conflicts{folder="docs"}'] == 1
    assert samples['peerfs_folder_files{folder="docs"}'] == 3
    assert samples['peerfs_folder_problems{folder="docs",problem="conflicts",severity="warning"}']
    assert max(values(text, "peerfs_member_sent_bytes_total")) > 1 << 20
    label = 'device="<b>\\"x\\" & \\\\074 $(id)"'
    assert sum(s.startswith("peerfs_member_connected") and label in s for s in samples) == 2
    names = set(re.findall(r"^# TYPE (\w+)", text, re.M))
    assert names == set(re.findall(r"\bpeerfs_\w+", MANUAL))
    promtool("check", "metrics", text=text)


def get(url, path="/metrics", **headers):
    connection = http.client.HTTPConnection(url.split("/")[2], timeout=PATIENCE)
    connection.request("GET", path, headers=headers)
    with connection.getresponse() as reply:
        result = reply.status, reply.read().decode()
    connection.close()
    return result


def served(make):
    """A daemon that is not running, or is frozen, is reported as down."""
    a = make("alpha")
    assert parse(a.run("metrics")) == {"peerfs_up": 0}
    for address in "65536", "x", ":80", "[::1", "[::1]80":
        a.run("metrics", "--listen", address, code=2)
    with Follower(a, "metrics", "--serve") as server:
        url = server.expect("serving").split()[1]
        assert url == "http://127.0.0.1:27183/metrics"
        assert get(url) == (200, a.run("metrics"))
        a.run("metrics", "--listen", "27183", code=1)
        a.create()
        assert parse(get(url)[1])["peerfs_up"] == 1
        assert get(url, Host="localhost:27183")[0] == 200
        assert get(url, Host="127.0.0.1.example.org")[0] == 403 and get(url, "/x")[0] == 404
        pid = a.pid()
        freeze(pid)
        try:
            assert parse(get(url)[1]) == {"peerfs_up": 0}
        finally:
            os.kill(pid, signal.SIGCONT)
        server.process.terminate()
        assert server.process.wait(PATIENCE) == 0


# For each rule: series that make it fire, and series that must not.
DOCS = 'folder="docs"'
RULES = {
    "PeerfsDown": ({"peerfs_up": "0x200"}, {"peerfs_up": "1x197 0 0 0"}),
    "PeerfsError": ({f'peerfs_folder_problems{{{DOCS},severity="error"}}': "1x200"},
                    {f'peerfs_folder_problems{{{DOCS},severity="note"}}': "1x200"}),
    "PeerfsNeedsDecision": ({f'peerfs_folder_problems{{{DOCS},problem="mass_change"}}': "1x200"},
                            {f'peerfs_folder_problems{{{DOCS},problem="paused"}}': "1x200"}),
    "PeerfsTooFewCopies": tuple({f"peerfs_folder_keepers_complete{{{DOCS}}}": complete,
                                 f"peerfs_folder_keeper{{{DOCS}}}": "0x200",
                                 f"peerfs_folder_copies_wanted{{{DOCS}}}": "1x200"}
                                for complete in ("0x200", "0x150 1 0x48")),
    "PeerfsDiskFilling": ({f"peerfs_store_free_bytes{{{DOCS}}}": "500000000x200"},
                          {f"peerfs_store_free_bytes{{{DOCS}}}": "50000000000x200"}),
    "PeerfsMemberAway": tuple({f"peerfs_member_last_seen_timestamp_seconds{{{DOCS}}}": seen}
                              for seen in ("-700000x200", "0x200")),
}


def alert_rules(make):
    a = make("alpha")
    rules = read(SOURCE + "/data/prometheus-alerts.yml").decode()
    assert re.findall(r"alert: (\w+)", rules) == list(RULES)
    tests = [{"interval": "1m",
              "input_series": [{"series": s, "values": v} for s, v in series.items()],
              "promql_expr_test": [{
                  "expr": f'count(ALERTS{{alertname="{name}",alertstate="firing"}})',
                  "eval_time": "200m",
                  "exp_samples": [{"labels": "{}", "value": 1}] if series is cases[0] else []}]}
             for name, cases in RULES.items() for series in cases]
    write(a.home + "/rules.yml", rules.encode())
    write(a.home + "/tests.yml", json.dumps({"rule_files": ["rules.yml"], "tests": tests}).encode())
    promtool("check", "rules", a.home + "/rules.yml")
    promtool("test", "rules", a.home + "/tests.yml")
