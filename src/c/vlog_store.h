/* The rest of the C interface: stores with several logs, batches, conditional appends, consumers,
 * leases, state machines, and a node inside the program. vlog.h has the rules for errors and forks.
 *
 * Every call here that can wait is asynchronous. It copies its arguments and returns a vlog_op at
 * once, which also carries the errors of wrong arguments. Any thread may use any handle.
 *
 *   vlog_store* store = vlog_take(vlog_store_open("data", NULL), &error);
 *   vlog_log* log = vlog_take(vlog_store_log(store, "seats", 0), &error);
 *   code = vlog_finish(vlog_append_many(log, "12Apaid", (size_t[]){3, 4}, 2, tail), &lsn, &error);
 *
 * "Result:" names the members of vlog_result that a call sets. Handles may be freed in any order.
 * Once a store is closed, calls on its handles end with VLOG_CANCELLED.
 */
#ifndef VLOG_C_VLOG_STORE_H_
#define VLOG_C_VLOG_STORE_H_

#include <vlog_op.h>
#include <vlog_replica.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct vlog_store vlog_store;
typedef struct vlog_writer vlog_writer;
typedef struct vlog_consumer vlog_consumer;
typedef struct vlog_lease vlog_lease;

/* ---- Stores --------------------------------------------------------------------------- */

/* All option structs begin as `{.size = sizeof options}`; zero is the default of each member. */
typedef struct vlog_store_options {
  size_t size;
  const char* certificates;  /* a folder. NULL: $VLOG_CERTS, but none for a member. "": none */
  const char* client_name;   /* which certificate in it; NULL: $VLOG_AS, or the only client's */
  uint64_t segment_bytes;    /* as in vlog_options */
  uint64_t timeout_ms;       /* as in vlog_options, for all operations without a wait_ms */
  const char* engine_config; /* a file, for the URL of an engine; NULL: $VLOG_ENGINE_CONFIG */
} vlog_store_options;

enum { VLOG_INIT = 1, VLOG_REPLACE_DISK = 2 };

/* As vlog::MemberOptions. */
typedef struct vlog_member_options {
  size_t size;
  uint64_t id;
  const char* peers;
  const char* directory;
  const char* http;
  const char* const* settings; /* name, value, name, value, ..., NULL */
  uint64_t flags;              /* VLOG_INIT or VLOG_REPLACE_DISK */
} vlog_member_options;

/* Result: handle, a vlog_store. `options` may be NULL. */
vlog_op* vlog_store_open(const char* directory, const vlog_store_options* options);
vlog_op* vlog_store_connect(const char* nodes, const vlog_store_options* options);
vlog_op* vlog_store_member(const vlog_member_options* member, const vlog_store_options* options);
/* Ends with the error of a member's node or a stopped replica, or with VLOG_OK when the store is
 * closed. */
vlog_op* vlog_store_wait(vlog_store* store);
/* Waits until the writes that were begun before it have ended. VLOG_UNKNOWN: not in time. */
vlog_op* vlog_store_flush(vlog_store* store, uint32_t wait_ms);
/* Within `wait_ms`, lets other threads finish the records and steps that they have started,
 * waits for the writes in flight, closes replicas and releases leases. VLOG_UNKNOWN: writes were
 * abandoned. */
vlog_op* vlog_store_close(vlog_store* store, uint32_t wait_ms);
/* The same, but it also waits for the calling thread, which must therefore not wait for it yet. */
vlog_op* vlog_store_close_later(vlog_store* store, uint32_t wait_ms);
/* Closes it if that was not done, and waits for that. */
void vlog_store_free(vlog_store* store);
/* 1 inside a callback of one of its state machines, else 0. */
int vlog_store_in_callback(const vlog_store* store);

/* Result: handle, a vlog_log for the functions of both headers; vlog_close frees it and does not
 * wait. Creates a missing log, unless `flags` has VLOG_MUST_EXIST. */
