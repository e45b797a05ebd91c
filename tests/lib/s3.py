# SPDX-License-Identifier: MIT
"""Real S3 servers on loopback: Garage, a cluster of three Garage nodes, MinIO with TLS, SeaweedFS.

    with s3.Garage(directory) as server:
        device.run(..., "--endpoint", server.endpoint, env=server.env)
        server.kill()
        server.start()
        assert server.list("prefix/")

A server has one empty bucket.  Its program is $PEERFS_GARAGE or $PEERFS_MINIO, or is next to the
peerfs under test, or in the PATH.  Without it, the case is skipped.  The requests here share no
code with peerfs.
"""

import hashlib
import hmac
import http.client
import os
import secrets
import shutil
import socket
import ssl
import subprocess
import time
import urllib.parse
from xml.etree import ElementTree

from devices import PATIENCE, PEERFS, eventually, free_port, skip

BUCKET = "peerfs-test"
ACCESS_KEY = "GK" + "0123456789abcdef01234567"
SECRET_KEY = hashlib.sha256(b"the secret key of the tests").hexdigest()


def find_program(name):
    chosen = os.environ.get("PEERFS_" + name.upper(), os.path.join(os.path.dirname(PEERFS), name))
    program = shutil.which(chosen) or shutil.which(name)
    if not program:
        skip(f"no {name}; run scripts/fetch-garage in the build directory")
    return program


def unused_port():
    """Return a port that is free even if the caller has no network namespace of its own."""
    while True:
        port = free_port()
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
                return port
            except OSError:
                continue


def quote(text, safe=""):
    return urllib.parse.quote(text, safe=safe)


def signature(method, target, headers, region, secret=SECRET_KEY):
    """Return the SigV4 signature of a request.  headers has the signed ones, in lower case."""
    path, _, query = target.partition("?")
    pairs = sorted(urllib.parse.parse_qsl(query, keep_blank_values=True))
    names = sorted(headers)
    request = "\n".join([method, quote(urllib.parse.unquote(path), "/"),
                         "&".join(f"{quote(name)}={quote(value)}" for name, value in pairs),
                         *(f"{name}:{headers[name]}" for name in names), "", ";".join(names),
                         headers["x-amz-content-sha256"]])
    scope = [headers["x-amz-date"][:8], region, "s3", "aws4_request"]
    text = "\n".join(["AWS4-HMAC-SHA256", headers["x-amz-date"], "/".join(scope),
                      hashlib.sha256(request.encode()).hexdigest()])
    key = ("AWS4" + secret).encode()
    for part in (*scope, text):
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex()


def make_certificates(directory, names="IP:127.0.0.1,DNS:localhost"):
    """Create a private CA and a certificate for these names.  Return the CA's file.

    The server's files are public.crt and private.key in the directory.
    """
    if not shutil.which("openssl"):
        skip("no openssl")
    os.makedirs(directory, exist_ok=True)
    request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
               "-nodes", "-days", "2"]
    for words in (["-subj", "/CN=test CA", "-keyout", "ca.key", "-out", "ca.pem",
                   "-addext", "keyUsage=critical,keyCertSign"],
                  ["-subj", "/CN=test server", "-keyout", "private.key", "-out", "public.crt",
                   "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "subjectAltName=" + names,
                   "-addext", "basicConstraints=critical,CA:FALSE"]):
        subprocess.run(request + words, cwd=directory, check=True, capture_output=True)
    return os.path.join(directory, "ca.pem")


