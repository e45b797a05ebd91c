# SPDX-License-Identifier: MIT
"""Every route of the gateway with every kind of credential, while it works and after its end."""

import dataclasses
import itertools
import json
import os
import re
import urllib.parse

import pytest

from devices import SOURCE, eventually, helper, read, write
from webpage import PASSWORD, Gateway, hexed, request

SECRET = b"the contents"
READ = set("list_sorted list_entry search versions changes file zip link_create".split())
WRITE = set("upload_check upload_directory mkdir rename delete put_back upload".split())
LOGIN = set("overview outcome link_list link_resume link_revoke renew".split())
SEND = {"send page", "send open", "send check", "send upload"}
ROUTES = """POST WEB_ACCESS_API, PUT WEB_UPLOAD_PREFIX, POST /login, GET WEB_ACCESS_FILE,
    GET WEB_ACCESS_LINK, GET WEB_LINK_SEND, POST WEB_LINK_SEND, PUT WEB_LINK_SEND, GET /*,
    POST WEB_RENEWAL_PREFIX"""
numbers = itertools.count()


@dataclasses.dataclass
class Credential:
    secret: str  # a token or a code, or the path of a link after its first part
    gives: set  # in docs
    in_books: set = frozenset()
    own_link: str = ""  # the ID of one that it has made


@helper
def secret_of(link):
    return urllib.parse.urlsplit(link["url"]).path.removeprefix(".").split("/", 2)[2]


@helper
def succeeds(gateway, method, path, body=None, token=""):
    status, headers, reply = request(gateway.port, method, path, body,
                                     {"Authorization": f"Bearer {token}"}, tls=gateway.tls)
    assert status < 500, (path, reply)
    is_error = headers["Content-Type"] == "application/json" and "error" in json.loads(reply)
    assert (status < 300 and not is_error) or SECRET not in reply
    return status < 300 and not is_error


@helper
def prepare(owner, folder):
    """Make a directory in which each operation can succeed.  Return their parameters."""
    top = f"{folder}/{next(numbers)}"
    for name in ("f", "old", "unwanted", "deleted"):
        assert owner.put(f"{top}/{name}", SECRET, {"Peerfs-Parents": "yes"}) == 201
    stamps = {name: owner.call("delete", path_hex=hexed(f"{top}/{name}"), dry_run=True)["stamp"]
              for name in ("unwanted", "deleted")}
    owner.call("delete", path_hex=hexed(f"{top}/deleted"), stamp=stamps["deleted"])
    rows = {"list_sorted": ("", {}), "list_entry": ("/f", {}), "search": ("", {"words": "f"}),
            "versions": ("/f", {}), "changes": ("", {"since_ms": 0}), "file": ("/f", {}),
            "zip": ("", {}), "link_create": ("/f", {"seconds": 3600}),
            "upload_check": ("/new", {"size": 1}), "upload_directory": ("", {}),
            "mkdir": ("/made", {}), "rename": ("/old", {"to_hex": hexed(f"{top}/renamed")}),
            "delete": ("/unwanted", {"stamp": stamps["unwanted"]}), "put_back": ("/deleted", {}),
            "upload": ("/new", {})}
    assert rows.keys() == READ | WRITE
    return {name: {"path_hex": hexed(top + rest), **more} for name, (rest, more) in rows.items()}


@helper
def try_operations(gateway, token, operations):
    def attempt(name, parameters):
        if name == "upload":
            return succeeds(gateway, "PUT", f"/api/upload/{parameters['path_hex']}", b"", token)
        return succeeds(gateway, "POST", f"/api/{name}", json.dumps(parameters), token)

    return {name for name, parameters in operations.items() if attempt(name, parameters)}


@helper
def try_renewal(gateway, secret):
    """Send a credential both as the cookie and as the token."""
    name = "0" * 32
    headers = {"Cookie": f"__Secure-peerfs-{name}={secret}", "Authorization": f"Bearer {secret}"}
    reply = request(gateway.port, "POST", f"/renew/{name}/login", "{}", headers, tls=gateway.tls)
    return {"renew"} if reply[1]["Set-Cookie"] or json.loads(reply[2]) else set()


@helper
def try_other_routes(gateway, credential):
    secret, first = credential.secret, credential.secret.split("/")[0]
    name = hexed(f"sent-{next(numbers)}")
    routes = {"download": ("GET", f"/file/{secret}"), "link": ("GET", f"/link/{secret}"),
              "send page": ("GET", f"/send/{first}"),
              "send open": ("POST", f"/send/{first}/open", "{}"),
              "send check": ("POST", f"/send/{first}/check",
                             json.dumps({"name_hex": name, "size": 0})),
              "send upload": ("PUT", f"/send/{first}/{name}", b""),
              "redeem": ("POST", "/login", json.dumps({"code": first}))}
    return {route for route, words in routes.items() if succeeds(gateway, *words)} | try_operations(
        gateway, secret, {"overview": {}, "outcome": {}, "link_list": {},
                          "link_resume": {"id": credential.own_link},
                          "link_revoke": {"id": credential.own_link}})


