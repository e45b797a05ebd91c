/* SPDX-License-Identifier: MIT */
/* tables.h - the former name of schema.h, until folder/hoststart.c uses the new one */
#include "replica/db/schema.h"

#define TABLES_LAYOUT SCHEMA_VERSION
