# SPDX-License-Identifier: MIT
# Prometheus alert rules for "peerfs metrics".
#
# PeerfsTooFewCopies assumes keepers of the whole folder. If each keeps only a part, use
# peerfs_folder_keepers_current. In a folder of more than 32 members, not all connect to each other,
# so leave out PeerfsMemberAway.
groups:
  - name: peerfs
    rules:
      - alert: PeerfsDown
        expr: peerfs_up == 0
        for: 5m
        annotations:
          summary: "The daemon on {{ $labels.instance }} is down. Run: peerfs log"
      - alert: PeerfsError
        expr: peerfs_folder_problems{severity="error"} > 0
        for: 5m
        annotations:
          summary: "{{ $labels.folder }}: {{ $labels.problem }}. Run: peerfs status"
      - alert: PeerfsNeedsDecision
        expr: peerfs_folder_problems{problem=~"mass_change|large_change|purge_delayed|quarantine|quarantined_there"} > 0
        annotations:
          summary: "{{ $labels.folder }}: changes need a decision. Run: peerfs status"
      - alert: PeerfsTooFewCopies
        expr: >
          max_over_time(peerfs_folder_keepers_complete[1h]) + peerfs_folder_keeper
          < peerfs_folder_copies_wanted
        for: 1h
        annotations:
          summary: "Too few full copies have all of {{ $labels.folder }}. Run: peerfs status"
      - alert: PeerfsDiskFilling
        expr: peerfs_store_free_bytes < 1e9
        for: 15m
        annotations:
          summary: "The store of {{ $labels.folder }} has less than 1 GB free"
      - alert: PeerfsMemberAway
        expr: time() - (peerfs_member_last_seen_timestamp_seconds != 0) > 7 * 86400
        annotations:
          summary: "{{ $labels.device }} has been away for a week, which delays freeing space"
