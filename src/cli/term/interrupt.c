// SPDX-License-Identifier: MIT
/* interrupt.c - let a command clean up after Ctrl-C, a hang-up, or Cancel on the page */
#include "cli/term/interrupt.h"
#include "base/bytes.h"
#include <signal.h>

static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
static struct sigaction earlier[ARRAY_LEN(signals)];
static volatile sig_atomic_t is_pending;

static void on_signal(int number)
{
	(void)number;
	is_pending = 1;
}

void interrupt_catch(void)
{
	for (size_t i = 0; i < ARRAY_LEN(signals); i++) {
		struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};

		if (signals[i] == SIGINT)
			action.sa_flags |= (int)SA_RESETHAND;
		(void)sigaction(signals[i], NULL, &earlier[i]);
		if (earlier[i].sa_handler != SIG_IGN) /* as under nohup */
			(void)sigaction(signals[i], &action, NULL);
	}
}

bool interrupt_is_pending(void)
{
	return is_pending;
}

void interrupt_release(void)
{
	for (size_t i = 0; i < ARRAY_LEN(signals); i++)
		(void)sigaction(signals[i], &earlier[i], NULL);
}