class Server:
    """A server process, and requests to its bucket."""

    bucket = BUCKET
    region = "us-east-1"
    ca_file = None

    def __init__(self, directory):
        self.directory = os.path.abspath(directory)
        os.makedirs(self.directory, exist_ok=True)
        self.port = unused_port()
        self.process = None

    @property
    def endpoint(self):
        return f"{'https' if self.ca_file else 'http'}://127.0.0.1:{self.port}"

    @property
    def env(self):
        """The variables with the credentials."""
        return {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}

    def spawn(self, command, **env):
        with open(os.path.join(self.directory, "log"), "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, env={"HOME": self.directory, **env})

    def wait_for(self, check, what):
        def is_ready():
            assert self.process.poll() is None, f"the server has exited:\n{self.log_text()[-2000:]}"
            return check()

        eventually(is_ready, what=what)

    def wait_for_bucket(self):
        self.wait_for(lambda: self.request("GET", query="list-type=2&max-keys=1")[0] == 200,
                      "the bucket")

    def log_text(self):
        with open(os.path.join(self.directory, "log"), encoding="utf-8", errors="replace") as log:
            return log.read()

    def kill(self):
        """End the server with SIGKILL.  start() starts it again, on the same port and data."""
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def restart(self):
        self.kill()
        self.start()

    def __enter__(self):
        try:
            self.create()
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_):
        self.kill()

    def request(self, method, key=None, query="", body=b""):
        """Send a signed request for an object or the bucket.  Return the status and the body."""
        target = "/" + self.bucket + ("" if key is None else "/" + quote(key, "/"))
        target += "?" + query if query else ""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = {"host": f"127.0.0.1:{self.port}",
                   "x-amz-content-sha256": hashlib.sha256(body).hexdigest(), "x-amz-date": now}
        headers["authorization"] = (
            f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{now[:8]}/{self.region}/s3/aws4_request, "
            f"SignedHeaders={';'.join(headers)}, "
            f"Signature={signature(method, target, headers, self.region)}")
        if self.ca_file:
            connection = http.client.HTTPSConnection(
                "127.0.0.1", self.port, timeout=PATIENCE,
                context=ssl.create_default_context(cafile=self.ca_file))
        else:
            connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)
        try:
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def succeed(self, *args, **options):
        status, body = self.request(*args, **options)
        assert 200 <= status < 300, f"{args}: {status} {body[:500]}"
        return body

    def put(self, key, data):
        self.succeed("PUT", key, body=data)

    def get(self, key):
        return self.succeed("GET", key)

    def delete(self, key):
        self.succeed("DELETE", key)

    def list(self, prefix=""):
        """Return the size of each object whose key starts with the prefix."""
        sizes, more = {}, ""
        while True:
            page = ElementTree.fromstring(
                self.succeed("GET", query=f"{more}list-type=2&prefix={quote(prefix)}"))
            for entry in page.iterfind("{*}Contents"):
                sizes[entry.findtext("{*}Key")] = int(entry.findtext("{*}Size"))
            if page.findtext("{*}IsTruncated") != "true":
                return sizes
            more = f"continuation-token={quote(page.findtext('{*}NextContinuationToken'))}&"


