# SPDX-License-Identifier: MIT
"""The ways in which programs save a file, and the table of what such saves do to others' edits."""

import contextlib
import os
import shutil
import subprocess
import sys
import time

from devices import PATIENCE, eventually, read, skip, write


def append(path, data):
    with open(path, "ab") as file:
        file.write(data)


def save_by_rename(path, data):
    write(path + ".new", data)
    os.rename(path + ".new", path)


def save_with_backup(path, data):
    os.rename(path, path + "~")
    write(path, data)
    os.unlink(path + "~")


def recreate(path, data):
    os.unlink(path)
    write(path, data)


def keep_backup(path, data):
    """As sed -i.bak, cp -b and Emacs do."""
    write(path + ".new", data)
    os.rename(path, path + ".bak")
    os.rename(path + ".new", path)


def remove_backup_first(path, data):
    """As FreeCAD does."""
    if os.path.exists(path + "1"):
        os.unlink(path + "1")
    os.rename(path, path + "1")
    write(path, data)


def rotate_backups(path, data):
    """As Blender does."""
    if os.path.exists(path + "1"):
        os.rename(path + "1", path + "2")
    os.rename(path, path + "1")
    write(path, data)


def overwrite_backup(path, data):
    write(path + ".bak", b"an earlier text\n")
    write(path, data)


def date_backup(path, data):
    """Each backup has a new name, and only the latest stays."""
    read(path)
    directory = os.path.dirname(path)
    for name in os.listdir(directory):
        if name.endswith(".dated") and "(conflict " not in name:
            os.unlink(f"{directory}/{name}")
    os.rename(path, f"{path}.{time.time_ns()}.dated")
    write(path, data)


WAYS = [write, save_by_rename, save_with_backup, recreate, keep_backup, remove_backup_first,
        rotate_backups, overwrite_backup, date_backup]


def put(device, name, size):
    contents = os.urandom(size)
    write(device.path(name), contents)
    return contents


# The table of saving.  In each row, programs on device a save while device b edits.

START, THEIRS = b"start\n" * 300, b"theirs\n" * 300
INTERPRETER = """
import os, sys
def load(name="doc"):
    with open(name) as f:
        return f.read()
def overwrite(text, name="doc"):
    with open(name, "w") as f:
        f.write(text)
def replace(text, name="doc"):
    overwrite(text, name + ".new")
    os.rename(name + ".new", name)
def worker(line):
    # Start a process that runs the line, and that stays until this one ends.
    (done, tell), (wait, alive) = os.pipe(), os.pipe()
    if not os.fork():
        os.close(alive)
        exec(line)
        os.write(tell, b".")
        os.read(wait, 1)
        os._exit(0)
    os.close(tell)
    assert os.read(done, 1)
for line in sys.stdin:
    exec(line)
    print(flush=True)
"""


