/* VirtualLog from C, and from whatever can call C: a durable, totally ordered log, in a directory
 * or on a cluster of nodes.
 *
 *   vlog_log* log;
 *   vlog_error error;
 *   uint64_t lsn;
 *   if (vlog_open("data", NULL, &log, &error) != VLOG_OK) return puts(error.text);
 *   if (vlog_append(log, "hello", 5, &lsn, &error) != VLOG_OK) puts(error.text);
 *   vlog_close(log, NULL);
 *
 * After VLOG_OK the record is durable, at `lsn`, for ever.
 *
 * vlog_store.h adds batches, asynchronous calls, consumers and state machines.
 *
 * Positions (LSNs) count records, from 0.
 *
 * Errors. A call that can fail returns a code, VLOG_OK or one of those below, and says the same
 * with a text in `error`, which is the caller's and may be NULL. Where a call fails, what it gives
 * back through pointers is NULL or 0. Null and senseless arguments are VLOG_INVALID_ARGUMENT.
 *
 * Memory. Texts and bytes that are passed in are copied before the call returns. What comes out of
 * a reader belongs to the reader. Nothing here is freed with free().
 *
 * Threads. A vlog_log may be used by any threads at once; a vlog_reader by one at a time. Each open
 * log has threads of its own, which block signals and never run code of yours. After a fork() the
 * child leaves the logs of its parent alone: it neither uses nor closes them. It keeps none of
 * their locks or ports.
 *
 * Time. Every call but vlog_version and vlog_reader_close may wait: for the disk, for nodes, for
 * other writers. vlog_options.timeout_ms bounds it.
 */
#ifndef VLOG_C_VLOG_H_
#define VLOG_C_VLOG_H_

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* What a call ended in. After VLOG_UNKNOWN nobody can say whether it was done, or still will be.
 * After each other code but VLOG_OK the call certainly did not do what it was asked for. (A trim
 * that failed may have been done in part; it does no harm to call it again.) Codes that are added
 * later keep to this. */
enum {
  VLOG_OK = 0,
  VLOG_CANCELLED = 1,           /* the log is being closed */
  VLOG_UNKNOWN = 2,             /* outcome unknown: look into the log before you repeat an append */
  VLOG_INVALID_ARGUMENT = 3,    /* a mistake in the call; the text says which */
  VLOG_DEADLINE_EXCEEDED = 4,   /* nothing to read, or no answer, in the time given */
  VLOG_NOT_FOUND = 5,           /* there is no such log, or it was deleted */
  VLOG_ALREADY_EXISTS = 6,      /* another process, or another vlog_log, has the directory open */
  VLOG_PERMISSION_DENIED = 7,   /* no right to it; the text says how an operator gives it */
  VLOG_RESOURCE_EXHAUSTED = 8,  /* full disk, no memory, or too much under way: later, perhaps */
  VLOG_FAILED_PRECONDITION = 9, /* the log has ended for good */
  VLOG_ABORTED = 10,            /* somebody else's change came first, or it is another cluster */
  VLOG_OUT_OF_RANGE = 11,       /* trimmed meanwhile */
  VLOG_UNIMPLEMENTED = 12,      /* a node or a loglet type lacks the feature */
  VLOG_INTERNAL = 13,    /* the disk failed: close the log; what is stored can be opened anew */
  VLOG_UNAVAILABLE = 14, /* too few nodes answer: try again */
  VLOG_DATA_LOSS = 15,   /* files are damaged; the text says which */
  VLOG_END = 100,        /* no error: all was read */
  VLOG_PENDING = 101     /* no error: an operation of vlog_store.h has not ended yet */
};

/* The text ends with a 0 and is UTF-8; one that is too long is cut. This struct stays as it is. */
typedef struct vlog_error {
  int code;
  char text[1020];
} vlog_error;

typedef struct vlog_log vlog_log;
typedef struct vlog_reader vlog_reader;

/* The version of the library that the program runs with, as "0.1.0". Static. */
const char* vlog_version(void);

/* ---- Open and close ------------------------------------------------------------------- */

/* For vlog_options.flags. */
enum {
  VLOG_MUST_EXIST = 1 /* VLOG_NOT_FOUND if there is no such log; else it is made */
};

/* Begin with `vlog_options options = {.size = sizeof options};`: all that is zero is as usual.
 * Later versions add members at the end, and still take the struct of this one. */
