/* SPDX-License-Identifier: MIT */
/*
 * node_impl.h - all of a node at once, for the files that assemble it and for tests
 *
 * A part includes parts/core/core.h and the headers of the modules that it uses instead.
 */
#ifndef NODE_IMPL_H
#define NODE_IMPL_H

#include "replica/content/appends.h"
#include "replica/content/content.h"
#include "replica/content/content_database.h"
#include "replica/content/content_sidecar.h"
#include "replica/content/reads.h"
#include "replica/db/generations.h"
#include "replica/db/schema.h"
#include "replica/oplog/roster_sync.h"
#include "replica/oplog/spread.h"
#include "replica/oplog/stable.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_identity.h"
#include "replica/parts/accept/node_notes.h"
#include "replica/parts/accept/node_start.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/fs/node_absent.h"
#include "replica/parts/fs/node_local.h"
#include "replica/parts/gc/node_tidy.h"
#include "replica/parts/keeping/node_cache.h"
#include "replica/parts/keeping/node_contact.h"
#include "replica/parts/keeping/node_dial.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/parts/keeping/node_keep_history.h"
#include "replica/parts/keeping/node_pieces.h"
#include "replica/parts/peers/admit.h"
#include "replica/parts/peers/node_cards.h"
#include "replica/parts/peers/node_net.h"
#include "replica/parts/replay/node_compact.h"
#include "replica/parts/time/node_clock.h"
#include "replica/retention/duty.h"
#include "replica/retention/evict.h"
#include "replica/retention/keepers.h"
#include "replica/retention/lifetime.h"
#include "replica/retention/working_set.h"
#include "replica/transfer/mirror.h"
#include "replica/transfer/relay.h"
#include "replica/tree/history/alert_rows.h"
#include "replica/tree/history/history.h"
#include "replica/tree/notes.h"

#endif
