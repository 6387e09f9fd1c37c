/* One round of a tail check, while the sequencer goes on storing and one log server may restart
 * without its last write (protocols 6.2; tail_check_core.h).
 *
 * Five log servers and W = 3; a server that is never asked is one that is down. With only three
 * answers, the round has to believe a restarted server, which is a documented limit. */

/* RUN  */

/* BUG_KEEPS_DOUBTED_BOUND  tail >= before   a bound that had to believe the restarted server */
/* BUG_BOUND_OF_OLDER_ROUND tail >= before   race 44 */
/* BUG_NO_DISCOUNT          tail >= before   */
/* BUG_NEWEST_BOUND         over             the round would never end under load */

#define N 5
#define W 3
#define RECORDS 2

byte durable[N];
byte acked;
bool restarted; /* server 0 */

byte word[N];
byte words; /* the set of servers that have answered */

#define Has(i) ((words >> i) & 1)
#define Answers (Has(0) + Has(1) + Has(2) + Has(3) + Has(4))
#define Copies(n) ((durable[0] >= n) + (durable[1] >= n) + (durable[2] >= n) + (durable[3] >= n) + (durable[4] >= n))
#define Told(n) ((word[0] >= n) + (word[1] >= n) + (word[2] >= n) + (word[3] >= n) + (word[4] >= n))
#define NthLargest(n) (Told(2) >= (n) -> 2 : (Told(1) >= (n) -> 1 : 0))
#define Min(a, b) (a < b -> a : b)

inline Store(i) {
  atomic {
    durable[i] < RECORDS && (i > 0 || !restarted) ->
    durable[i]++;
    if
    :: Copies(acked + 1) >= W -> acked++
    :: else
    fi
  }
}

active proctype Sequencer() {
end_sequencer:
  do
  :: Store(0)
  :: Store(1)
  :: Store(2)
  :: Store(3)
  :: Store(4)
  :: atomic { !restarted && durable[0] > 0 -> restarted = true; durable[0]-- }
  od
}

/* TailCheckCore::OnWord and Judge */
inline Ask(i) {
  atomic {
    !over && (!Has(i) || word[i] < durable[i]) ->
    words = words | (1 << i);
    word[i] = durable[i];
    doubts = doubts || (i == 0 && restarted);
    if
    :: Answers >= W ->
       witnesses = Answers + W - N;
       believed = doubts && witnesses == 1;
#ifdef BUG_NO_DISCOUNT
       possible = NthLargest(witnesses);
#else
       possible = NthLargest(witnesses - (doubts && witnesses > 1));
#endif
       if
       :: first > RECORDS && !believed -> first = possible
       :: else
       fi;
#ifndef BUG_NEWEST_BOUND
       possible = Min(possible, bound);
#endif
#ifdef BUG_KEEPS_DOUBTED_BOUND
       bound = possible;
#else
       bound = (believed -> bound : possible);
#endif
       tail = NthLargest(W);
       over = tail >= possible;
       if
       :: over && !believed -> assert(tail >= before)
       :: else
       fi;
       /* It ends once W servers have what the first answers allowed, whatever was appended since. */
       if
       :: tail >= first -> assert(over)
       :: else
       fi;
       witnesses = 0;
       possible = 0;
       believed = false;
       tail = 0
    :: else
    fi
  }
}

active proctype TailCheck() {
  byte before, witnesses, possible, tail;
  byte bound = RECORDS + 1, first = RECORDS + 1;
  bool doubts, believed, over;
#ifdef BUG_BOUND_OF_OLDER_ROUND
  bound = acked;
#endif
  before = acked;
end_check:
  do
  :: Ask(0)
  :: Ask(1)
  :: Ask(2)
  :: Ask(3)
  :: Ask(4)
  od
}
