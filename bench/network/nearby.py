#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""nearby - what it costs that contents are on other devices, beside plain TCP and other tools

Prints lines "name value unit" for bench/report.py, and lines "# " with ratios of medians and their
aims.  Needs root, /dev/fuse, and in BUILD peerfs, peerfsd, bench/network/delay and bench/machine/machine_calls.
Hosts are network namespaces on a bridge; a rate (TBF, Mbit/s) limits what a host sends, a delay
(bench/network/delay, ms) is added to the round trip; 0 is none, and neither of them is "loopback".  TCP has
its defaults and an MTU of 1,500.  Cold means absent at the reader: sources have their bytes in
memory.  Nothing is left afterwards, however the run ends.
"""

import argparse
import collections
import contextlib
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import threading
import time

BENCH = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(BENCH / d) for d in (".", "lib", "sync")]
import hosts
from hosts import MIB, PATIENCE, PAYLOAD, Sshfs, Syncthing, Tcp, stamp, timed
from pair import show, wait_for
from report import gather, median, quantile
from trust import processor

CHUNK, FRAME, SMALL, EDIT = 96 << 10, 64 << 10, 16 << 10, 4 << 10
VERIFYING = "blake2b-256-96K", "xchacha20poly1305-open-96K"
VALUES = collections.defaultdict(list)


def note(name, value, unit):
    VALUES[name].append(value)
    show(name, value, unit)


def mid(name):
    return median(VALUES[name])


def tell(what, value, aim=None):
    print(f"# {what}: {value:.4g}" + (f", aim {aim}" if aim else ""), flush=True)


def ratio(name, reference, aim=None):
    """Silent if one of them was not measured."""
    if VALUES[name] and VALUES[reference]:
        tell(f"{name} / {reference}", mid(name) / mid(reference), aim)


def rate(name, size, seconds):
    note(name, size * 8e-6 / seconds, "Mbit/s")


def costs(lab):
    """ns a byte of the library calls on a fetched byte's way, on this machine and now."""
    done = subprocess.run([lab.build / "bench/machine/machine_calls"], check=True, text=True,
                          stdout=subprocess.PIPE)
    found = gather(done.stdout.splitlines())
    for name in VERIFYING:
        note(name, found[name][1][0], "ns/B")


def scattered(lab, number, size):
    """Files in a directory each, in no order: reading one gives no reason to fetch another."""
    names = [lab.file(f"{k:06d}/f", size) for k in range(number)]
    random.shuffle(names)
    return names


def peek(path, size):
    """Milliseconds from before open() until read() has returned."""
    begun = time.monotonic()
    with open(path, "rb", buffering=0) as f:
        if len(f.read(size)) != size:
            sys.exit(f"{path}: a short read")
        return (time.monotonic() - begun) * 1000


def first(o, lab):
    """the first byte of an absent file, beside a round trip and a chunk's verification"""
    costs(lab)
    verifying = sum(map(mid, VERIFYING)) * CHUNK / 1e6
    names, server = scattered(lab, o.samples, o.kib << 10), lab.host()
    folder = lab.folder(server)
    for delay in o.delays:
        near, client, at = lab.host(), lab.host(delay), f"{delay:g}ms"
        tcp, sshfs = Tcp(server, client), lab.tool(Sshfs, near, client)
        with folder.readers(client) as (reader,), tcp.connect() as s, \
                sshfs.mounted() if sshfs else contextlib.nullcontext() as other:
            for name in names:
                if reader.status(reader.mount / name)["local"]:
                    sys.exit(f"nearby: {name} was fetched before it was read")
                note(f"tcp-byte-{at}", timed(tcp.ask, s, 1) * 1000, "ms")
                note(f"tcp-chunk-{at}", timed(tcp.ask, s, CHUNK) * 1000, "ms")
                if other:
                    note(f"sshfs-{at}", peek(other / name, 1), "ms")
                note(f"peerfs-{at}", peek(reader.mount / name, 1), "ms")
                time.sleep(0.02 + delay / 1000)  # for what was read ahead
        note(f"allowed-{at}", mid(f"tcp-byte-{at}") + verifying + 0.5, "ms")
        ratio(f"peerfs-{at}", f"allowed-{at}", "at most 1")
        ratio(f"peerfs-{at}", f"tcp-chunk-{at}")
        ratio(f"peerfs-{at}", f"sshfs-{at}")


