# SPDX-License-Identifier: MIT
"""Where the settings of a bucket come from, and the forms in which people write them."""

import contextlib
import os
import stat
import tempfile

import pytest

from devices import read, write
from s3_calls import try_set

pytestmark = pytest.mark.no_mount

KEYS = {"AWS_ACCESS_KEY_ID": "id-env", "AWS_SECRET_ACCESS_KEY": "hidden/env+="}
PROFILES = """\
[default]
aws_access_key_id = id-default
aws_secret_access_key = hidden-default

[work]
aws_access_key_id = id-work
aws_secret_access_key = hidden#work;=
aws_session_token = hidden-token
"""
CERTIFICATE = "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n"


class Home:
    def __init__(self, path):
        self.path = path
        self.settings = path + "/s3/settings"
        os.mkdir(path + "/.aws")

    def write(self, name, text, encoding="utf-8"):
        write(f"{self.path}/{name}", text.encode(encoding))
        return f"{self.path}/{name}"

    def gives(self, expected, url="s3://b/p", env=KEYS, keep=False, **options):
        if not keep and os.path.exists(self.settings):
            os.unlink(self.settings)
        done = try_set(self.path + "/s3", url, env, **options)
        assert done.returncode == 0, done.stderr
        values = dict(line.split("=", 1) for line in done.stdout.splitlines())
        assert {name: values[name] for name in expected} == expected

    def refuses(self, words, url="s3://b/p", env=KEYS, **options):
        done = try_set(self.path + "/new", url, env, **options)
        assert done.returncode == 1 and words in done.stderr, done.stderr
        assert "hidden" not in done.stderr and "\x1b" not in done.stderr
        assert not os.path.exists(self.path + "/new")


@contextlib.contextmanager
def new_home():
    with tempfile.TemporaryDirectory() as path:
        yield Home(path)


def bucket_urls():
    with new_home() as home:
        for url, prefix in (("s3://b", ""), ("s3://b/", ""), (" S3://b//x//y/\n", "x/y"),
                            ("“s3://b/x”", "x"), ('s3://b/ü #1; "x"', 'ü #1; "x"'),
                            ("s3://b/" + "x" * 510, "x" * 510)):
            home.gives({"bucket": "b", "prefix": prefix, "endpoint": "", "region": "us-east-1"},
                       url)
        for url, words in (("b/p", "write s3://BUCKET/PREFIX"), ("s3:///p", "bucket is missing"),
                           ("https://host/b", "--endpoint"), ("s3://host:9000/b", "--endpoint"),
                           ("s3://id:hidden/x@b/p", "AWS_SECRET_ACCESS_KEY"),
                           ("s3://a b", "letters"), ("s3://b/../p", ".."),
                           ("s3://b/\x1b", "control"), ("s3://b/" + "x" * 511, "longer")):
            home.refuses(words, url)


def endpoints_regions_and_addressing():
    with new_home() as home:
        for typed, endpoint in (("Host.Example", "https://host.example"),
                                ("HTTPS://h:443/", "https://h"), ("http://h:80", "http://h"),
                                ("h:9000/b/", "https://h:9000"),
                                ("http://[::1]:3900", "http://[::1]:3900")):
            home.gives({"endpoint": endpoint}, endpoint=typed)
        for typed, words in (("", "empty"), (" ", "write https://"), ("ftp://h", "https://"),
                             ("h:65536", "port"), ("h:", "port"), ("h/other", "path"),
                             ("https://id:hidden@h", "AWS_ACCESS_KEY_ID"), ("[::g]", "HOST"),
                             ("h\r\nX: y", "HOST")):
            home.refuses(words, endpoint=typed)
        home.refuses("invalid AWS_REGION", env={**KEYS, "AWS_REGION": "EU (Frankfurt)"})
        home.refuses("auto, path or virtual", addressing="dns")
        home.refuses("--addressing path", addressing="virtual", endpoint="127.0.0.1:9000")


def an_endpoint_under_services():
    profile = "[default]\nendpoint_url = https://general\nservices = lab\n"
    other = "[services lab]\ndynamodb =\n  endpoint_url = https://other\n"
    with new_home() as home:
        home.write(".aws/config", profile + other + "s3 =\n  endpoint_url = https://lab # S3\n")
        home.gives({"endpoint": "https://lab"})
        home.gives({"endpoint": "https://env"}, env={**KEYS, "AWS_ENDPOINT_URL": "https://env"})
        home.write(".aws/config", profile + other)
        home.gives({"endpoint": "https://general"})
        home.write(".aws/config", profile)
        home.refuses("refers to [services lab], which is not in")
        home.gives({"endpoint": "https://given"}, endpoint="https://given")