class Scene:
    """A new directory with the file "doc".  The process of the test never reads it on a."""

    def __init__(self, a, b, name):
        self.a, self.b, self.name, self.marks = a, b, name, 0
        self.dir = a.path(name)
        self.environ = {"PATH": os.environ["PATH"], "HOME": a.home}
        os.mkdir(b.path(name))
        # This process must not create it, or its later edits would count as saves of its own text.
        subprocess.run(["dd", "status=none", "of=" + b.path(name, "doc")], input=START, check=True)
        self.sync()
        self.await_same_time("doc")

    def sync(self):
        for device in (self.a, self.b, self.a):
            device.run("wait", "--pushed")
        eventually(lambda: self.a.settled() and self.b.settled())

    def edit(self, contents=THEIRS, name="doc"):
        """Let b write a file, and wait until a shows that version."""
        self.sync()
        write(self.b.path(self.name, name), contents)
        self.b.run("wait", "--pushed")
        self.await_same_time(name)

    def await_same_time(self, name):
        path = self.b.path(self.name, name)
        eventually(lambda: os.stat(f"{self.dir}/{name}").st_mtime_ns == os.stat(path).st_mtime_ns)

    def shell(self, script):
        subprocess.run(["sh", "-ec", script], cwd=self.dir, env=self.environ, check=True,
                       stdin=subprocess.DEVNULL, timeout=PATIENCE)

    @contextlib.contextmanager
    def running(self, *command, stdout=None):
        if not shutil.which(command[0]):
            skip("no " + command[0])
        with subprocess.Popen(command, cwd=self.dir, env=self.environ, bufsize=0,
                              stdin=subprocess.PIPE, stdout=stdout) as process:
            try:
                yield process
            finally:
                process.kill()

    @contextlib.contextmanager
    def program(self, *prefix):
        """Yield a function that runs a line of Python in one process of a."""
        with self.running(*prefix, sys.executable, "-c", INTERPRETER,
                          stdout=subprocess.PIPE) as process:
            def run(line):
                process.stdin.write(line.encode() + b"\n")
                assert process.stdout.readline() == b"\n", line
            yield run

    @contextlib.contextmanager
    def application(self, command, touch):
        """Yield a function that types a line.  touch is a command that creates the file {}."""
        with self.running(*command) as process:
            def run(line):
                self.marks += 1
                mark = f"{self.a.home}/{self.name}-{self.marks}.svg"
                process.stdin.write(f"{line}\n{touch.format(mark)}\n".encode())
                eventually(lambda: os.path.exists(mark), what=line)
            yield run

    def copies(self):
        """Return the contents of the conflict copies."""
        self.sync()
        return [read(f"{top}/{name}") for top, _, names in os.walk(self.b.path(self.name))
                for name in names if "(conflict " in name]


def story(*steps, prefix=()):
    """Make a row for one program.  A step is a line for it, or a function of the scene."""
    def row(scene):
        with scene.program(*prefix) as run:
            for step in steps:
                (step(scene) if callable(step) else run(step))
    return row


def edit(scene):
    scene.edit()


def edit_new(scene):
    scene.edit(name="new")


def preview(scene):
    scene.shell("cat doc >/dev/null")


def reformat(scene):
    """Rewrite the file with another program.  Only an edit of b stays as it is."""
    scene.shell("sed -i 's/^[0-9]/ &/' doc")


def fill_table(scene):
    """Let many processes open files, until the table of what they have read is full."""
    scene.shell("for n in $(seq 110); do echo $n >$n.other; done; "
                "for n in $(seq 40); do cat *.other; done >/dev/null")


def restart(scene):
    scene.a.run("daemon", "restart")


def rewrite_in_turns(name, *first):
    """Both devices rewrite a file five times.  The program starts with the lines in first."""
    def row(scene):
        scene.shell(f"mkdir -p $(dirname {name}); echo 0 >{name}")
        with scene.program() as run:
            for line in first:
                run(line)
            for _ in range(5):
                scene.await_same_time(name)  # or b's kernel may still open the previous version
                scene.edit(name=name)
                run(f"replace(str(os.urandom(8)), {name!r})")
    return row


def commands_in_turns(script):
    """A script runs after each of two edits.  The user looks at its results."""
    def row(scene):
        for turn in range(2):
            scene.shell("cat doc >/dev/null; seq 400 >source; " + script)
            scene.edit(THEIRS * (1 + turn))
        scene.shell(script)
    return row


def namesakes(scene):
    """A shell has started two scripts with the same interpreter.  One reads, and one builds."""
    python = f"{sys.executable} -c"
    with scene.running("sh", stdout=subprocess.PIPE) as shell:
        def run(line):
            shell.stdin.write(line.encode() + b"\n")
            assert shell.stdout.readline() == b"\n", line
        run(f"mkfifo {scene.a.home}/end; {python} 'import sys; open(\"doc\").read(); "
            f"print(flush=True); open(sys.argv[1])' {scene.a.home}/end &")
        scene.edit()
        run(f"{python} 'open(\"doc\", \"w\").write(\"built\")'; : >{scene.a.home}/end; echo")
    assert read(scene.dir + "/doc") == b"built"