@contextlib.contextmanager
def second_half(name, host, size):
    """Notes the rate at which the host receives from a half to nine tenths of so many bytes."""
    def watch():
        while not over.wait(0.01):
            looks.append((time.monotonic(), host.traffic()[1] - before))

    looks, over, before = [], threading.Event(), host.traffic()[1]
    thread = threading.Thread(target=watch)
    thread.start()
    yield
    over.set()
    thread.join()
    looks = [look for look in looks if 0.5 <= look[1] / size <= 0.9]
    if len(looks) > 1:
        rate(f"{name}-steady", looks[-1][1] - looks[0][1], looks[-1][0] - looks[0][0])


def link(o, lab):
    """the share of a link that one peer fills, at several delays, beside 1 and 4 streams of TCP

    Of the whole transfer, and "steady": once TCP has found its pace, by the reader's interface.
    The link is what is left of the rate after the headers of Ethernet, IP and TCP.
    """
    size, server = o.mib * MIB, lab.host()
    name = lab.file("large", size)
    folder = lab.folder(server)
    server.limit(o.rate, o.queue)
    note("link-payload", o.rate * PAYLOAD, "Mbit/s")
    for delay in o.delays:
        client, at = lab.host(delay), f"{delay:g}ms"
        tcp = Tcp(server, client)
        with tcp.connect() as s:
            note(f"round-trip-{at}", median([timed(tcp.ask, s, 1) for _ in range(5)]) * 1000, "ms")
        for _ in range(o.rounds):
            for streams in 1, 4:
                with second_half(f"tcp{streams}-{at}", client, size):
                    rate(f"tcp{streams}-{at}", size, tcp.transfer(size, streams))
            for way in o.by:
                with folder.readers(client) as (reader,), second_half(f"{way}-{at}", client, size):
                    rate(f"{way}-{at}", size, timed(getattr(reader, way), name))
        for streams in 1, 4:
            ratio(f"tcp{streams}-{at}", "link-payload")
            ratio(f"tcp{streams}-{at}-steady", "link-payload")
        for way in o.by:
            ratio(f"{way}-{at}", "link-payload", "over 0.95")
            ratio(f"{way}-{at}-steady", "link-payload")
            ratio(f"{way}-{at}", f"tcp4-{at}")


def relay(o, lab):
    """the share of a link that a read fills through a member in the middle

    All three hosts have the rate.  The delay is on the links of the holder and the reader.
    """
    size, holder_host, middle_host = o.mib * MIB, lab.host(o.delay), lab.host()
    client = lab.host(o.delay)
    for one, other in (holder_host, client), (client, holder_host):
        one.run("ip", "route", "add", "blackhole", other.address)
    folder = lab.folder(middle_host)
    holder = folder.join(holder_host)
    shutil.copy(lab.plain / lab.file("large", size), holder.mount)
    holder.cli("wait", holder.mount, "--pushed")
    for host in holder_host, middle_host, client:
        host.limit(o.rate, o.queue)
    note("link-payload", o.rate * PAYLOAD, "Mbit/s")
    for way in o.by * o.rounds:
        reader = folder.join(client)
        wait_for("the file", (reader.mount / "large").exists)
        os.sync()
        with second_half(way, client, size):
            rate(way, size, timed(getattr(reader, way), "large"))
        folder.only([folder.source, holder])
        shutil.rmtree(reader.home)
    for way in o.by:
        ratio(way, "link-payload", "over 0.9")


def sources(o, lab):
    """one reader and k keepers with a limited uplink each; the same with a slow one more"""
    size, counts, client = o.mib * MIB, sorted({1, *o.sources}), lab.host()
    name = lab.file("large", size)
    folder = lab.folder(lab.host())
    *fast, slow = [folder.source] + [folder.join(lab.host()) for _ in range(counts[-1])]
    folder.rest()
    for device in *fast, slow:
        device.cli("keep", device.mount, "all")
        device.fetch(name)
    with folder.readers(client) as (reader,):
        reader.cli("wait", reader.mount, "--copies", len(fast) + 1)
    for device in *fast, slow:
        device.host.limit(o.slow if device is slow else o.rate, o.queue)
    cases = {str(k): fast[:k] for k in counts}
    cases.update({f"{k}+slow": fast[:k] + [slow] for k in (1, counts[-1])})
    tcp = Tcp(folder.source.host, client)
    for _ in range(o.rounds):
        rate("tcp-1", size, tcp.transfer(size))
        for case, devices in cases.items():
            folder.only(devices)
            for way in o.by:
                with folder.readers(client) as (reader,):
                    rate(f"{way}-{case}", size, timed(getattr(reader, way), name))
    for way in o.by:
        ratio(f"{way}-1", "tcp-1")
        for k in counts[1:]:
            ratio(f"{way}-{k}", f"{way}-1", f"at least {0.9 * k:g}")
        for k in sorted({1, counts[-1]}):
            ratio(f"{way}-{k}+slow", f"{way}-{k}", "at least 1")


