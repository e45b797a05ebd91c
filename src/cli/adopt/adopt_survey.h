/* SPDX-License-Identifier: MIT */
/* adopt_survey.h - gather the facts about each original, and note the verdicts */
#ifndef ADOPT_SURVEY_H
#define ADOPT_SURVEY_H

#include "cli/adopt/adopt_job.h"

/* Survey the source, for the queries of adopt_outdated.h.  Nothing is changed.  The job must have
 * its log.  A failure stops the job. */
void adopt_survey(struct adopt_job *job);

#endif
