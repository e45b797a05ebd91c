// SPDX-License-Identifier: MIT
/* exporter.c - see exporter.h */
#include "cli/watch/exporter.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "cli/watch/prometheus.h"

#define TIMEOUT_MS 5000 /* half of Prometheus's default, so that a stuck daemon is reported */

char *exporter_collect(struct sample_failure *failure)
{
	json_t *facts = sample_take("metrics", TIMEOUT_MS, failure);
	char *text = NULL;
	size_t len;

	if (!facts && failure->code != EXIT_NO_DAEMON)
		return NULL;
	FILE *to = open_memstream(&text, &len);

	*failure = (struct sample_failure){.code = EXIT_FAILED, .text = "out of memory"};
	if (to) {
		prometheus_write(to, facts);
		(void)fclose(to);
	}
	json_decref(facts);
	return text;
}

enum exits exporter_print(void)
{
	struct sample_failure failure;
	char *text = exporter_collect(&failure);

	if (!text)
		return client_fail(failure.code, "%s", failure.text);
	if (output_is_json())
		output_set_text("metrics", text);
	else
		(void)fputs(text, stdout);
	free(text);
	return EXIT_DONE;
}