def swarm(o, lab):
    """many receivers fetch one file from a source with a limited uplink, beside one alone"""
    size, server = o.mib * MIB, lab.host()
    name = lab.file("large", size)
    folder, clients = lab.folder(server), [lab.host() for _ in range(o.receivers)]
    server.limit(o.rate, o.queue)
    for client in clients:
        client.limit(o.receiver_rate, o.queue)
    tcp = Tcp(server, clients[0])
    for _ in range(o.rounds):
        note("tcp", tcp.transfer(size), "s")
        for case, some in ("one", clients[:1]), ("all", clients):
            with folder.readers(*some) as readers:
                sent, begun = server.traffic()[0], time.monotonic()
                if any([p.wait() for p in [reader.fetching(name) for reader in readers]]):
                    sys.exit("nearby: peerfs fetch failed")
                note(case, time.monotonic() - begun, "s")
                note(f"{case}-source-sent", (server.traffic()[0] - sent) / size, "copies")
                note(f"{case}-receivers-served", sum(r.served() for r in readers) / size, "copies")
    ratio("one", "tcp")
    tell("copies that the source sent", mid("all-source-sent"), "under 1.3")
    ratio("all", "one", "at most 1.3")


def demand(o, lab):
    """reads of 16 KiB while a fetch fills the link, and while nothing does; plain TCP likewise"""
    server, client = lab.host(), lab.host(o.delay)
    large, names = lab.file("large", o.mib * MIB), scattered(lab, 2 * o.samples, SMALL)
    folder, tcp = lab.folder(server), Tcp(server, client)
    server.limit(o.rate, o.queue, burst=max(4096, int(o.rate * 25)))  # 0.2 ms of the wire

    def sample(name, some, how, going=lambda: True):
        waits, sent, begun = [], server.traffic()[0], time.monotonic()
        for one in some:
            time.sleep(random.uniform(0, 0.01))
            waits.append(how(one))
            if not going():
                print(f"# {name}: the fetch ended after {len(waits)} samples: more --mib")
                break
        note(f"{name}-median", median(waits), "ms")
        note(f"{name}-p99", quantile(waits, 0.99), "ms")
        rate(f"{name}-load", server.traffic()[0] - sent, time.monotonic() - begun)

    def filled():
        """Until the transfer is past its beginning."""
        enough = server.traffic()[0] + o.rate * 125_000 * (0.3 + o.delay / 100)
        wait_for("the transfer", lambda: server.traffic()[0] > enough, pause=0.01)

    for _ in range(o.rounds):
        with tcp.connect() as s:
            sample("tcp-idle", range(o.samples), lambda _: timed(tcp.ask, s, SMALL) * 1000)
            with tcp.filling():
                filled()
                sample("tcp-busy", range(o.samples), lambda _: timed(tcp.ask, s, SMALL) * 1000)
        with folder.readers(client) as (reader,):
            sample("peerfs-idle", names[::2], lambda name: peek(reader.mount / name, SMALL))
            fetch = reader.fetching(large)
            filled()
            sample("peerfs-busy", names[1::2], lambda name: peek(reader.mount / name, SMALL),
                   lambda: fetch.poll() is None)
            fetch.kill()
            fetch.wait()
    for who, aim in ("tcp", None), ("peerfs", "under 1"):
        note(f"{who}-allowed", 1.5 * mid(f"{who}-idle-p99") + FRAME * 8e-3 / o.rate, "ms")
        tell(f"{who}: share of the link in use", mid(f"{who}-busy-load") / o.rate)
        ratio(f"{who}-busy-p99", f"{who}-allowed", aim)


def cats(where, names, readers):
    """Files a second."""
    begun = time.monotonic()
    running = [subprocess.Popen(["cat", *names[k::readers]], cwd=where, stdout=subprocess.DEVNULL)
               for k in range(readers)]
    if any([p.wait() for p in running]):
        sys.exit(f"nearby: cat in {where} failed")
    return len(names) / (time.monotonic() - begun)


