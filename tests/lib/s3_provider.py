# SPDX-License-Identifier: MIT
"""A mock S3 server with the habits of providers: versions, locks, limited keys and slow links."""

import base64
import hashlib
import itertools
import threading
import time
import urllib.parse

from s3_mock import Mock, Request, listing


class ProviderRequest(Request):
    def serve_object(self, key):
        server = self.server
        version = dict(urllib.parse.parse_qsl(self.path.partition("?")[2])).get("versionId")
        if server.denies("DELETE_VERSION" if version else self.command, key):
            return self.refuse(403, "AccessDenied")
        if self.command == "PUT" and server.needs_md5:
            digest = base64.b64encode(hashlib.md5(self.body).digest()).decode()
            if self.headers["Content-MD5"] != digest:
                return self.refuse(400, "InvalidRequest", message="Content-MD5 is required")
        if version:
            del server.versions[key, version]
            return self.reply(204)
        if server.is_versioned and self.command == "DELETE":
            if key in server.objects:
                server.versions[key, f"v+/{next(server.numbers)}"] = server.objects.pop(key)
            return self.reply(204, headers={"x-amz-delete-marker": "true"})
        return super().serve_object(key)

    def serve_list(self, query):
        if self.path.endswith("&versions="):
            return self.serve_versions(query)
        sizes = [(key, len(data)) for key, data in sorted(self.server.objects.copy().items())
                 if key.startswith(query["prefix"])]
        return self.reply(200, listing(sizes[::-1] if self.server.is_unsorted else sizes))

    def serve_versions(self, query):
        server = self.server
        if not server.is_versioned or server.denies("LIST_VERSIONS", ""):
            return self.refuse(403, "AccessDenied")
        every = {(key, "now"): data for key, data in server.objects.copy().items()}
        every |= server.versions
        after = query.get("key-marker", ""), query.get("version-id-marker", "")
        page = sorted(v for v in every if v > after and v[0].startswith(query["prefix"]))[:3]
        text = f"<IsTruncated>{str(bool(page)).lower()}</IsTruncated>"
        for key, version in page:
            text += (f"<Version><Key>{key}</Key><VersionId>{version}</VersionId>"
                     f"<IsLatest>{str(version == 'now').lower()}</IsLatest>"
                     f"<Size>{len(every[key, version])}</Size></Version>")
        if page:
            text += (f"<NextKeyMarker>{key}</NextKeyMarker>"
                     f"<NextVersionIdMarker>{version}</NextVersionIdMarker>")
        return self.reply(200, f"<ListVersionsResult>{text}</ListVersionsResult>".encode())

    def parse_request(self):
        """Also act as the proxy for any host."""
        is_valid = super().parse_request()
        if is_valid and self.path.startswith("http://"):
            self.path = "/" + self.path.split("/", 3)[3]
        return is_valid

    def reply(self, status, body=b"", headers=None):
        server, rate = self.server, self.server.rate
        time.sleep(server.latency)
        server.sent += len(body)
        if not rate:
            super().reply(status, body, headers)
            return
        super().reply(status, headers={**(headers or {}), "Content-Length": len(body)})
        for at in range(0, len(body), 16384):
            with server.link:
                due = server.link_free = max(server.link_free, time.monotonic()) + 16384 / rate
            time.sleep(max(due - time.monotonic(), 0))
            self.wfile.write(body[at:at + 16384])


class Provider(Mock):
    """It can be given to buckets.start_server()."""

    is_versioned = is_unsorted = needs_md5 = False
    sent = 0  # bytes in the bodies of all answers
    latency = 0.0  # seconds for each request
    rate = 0  # bytes a second for all connections together; 0: no limit

    def __init__(self, _directory=None):
        super().__init__()
        self.RequestHandlerClass = ProviderRequest
        self.denies = lambda action, key: False
        self.versions, self.numbers = {}, itertools.count()  # the old ones, by key and id
        self.link, self.link_free = threading.Lock(), 0

    def list(self, prefix=""):
        return {key: len(data) for key, data in self.objects.copy().items()
                if key.startswith(prefix)}

    def log_text(self):
        return "\n".join(f"{method} {path}" for method, path, *_ in self.seen[-20:])
