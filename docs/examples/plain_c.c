/* The log in a C program: two appends, a live reconfiguration between them, and all is read. */
#include <inttypes.h>
#include <stdio.h>
#include <vlog_store.h>

static void print(const vlog_record* record) {
  if (record->gap) {
    printf("%" PRIu64 " to %" PRIu64 ": trimmed or lost\n", record->lsn, record->next - 1);
  } else {
    printf("%" PRIu64 " %.*s\n", record->lsn, (int)record->size, (const char*)record->data);
  }
}

static int use(vlog_log* log, vlog_error* error) {
  uint64_t first;
  vlog_reader* reader;
  const vlog_record* record;
  int code = vlog_append(log, "hello", 5, &first, error); /* durable if this is VLOG_OK */
  if (code == VLOG_OK) code = vlog_reconfigure(log, NULL, "a new segment, live", error);
  if (code == VLOG_OK) code = vlog_append(log, "world", 5, NULL, error);
  /* To wait for more when all is read: vlog_follow. */
  if (code == VLOG_OK) code = vlog_read(log, first, &reader, error);
  if (code != VLOG_OK) return code;
  while ((code = vlog_next(reader, &record, error)) == VLOG_OK) print(record);
  vlog_reader_close(reader);
  return code == VLOG_END ? VLOG_OK : code;
}

int main(int argc, char** argv) {
  vlog_error error;
  vlog_store* store = vlog_take(vlog_store_open(argc > 1 ? argv[1] : "example-log", NULL), &error);
  vlog_log* log = store != NULL ? vlog_take(vlog_store_log(store, "default", 0), &error) : NULL;
  int code = log != NULL ? use(log, &error) : error.code;
  vlog_close(log, NULL);
  vlog_store_free(store);
  if (code == VLOG_UNKNOWN) fputs("it may have been done all the same: ", stderr);
  if (code != VLOG_OK) fprintf(stderr, "%s\n", error.text);
  return code == VLOG_OK ? 0 : 1;
}