def the_order_of_sources():
    with new_home() as home:
        home.write(".aws/credentials", PROFILES)
        home.write(".aws/config", "[default]\nregion = r-default\n[profile work]\ndynamodb =\n"
                                  "  region = other\ns3 =\n  endpoint_url = https://work\n"
                                  "  addressing_style = virtual\n")
        work = {"access_key": "id-work", "secret_key": "hidden#work;=",
                "session_token": "hidden-token", "endpoint": "https://work",
                "region": "us-east-1", "addressing": "virtual"}
        home.gives({"access_key": "id-default", "region": "r-default"}, env={"AWS_PROFILE": ""})
        home.gives(work, env={"AWS_PROFILE": "work"})
        home.gives(work, profile="work")
        home.gives({"access_key": "id-env", "session_token": ""},
                   env={**KEYS, "AWS_PROFILE": "work"})
        other = home.write("other", PROFILES.replace("id-", "other-"))
        home.gives({"access_key": "other-default"}, env={"AWS_SHARED_CREDENTIALS_FILE": other})

        env = {"AWS_DEFAULT_REGION": "r1", "AWS_ENDPOINT_URL": "e1"}
        home.gives({"region": "r1", "endpoint": "https://e1"}, env=env)
        env |= {"AWS_REGION": "r2", "AWS_ENDPOINT_URL_S3": "e2"}
        home.gives({"region": "r2", "endpoint": "https://e2"}, env=env)
        home.gives({"region": "r3", "endpoint": "https://e3"}, env=env, region="r3", endpoint="e3")


def saved_settings_fill_the_gaps():
    with new_home() as home:
        ca = home.write("ca.pem", CERTIFICATE)
        saved = {"endpoint": "https://h", "region": "r", "ca_bytes": str(len(CERTIFICATE))}
        home.gives(saved, endpoint="h", region="r", ca_file=ca)
        assert stat.S_IMODE(os.stat(home.settings).st_mode) == 0o600
        home.gives({**saved, "access_key": "id-env"}, env={}, keep=True)
        home.gives({**saved, "access_key": "new"}, env={**KEYS, "AWS_ACCESS_KEY_ID": "new"},
                   keep=True)
        home.gives({"region": "us-east-1", "ca_bytes": "0"}, endpoint="other", keep=True)
        home.gives({"endpoint": ""}, "s3://another", keep=True)


def credentials_files_as_editors_save_them():
    expected = {"access_key": "id-default", "secret_key": "hidden-default"}
    with new_home() as home:
        for text, encoding in ((PROFILES.replace("\n", "\r\n"), "utf-8-sig"), (PROFILES, "utf-16"),
                               (PROFILES.replace(" = ", "\u00a0=\t"), "utf-8"),
                               (PROFILES.replace("aws_access_key_id", " AWS_ACCESS_KEY_ID"),
                                "ascii"),
                               ("# für\n" + PROFILES.replace("-default", "-default # old"),
                                "cp1252"),
                               (PROFILES.replace("id-default", '"id-default"'), "ascii")):
            home.write(".aws/credentials", text, encoding)
            home.gives(expected, env={})


def missing_credentials_are_explained():
    with new_home() as home:
        home.refuses(f"or put them into {home.path}/.aws/credentials", env={})
        home.refuses("AWS_SECRET_ACCESS_KEY is not", env={"AWS_ACCESS_KEY_ID": "id"})
        home.refuses("invalid AWS_SECRET_ACCESS_KEY: it has a blank",
                     env={**KEYS, "AWS_SECRET_ACCESS_KEY": "hidden\r\nX: y"})
        home.refuses("Is a directory", env={"AWS_SHARED_CREDENTIALS_FILE": home.path})
        home.write(".aws/credentials", "[half]\naws_secret_access_key = hidden\n")
        home.refuses("has no section [default]", env={})
        home.refuses("has no aws_access_key_id", profile="half")
        home.refuses("there is no profile [\\u001bx]", env={"AWS_PROFILE": "\x1bx"})
        home.write(".aws/config", "[default]\nsso_session = company\n")
        home.refuses("single sign-on", env={})


def only_certificates_are_copied_from_a_ca_file():
    key = CERTIFICATE.replace("CERTIFICATE", "PRIVATE KEY").replace("QUJD", "S0VZ")
    with new_home() as home:
        bundle = "Subject: x\n" + CERTIFICATE + key + CERTIFICATE
        home.write("ca.pem", bundle.replace("\n", "\r\n"))
        home.gives({"ca_bytes": str(2 * len(CERTIFICATE))},
                   env={**KEYS, "AWS_CA_BUNDLE": "~/ca.pem"})
        assert b"S0VZ" not in read(home.settings)
        home.refuses("no certificate in PEM form", ca_file=home.write("key.pem", key))
        home.refuses("incomplete", ca_file=home.write("cut.pem", CERTIFICATE[:32]))
        home.refuses("No such file", ca_file="/absent")