def shell_creates(scene):
    with scene.application(["sh"], ": >{}") as run:
        run("echo 1 >new")
        edit_new(scene)
        run("cat new >/dev/null; echo mine >new")


def successor(scene):
    story("load()")(scene)
    scene.edit()
    story("replace('mine')")(scene)


def ignored_temporary_file(scene):
    scene.shell("echo '*.ignored' >../.peerfsignore")
    save = "overwrite(str(os.urandom(8)), 'x.ignored'); os.rename('x.ignored', 'doc')"
    story("load()", edit, save, save, "os.unlink('doc'); " + save, save)(scene)


def vim_reloads(scene):
    with scene.application(["vim", "-es", "-n", "-u", "NONE", "-i", "NONE"],
                           "call writefile([], '{}')") as run:
        run("edit doc")
        scene.edit()
        run("edit! | call setline(1, 'mine') | write")
    assert read(scene.dir + "/doc").startswith(b"mine\ntheirs")


def gimp(reloads):
    load = '(define image (car (gimp-file-load RUN-NONINTERACTIVE "{0}" "{0}")))'
    save = ('(gimp-file-save RUN-NONINTERACTIVE image'
            ' (car (gimp-image-get-active-layer image)) "{0}" "{0}")')
    draw = '(gimp-image-insert-layer image (car (gimp-layer-new image 8 8 1 "{}" 100 0)) 0 0)'

    def row(scene):
        path, theirs = scene.dir + "/doc.xcf", scene.a.home + "/theirs.xcf"
        with scene.application(["gimp-console", "-i", "-d", "-f", "-b", "-"],
                               '(close-output-port (open-output-file "{}"))') as run:
            run("(define image (car (gimp-image-new 8 8 0)))" + draw.format("start"))
            run(save.format(path) + draw.format("theirs") + save.format(theirs))
            run(load.format(path))
            scene.edit(read(theirs), "doc.xcf")
            run(load.format(path) if reloads else "")
            run(draw.format("mine") + save.format(path))
        scene.sync()
        assert b"mine" in read(scene.b.path(scene.name, "doc.xcf"))
    return row


def inkscape(scene):
    drawing = b'<svg xmlns="http://www.w3.org/2000/svg"><rect id="%s" width="1" height="1"/></svg>'
    scene.edit(drawing % b"start", "doc.svg")
    with scene.application(["inkscape", "--shell"], "export-filename:{}; export-do") as run:
        run("file-open:doc.svg")
        scene.edit(drawing % b"theirs", "doc.svg")
        scene.shell("cat doc.svg >/dev/null")
        run("export-filename:doc.svg; export-do")
    scene.sync()
    assert b'"start"' in read(scene.b.path(scene.name, "doc.svg"))


