# SPDX-License-Identifier: MIT
"""Several people, a guest and a gateway, in random and in written stories.  See tests/lib/lives.

PEOPLE selects the seeds, such as 7 or 1-100 or 3,20-25.  STORY gives the steps of one story, as a
failure prints them.  Add -s to watch.
"""

import os

import pytest

from devices import FULL
from lives import faults, story
from lives.faults import *  # noqa: F401, F403  tests/exceptions names these exceptions

FIXED_SEEDS = {
    38: "the only colleague removes his own label",
    62: "a guest's inviter is stolen, and no other computer has his folder",
    117: "ann recovers the folder with her paper",
    186: "a writer with two computers prints a paper",
    236: "a computer with a guest and a gateway is restored from a backup",
    342: "a guest's inviter is stolen, and only a writer has his folder too",
}
COMMIT_SEEDS = 40 if FULL else 4
STORIES = {
    "saving_before_the_news_of_a_colleague":
        "pair_own ann1 keep; go_offline ann2; invite_by_name ann1 bob keep",
    "a_colleague_without_a_label":
        "invite_with_role ann1 bob reader",
    "a_template_from_a_secret":
        "invite_by_name ann1 bob keep; copy_secret ann1",
    "a_colleagues_exception":
        "invite_by_name ann1 bob keep; add_exception bob1 ann1",
    "a_third_computer":
        "pair_own ann1 keep; pair_own ann2 on-demand; invite_by_name ann1 bob keep",
    "a_secret_without_a_reader":
        "invite_by_name ann1 bob keep",
    "saving_after_a_restored_backup":
        "invite_by_name ann1 bob keep; print_paper ann1; back_up ann1 current; "
        "restore_backup ann1",
    "a_restored_gateway":
        "invite_by_name ann1 bob keep; log_in ann1 bob1; back_up ann1 current; "
        "end_pass login-bob1; restore_backup ann1",
    "a_gateway_is_restored_from_the_last_release":
        "add_nas ann1; make_link ann2; back_up ann2 0.11; end_pass offer-1; restore_backup ann2",
    "the_inviter_is_away":
        "add_nas ann1; invite_guest ann1; go_offline ann1",
    "a_guest_renames_a_project":
        "invite_guest ann1; go_offline dan1; guest_renames; come_back dan1; "
        "retire_guest ann1 plainly",
    "a_guests_result_is_ignored":
        "pair_own ann1 keep; invite_guest ann1; guest_saves_ignored; retire_guest ann2 plainly",
    "a_restored_inviter":
        "add_nas ann1; invite_guest ann1; back_up ann1 current; label ann1 ann1 ann; "
        "restore_backup ann1; come_back ann1; "
        "label ann1 ann1 nothing",  # The last round lets any old version arrive.
    "a_backup_brings_back_a_retired_guests_folder":
        "add_nas ann1; invite_guest ann1; back_up ann1 current; retire_guest ann1 plainly; "
        "restore_backup ann1; come_back ann1; pair_own ann1 keep",
    "a_backup_brings_back_a_retired_guests_notice":
        "invite_by_name ann1 bob keep; invite_guest ann1; back_up ann1 current; "
        "retire_guest ann1 plainly; restore_backup ann1",
    "a_recovery_without_the_inviter":
        "invite_by_name ann1 bob keep; print_paper ann1; invite_guest ann1; recover ann1 bob1",
    "the_last_keeper_of_a_guest_is_stolen":
        "pair_own ann1 keep; invite_partner ann1 bob keep; invite_guest ann1; "
        "revoke ann2 ann1 everywhere; revoke bob1 ann2 everywhere",
    "a_writers_paper_is_typed_on_an_admin":
        "add_nas ann1; pair_own ann1 keep; revoke ann3 ann1 everywhere",
    "a_nas_pairs_another_in_a_script":
        "pair_own ann1 keep; add_nas ann2; invite_with_role ann2 bob reader",
    "a_linked_file_is_saved_with_a_backup":
        "make_link ann1; save_linked_file offer-0 with-backup",
    "a_paper_outlasts_the_only_folder_that_it_owns":
        "invite_partner ann1 bob on-demand; pair_own bob1 on-demand; print_paper bob1; "
        "invite_guest bob1; retire_guest bob1 plainly",
    "a_keeper_is_retired_from_a_share":
        "pair_own ann1 keep; invite_guest ann1; retire_guest ann1 keepers-first",
    "a_keeper_leaves_a_share_by_itself":
        "add_nas ann1; invite_guest ann1; retire_guest ann1 keepers-leave",
    "a_shared_file_is_purged":
        "invite_guest ann1; purge_shared_note ann1",
    "a_purge_with_and_without_the_inviter":
        "pair_own ann1 keep; invite_guest ann1; purge_shared_note ann2; "
        "revoke ann2 ann1 everywhere; purge_shared_note ann2",
}


def chosen_seeds():
    if "PEOPLE" in os.environ:
        ranges = [part.split("-") for part in os.environ["PEOPLE"].split(",")]
        return [seed for ends in ranges for seed in range(int(ends[0]), int(ends[-1]) + 1)]
    first = 1000 + int(os.environ.get("PEERFS_COMMIT_SEED", "0"))
    return [*FIXED_SEEDS, *range(first, first + COMMIT_SEEDS)]


@pytest.mark.slow(10)
@pytest.mark.parametrize("seed", chosen_seeds())
def a_random_story(make, seed):
    story.live_seed(make, seed)


@pytest.mark.slow(3)
@pytest.mark.parametrize("name", ["STORY"] if "STORY" in os.environ else STORIES)
def a_written_story(make, name):
    story.live_text(make, os.environ.get("STORY") or STORIES[name], faults.shown_by(name))