typedef struct vlog_options {
  size_t size;            /* sizeof(vlog_options) */
  const char* log;        /* its name; NULL: "default" */
  uint64_t segment_bytes; /* of the files in a directory, at least 4 MiB; 0: 64 MiB */
  /* Neither vlog_connect nor a call on the open log waits longer, except vlog_next with a wait_ms.
   * What has effects and is not done by then ends in VLOG_UNKNOWN. 0: as long as it takes, which is
   * for ever if the nodes that an append needs never come back. */
  uint32_t timeout_ms;
  uint32_t flags; /* VLOG_MUST_EXIST */
} vlog_options;

/* Opens a log in a directory, for reading and writing. The directory is made if it is not there.
 * One vlog_log at a time can have it. Takes as long as it takes to read what was written last
 * before a crash. `options` may be NULL. */
int vlog_open(const char* directory, const vlog_options* options, vlog_log** log,
              vlog_error* error);

/* Opens a log of a cluster. `nodes`: "HOST:PORT,HOST:PORT"; one that lives is enough. Gives up by
 * itself, after some seconds, if too few nodes answer. */
int vlog_connect(const char* nodes, const vlog_options* options, vlog_log** log, vlog_error* error);

/* Waits for the appends under way, and frees the log, whatever it returns. An error tells that the
 * files were not closed in good order: nothing that was acknowledged is lost, and the next opening
 * has more to read. No other call on the log may run or follow, but those on its readers: a
 * vlog_next that waits ends with VLOG_CANCELLED, within half a second. NULL is fine. */
int vlog_close(vlog_log* log, vlog_error* error);

/* ---- Write ---------------------------------------------------------------------------- */

/* Appends one record, of at most 1 MiB or a cluster's limits.record, and returns when it is
 * durable. `lsn` may be NULL. Records
 * of one thread stand in the order of its calls. Threads that append at once share writes to the
 * disk, so many together are much faster than one. */
int vlog_append(vlog_log* log, const void* data, size_t size, uint64_t* lsn, vlog_error* error);

/* Gives up all records below `to`, or all there are if `to` is higher; durable. `trim_point`, which
 * may be NULL, gets the first position that is left. It stops at the records that a consumer or a
 * state machine needs; vlog_force_trim does not, and can destroy their state. */
int vlog_trim(vlog_log* log, uint64_t to, uint64_t* trim_point, vlog_error* error);
int vlog_force_trim(vlog_log* log, uint64_t to, uint64_t* trim_point, vlog_error* error);

/* Lets a new segment follow, while the log is written and read: of another `kind` ("raft", "paxos",
 * "sequencer"; a directory has "local" only), or of the same one (NULL). `reason` is for people,
 * and may be NULL. Only vlog_force_reconfigure may lower the write quorum. */
int vlog_reconfigure(vlog_log* log, const char* kind, const char* reason, vlog_error* error);
int vlog_force_reconfigure(vlog_log* log, const char* kind, const char* reason, vlog_error* error);

/* ---- Read ----------------------------------------------------------------------------- */

/* Where the next record will be: above all that was acknowledged before the call. */
int vlog_tail(vlog_log* log, uint64_t* lsn, vlog_error* error);

/* What stands at [lsn, next): a record, or a gap of positions that cannot be read. */
typedef struct vlog_record {
  uint64_t lsn;
  uint64_t next;    /* where to go on; after a record lsn + 1 */
  const void* data; /* of a gap: NULL */
  size_t size;
  int gap; /* 0: a record; else VLOG_TRIMMED or VLOG_LOST */
} vlog_record;

enum {
  VLOG_TRIMMED = 1, /* given up with vlog_trim */
  VLOG_LOST = 2     /* every copy is damaged or gone */
};

/* For vlog_follow. */
#define VLOG_FOR_EVER UINT32_MAX

/* Reads from `from` on, as far as the log goes at the time of this call; then comes VLOG_END. */
int vlog_read(vlog_log* log, uint64_t from, vlog_reader** reader, vlog_error* error);

/* Reads from `from` on, and on and on. When there is nothing new, vlog_next waits `wait_ms` for it
 * and then returns VLOG_DEADLINE_EXCEEDED; call it again. It does so at most 100 ms late, even if
 * no node answers. With 0 it only looks, within timeout_ms. VLOG_END: the log has ended for good.
 */
int vlog_follow(vlog_log* log, uint64_t from, uint32_t wait_ms, vlog_reader** reader,
                vlog_error* error);

/* What comes next, in order, without a hole. The record and its data are the reader's, and stay
 * until the next call with this reader. After an error the same position comes again. */
int vlog_next(vlog_reader* reader, const vlog_record** record, vlog_error* error);

/* Also after vlog_close. NULL is fine. */
void vlog_reader_close(vlog_reader* reader);

#ifdef __cplusplus
}
#endif

#endif /* VLOG_C_VLOG_H_ */
