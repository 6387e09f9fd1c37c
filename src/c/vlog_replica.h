/* State machines made of callbacks. vlog_store.h includes this, and has the rules for its calls. */
#ifndef VLOG_C_VLOG_REPLICA_H_
#define VLOG_C_VLOG_REPLICA_H_

#include <vlog_op.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct vlog_replica vlog_replica;
typedef struct vlog_buffer vlog_buffer;
typedef struct vlog_snapshot vlog_snapshot;

/* The replica's metadata in a machine's store, such as its applied position. */
typedef struct vlog_row {
  const char* name; /* ASCII */
  const void* value;
  size_t size; /* 0: the row is to be deleted */
} vlog_row;

/* For `commit`, `data` is an array of `size` vlog_row. For `load`, it is the vlog_snapshot. */
typedef struct vlog_input {
  const void* data; /* a command, a snapshot or a query; valid during the callback */
  size_t size;
  uint64_t lsn;              /* of a command */
  int64_t time_ms;           /* the log's clock at a command, since 1970 */
  uint32_t version;          /* of the rules in force */
  uint32_t previous_version; /* for `version_enabled` */
} vlog_input;

/* Returns 0 with its result in `output`, or another number with an error message there. */
typedef int (*vlog_callback)(void* context, const vlog_input* input, vlog_buffer* output);
int vlog_buffer_append(vlog_buffer* buffer, const void* data, size_t size);
/* For `open`. */
int vlog_buffer_add_row(vlog_buffer* buffer, const char* name, const void* value, size_t size);
/* For `load`: waits for the next piece, which is valid until the next call. A size of 0 is the end,
 * and only then has the checksum been verified. */
int vlog_snapshot_next(const vlog_snapshot* snapshot, const void** data, size_t* size,
                       vlog_error* error);

enum { VLOG_NOT_COMPARABLE = 1 }; /* equal states may have different snapshots */

/* The callbacks run one at a time on a thread of the replica's own, until the replica or its store
 * is closed. There, vlog_wait refuses to wait for the replica or for a close. An error of `apply`
 * halts the replica. */
typedef struct vlog_machine {
  size_t size;
  const char* name; /* a log belongs to one name */
  void* context;
  vlog_callback apply;
  vlog_callback save;
  vlog_callback restore;
  vlog_callback query;    /* changes nothing; may be NULL */
  uint64_t known_version; /* the highest that the program knows */
  /* Timers; all may be NULL. `wakes` outputs the time_ms (an int64_t) at which `tick` is due, or
   * nothing. `rebased` gets in time_ms how far the log's clock was set back. */
  vlog_callback wakes;
  vlog_callback tick;
  vlog_callback rebased;
  vlog_callback version_enabled; /* may change the state as `apply` does; may be NULL */
  /* A durable store, as in vlog::smr::StoredMachine; all three or none. `open` discards what is not
   * committed, and outputs the rows. `commit` writes all changes and the given rows atomically.
   * `persist` makes the commits durable, and may run on a second thread beside other callbacks. */
  vlog_callback open;
  vlog_callback commit;
  vlog_callback persist;
  /* Streamed snapshots, instead of `save` and `restore`; all four or none. `freeze` pins the state
   * and outputs a token, such as a pointer, which `next` and `release` get as their data. `next`
   * outputs a piece, or nothing at the end. `release` follows each successful `freeze`, and may run
   * on the store's thread if the replica closes. */
  vlog_callback freeze;
  vlog_callback next;
  vlog_callback release;
  vlog_callback load;
  /* With VLOG_NOT_COMPARABLE, replicas compare this stream instead. It works as `freeze` does, and
   * its bytes must follow from the logical state alone. NULL: states are not compared. */
  vlog_callback freeze_digest;
  uint64_t flags;
} vlog_machine;

enum {
  VLOG_READ_ONLY = 1,
  VLOG_NO_TRIM = 2,
  VLOG_PASSIVE = 4,
  VLOG_NO_CLOCK_CHECK = 8,
  VLOG_KEEP_ONE_SNAPSHOT = 16,
  VLOG_SESSIONS = 32 /* for a machine without `open`, on all replicas of its log */
};

