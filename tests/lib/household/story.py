# SPDX-License-Identifier: MIT
"""The life of one household.  The seed decides the events, but not the timing of the daemons."""

import contextlib
import itertools
import random

from . import project, user
from .accidents import ACCIDENTS
from .clock import DAY, MINUTE
from .computer import Computer, Site
from .judge import Judge
from .situations import NIGHTLY, SITUATIONS, add_files, save

SLOW_UPLINK = "64K"
VIDEO_KILOBYTES = 3000


class Household(Site):
    def __init__(self, make, seed):
        super().__init__()
        self.make, self.numbers = make, itertools.count(2)
        # Daily work has its own generator, so a new situation leaves a seed's accidents unchanged.
        self.plot, self.rng = random.Random(seed), random.Random(f"work {seed}")
        self.computers, self.discarded = [], []
        self.victims = []  # the kind of computer of each accident so far
        self.heeds_notes = False  # or only errors and warnings
        self.judge = Judge(self)

    def surviving(self):
        return [c for c in self.computers if not c.is_lost]

    def running(self):
        return [c for c in self.surviving() if c.is_on]

    def seats(self, also_away=False):
        """Return the computers that people sit at."""
        return [c for c in self.running() if c.kind != "nas" and (c.is_home or also_away)]

    def is_repaired(self):
        return not any(c.trouble for c in self.computers)

    def gather(self):
        for computer in self.running():
            if not computer.is_home:
                self.say(f"{computer.name} comes home")
                computer.come_home()
                self.clock.run(MINUTE)

    def buy(self, name, keeps, **options):
        self.computers.append(self.make(name, Computer, site=self, **options))
        project.prepare(self, self.computers[-1])
        user.set_up(self, self.computers[-1], keeps)

    def replace(self, computer, **options):
        """Set up a successor.  The old computer stays a member until peerfs advises otherwise."""
        computer.cut_power()
        self.computers.remove(computer)
        self.discarded.append(computer)
        if computer.trouble is None:
            self.judge.accident(fresh_for=7 * DAY + 15 * MINUTE)
        self.buy(f"{computer.kind}{next(self.numbers)}", computer.keeps, **options)

    def work(self, count):
        for _ in range(count):
            self.rng.choice(SITUATIONS)(self, self.rng.choice(self.seats(also_away=True)))
            self.clock.run(1)

    def sleep(self, days):
        self.clock.run(MINUTE // 4)
        for job in NIGHTLY:
            job(self)
        for part in filter(None, (1, days - 1)):
            self.clock.jump(part * DAY)
            self.clock.run(MINUTE)
        self.say("a new morning")

    @contextlib.contextmanager
    def uploading(self, victim):
        """Have a video on its way over a slow uplink, and a later save that overtakes it."""
        seats = [c for c in self.seats() if not c.trouble]
        if not seats:
            yield
            return
        author = victim if victim in seats else seats[-1]
        author.type(f"peerfs limit docs --lan-up {SLOW_UPLINK}", check=True)
        save(self, author, f"Documents/video{next(self.numbers)}", kilobytes=VIDEO_KILOBYTES)
        save(self, author, f"Documents/file{next(self.numbers)}", kilobytes=20)
        self.clock.run(MINUTE // 2)
        yield
        if author.is_on and not author.is_lost:
            author.type("peerfs config unset folder.docs.lan_up")  # a full disk may refuse it

    def suffer(self, accident, kind):
        def victim():
            return next(c for c in self.computers if c.kind == kind)

        # A computer has one trouble at a time, and the user always has one to sit at.
        if victim().trouble or (kind != "nas" and len(self.seats(also_away=True)) < 2):
            user.attend(self)
        with self.uploading(victim()):
            self.say(f"ACCIDENT on {victim().name}: {accident.__name__}")
            self.victims.append(kind)
            accident(self, victim())
        self.judge.accident()

    def days(self, accidents):
        """Live through the accidents.  Yield each evening, with the number of days to skip."""
        rng = self.plot
        self.buy("desktop", keeps=rng.random() < 0.7)
        self.buy("laptop", keeps=False)
        self.buy("nas", keeps=True)
        project.check(self)
        for seat in self.seats():
            add_files(self, seat, 7)
        self.work(3)
        yield rng.choice([1, 1, 9])
        for accident in accidents:
            self.suffer(*accident)
            self.work(rng.choice([0, 3]))
            yield rng.choice([1, 2, 9])
            self.work(3)
            yield rng.choice([1, 1, 35])
            if rng.random() < 0.5:
                user.attend(self)
        self.heeds_notes = True
        user.attend(self)
        self.work(3)
        self.gather()
        yield max(1, (self.judge.calm_from - self.clock.now) // DAY + 1)
        user.attend(self)

    def destroy(self, victim):
        """End the story: destroy a store's disk, cut all power, and read what is left."""
        promised = self.judge.promised()
        self.say(f"THE END: {len(promised)} of {len(self.judge.wanted)} files are called safe, "
                 f"and the disk of {victim.name} is destroyed")
        self.judge.before_destruction(victim)
        victim.is_lost = True
        for computer in self.running():
            if self.judge.unflushed[computer]:
                self.judge.before_power_cut(computer)
        for computer in self.computers:
            computer.cut_power()
        for computer in self.surviving():
            computer.boot()
        self.gather()
        self.clock.run(MINUTE)
        self.judge.check_files(promised)


def live(make, seed, accidents=None):
    """Run one seed.  Consecutive seeds begin with each accident in turn."""
    house = Household(make, seed)
    if not accidents:
        accidents = [ACCIDENTS[seed % len(ACCIDENTS)]]
        accidents += house.plot.sample(ACCIDENTS, house.rng.randrange(2))
    # Time heals some faults, so half of the stories end as soon as rule 1 applies again.
    ends_early = house.plot.random() < 0.5
    for days in house.days(accidents):
        house.sleep(days)
        house.judge.survey()
        promised = house.judge.promised()
        if victim := house.judge.weak_spot(promised):
            return house.destroy(victim)
        house.judge.check_morning()
        if ends_early and promised and len(house.victims) == len(accidents) and house.is_repaired():
            break
    else:
        house.judge.check_recovery()
    # Prefer to depend on the computers that had the accidents.
    spared = [c for c in house.surviving() if c.keeps and c.kind not in house.victims]
    return house.destroy(house.plot.choice(spared * 6 + house.surviving()))