def small(o, lab):
    """many absent files of 16 KiB: as the directory lists them, at random, and far away"""
    for k in range(o.files):
        lab.file(f"d/f{k:06d}", SMALL)
    server, near, far = lab.host(), lab.host(), lab.host(o.delay)
    folder = lab.folder(server)
    others = {client: lab.tool(Sshfs, lab.host(), client) for client in (near, far)}
    for _ in range(o.rounds):
        for case, client, readers in ("order", near, 1), ("random", near, o.readers), \
                ("far", far, 1):
            def listed(mount):
                names = os.listdir(mount / "d")
                assert len(names) == o.files
                return random.sample(names, len(names)) if case == "random" else names

            with folder.readers(client) as (reader,):
                names = listed(reader.mount)
                note(f"peerfs-{case}", cats(reader.mount / "d", names, readers), "/s")
            if others[client]:
                with others[client].mounted() as mount:
                    names = listed(mount)[:o.sshfs_files if client is far else None]
                    note(f"sshfs-{case}", cats(mount / "d", names, readers), "/s")
    for case in "order", "random":
        tell(f"peerfs-{case}, files a second", mid(f"peerfs-{case}"), "3000")
        ratio(f"peerfs-{case}", f"sshfs-{case}")
    ratio("peerfs-far", "sshfs-far", "over 20")


def change(path, at, new, insert):
    """In place; an insertion writes all that follows anew, as programs have to."""
    with open(path, "r+b", buffering=0) as f:
        if insert:
            for end in range(os.fstat(f.fileno()).st_size, at, -MIB):
                begin = max(at, end - MIB)
                os.pwrite(f.fileno(), os.pread(f.fileno(), end - begin, begin), begin + len(new))
        os.pwrite(f.fileno(), new, at)


def edit(o, lab):
    """4 KiB overwritten and inserted in a large file that the peer has, beside Syncthing

    Timed until the peer has all of the new version: from close(), and from the cut, which is known
    to within one call of "peerfs status".  Syncthing is told to look at once.
    """
    server, client = lab.host(), lab.host()
    name = lab.file("large", o.mib * MIB)
    folder = lab.folder(server)
    reader = folder.join(client)
    folder.rest()
    reader.fetch(name)
    syncthing = lab.tool(Syncthing, server, client)
    shared = syncthing.share(name) if syncthing else None
    for host in server, client:
        host.limit(o.rate, o.queue)

    def by_peerfs(case, arrived):
        wait_for("the cut", lambda: arrived() or not folder.source.folder()["files_unsealed"],
                 PATIENCE, 0)
        cut = time.monotonic()
        wait_for("the new version", arrived, PATIENCE, 0.0005)
        reader.fetch(name)
        note(f"peerfs-{case}-after-cut", time.monotonic() - cut, "s")

    def by_syncthing(_, arrived):
        syncthing.scan(shared)
        wait_for("Syncthing's new version", arrived, PATIENCE)

    ways = [("peerfs", folder.source.mount, reader.mount, by_peerfs, folder.rest)]
    if shared:
        ways.append(("syncthing", shared.here, shared.there, by_syncthing, shared.rest))
    for _ in range(o.rounds):
        for case in "overwrite", "insert":
            at, new = o.mib * MIB // 2 + random.randrange(-MIB, MIB) // 4, os.urandom(EDIT)
            for who, here, there, carry, rest in ways:
                rest()
                os.sync()
                before = sum(client.traffic())
                note(f"{who}-{case}-writing", timed(change, here / name, at, new, case == "insert"),
                     "s")
                note(f"{who}-{case}-after-close",
                     timed(carry, case, lambda: stamp(there / name) == stamp(here / name)), "s")
                with open(there / name, "rb") as f:
                    if os.pread(f.fileno(), EDIT, at) != new:
                        sys.exit(f"nearby: {who}'s peer has other bytes")
                note(f"{who}-{case}-wire", (sum(client.traffic()) - before) / 1024, "KiB")
    for case in "overwrite", "insert":
        tell(f"{case}, KiB on the wire", mid(f"peerfs-{case}-wire"), "under 512")
        tell(f"{case}, s after the cut", mid(f"peerfs-{case}-after-cut"), "under 0.15")
        ratio(f"syncthing-{case}-after-close", f"peerfs-{case}-after-close", "100")
        ratio(f"syncthing-{case}-wire", f"peerfs-{case}-wire")