# The rows, each with the number of conflict copies that it leaves.
KEPT_EDITS = {
    "rename": (story("load()", edit, "replace('mine')"), 1),
    "in-place": (story("load()", edit, "overwrite('mine')"), 1),
    "truncate": (story("load()", edit, "os.truncate('doc', 0); overwrite('mine')"), 1),
    "remove-first": (story("load()", edit, "os.unlink('doc'); overwrite('mine')"), 1),
    "cached-load": (story(preview, "load()", edit, "replace('mine')"), 1),
    "preview": (story("load()", edit, preview, "replace('mine')"), 1),
    "open-without-read": (story("load()", edit, "open('doc').close(); replace('mine')"), 1),
    "many-other-reads": (story("load()", "[(overwrite('x', str(n)), load(str(n))) "
                               "for n in range(200)]", edit, "replace('mine')"), 1),
    "many-other-programs": (story("load()", lambda scene: scene.shell(
        "for n in $(seq 200); do cat doc; done >/dev/null"), edit, "replace('mine')"), 1),
    "restart": (story("load()", fill_table, restart, edit, "replace('mine')"), 1),
    "pid-namespace": (story("load()", edit, "replace('mine')",
                            prefix=["unshare", "--pid", "--kill-child"]), 1),
    "upload": (story("upload = open('.tmp', 'w')", edit,
                     "upload.write('mine'); upload.close(); os.rename('.tmp', 'doc')"), 1),
    "another-worker": (story("worker('load()')", edit, """worker("replace('mine')")"""), 1),
    "state-with-a-visible-name": (rewrite_in_turns("doc", "load()"), 3),
    "formatter": (story("load()", edit, reformat, "overwrite('mine')"), 1),
    # The first save must be a version.  Until then, a save by rename still meets the edit of b.
    "autosaves": (story("load()", edit, "overwrite('first')", Scene.sync,
                        "for n in range(9): replace(str(-n)); overwrite(str(n))",
                        restart, "os.unlink('doc'); overwrite('a')", "replace('b')"), 1),
    "hidden-name": (rewrite_in_turns(".github/doc", "load('.github/doc')"), 3),
    "created": (story("overwrite('1', 'new')", edit_new, "overwrite('mine', 'new')"), 1),
    "created-by-rename": (story("replace('1', 'new')", restart, edit_new,
                                "replace('mine', 'new')"), 1),
    "created-before-many-programs": (story("overwrite('1', 'new')", lambda scene: scene.shell(
        "for n in $(seq 200); do touch $n; done"), edit_new, "replace('mine', 'new')"), 1),
    "ignored-temporary-file": (ignored_temporary_file, 1),
}
NO_FALSE_COPIES = {
    "cp-rsync-tar": commands_in_turns("cp source doc; rsync -I source doc; "
                                      "tar -c --transform s/source/doc/ source | tar -x"),
    "cp-after-cp": commands_in_turns("cp source doc; cp doc backup"),
    "make": commands_in_turns("printf 'doc: source\\n\\tsort <$< >$@' | make -sBf -"),
    "git": commands_in_turns("git init -q; git add source; git show :source >x; "
                             "git update-index --add --cacheinfo "
                             "100644,$(git hash-object -w x),doc; git checkout -q doc"),
    "shell": commands_in_turns("read line <doc; echo $line >>doc; echo $line >doc"),
    "reload": story("load()", edit, "replace(load() + 'mine')"),
    "reload-after-a-preview": story("load()", edit, preview, "replace(load() + 'mine')"),
    "reload-by-another-worker": story("worker('load()')", edit, "worker('load()')",
                                      """worker("replace('mine')")"""),
    "namesakes": namesakes,
    "formatter": story("load()", "overwrite('1')", reformat, "replace('2')", reformat,
                       "overwrite('3')"),
    "successor": successor,
    "prepared-file": story("overwrite('mine', 'new')", edit, "os.rename('new', 'doc')"),
    "watcher-output": rewrite_in_turns("doc"),
    "known-state": rewrite_in_turns(".obsidian/doc", "load('.obsidian/doc')"),
    "created-by-a-shell": shell_creates,
    "created-in-a-burst": story("for name in ['new', *'abcd']: overwrite('1', name)", edit_new,
                                "overwrite('mine', 'new')"),
    "identical-contents": story("load()", edit, f"replace({THEIRS.decode()!r})"),
    "identical-in-place": story("load()", edit, f"overwrite({THEIRS.decode()!r})"),
}
APPLICATIONS = {
    "vim-reloads": (vim_reloads, 0),
    "gimp": (gimp(reloads=False), 1),
    "gimp-reloads": (gimp(reloads=True), 0),
    "inkscape": (inkscape, 1),
}
# Scripts for a device that is offline and lacks the contents of "doc".
OFFLINE = {
    "cp": ("seq 3 >new; cp new doc", 0),
    "mv": ("seq 3 >new; mv new doc", 0),
    "rsync": ("seq 3 >new; rsync new doc", 0),
    "redirection": ("seq 3 >doc", 0),
    "perl": ("perl -pi -e s/a/b/ doc", 0),  # It stops at the open.
    "two-processes": ("sort doc >new || :; mv new doc", 1),
    "in-place": ("text=$(cat doc) || :; echo $text >doc", 1),
}