@helper
def check_table(owner, credentials):
    """A directory is prepared again only after a credential that may write."""
    operations = {folder: prepare(owner, folder) for folder in ("docs", "books")}
    for kind, credential in credentials.items():
        given = try_operations(owner, credential.secret, operations["docs"])
        given |= try_renewal(owner, credential.secret)
        assert given | try_other_routes(owner, credential) == credential.gives, kind
        if LOGIN <= credential.gives:
            assert try_operations(owner, credential.secret,
                                  operations["books"]) == credential.in_books, kind
        for folder, gives in ("docs", credential.gives), ("books", credential.in_books):
            if gives & WRITE:
                operations[folder] = prepare(owner, folder)


@helper
def credentials_of(kind, phone, gives, in_books=frozenset()):
    """Return a login, and a download and a link that it has made."""
    links = [phone.call("link_create", path_hex=hexed("docs/f"), seconds=3600) for _ in range(3)]
    return {kind: Credential(phone.token, LOGIN | gives, in_books, links[0]["id"]),
            f"{kind}'s download": Credential(phone.link("docs/f").split("/", 2)[2], {"download"}),
            f"{kind}'s link": Credential(secret_of(links[1]), {"link"}, own_link=links[2]["id"])}


@pytest.mark.no_mount
def the_table_has_every_route():
    queries = read(f"{SOURCE}/src/cli/web/web_query.c").decode()
    offered = re.findall(r'\{"(\w+)",\s+\w+,\s+(?:BY_PATH|EVERYWHERE|LISTENER),', queries)
    assert {*offered, "upload", "renew"} == READ | WRITE | LOGIN | {"logout"}
    server = read(f"{SOURCE}/src/cli/web/web_server.c").decode()
    routes = re.findall(r'\{"([A-Z]+)", "?([\w/*]+)', server)
    assert set(routes) == {tuple(route.split()) for route in ROUTES.split(",")}


@pytest.mark.slow(8)
def every_route_with_every_credential(make):
    nas = make("nas")
    nas.create()
    nas.run("create", "books", nas.dir + "-books")
    write(nas.path("f"), SECRET)
    os.mkdir(nas.path("inbox"))
    for name, role in ("wendy", "writer"), ("rita", "reader"):
        device = make(f"{name}-pc")
        device.join(nas.invite("--for", name, "--role", role))
        device.stop()
    nas.run("web", "password", typed=PASSWORD)
    gateway = Gateway(nas, "books", "--edit", "--links")
    assert gateway.log_in(PASSWORD) == 200
    owner, leaving, lost = gateway.phone(), gateway.phone("wendy"), gateway.phone("wendy", "docs")
    links = [nas.json("link", "docs/f"), nas.json("link", "docs/inbox", "--receive")]
    table = {
        **credentials_of("password", gateway, READ | WRITE, READ | WRITE),
        **credentials_of("writer", gateway.phone("wendy"), READ | WRITE),
        **credentials_of("reader", gateway.phone("rita"), READ),
        **credentials_of("client", gateway.phone("client", "docs", "--until", "1w"), READ),
        "command's link": Credential(secret_of(links[0]), {"link"}),
        "receiving link": Credential(secret_of(links[1]), SEND),
        "code": Credential(gateway.code_for("wendy"), {"redeem"}),
        "nothing": Credential("", set()),
        "a guess": Credential(owner.token[:16] + "0" * 64, set()),
    }
    check_table(owner, table)

    def check_ended(*kinds, others=None):
        ended = {kind: dataclasses.replace(credential, gives=set())
                 for kind, credential in (others or table).items() if kind.startswith(kinds)}
        assert ended
        check_table(owner, ended)

    more = {**credentials_of("logged out", leaving, set()), **credentials_of("lost", lost, set()),
            "last day's code": Credential(gateway.code_for("rita"), set())}
    assert leaving.call("logout") == {}
    nas.run("web", "login", "--revoke", lost.token[:16])
    nas.run("web", "login", "--revoke", "client")
    check_ended("logged out", "lost", "client", "code", others=table | more)

    eventually(lambda: nas.run("until", "rita-pc", "1s", "docs", code=None) and nas.code == 0)
    eventually(lambda: gateway.folders() is None, what="her last day")
    check_ended("reader", "password", "last day", others=table | more)

    nas.run("web", "password", typed=PASSWORD)
    assert gateway.log_in(PASSWORD) == 200
    more = credentials_of("second password", gateway, set())
    nas.run("revoke", "wendy-pc")
    check_ended("writer", "password", "second password", others=table | more)

    check_table(owner, {kind: table[kind] for kind in ("command's link", "receiving link")})
    for link in links:
        nas.run("links", "--revoke", link["url"])
    check_ended("command's link", "receiving link")