def made_up(where, number):
    """A project of autoconf and automake, with so many sources and as many headers."""
    def noise():
        return os.urandom(24).hex()

    where.mkdir()
    for k in range(number):
        (where / f"m{k}.h").write_text("".join(f"int m{k}_{i}(int x);\n" for i in range(20)))
        (where / f"m{k}.c").write_text(
            f'#include <stdio.h>\n#include "m{k}.h"\n#include "m{k // 2}.h"\n' +
            "".join(f'int m{k}_{i}(int x)\n{{\n\treturn printf("{noise()} %d", x);\n}}\n'
                    for i in range(20)) + ("" if k else "int main(void)\n{\n\treturn 0;\n}\n"))
    (where / "configure.ac").write_text(
        "AC_INIT([p], [1])\nAM_INIT_AUTOMAKE([foreign])\nAC_PROG_CC\nAC_CHECK_HEADERS([fcntl.h])\n"
        "AC_CHECK_FUNCS([pread])\nAC_CONFIG_FILES([Makefile])\nAC_OUTPUT\n")
    (where / "Makefile.am").write_text(
        "bin_PROGRAMS = p\np_SOURCES = " + " ".join(f"m{k}.c" for k in range(number)) + "\n")
    hosts.run("autoreconf", "-i", str(where))
    shutil.rmtree(where / "autom4te.cache")
    return where


def build(o, lab):
    """configure && make where all sources are absent, and on the same mount where all are there"""
    def make(where):
        subprocess.run("./configure && make", shell=True, cwd=where, check=True,
                       stdout=subprocess.DEVNULL)

    project = o.project or made_up(lab.top / "project", o.files)
    for k in range(o.rounds):
        for case in "cold", "warm":
            shutil.copytree(project, lab.plain / f"{case}{k}")
    server, client = lab.host(), lab.host(o.delay)
    folder = lab.folder(server)
    for host in server, client:
        host.limit(o.rate, o.queue)
    for k in range(o.rounds):
        note("native", timed(make, lab.plain / f"cold{k}"), "s")  # and the compiler is in memory
        with folder.readers(client) as (reader,):
            note("cold", timed(make, reader.mount / f"cold{k}"), "s")
            for path in (reader.mount / f"warm{k}").rglob("*"):
                if path.is_file():
                    path.read_bytes()
            folder.rest()
            note("warm", timed(make, reader.mount / f"warm{k}"), "s")
    ratio("cold", "warm", "at most 1.2")
    ratio("warm", "native")


def hang(o, lab):
    """ls -lR, df, stat and a local read, while reads wait for a peer that is stopped and while none do"""
    names = [lab.file(f"d/f{k:06d}", SMALL) for k in range(o.files)]
    folder = lab.folder(lab.host())

    def sample(case, mount):
        for name, *command in (("ls", "ls", "-lR", mount), ("df", "df", mount),
                               ("stat", "stat", "--cached=never", mount / names[0]),
                               ("read", "dd", "status=none", "iflag=direct", f"if={mount}/near", "bs=1M")):
            for _ in range(o.samples):
                note(f"{name}-{case}", timed(lambda: subprocess.run(
                    command, stdout=subprocess.DEVNULL, check=True)) * 1000, "ms")

    with folder.readers(lab.host()) as (reader,), contextlib.ExitStack() as ends:
        (reader.mount / "near").write_bytes(os.urandom(SMALL))
        sample("calm", reader.mount)
        pid = folder.source.status()["pid"]
        os.kill(pid, signal.SIGSTOP)
        ends.callback(os.kill, pid, signal.SIGCONT)
        for name in names:
            threading.Thread(target=peek, args=(reader.mount / name, SMALL), daemon=True).start()
        wait_for("the parked reads", lambda: reader.folder()["reads_waiting"] >= o.files)
        sample("parked", reader.mount)
        ends.close()
        wait_for("their end", lambda: threading.active_count() == 1)
    for name in "ls", "df", "stat", "read":
        tell(f"{name}, the slowest, ms", max(VALUES[f"{name}-parked"]), "under 50")
        ratio(f"{name}-parked", f"{name}-calm")


