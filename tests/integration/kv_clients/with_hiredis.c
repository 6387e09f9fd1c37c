/* hiredis: with_hiredis PORT...; prints a counter for each line that it reads. The library leaves
 * fail-overs to its users, who ask one Sentinel after the other. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>

static redisContext* FindMaster(char** ports) {
  redisContext* master = NULL;
  for (; *ports != NULL && master == NULL; ++ports) {
    redisContext* sentinel = redisConnect("127.0.0.1", atoi(*ports));
    redisReply* at = redisCommand(sentinel, "SENTINEL get-master-addr-by-name mymaster");
    if (at != NULL) master = redisConnect(at->element[0]->str, atoi(at->element[1]->str));
    freeReplyObject(at);
    redisFree(sentinel);
  }
  return master;
}

int main(int argc, char** argv) {
  redisContext* master = argc > 1 ? FindMaster(argv + 1) : NULL;
  while (getchar() != EOF) {
    redisReply* counted = NULL;
    while (master != NULL && (counted = redisCommand(master, "INCR %s", "k")) == NULL) {
      redisFree(master);
      master = FindMaster(argv + 1);
    }
    if (counted == NULL) return 1;
    printf("%lld\n", counted->integer);
    fflush(stdout);
    freeReplyObject(counted);
  }
  return 0;
}
