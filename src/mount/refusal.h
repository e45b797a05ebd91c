/* SPDX-License-Identifier: MIT */
/* refusal.h - advice for a mount that the system has refused */
#ifndef REFUSAL_H
#define REFUSAL_H

#define REFUSAL_PROFILE "/etc/apparmor.d/fusermount3"
#define REFUSAL_LOCAL_PROFILE "/etc/apparmor.d/local/fusermount3"

/* The sentences that explain the next two functions, without their full stops. */
#define REFUSAL_PRIVILEGES                                                                         \
	"This process may not gain privileges (NoNewPrivileges), which fusermount3 needs"
#define REFUSAL_APPARMOR                                                                           \
	"AppArmor lets fusermount3 mount only under /home, /mnt, /media, /tmp and /run/user"

/* Return true if fusermount3 would run without its privileges. */
bool refusal_lacks_privileges(void);

/* Return true if not even root may mount here, as in a container without CAP_SYS_ADMIN. */
bool refusal_by_container(void);

/* Return true if AppArmor's profile for fusermount3 forbids this user's mounts on dir.  Only root
 * can see the loaded profiles, so this reads the files. */
bool refusal_by_apparmor(const char *dir);

/* Return sentences to append to the error, starting with ". ", or "" if no cause is known. */
const char *refusal_advice(const char *dir);

#endif