def roam(o, lab):
    """from a new address until a waiting read completes, or an idle device sees a new file"""
    names, client = scattered(lab, o.samples, SMALL), lab.host(o.delay)
    folder, numbers = lab.folder(lab.host()), iter(range(100, 250))

    def leave():
        client.run("ip", "address", "flush", "dev", "eth0")

    def arrive():
        client.run("ip", "address", "add", f"{lab.net.address(next(numbers))}/24", "dev", "eth0")

    with folder.readers(client) as (reader,):
        for k, name in enumerate(names):
            leave()
            waiting = subprocess.Popen(["cat", reader.mount / name], stdout=subprocess.DEVNULL)
            time.sleep(o.seconds)
            arrive()
            note("read", timed(waiting.wait) * 1000, "ms")
            if waiting.returncode:
                sys.exit("nearby: the waiting read failed")
            time.sleep(o.seconds)  # until the session is quiet
            leave()
            arrive()
            new = f"new{k}"
            (folder.source.mount / new).touch()
            note("idle", timed(wait_for, "the new file", (reader.mount / new).exists) * 1000, "ms")
    for case in "read", "idle":
        tell(f"{case}, the slowest, ms", max(VALUES[case]), "under 3000")


def sleeps(pid):
    """How often each thread has gone to sleep, and so was woken."""
    found = collections.Counter()
    for path in pathlib.Path(f"/proc/{pid}/task").glob("*/status"):
        with contextlib.suppress(OSError):
            found[path] = int(path.read_text().split("\nvoluntary_ctxt_switches:")[1].split()[0])
    return found


def idle(o, lab):
    """processor time and wake-ups of each daemon, all its threads, while nothing happens"""
    folder = lab.folder(lab.host())
    for k in range(o.files):
        where = folder.source.mount / f"d{k // 1000}"
        if k % 1000 == 0:
            where.mkdir()
        (where / f"f{k}").write_bytes(b"%d\n" % k)
    for _ in range(o.peers - 1):
        folder.join(lab.host())
    folder.rest()
    pids = [device.status()["pid"] for device in folder.running]
    time.sleep(o.settle)
    before = [(processor(pid), sleeps(pid)) for pid in pids]
    time.sleep(o.seconds)
    for pid, (spent, slept) in zip(pids, before):
        note("processor", (processor(pid) - spent) / o.seconds * 100, "%")
        note("wake-ups", sum((sleeps(pid) - slept).values()) / o.seconds * 60, "/min")
    tell("per cent of a core, the busiest daemon", max(VALUES["processor"]), "under 0.5")
    note("wake-ups-per-peer", max(VALUES["wake-ups"]) / (o.peers - 1), "/min")
    tell("its wake-ups a minute, for each of its peers", mid("wake-ups-per-peer"), "at most 2")


def pack_bytes(packs):
    total = 0
    for entry in os.scandir(packs):
        with contextlib.suppress(FileNotFoundError):
            total += entry.stat().st_blocks * 512
    return total


def read_and_watch(name, reader, directory, size):
    """Read a directory's files, and note the speed and the peak size of the packs."""
    def watch():
        while not over.wait(0.02):
            sizes.append(pack_bytes(packs))

    packs, sizes, over = pathlib.Path(reader.folder()["store"], "packs"), [0], threading.Event()
    names = os.listdir(reader.mount / directory)
    thread = threading.Thread(target=watch)
    thread.start()
    seconds = len(names) / cats(reader.mount / directory, names, 1)
    over.set()
    thread.join()
    rate(name, size, seconds)
    note(f"{name}-peak", max(*sizes, pack_bytes(packs)) / MIB, "MiB")
    return packs


