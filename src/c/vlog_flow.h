/* Durable workflows in C. The rules of vlog_store.h apply. There are no callbacks: a worker's
 * threads pull runs, and report each call of the workflow's function.
 */
#ifndef VLOG_C_VLOG_FLOW_H_
#define VLOG_C_VLOG_FLOW_H_

#include <vlog_store.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct vlog_flows vlog_flows;
typedef struct vlog_worker vlog_worker;

/* As vlog::Workflows. Times of 64 bits never end at UINT64_MAX. Result: handle, a vlog_flows. */
vlog_op* vlog_flows_open(vlog_log* log);
/* `keep_ms`: 0 is a day. Result: what, 1 if the run is new. */
vlog_op* vlog_flows_start(vlog_flows* flows, const char* workflow, const char* id,
                          const void* input, size_t size, uint64_t keep_ms);
/* `signal_id` may be NULL. */
vlog_op* vlog_flows_signal(vlog_flows* flows, const char* id, const char* name, const void* value,
                           size_t size, const char* signal_id);
vlog_op* vlog_flows_cancel(vlog_flows* flows, const char* id, int force);
/* Result: what, 1 if the run was parked or in a backoff. */
vlog_op* vlog_flows_retry(vlog_flows* flows, const char* id);
/* Ends when the run has finished or is parked. Result: text, its status; data and size, its result
 * if that is "done", and else the reason. */
vlog_op* vlog_flows_result(vlog_flows* flows, const char* id, uint32_t wait_ms);
/* Result: text, a JSON object, and an array of the runs with this status (NULL: of all). */
vlog_op* vlog_flows_describe(vlog_flows* flows, const char* id);
vlog_op* vlog_flows_list(vlog_flows* flows, const char* status);
vlog_op* vlog_flows_close(vlog_flows* flows);
void vlog_flows_free(vlog_flows* flows);

/* A worker for the workflows that these records name. The library renews its lease (0: ten
 * seconds), and the caller supplies `threads` threads. Result: handle, a vlog_worker. */
vlog_op* vlog_worker_open(vlog_flows* flows, const void* names, const size_t* sizes, size_t count,
                          uint32_t threads, uint32_t lease_ms);
/* Result: lsn, a ticket, and three records: the workflow, the run's ID and its input. No records:
 * the worker has stopped. The thread then executes the workflow's function from the top. */
vlog_op* vlog_worker_next(vlog_worker* worker, uint32_t wait_ms);

/* What the function does. The first four take the next journal index, from 0. */
enum {
  VLOG_STEP = 1,       /* name; tries, 0: no limit; ms, for each try, 0: ten minutes */
  VLOG_STEP_WITH_UNDO, /* the same */
  VLOG_SLEEP,          /* ms */
  VLOG_WAIT,           /* name; ms, 0: only a signal that is there, UINT64_MAX: no timeout */
  VLOG_STEP_DONE,      /* value: the result of the step or undo that was asked for */
  VLOG_STEP_ERROR,     /* value: its error; it is tried again */
  VLOG_STEP_FAILED,    /* value: its final error */
  VLOG_RETURN,         /* value: the function's result */
  VLOG_FAIL,           /* value: why the undos are to run */
  VLOG_THROW           /* value: why the run is to be parked; also ends an unwound function */
};
/* The answer, in `what`; its text is in data and size. */
enum {
  VLOG_VALUE = 1,    /* of the step or the signal */
  VLOG_NOTHING,      /* the timer or the timeout has expired */
  VLOG_OUT_OF_TRIES, /* the step's last error */
  VLOG_EXECUTE,      /* the key: execute the step, and report how it ended */
  VLOG_UNDO,         /* the same for the undo of the step whose index is in lsn */
  VLOG_UNWIND        /* end the function; if it has ended, the execution is over */
};
vlog_op* vlog_worker_call(vlog_worker* worker, uint64_t ticket, int call, const char* name,
                          const void* value, size_t size, uint32_t tries, uint64_t ms);
/* No more steps begin. Close the worker when its threads have returned. */
vlog_op* vlog_worker_stop(vlog_worker* worker);
vlog_op* vlog_worker_close(vlog_worker* worker);
void vlog_worker_free(vlog_worker* worker);

#ifdef __cplusplus
}
#endif

#endif /* VLOG_C_VLOG_FLOW_H_ */