vlog_op* vlog_store_log(vlog_store* store, const char* name, uint32_t flags);
/* Result: count, sizes and data, the names. */
vlog_op* vlog_store_list(vlog_store* store);
/* VLOG_FAILED_PRECONDITION: it is the log of a lease that is held, which only force deletes. */
vlog_op* vlog_store_delete(vlog_store* store, const char* name);
vlog_op* vlog_store_force_delete(vlog_store* store, const char* name);

/* ---- Logs ----------------------------------------------------------------------------- */

/* Appends `count` records, which lie one after the other in `data`, at consecutive positions or not
 * at all; up to 1 MiB with 4 bytes for each. `at`: the tail that the log must have, or
 * VLOG_ANYWHERE, with which appends keep the order of the calls. Result: lsn, of the first. */
vlog_op* vlog_append_many(vlog_log* log, const void* data, const size_t* sizes, size_t count,
                          uint64_t at);
/* About `max_bytes` of records from `from` on, or a gap. VLOG_DEADLINE_EXCEEDED: there were none
 * within `wait_ms`. VLOG_FAILED_PRECONDITION: the log has ended. Result: lsn, next, and the records
 * or gap. */
vlog_op* vlog_next_many(vlog_log* log, uint64_t from, size_t max_bytes, uint32_t wait_ms);
/* As vlog_tail, vlog_trim and vlog_reconfigure. Result: lsn. Without `force`, a trim stops at the
 * records that a consumer or a state machine needs. */
vlog_op* vlog_begin_tail(vlog_log* log);
vlog_op* vlog_begin_trim(vlog_log* log, uint64_t to, int force);
vlog_op* vlog_begin_reconfigure(vlog_log* log, const char* kind, const char* reason);
vlog_op* vlog_begin_force_reconfigure(vlog_log* log, const char* kind, const char* reason);

/* As BlockingLog::Swap(), whose options store/swap.h describes. Result: text, a JSON object with
 * "segment", "times" (in seconds, or null) and "notes". If another swap came first, the error is
 * VLOG_ABORTED and the result's `what` is VLOG_SUPERSEDED. */
enum { VLOG_SWAP_ALLOW_FEWER_COPIES = 1, VLOG_SWAP_DRY_RUN = 2, VLOG_SWAP_IF_SEGMENT = 4 };
enum { VLOG_SUPERSEDED = 3 };
typedef struct vlog_swap_options {
  size_t size;
  const char* type;
  uint64_t leader;
  const uint64_t* nodes; /* IDs up to a 0, or NULL */
  uint32_t replicas;
  uint32_t write_quorum;
  uint64_t if_segment; /* needs VLOG_SWAP_IF_SEGMENT */
  const char* reason;
  uint64_t flags;
} vlog_swap_options;
vlog_op* vlog_swap(vlog_log* log, const vlog_swap_options* options);
/* Result: text, a JSON array of objects with the fields of SegmentInfo. */
vlog_op* vlog_chain(vlog_log* log);

/* Retention and archives, as 'vlog retention' and 'vlog archive'. A limit of 0 is none. */
vlog_op* vlog_set_retention(vlog_log* log, uint64_t keep_for_ms, uint64_t keep_bytes);
/* Result: lsn, from which a reader sees all records appended since then. It may be early. */
vlog_op* vlog_lsn_at(vlog_log* log, uint64_t unix_ms);
typedef struct vlog_archive_options {
  size_t size;
  const char* store;
  uint64_t every_ms;     /* 0: a minute */
  uint64_t local_for_ms; /* 0: an hour; UINT64_MAX: forever */
  uint64_t local_bytes;  /* 0: no limit */
  uint64_t history_ms;   /* 0: a week; UINT64_MAX: forever */
} vlog_archive_options;
vlog_op* vlog_set_archive(vlog_log* log, const vlog_archive_options* options);
/* Result: lsn, the tail; all records below it are in the store. */
vlog_op* vlog_archive_now(vlog_log* log);

/* A writer expects each append right after its last, and pipelines them. After any failure it
 * appends nothing more. Result: handle, a vlog_writer whose first append expects the tail `at`. */