/* As vlog::smr::ReplicaOptions. */
typedef struct vlog_replica_options {
  size_t size;
  uint64_t max_waiting_bytes;
  uint64_t snapshot_every_bytes;
  uint64_t snapshot_every_ms;
  uint64_t snapshot_grace_ms;
  uint64_t max_clock_skew_ms;
  uint64_t max_downtime_ms;
  uint64_t flags;
  /* As vlog::smr::SessionOptions. */
  uint64_t session_lifetime_ms;
  uint64_t max_sessions;
  uint64_t max_result_bytes;
} vlog_replica_options;

/* In `what` of a failed vlog_replica_propose_once. Do not retry after either. */
enum {
  VLOG_REQUEST_FORGOTTEN = 1, /* VLOG_UNKNOWN: the session has ended, or applied a higher number */
  VLOG_RESULT_DROPPED = 2 /* VLOG_ALREADY_EXISTS: applied, but the result was too large to keep */
};
/* In `what` of a replica's VLOG_FAILED_PRECONDITION: its log needs a newer `known_version`. */
enum { VLOG_PROGRAM_OUTDATED = 4 };

/* As vlog::testing::CheckMachine(), on the calling thread. `create` gets machine->context and
 * returns the context of a new, empty machine; only the first and the latest are in use.
 * VLOG_INTERNAL: the machine has broken the duty that the error names. */
int vlog_check_machine(const vlog_machine* machine, void* (*create)(void* context),
                       const void* commands, const size_t* sizes, size_t count, uint64_t seed,
                       vlog_error* error);

/* Ends when the machine, which is empty before unless it has a store, has caught up.
 * Result: handle, a vlog_replica.
 * Freeing it earlier ends the catch-up soon; keep the machine until the store is closed. */
vlog_op* vlog_replica_open(vlog_log* log, const vlog_machine* machine);
vlog_op* vlog_replica_open_with(vlog_log* log, const vlog_machine* machine,
                                const vlog_replica_options* options);
/* Result: data and size, from `apply`, and from `query` on a state that is up to date.
 * A proposal also gives its lsn. */
vlog_op* vlog_replica_propose(vlog_replica* replica, const void* command, size_t size);
vlog_op* vlog_replica_read(vlog_replica* replica, const void* query, size_t size);
/* The same on the state as it is here, which may be stale. */
vlog_op* vlog_replica_read_local(vlog_replica* replica, const void* query, size_t size);
/* The same on a state that may lack what was acknowledged within the last `age_ms`. */
vlog_op* vlog_replica_read_within(vlog_replica* replica, const void* query, size_t size,
                                  uint32_t age_ms);
/* The same once this replica has applied the entry at `lsn`, which needs no quorum. Result: also
 * next, the first entry that the state lacked. VLOG_DEADLINE_EXCEEDED after `wait_ms`. */
vlog_op* vlog_replica_read_after(vlog_replica* replica, const void* query, size_t size,
                                 uint64_t lsn, uint32_t wait_ms);
/* These need VLOG_SESSIONS. Result: text, the ID of a new session, which any replica serves. */
vlog_op* vlog_replica_open_session(vlog_replica* replica);
/* Applies the command once, however often it is retried with the same number and bytes. Numbers
 * rise from 1, with one request in flight. Result: as for vlog_replica_propose. */
vlog_op* vlog_replica_propose_once(vlog_replica* replica, const char* session, uint64_t number,
                                   const void* command, size_t size);
vlog_op* vlog_replica_close_session(vlog_replica* replica, const char* session);
/* Result: text, in the format of Prometheus. */
vlog_op* vlog_replica_metrics(vlog_replica* replica);
/* Result: text, a JSON object. */
vlog_op* vlog_replica_status(vlog_replica* replica);
vlog_op* vlog_replica_enable(vlog_replica* replica, uint32_t version);
vlog_op* vlog_replica_snapshot(vlog_replica* replica);
vlog_op* vlog_replica_rebase_clock(vlog_replica* replica);
/* Waits for the proposals in flight, as vlog_store_close does. */
vlog_op* vlog_replica_close(vlog_replica* replica);
void vlog_replica_free(vlog_replica* replica);

#ifdef __cplusplus
}
#endif

#endif /* VLOG_C_VLOG_REPLICA_H_ */