def cache(o, lab):
    """reading ten times cache_size, as one file and as many, beside the same read without a limit"""
    limit, server, client = o.mib * MIB // 10, lab.host(), lab.host()
    lab.file("one/large", o.mib * MIB)
    for k in range((o.mib << 10) // o.kib):
        lab.file(f"many/{k:06d}", o.kib << 10)
    folder = lab.folder(server)
    folder.source.cli("keep", "bench", "all")
    note("allowed", (limit + max(limit / 10, 16 * MIB)) / MIB, "MiB")
    for _ in range(o.rounds):
        for shape in "one", "many":
            for kind, size in ("unlimited", "any"), ("limited", f"{limit}B"):
                with folder.readers(client) as (reader,):
                    reader.cli("config", "set", "folder.bench.cache_size", size)
                    reader.cli("wait", "--copies", "1")
                    packs = read_and_watch(f"{shape}-{kind}", reader, shape, o.mib * MIB)
                    if kind == "limited":
                        note(f"{shape}-return", timed(
                            wait_for, "cache_size", lambda: pack_bytes(packs) <= limit), "s")
                        note(f"{shape}-left", pack_bytes(packs) / MIB, "MiB")
                    note(f"{shape}-{kind}-fetched", reader.folder()["piece_bytes"] / MIB, "MiB")
    for shape in "one", "many":
        ratio(f"{shape}-limited", f"{shape}-unlimited", "at least 0.85")
        tell(f"{shape}: peak / allowed", max(VALUES[f"{shape}-limited-peak"]) / mid("allowed"),
             "at most 1")


def several(kind):
    def comma_separated(text):
        return [kind(word) for word in text.split(",")]
    return comma_separated


def among(*words):
    return several(lambda word: words[words.index(word)])


OPTIONS = {
    "rounds": (int, "how often each is measured"),
    "samples": (int, "reads of each kind"),
    "mib": (int, "size of the large file"),
    "kib": (int, "size of each file"),
    "files": (int, "how many files"),
    "sshfs_files": (int, "how many of them sshfs reads far away"),
    "readers": (int, "processes that read at random"),
    "rate": (float, "Mbit/s"),
    "slow": (float, "Mbit/s of the slow source"),
    "receiver_rate": (float, "Mbit/s that a receiver may send"),
    "queue": (float, "ms of queue before a limited link"),
    "delay": (float, "ms"),
    "delays": (several(float), "ms, with commas"),
    "sources": (several(int), "how many, with commas"),
    "receivers": (int, "how many"),
    "peers": (int, "how many devices"),
    "by": (among("read", "fetch"), "read (through the mount), fetch (the command), or both"),
    "without": (among("syncthing", "sshfs"), "tools to leave out, with commas"),
    "project": (pathlib.Path, "sources with a configure, instead of made-up ones"),
    "settle": (float, "seconds before the measurement"),
    "seconds": (float, "of the measurement"),
}
FIGURES = {
    first: dict(samples=50, kib=1024, delays="0,20,100", without=()),
    link: dict(rounds=3, mib=2048, rate=1000, queue=20, delays="0.2,20,100", by="read,fetch"),
    relay: dict(rounds=3, mib=512, rate=200, queue=20, delay=20, by="read,fetch"),
    sources: dict(rounds=3, mib=512, rate=200, slow=10, queue=20, sources="2,4", by="read,fetch"),
    swarm: dict(rounds=3, mib=1024, rate=200, receiver_rate=0, queue=20, receivers=8),
    demand: dict(rounds=3, mib=1024, rate=200, queue=20, delay=0, samples=500),
    small: dict(rounds=3, files=10_000, sshfs_files=200, readers=16, delay=20, without=()),
    edit: dict(rounds=3, mib=2048, rate=1000, queue=20, without=()),
    build: dict(rounds=5, files=40, project=None, rate=1000, queue=20, delay=0.2),
    cache: dict(rounds=3, mib=2000, kib=1024),
    hang: dict(files=1000, samples=20),
    roam: dict(samples=5, delay=20, seconds=3),
    idle: dict(files=1_000_000, peers=3, settle=300, seconds=300),
}


def main():
    words = __doc__.split("\n\n", 1)
    parser = argparse.ArgumentParser(description=words[0], epilog=words[1])
    parser.set_defaults(without=())
    figures = parser.add_subparsers(required=True, metavar="FIGURE")
    for measure, defaults in FIGURES.items():
        what, _, more = measure.__doc__.partition("\n\n")
        figure = figures.add_parser(measure.__name__, help=what, description=what, epilog=more)
        figure.add_argument("build", type=pathlib.Path, help="where peerfs and peerfsd were built")
        figure.add_argument("--dir", help="where the scratch directory is made")
        for name, default in defaults.items():
            kind, about = OPTIONS[name]
            figure.add_argument("--" + name.replace("_", "-"), type=kind, default=default,
                                help=about if default in (None, ()) else f"{about} ({default})")
        figure.set_defaults(measure=measure)
    o = parser.parse_args()
    hosts.enter(lambda top: o.measure(o, hosts.Lab(o.build.resolve(), top, o.without)), o.dir)


if __name__ == "__main__":
    main()
