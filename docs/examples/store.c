/* Two logs of one directory, an atomic batch, and a consumer that copies one log into the other. */
#include <inttypes.h>
#include <stdio.h>
#include <vlog_store.h>

static int book(vlog_log* orders, vlog_error* error) {
  const size_t sizes[] = {3, 4};
  uint64_t tail = 0;
  int code = vlog_finish(vlog_begin_tail(orders), &tail, error);
  if (code != VLOG_OK) return code;
  /* Both records, if the tail is still there; otherwise VLOG_ABORTED. */
  return vlog_finish(vlog_append_many(orders, "12Apaid", sizes, 2, tail), NULL, error);
}

static int copy(vlog_log* orders, vlog_error* error) {
  vlog_consumer_options options = {.size = sizeof options, .name = "copy", .to = "archive"};
  options.batch = 100;
  options.flags = VLOG_UNTIL_TAIL;
  vlog_consumer* consumer = vlog_take(vlog_consumer_open(orders, &options), error);
  int code = consumer != NULL ? VLOG_OK : error->code;
  for (size_t count = 1; count > 0 && (code == VLOG_OK || code == VLOG_ABORTED);) {
    const vlog_result* got = NULL;
    vlog_op* next = vlog_consumer_next(consumer, VLOG_FOR_EVER);
    code = vlog_wait(next, VLOG_FOR_EVER, &got, error);
    count = code == VLOG_OK ? got->count : 0;
    if (count > 0) {
      printf("%zu records from %" PRIu64 "\n", count, got->lsn);
      code = vlog_finish(vlog_consumer_ack(consumer, got->data, got->sizes, count), NULL, error);
    }
    vlog_op_free(next);
  }
  vlog_consumer_free(consumer);
  return code;
}

int main(int argc, char** argv) {
  vlog_error error;
  vlog_store* store = vlog_take(vlog_store_open(argc > 1 ? argv[1] : "example-log", NULL), &error);
  vlog_log* orders = store != NULL ? vlog_take(vlog_store_log(store, "orders", 0), &error) : NULL;
  int code = orders != NULL ? book(orders, &error) : error.code;
  if (code == VLOG_OK) code = copy(orders, &error);
  if (code != VLOG_OK) fprintf(stderr, "%s\n", error.text);
  vlog_close(orders, NULL);
  vlog_store_free(store);
  return code == VLOG_OK ? 0 : 1;
}
