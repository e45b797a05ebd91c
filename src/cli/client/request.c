// SPDX-License-Identifier: MIT
/* request.c - send one request to the daemon and print its answer */
#include "cli/client/request.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"

void request_print(const json_t *answer, request_printer *print_text)
{
	terminal_erase_line();
	if (output_is_json())
		output_document(answer);
	else
		print_text(answer);
}

enum exits request_and_print(const char *method, json_t *take_parameters,
			     request_printer *print_text)
{
	json_t *answer;
	const enum exits x = client_once(false, method, take_parameters, &answer);

	if (x)
		return x;
	request_print(answer, print_text);
	json_decref(answer);
	return EXIT_DONE;
}
