/* SPDX-License-Identifier: MIT */
/* firewall.h - this computer's firewall, whose rules an ordinary user cannot read */
#ifndef FIREWALL_H
#define FIREWALL_H

/* Return "ufw" or "firewalld" if one is active, or NULL. */
const char *firewall_find(void);
/* Return the command that opens that TCP port and both UDP ports, in a static buffer. */
const char *firewall_command(const char *firewall, unsigned port);
/* If a firewall is active, print its name and that command. */
void firewall_warn(void);
/* Do the same for one TCP port. */
void firewall_warn_about_port(unsigned port);

#endif
