// SPDX-License-Identifier: MIT
/* main.c - the peerfs command */
#include "bin/command_main.h"

int main(int argc, char **argv)
{
	return command_main(argc, argv, nullptr);
}