class Garage(Server):
    """One Garage node.  It also serves BUCKET.s3.localhost, which libcurl resolves by itself."""

    region = "garage"

    def __init__(self, directory, copies=1):
        super().__init__(directory)
        self.rpc_address = f"127.0.0.1:{unused_port()}"
        self.command = [find_program("garage"), "-c", os.path.join(self.directory, "garage.toml")]
        with open(self.command[-1], "w", encoding="utf-8") as config:
            config.write(f"""
                metadata_dir = "{self.directory}/meta"
                data_dir = "{self.directory}/data"
                db_engine = "sqlite"
                compression_level = "none"
                replication_factor = {copies}
                rpc_secret = "{hashlib.sha256(b'rpc').hexdigest()}"
                rpc_bind_addr = "{self.rpc_address}"
                rpc_public_addr = "{self.rpc_address}"
                [s3_api]
                s3_region = "{self.region}"
                api_bind_addr = "127.0.0.1:{self.port}"
                root_domain = ".s3.localhost"
                """)

    def try_admin(self, *words):
        return subprocess.run([*self.command, *words], capture_output=True, text=True, check=False,
                              timeout=PATIENCE)

    def admin(self, *words):
        """Run the garage command, such as admin("bucket", "set-quotas", ...)."""
        done = self.try_admin(*words)
        assert done.returncode == 0, f"garage {words}: {done.stdout}{done.stderr}"
        return done.stdout.strip()

    def launch(self):
        self.spawn([*self.command, "server"], RUST_LOG="warn")
        self.wait_for(lambda: self.try_admin("status").returncode == 0, "Garage")

    def start(self):
        self.launch()
        self.wait_for_bucket()

    def create(self, others=()):
        nodes = [self, *others]
        for node in nodes:
            node.launch()
        addresses = [node.admin("node", "id", "-q") for node in nodes]
        for k, node in enumerate(nodes):
            for address in addresses[k + 1:]:
                node.admin("node", "connect", address)
        for k, address in enumerate(addresses):
            self.admin("layout", "assign", "-z", f"zone{k}", "-c", "100G", address.split("@")[0])
        self.admin("layout", "apply", "--version", "1")
        self.admin("key", "import", "--yes", "-n", "test", ACCESS_KEY, SECRET_KEY)
        self.admin("bucket", "create", self.bucket)
        self.admin("bucket", "allow", "--read", "--write", self.bucket, "--key", ACCESS_KEY)
        for node in nodes:
            node.wait_for_bucket()


class Cluster:
    """Three Garage nodes with three copies.  It acts as nodes[0], and works with any two."""

    def __init__(self, directory):
        self.nodes = [Garage(os.path.join(directory, f"node{k}"), copies=3) for k in range(3)]

    def __getattr__(self, name):
        return getattr(self.nodes[0], name)

    def __enter__(self):
        try:
            self.nodes[0].create(self.nodes[1:])
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for node in self.nodes:
            node.kill()


class Minio(Server):
    """MinIO with TLS.  ca_file is the private CA that signed its certificate."""

    def __init__(self, directory):
        super().__init__(directory)
        self.program = find_program("minio")
        self.ca_file = make_certificates(os.path.join(self.directory, "certs"))

    def launch(self):
        self.spawn([self.program, "server", "--quiet", "--address", f"127.0.0.1:{self.port}",
                    "--certs-dir", os.path.dirname(self.ca_file), self.directory + "/data"],
                   MINIO_UPDATE="off", MINIO_BROWSER="off", MINIO_ROOT_USER=ACCESS_KEY,
                   MINIO_ROOT_PASSWORD=SECRET_KEY)

    def start(self):
        self.launch()
        self.wait_for_bucket()

    def create(self):
        self.launch()
        self.wait_for(lambda: self.request("PUT")[0] in (200, 409), "MinIO")


class SeaweedFS(Server):
    """SeaweedFS ($PEERFS_WEED).  PEERFS_S3_SERVER=SeaweedFS runs the bucket tests against it."""

    def __init__(self, directory):
        super().__init__(directory)
        # It names sockets in /tmp after its ports, so they must differ between parallel cases.
        self.port = 2000 + 8 * secrets.randbelow(2000)
        ports = ("master.port", "master.port.grpc", "volume.port", "volume.port.grpc",
                 "filer.port", "filer.port.grpc", "s3.port.grpc")
        self.command = [find_program("weed"), "-logtostderr", "server", "-s3", "-ip=127.0.0.1",
                        "-ip.bind=127.0.0.1", "-master.telemetry=false", "-s3.port.iceberg=0",
                        "-master.volumeSizeLimitMB=256", "-volume.max=100",
                        f"-dir={self.directory}", f"-s3.port={self.port}",
                        *(f"-{name}={self.port + k}" for k, name in enumerate(ports, 1))]

    def start(self):
        self.spawn(self.command, **self.env)
        self.wait_for(lambda: self.request("PUT")[0] in (200, 409), "SeaweedFS")
        self.wait_for(lambda: self.request("PUT", "ready", body=b"1")[0] == 200, "a volume")
        self.delete("ready")

    create = start
