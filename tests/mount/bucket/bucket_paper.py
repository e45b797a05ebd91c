# SPDX-License-Identifier: MIT
"""The paper finds a later folder in a bucket, although its words name only the first."""

import os

import pytest

from buckets import Keeper, Spare, check_files, put, start_server
from devices import read, write
from terminal import Terminal

pytestmark = pytest.mark.devices
REFUSED = 9


@pytest.mark.data_loss
@pytest.mark.slow(6)
def a_later_folder_comes_back_from_its_bucket(make):
    server = start_server(make)
    keeper = make("keeper", Keeper)
    for name in "first", "team":
        keeper.run("create", name, f"{keeper.dir}-{name}")
    team = keeper.run("recovery", "--print", "--owner", "team")
    old = keeper.run("recovery", "--print", "--paper")
    keeper.run("create", "docs", keeper.dir, "--keep", "--paper")
    keeper.use(server)
    files = put(keeper, photo=100_000)
    keeper.upload()
    new = keeper.run("recovery", "--print", "--paper", typed=old)
    keeper.upload()
    keeper.stop()

    spare = make("spare", Spare)
    spare.prepare(server, team + old).recover(code=REFUSED)
    spare.check_untouched()
    spare.prepare(server, team + new).recover()
    check_files(spare, files)


@pytest.mark.data_loss
@pytest.mark.slow(8)
def one_bucket_gives_all_its_folders_back(make):
    server = start_server(make)
    keeper = make("keeper", Keeper)
    keeper.environ |= server.env
    keeper.run("create", "docs", f"{keeper.dir}-docs", "--keep")
    paper = keeper.run("recovery", "--print", "--paper", "--short")
    keeper.run("create", "pics", f"{keeper.dir}-pics", "--keep", "--paper")
    keeper.run("create", "team", f"{keeper.dir}-team", "--keep")
    keeper.run("recovery", "--print", "--owner", "team")
    for name, prefix in ("docs", "docs"), ("pics", "later/pics"), ("team", "team"):
        write(f"{keeper.dir}-{name}/file", name.encode() * 10_000)
        keeper.run("bucket", "set", name, f"s3://{server.bucket}/{prefix}", "--endpoint",
                   server.endpoint, "--region", server.region)
        keeper.run("bucket", "wait", name)
    keeper.stop()

    spare = make("spare", Spare).prepare(server, paper)
    place, file = spare.words.index("--bucket") + 1, spare.words.index("--file")
    spare.words[place] = "s3://no-such-bucket"
    spare.words[file + 1] = "-"
    assert "Line 1" not in Terminal(spare, *spare.words, "--take-over").finish(None)
    spare.words[place] = f"s3://{server.bucket}"
    typing = Terminal(spare, *spare.words, "--take-over").expect("Line 1 of the recovery paper")
    typing.type(paper).accept_defaults().finish()
    assert sorted(os.listdir(spare.dir)) == ["docs", "pics"]
    for name in "docs", "pics":
        assert read(spare.path(name, "file")) == name.encode() * 10_000
