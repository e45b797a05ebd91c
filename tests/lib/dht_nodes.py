# SPDX-License-Identifier: MIT
"""dht_nodes.py PORT ALL OWN - run libtorrent's DHT nodes for internet.py, until stdin closes

ALL and OWN are lists of addresses, separated by commas.  Prints "ready" when each node of OWN knows
most of ALL.
"""

import sys
import time
import warnings

import libtorrent

KNOWN_ENOUGH = 24  # a routing table does not take every node
SETTINGS = {
    "dht_bootstrap_nodes": "",  # the default is a public host
    "dht_ignore_dark_internet": False,  # 11.0.0.0/8 counts as dark; all other limits stay
    "enable_upnp": False, "enable_natpmp": False, "enable_lsd": False, "enable_ip_notifier": False,
    "aio_threads": 1, "hashing_threads": 1, "tick_interval": 1000, "alert_mask": 0,
}


def main():
    port, everybody, own = int(sys.argv[1]), sys.argv[2].split(","), sys.argv[3].split(",")
    enough = min(len(everybody) * 3 // 4, KNOWN_ENOUGH)
    warnings.simplefilter("ignore", DeprecationWarning)  # of status()
    sessions = [libtorrent.session({"listen_interfaces": f"{host}:{port}", **SETTINGS})
                for host in own]
    while lonely := [session for session in sessions if session.status().dht_nodes < enough]:
        for session in lonely:
            for host in everybody:
                session.add_dht_node((host, port))
        # Asking more often would get the node banned.
        time.sleep(1)  # between two looks
    print("ready", flush=True)
    sys.stdin.read()


if __name__ == "__main__":
    main()