vlog_op* vlog_writer_open(vlog_log* log, uint64_t at);
/* Appends one ordinary record, which fences other writers. Result: lsn, the fencing token, and
 * handle, a vlog_writer after it. */
vlog_op* vlog_take_over(vlog_log* log, const void* data, size_t size);
vlog_op* vlog_writer_append(vlog_writer* writer, const void* data, const size_t* sizes,
                            size_t count);
/* Its appends in flight go on. */
void vlog_writer_free(vlog_writer* writer);

/* ---- Consumers and leases ------------------------------------------------------------- */

enum { VLOG_UNTIL_TAIL = 1, VLOG_START_AT = 2 };

/* As vlog::consume::ConsumerOptions. */
typedef struct vlog_consumer_options {
  size_t size;
  const char* name;
  const char* to;
  uint64_t from; /* with VLOG_START_AT: where a new consumer starts; VLOG_ANYWHERE: at the tail */
  uint32_t batch;
  uint32_t tries;
  uint32_t lease_ms;
  uint32_t flags;
  uint64_t timeout_ms; /* from a delivery or vlog_consumer_start_record to the answer */
} vlog_consumer_options;

/* Result: handle, a vlog_consumer. */
vlog_op* vlog_consumer_open(vlog_log* log, const vlog_consumer_options* options);
/* Result: lsn, the records, attempt, and text, which has their idempotency keys, separated by
 * newlines. No records: it has reached its end. VLOG_DEADLINE_EXCEEDED: nothing within
 * `wait_ms`. */
vlog_op* vlog_consumer_next(vlog_consumer* consumer, uint32_t wait_ms);
/* Call it before each record; it does not wait. 0: the consumer is stopping or has no lease. Then
 * skip the remaining records and send the ack, which passes only those that were started. */
int vlog_consumer_start_record(vlog_consumer* consumer);
/* No more records start, and the consumer reaches its end. The operation ends when an open delivery
 * has been answered and the lease is released. */
vlog_op* vlog_consumer_stop(vlog_consumer* consumer);
/* One of these three answers each delivery; the records of an ack are its outputs. VLOG_ABORTED:
 * the delivery may come again; go on. */
vlog_op* vlog_consumer_ack(vlog_consumer* consumer, const void* data, const size_t* sizes,
                           size_t count);
vlog_op* vlog_consumer_fail(vlog_consumer* consumer, const char* why);
vlog_op* vlog_consumer_return(vlog_consumer* consumer); /* counts no try */
/* Each _free closes in the background; the _close before it lets the caller wait for that. */
vlog_op* vlog_consumer_close(vlog_consumer* consumer);
void vlog_consumer_free(vlog_consumer* consumer);
/* Result: text, a JSON array of the log's consumers. */
vlog_op* vlog_consumer_list(vlog_log* log);
vlog_op* vlog_consumer_seek(vlog_log* log, const char* name, uint64_t to);
vlog_op* vlog_consumer_delete(vlog_log* log, const char* name);

/* Result: handle, a vlog_lease. `lease_ms`: 0 is ten seconds. */
vlog_op* vlog_lease_open(vlog_store* store, const char* name, uint32_t lease_ms);
/* Result: lsn, the fencing token. VLOG_DEADLINE_EXCEEDED: another process still holds it. */
vlog_op* vlog_lease_acquire(vlog_lease* lease, uint32_t wait_ms);
/* The same result. The operation has ended when the call returns. VLOG_ABORTED: it is not held. */
vlog_op* vlog_lease_check(vlog_lease* lease);
/* Closing the store then makes that check fail, and waits for the lease as for a handler. */
vlog_op* vlog_lease_pin(vlog_lease* lease);
/* Result: text, the holder as a JSON object, or "null". It needs only `read`, and creates nothing.
 */
vlog_op* vlog_lease_holder(vlog_store* store, const char* name);
vlog_op* vlog_lease_close(vlog_lease* lease);
void vlog_lease_free(vlog_lease* lease);

#ifdef __cplusplus
}
#endif

#endif /* VLOG_C_VLOG_STORE_H_ */
