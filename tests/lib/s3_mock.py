# SPDX-License-Identifier: MIT
"""An S3 server on loopback that misbehaves on demand.

Each request is answered by the next function in server.script, which gets the Request.  When the
script is empty, the server acts correctly: it checks the signature and keeps objects in memory.
"""

import calendar
import contextlib
import email.utils
import hashlib
import http.server
import re
import ssl
import threading
import time
import urllib.parse
from xml.sax.saxutils import escape

import s3

ETAG = {"ETag": '"1"'}


def error_document(code, message="", **more):
    fields = {"Code": code, "Message": message, **more}
    inside = "".join(f"<{name}>{escape(text)}</{name}>" for name, text in fields.items())
    return f'<?xml version="1.0"?>\n<Error>{inside}</Error>'.encode()


def listing(sizes, token=None):
    parts = [f"<Contents><Key>{escape(key)}</Key><Size>{size}</Size></Contents>"
             for key, size in sizes]
    parts.append(f"<IsTruncated>{'true' if token else 'false'}</IsTruncated>")
    if token:
        parts.append(f"<NextContinuationToken>{escape(token)}</NextContinuationToken>")
    return f"<ListBucketResult>{''.join(parts)}</ListBucketResult>".encode()


# ---- steps of a script ----

def reply(status, body=b"", headers=None):
    return lambda request: request.reply(status, body, headers)


def error(status, code, message="", headers=None, **more):
    return reply(status, error_document(code, message, **more), headers)


def raw(data):
    """Send these bytes and close the connection."""
    return lambda request: request.hang_up(data)


def redirect(status, origin):
    return lambda request: request.reply(status, headers={"Location": origin + request.path})


def stall(data=b""):
    """Send these bytes and wait until the client closes the connection."""
    def step(request):
        request.hang_up(data)
        request.rfile.read(1)
        request.server.abandoned += 1
    return step


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def handle(self):
        self.server.connections += 1
        with contextlib.suppress(OSError):
            super().handle()

    def reply(self, status, body=b"", headers=None):
        self.send_response_only(status)
        date = email.utils.formatdate(time.time() + self.server.skew, usegmt=True)
        for name, value in {"Date": date, "Content-Length": len(body), **(headers or {})}.items():
            if value is not None:
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def hang_up(self, data):
        self.wfile.write(data)
        self.close_connection = True

    def refuse(self, status, code, **more):
        self.reply(status, error_document(code, **more))

    def dispatch(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.seen.append((self.command, self.path, self.headers, time.monotonic()))
        (self.server.script.pop(0) if self.server.script else Request.serve)(self)

    do_GET = do_PUT = do_DELETE = dispatch

    def serve(self):
        region, names, given = re.fullmatch(
            rf"AWS4-HMAC-SHA256 Credential={s3.ACCESS_KEY}/\d{{8}}/(.*)/s3/aws4_request, ?"
            r"SignedHeaders=(.*), ?Signature=(.*)", self.headers["Authorization"]).groups()
        signed = {name.lower(): ",".join(self.headers.get_all(name)) for name in self.headers
                  if name.lower() in names.split(";") or name.lower().startswith("x-amz-")}
        stamp = calendar.timegm(time.strptime(signed["x-amz-date"], "%Y%m%dT%H%M%SZ"))
        if region != self.server.region:
            return self.refuse(400, "AuthorizationHeaderMalformed", Region=self.server.region)
        if abs(stamp - time.time() - self.server.skew) > 900:
            return self.refuse(403, "RequestTimeTooSkewed")
        if "host" not in signed or given != s3.signature(self.command, self.path, signed, region):
            return self.refuse(403, "SignatureDoesNotMatch")
        if signed["x-amz-content-sha256"] != hashlib.sha256(self.body).hexdigest():
            return self.refuse(400, "XAmzContentSHA256Mismatch")
        path, _, query = self.path.partition("?")
        if not self.headers["Host"].startswith(s3.BUCKET + "."):
            path = path.removeprefix("/" + s3.BUCKET)
        key = urllib.parse.unquote(path[1:])
        if key:
            return self.serve_object(key)
        return self.serve_list(dict(urllib.parse.parse_qsl(query)))

    def serve_object(self, key):
        objects = self.server.objects
        if self.command == "PUT":
            objects[key] = self.body
            return self.reply(200, headers=ETAG)
        if self.command == "DELETE":
            objects.pop(key, None)
            return self.reply(204)
        if key not in objects:
            return self.refuse(404, "NoSuchKey")
        first, last = map(int, re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers["Range"]).groups())
        part = objects[key][first:last + 1]
        if not part:
            return self.refuse(416, "InvalidRange")
        where = f"bytes {first}-{first + len(part) - 1}/{len(objects[key])}"
        return self.reply(206, part, {**ETAG, "Content-Range": where})

    def serve_list(self, query):
        after = query.get("continuation-token", "").removeprefix("+/= &")
        sizes = [(key, len(data)) for key, data in sorted(self.server.objects.items())
                 if key.startswith(query.get("prefix", "")) and key > after]
        page = sizes[:self.server.page_size]
        self.reply(200, listing(page, "+/= &" + page[-1][0] if page != sizes else None))


class Mock(http.server.ThreadingHTTPServer):
    """certificates is a directory from s3.make_certificates(), for TLS."""

    bucket = s3.BUCKET
    region = "us-east-1"
    env = {"AWS_ACCESS_KEY_ID": s3.ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": s3.SECRET_KEY}
    ca_file = None
    page_size = 1000
    skew = 0  # seconds by which its clock is ahead
    connections = 0
    abandoned = 0  # stalled requests that the client has given up
    request_queue_size = 64

    def __init__(self, address="127.0.0.1", certificates=None):
        super().__init__((address, 0), Request)
        self.script, self.objects = [], {}
        self.seen = []  # method, path, headers and time of each request
        self.port = self.server_address[1]
        self.endpoint = f"{'https' if certificates else 'http'}://{address}:{self.port}"
        if certificates:
            self.ca_file = certificates + "/ca.pem"
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificates + "/public.crt", certificates + "/private.key")
            self.socket = context.wrap_socket(self.socket, server_side=True)

    def server_bind(self):
        """Bind without the name lookup of HTTPServer."""
        self.socket.bind(self.server_address)
        self.server_address = self.socket.getsockname()

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
